# Sets all_use_tls. A connection to a stopped server could start it through its socket unit.
- name: Read the provider options of the running server
  ansible.builtin.shell: "! systemctl -q is-active mariadb || mariadb -Ne 'SELECT @@wsrep_provider_options'"
  register: running_options
  changed_when: false

- name: Note whether every member uses TLS
  ansible.builtin.set_fact:
    all_use_tls: >-
      {{ groups.galera | map('extract', hostvars) | map(attribute='running_options.stdout', default='')
         | reject('search', 'socket.ssl = YES') | list | length == 0 }}

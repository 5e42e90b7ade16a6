# Tests the variables for the TLS files, and changes nothing.
- name: Check the certificate against its key and its CA
  ansible.builtin.command:
    cmd: galera-rca check --brief --ca ca.pem --cert {{ inventory_hostname }}/cert.pem --key {{ inventory_hostname }}/key.pem
    chdir: "{{ galera_tls_source }}"
  delegate_to: localhost
  become: false
  changed_when: false

- name: Check that galera_user is the user of the server
  ansible.builtin.shell: test "$(systemctl show --value -p User mariadb)" = {{ galera_user | quote }} || { echo wrong galera_user; exit 1; }
  changed_when: false

- name: Check that the paths are absolute, and that galera_option_dir exists
  ansible.builtin.shell: test -d {{ galera_option_dir | quote }} || { echo wrong galera_option_dir; exit 1; }
  register: option_dir
  changed_when: false
  failed_when: option_dir.rc != 0 or [galera_ca, galera_cert, galera_key, galera_option_dir] | reject('match', '/') | list | length > 0

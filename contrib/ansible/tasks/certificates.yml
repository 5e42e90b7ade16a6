# Installs the certificate and the key of a node. It never replaces a CA file, so it refuses a certificate from another CA.
- name: Create the directory
  ansible.builtin.file:
    path: "{{ galera_ca | dirname }}"
    state: directory
    mode: "0755"

- name: Install the CA file, unless the node has one
  ansible.builtin.copy:
    src: "{{ galera_tls_source }}/ca.pem"
    dest: "{{ galera_ca }}"
    mode: "0644"
    force: false

- name: Install the certificate, if the CA file of the node accepts it
  ansible.builtin.copy:
    src: "{{ galera_tls_source }}/{{ inventory_hostname }}/cert.pem"
    dest: "{{ galera_cert }}"
    mode: "0644"
    backup: true
    validate: galera-rca check %s --as {{ galera_cert }} --ca {{ galera_ca }}

- name: Install the key
  ansible.builtin.copy:
    src: "{{ galera_tls_source }}/{{ inventory_hostname }}/key.pem"
    dest: "{{ galera_key }}"
    owner: "{{ galera_user }}"
    mode: "0600"
    backup: true

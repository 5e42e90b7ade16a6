- name: Restart the server
  ansible.builtin.service:
    name: mariadb
    state: restarted

# systemd reports the start while the node still applies its IST.
- name: Wait until the cluster is whole again
  ansible.builtin.command: "{{ galera_gate }} {{ gate_options | default('') }}"
  changed_when: false

# Fails unless this node can be restarted.
- name: Wait until this node can be restarted
  ansible.builtin.command: galera-rca check --before-restart --wait {{ galera_patience }} {{ gate_options | default('') }}
  changed_when: false

- name: Find out whether this server runs
  ansible.builtin.command: systemctl -q is-active mariadb
  register: is_active
  changed_when: false
  failed_when: false

# Only the other members can see that they reach each other through this node, or were desynced before it started.
- name: Ask the other members too
  ansible.builtin.command: galera-rca check --before-restart --wait {{ galera_patience }} {{ gate_options | default('') }}
  delegate_to: "{{ item }}"
  loop: "{{ groups.galera | difference([inventory_hostname]) }}"
  when: is_active.rc == 0
  changed_when: false

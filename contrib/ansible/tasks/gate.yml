# Fails unless this node can be restarted. Each member reports its own state, so no log has to show it.
- name: Wait until this node can be restarted
  ansible.builtin.command: "{{ galera_gate }} {{ gate_options | default('') }}"
  register: own_answer
  changed_when: false

- name: Find out whether this server runs
  ansible.builtin.command: systemctl -q is-active mariadb
  register: is_active
  changed_when: false
  failed_when: false

- name: Ask the other members too
  ansible.builtin.command: "{{ galera_gate }} {{ gate_options | default('') }}"
  delegate_to: "{{ item }}"
  loop: "{{ groups.galera | difference([inventory_hostname]) }}"
  register: other_answers
  when: is_active.rc == 0
  changed_when: false

- name: Check that another member can take the clients
  ansible.builtin.assert:
    that: "'[no-clients]' in own_answer.stdout or answers | reject('search', limits) | list | length > 0"
    fail_msg: "No other member can take the clients of {{ inventory_hostname }}: {{ answers | join(' ') }}"
    quiet: true
  vars:
    answers: "{{ other_answers.results | map(attribute='stdout') | list }}"
    limits: "{{ 'no-clients' if '[no-writes]' in own_answer.stdout else 'no-clients|no-writes' }}"
  when: is_active.rc == 0

# Restarts the servers of the group "galera" one at a time, and stops at the first one whose restart is not safe.
- name: Find the nodes that a failed play has left stopped
  hosts: galera
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_tasks: tasks/find-stopped.yml

- name: Restart one node at a time
  hosts: galera_stopped:galera
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - ansible.builtin.import_tasks: tasks/gate.yml
    - ansible.builtin.import_tasks: tasks/restart.yml

# Replaces the certificates and keys without a restart. The CA stays the same; to replace it, see
# `galera-rca runbook rotate-ca`.
- name: Test the variables on all nodes before any is changed
  hosts: galera
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_tasks: tasks/variables.yml
    - ansible.builtin.import_tasks: tasks/find-stopped.yml

- name: Renew the certificate of one node at a time
  hosts: galera_stopped:galera
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - ansible.builtin.import_tasks: tasks/certificates.yml

    # This is no handler, because a repeated play must also load the files that a failed one has installed.
    - name: Reload the files
      ansible.builtin.shell: "! systemctl -q is-active mariadb || mariadb -e 'FLUSH SSL'"

    - name: Check that the node could return with these files
      ansible.builtin.command: "{{ galera_gate }}"
      changed_when: false

    - ansible.builtin.import_tasks: tasks/restart.yml
      when: was_active.rc != 0

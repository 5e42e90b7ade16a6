# Puts the hosts whose server is not running into the group galera_stopped. A play restarts those first, because no other node
# can be restarted while one is missing.
- name: Find out whether the server runs
  ansible.builtin.command: systemctl -q is-active mariadb
  register: was_active
  changed_when: false
  failed_when: false

- name: Group the hosts by that
  ansible.builtin.group_by:
    key: galera_{{ 'running' if was_active.rc == 0 else 'stopped' }}
  changed_when: false

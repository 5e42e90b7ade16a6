# Writes the provider options for TLS, and restarts the server unless it already has them.
- name: Set the provider options
  ansible.builtin.copy:
    dest: "{{ galera_option_dir }}/70-tls.cnf"
    mode: "0644"
    backup: true
    content: |
      [galera]
      wsrep_provider_options = "{{ (galera_provider_options ~ '; ') if galera_provider_options else '' }}socket.ssl=YES; socket.ssl_ca={{ galera_ca }}; socket.ssl_cert={{ galera_cert }}; socket.ssl_key={{ galera_key }}{{ tls_mode }}"
    validate: galera-rca check %s --as {{ galera_option_dir }}/70-tls.cnf
  register: option_file

# An earlier play may have written the file without restarting the server.
- name: Find out whether the server was started with that file
  ansible.builtin.shell: >-
    systemctl -q is-active mariadb &&
    test "$(stat -c %Y {{ option_file.dest | quote }})" -le "$(date +%s -d "$(systemctl show --value -p ExecMainStartTimestamp mariadb)")"
  environment:
    TZ: UTC
  register: has_options
  changed_when: false
  failed_when: false

- when: option_file is changed or has_options.rc != 0
  block:
    - block:
        - ansible.builtin.import_tasks: gate.yml
      rescue:
        # The server would read the file after a crash too.
        - name: Take the new options back
          ansible.builtin.command: >-
            {{ ('mv ' ~ option_file.backup_file | quote) if option_file.backup_file is defined else 'rm' }}
            {{ option_file.dest | quote }}
          when: option_file is changed

        - name: Stop the play
          ansible.builtin.fail:
            msg: "{{ inventory_hostname }} was not restarted; the task above has the reasons."

    - ansible.builtin.import_tasks: restart.yml

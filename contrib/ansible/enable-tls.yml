# Enables TLS in a running plaintext cluster, with two rolling restarts. It can be repeated after a failure. An arbitrator
# needs TLS before the second pass; see `galera-rca runbook enable-tls`.
- name: Test the variables on all nodes before any is changed
  hosts: galera
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check galera_provider_options
      ansible.builtin.command:
        cmd: galera-rca check --brief -
        stdin: |
          [galera]
          wsrep_on = ON
          wsrep_provider = /usr/lib/galera/libgalera_smm.so
          wsrep_cluster_address = gcomm://db1,db2,db3
          binlog_format = ROW
          wsrep_provider_options = "{{ galera_provider_options }}"
      changed_when: false

    - ansible.builtin.import_tasks: tasks/variables.yml
    - ansible.builtin.import_tasks: tasks/find-stopped.yml

- name: Give every node its files before any restart
  hosts: galera
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_tasks: tasks/certificates.yml

    - name: Encrypt state transfers, which needs no restart
      ansible.builtin.copy:
        dest: "{{ galera_option_dir }}/71-sst-tls.cnf"
        mode: "0644"
        content: |
          [sst]
          ssl-mode = VERIFY_CA
          tca = {{ galera_ca }}
          tcert = {{ galera_cert }}
          tkey = {{ galera_key }}
        validate: galera-rca check %s --as {{ galera_option_dir }}/71-sst-tls.cnf

    - ansible.builtin.import_tasks: tasks/find-tls.yml

- name: Accept TLS beside plaintext, on one node at a time
  hosts: galera_stopped:galera
  become: true
  gather_facts: false
  serial: 1
  tags: first-pass
  vars:
    tls_mode: "; socket.dynamic=true"
    # The gate sees only one host, and the first play has given every donor the options for state transfers.
    gate_options: --ignore sst-encrypted-on-some-nodes
  tasks:
    - ansible.builtin.include_tasks: tasks/provider-options.yml
      when: not all_use_tls

- name: Find out whether the first pass is complete
  hosts: galera
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_tasks: tasks/find-tls.yml

- name: Require TLS, on one node at a time
  hosts: galera_stopped:galera
  become: true
  gather_facts: false
  serial: 1
  vars:
    tls_mode: ""
    # A node with socket.dynamic cannot see whether its peers use TLS, but the previous play has asked each of them.
    gate_options: --ignore sst-encrypted-on-some-nodes {{ '--ignore tls-half-way' if all_use_tls else '' }}
  tasks:
    - ansible.builtin.import_tasks: tasks/provider-options.yml

# The settings of the playbooks. The paths are those of Debian and Ubuntu.

# The provider options that the nodes have now, without those for TLS, such as "gcache.size=1G". enable-tls.yml needs this
# variable, because the last wsrep_provider_options line replaces all earlier ones.
# galera_provider_options: ""

# How long to wait for a node, which includes its state transfer.
galera_patience: 10m

# The check before a restart. Add --ignore for the reasons that you have reviewed. The plays ask each member themselves.
galera_gate: galera-rca check --before-restart --wait {{ galera_patience }} --ignore members-not-asked

# The directory on the control host that has ca.pem, HOST/cert.pem and HOST/key.pem.
galera_tls_source: "{{ playbook_dir }}/files"

galera_ca: /etc/mysql/ssl/ca.pem
galera_cert: /etc/mysql/ssl/server-cert.pem
galera_key: /etc/mysql/ssl/server-key.pem
galera_option_dir: /etc/mysql/mariadb.conf.d
galera_user: mysql

# shellcheck shell=bash disable=SC2154
# Shell functions that put the cluster of hosts.sh into the states of restart.rs. Each enter_NAME has a leave_NAME, unless
# `reset_hosts` ends that state.

options_dir=/etc/mysql/mariadb.conf.d

# gate HOST [OPTION...]: prints the answer of the gate, and then its exit status.
gate() {
    local status=0
    case $1 in
        all) as_admin desk "galera-rca check --before-restart db1 --ssh ${nodes// / --ssh } ${*:2}" ;;
        as) as_admin db1 "sudo galera-rca check /root/new.cnf --as $options_dir/99-local.cnf" ;;
        *) as_admin "$1" "sudo galera-rca check --before-restart ${*:2}" ;;
    esac || status=$?
    echo "exit $status"
}

# start_writing HOST...: writes on each host five times a second, and records the writes that fail.
start_writing() {
    local host
    : >$lab/failed-writes
    : >$lab/good-writes
    touch $lab/writing
    for host; do
        while [ -e $lab/writing ]; do
            try_write "$host"
            sleep 0.2
        done </dev/null >/dev/null 2>&1 &
    done
}

try_write() {
    local error
    if error=$(sql "$1" "INSERT INTO shop.orders VALUES ($(date +%s%N), 1)" 2>&1); then
        echo "$1" >>$lab/good-writes
    else
        echo "$1: $error" >>$lab/failed-writes
    fi
}

# Fails unless every write has succeeded.
stop_writing() {
    rm $lab/writing
    wait
    [ -s $lab/good-writes ] && ! grep . $lab/failed-writes
}

# Fails if a server has ended with a signal other than SIGKILL, which the tests and a timeout of systemd send.
check_signals() {
    local host
    for host in $nodes; do
        if server_log "$host" | grep -qE "got signal|code=dumped|'timeout'"; then echo "a server has crashed or hung"; return 1; fi
    done
}

is_synced() { has_status "$1" wsrep_local_state_comment Synced; }
is_running() { on "$1" 'systemctl -q is-active mariadb'; }
has_size() { has_status "$1" wsrep_cluster_size "$2"; }

# restart_under_writes HOST: restarts a server while all others accept writes.
restart_under_writes() {
    local host others=()
    for host in $nodes; do
        if [ "$host" != "$1" ] && is_running "$host"; then others+=("$host"); fi
    done
    start_writing "${others[@]}"
    sleep 1
    on "$1" 'systemctl restart mariadb' && retry 120 is_synced "$1"
    stop_writing && is_synced "$1"
}

save_hosts() {
    local host
    for host in $nodes; do cp -a "$lab/$host/root/etc/mysql/tls" "$lab/$host/tls"; done
    cp $lab/db1/root/etc/hosts $lab/hosts
}

# Removes the additional options and the firewalls, restores the TLS files that differ, and starts all servers.
reset_hosts() {
    local host file target
    cat $lab/hosts >$lab/db1/root/etc/hosts
    for host in $nodes; do
        rm -f "$lab/$host/root$options_dir/99-local.cnf"
        open_firewall "$host"
        for file in "$lab/$host"/tls/*; do
            target=$lab/$host/root/etc/mysql/tls/${file##*/}
            cmp -s "$file" "$target" || cp -a "$file" "$target"
        done
    done
    for host in $nodes; do is_running "$host" || { on "$host" 'systemctl start mariadb' && retry 120 is_synced "$host"; }; done
    for host in $nodes; do retry 120 is_whole "$host"; done
}

set_provider_options() { configure "$1" "wsrep_provider_options = \"gcache.size=16M;$2\""; }

# The server then has loaded the files that are on its disk.
restore_and_restart() { reset_hosts; sleep 1; stop "$1"; }

# After a partition, the cluster is whole a few seconds before all direct connections are back.
is_connected_directly() { ! server_log "$1" | grep -o 'relay requesting o[nf]' | tail -n 1 | grep -q 'on$'; }
enter_healthy() { for host in $nodes; do retry 60 is_connected_directly "$host"; done; }
enter_peer_stopped() { stop db3; }
enter_peer_killed() { kill_server db3; }
enter_peer_cut_off() { firewall db3 'tcp dport 4567 drop'; firewall db3 'tcp sport 4567 drop'; retry 60 has_size db1 2; }
enter_last_member() { stop db3; stop db2; }
enter_peer_desynced() { sql db2 'SET GLOBAL wsrep_desync = ON'; }
leave_peer_desynced() { sql db2 'SET GLOBAL wsrep_desync = OFF'; }
enter_link_down() { firewall db2 "ip saddr $(address db3) drop"; sleep 8; }
leave_link_down() { open_firewall db2; sleep 8; }
enter_no_weight() { sql db2 "SET GLOBAL wsrep_provider_options = 'pc.weight=0'"; sql db3 "SET GLOBAL wsrep_provider_options = 'pc.weight=0'"; sleep 1; }
leave_no_weight() { sql db2 "SET GLOBAL wsrep_provider_options = 'pc.weight=1'"; sql db3 "SET GLOBAL wsrep_provider_options = 'pc.weight=1'"; }

reject_queries() { local host; for host in db2 db3; do sql $host "SET GLOBAL wsrep_reject_queries = $1"; done; }
enter_peers_reject_queries() { reject_queries ALL; as_admin desk "$collect -o all.tar.gz" || true; }
leave_peers_reject_queries() { reject_queries NONE; }

set_read_only() { local host; for host in db2 db3; do sql $host "SET GLOBAL read_only = $1"; done; }
enter_peers_read_only() { set_read_only ON; }
leave_peers_read_only() { set_read_only OFF; }
enter_peer_without_network() { configure db2 'bind_address = 127.0.0.1'; restart_server db2; sql db3 'SET GLOBAL read_only = ON'; }
leave_peer_without_network() { set_read_only OFF; stop db2; }

restart_server() { on "$1" 'systemctl restart mariadb' && retry 120 is_synced "$1"; }
enter_no_name_resolves() { printf '127.0.0.1 localhost\n127.0.1.1 db1\n' >$lab/db1/root/etc/hosts; }
enter_stale_hosts_file() { stop db1; sed -i 's/\.12\b/.72/; s/\.13\b/.73/' $lab/db1/root/etc/hosts; on db1 'systemctl start mariadb' || true; }
leave_stale_hosts_file() { cat $lab/hosts >$lab/db1/root/etc/hosts; retry 90 on db1 '! pgrep -x mariadbd'; }
enter_all_traffic_dropped() { firewall db1 "ip saddr { $(address db2), $(address db3) } ip protocol tcp drop"; retry 60 has_size db2 2; sleep 3; }

enable_binary_logs() { configure db1 $'log_bin = mysql-bin\nlog_slave_updates = 1'; restart_server db1; sql db1 'FLUSH BINARY LOGS'; }
enter_binary_logs_removed() { enable_binary_logs; rm $lab/db1/data/mysql-bin.0*; }
leave_binary_logs_removed() { stop db1; rm -f $lab/db1/data/mysql-bin.*; }
enter_old_binary_log_removed() { enable_binary_logs; rm $lab/db1/data/mysql-bin.000001; }
leave_old_binary_log_removed() { leave_binary_logs_removed; }

enter_extra_port_taken() { on db1 'systemd-run -q --collect -u other socat TCP-LISTEN:3307 /dev/null'; configure db1 'extra_port = 3307'; }
leave_extra_port_taken() { on db1 'systemctl stop other'; }
enter_full_tmp() { on db1 'mount -t tmpfs -o size=1M tmpfs /tmp; cat /dev/zero >/tmp/filler 2>/dev/null' || true; }
leave_full_tmp() { on db1 'umount /tmp'; }
enter_library_removed() { on db1 'mv /usr/lib/*/liburing.so.2 /root'; }
leave_library_removed() { on db1 'mv /root/liburing.so.2 /usr/lib/"$(uname -m)"-linux-gnu'; }

enter_account_locked_on_peers() {
    local host
    sql db1 'CREATE USER locked'
    for host in db2 db3; do retry 10 sql $host 'SET wsrep_on = OFF; ALTER USER locked ACCOUNT LOCK'; done
}
leave_account_locked_on_peers() { sql db1 'DROP USER locked'; }
enter_client_tls() {
    local pair=$lab/db1/root/etc/mysql/client
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db1 -keyout $pair-key.pem -out $pair-cert.pem 2>/dev/null
    chmod 644 $pair-*.pem
    configure db1 $'ssl_cert = /etc/mysql/client-cert.pem\nssl_key = /etc/mysql/client-key.pem'
    sleep 2; restart_server db1; sleep 2
}
enter_replaced_client_key() { enter_client_tls; openssl genrsa 2048 >$lab/db1/root/etc/mysql/client-key.pem 2>/dev/null; }
leave_client_tls() { restore_and_restart db1; }
leave_replaced_client_key() { restore_and_restart db1; }

enter_socket_unit() { on db1 'systemctl -q enable mariadb mariadb.socket'; }
leave_socket_unit() { on db1 'systemctl -q disable --now mariadb.socket; systemctl -q disable mariadb'; }
enter_booted_with_socket_unit() {
    enter_socket_unit; power_off db1; boot db1
    retry 120 on db1 'journalctl -b -u mariadb | grep -q "Failed with result"'
}
leave_booted_with_socket_unit() { leave_socket_unit; on db1 'systemctl stop mariadb; systemctl reset-failed'; }
enter_unit_disabled() { on db1 'systemctl -q disable mariadb'; }
enter_ready_for_boot() { on db1 'systemctl -q enable mariadb nftables'; }
leave_ready_for_boot() { on db1 'systemctl -q disable mariadb nftables'; }
enter_saved_firewall() { enter_ready_for_boot; sed -i.old 's/hook input priority filter;/& policy drop;/' $lab/db1/root/etc/nftables.conf; }
leave_saved_firewall() { leave_ready_for_boot; mv $lab/db1/root/etc/nftables.conf{.old,}; }

enter_larger_buffer_pool() { configure db1 'innodb_buffer_pool_size = 256M'; }
enter_huge_buffer_pool() { configure db1 'innodb_buffer_pool_size = 4T'; }
enter_time_zone() { configure db1 'default_time_zone = +01:00'; }
enter_unknown_time_zone() { configure db1 'default_time_zone = Europe/Atlantis'; }
enter_installed_plugin() { configure db1 $'plugin_load_add = server_audit\nserver_audit_logging = ON'; }

enter_named_time_zone() {
    sql db1 "REPLACE INTO mysql.time_zone VALUES (1, 'N'); REPLACE INTO mysql.time_zone_name VALUES ('Etc/UTC', 1);
             REPLACE INTO mysql.time_zone_transition_type VALUES (1, 0, 0, 0, 'UTC')"
    configure db1 'default_time_zone = Etc/UTC'
}
leave_named_time_zone() {
    configure db1; restart_server db1
    sql db1 'DELETE FROM mysql.time_zone; DELETE FROM mysql.time_zone_name; DELETE FROM mysql.time_zone_transition_type'
}

new_file() { printf '[galera]\n%s\n' "$1" >$lab/db1/root/root/new.cnf; }
enter_file_with_other_cluster_name() { new_file 'wsrep_cluster_name = other'; }
enter_file_without_tls() { new_file 'wsrep_provider_options = gcache.size=32M'; }
enter_file_with_harmless_option() { new_file 'max_connections = 500'; }

enter_cluster_stopped() { stop db3; stop db2; stop db1; }
leave_cluster_stopped() { on db1 galera_new_cluster; }

# db3 receives 8 MB by IST at 200 kB/s, and its unit has reported the start.
enter_slow_ist() {
    sql db1 'CREATE TABLE IF NOT EXISTS shop.files (id INT PRIMARY KEY, content LONGBLOB)'
    stop db3
    sql db1 "$(for id in $(seq 80); do echo "REPLACE INTO shop.files VALUES ($id, CONCAT(UUID(), SPACE(100000)));"; done)"
    firewall db3 'tcp dport 4568 limit rate over 200 kbytes/second burst 200 kbytes drop'
    on db3 'systemctl start mariadb'
    ! is_synced db3
}

# db2 is the donor of an SST that cannot connect yet.
enter_sst() {
    need_sst db3
    configure db3 'wsrep_sst_donor = db2'
    firewall db3 'tcp dport 4444 drop'
    on db3 'systemctl --no-block start mariadb'
    retry 60 has_status db2 wsrep_local_state_comment Donor/Desynced
}
leave_sst() { open_firewall db3; retry 120 is_synced db3; }

enter_ran_standalone() {
    stop db3
    configure db3 'wsrep_on = OFF'
    on db3 'systemctl start mariadb'
    sql db3 'INSERT INTO shop.orders VALUES (1, 1)'
    stop db3
    configure db3
}
leave_ran_standalone() { rm $lab/db3/data/grastate.dat; }

enter_misspelled_option() { configure db1 'max_conections = 500'; }
enter_stopped_with_misspelled_option() { stop db1; enter_misspelled_option; }
enter_misspelled_provider_option() { set_provider_options db1 "$tls;gcache.sise=1G"; }
enter_other_cluster_name() { configure db1 'wsrep_cluster_name = other'; }
enter_other_page_size() { configure db1 'innodb_page_size = 8k'; }
enter_bootstrap_address() { configure db1 'wsrep_cluster_address = gcomm://'; }
enter_missing_directory() { configure db1 'log_bin = /srv/binlog/db1'; }
enter_foreign_address() { configure db1 'wsrep_node_address = 192.0.2.99'; }
enter_harmless_option() { configure db1 'max_connections = 500'; }
enter_closed_outgoing_port() {
    on db1 "nft 'add table ip lab; add chain ip lab output { type filter hook output priority 0; };
        add rule ip lab output tcp dport 4567 tcp flags == syn drop'"
}
enter_closed_ist_port() { firewall db1 'tcp dport 4568 drop'; }
enter_unreadable_options() { chmod 600 "$lab/db1/root$options_dir/60-galera.cnf"; }
leave_unreadable_options() { chmod 644 "$lab/db1/root$options_dir/60-galera.cnf"; }
enter_masked_unit() { on db1 'systemctl -q mask mariadb'; }
leave_masked_unit() { on db1 'systemctl -q unmask mariadb'; }
enter_missing_sst_program() { mv $lab/db1/root/usr/bin/socat $lab/socat; }
leave_missing_sst_program() { mv $lab/socat $lab/db1/root/usr/bin/socat; }
set_package_state() { sed -i "/^Package: mariadb-server\$/,/^Status/s/ok .*/ok $1/" $lab/db1/root/var/lib/dpkg/status; }
enter_unfinished_upgrade() { set_package_state half-configured; }
leave_unfinished_upgrade() { set_package_state installed; }
enter_missing_export_directory() { configure db1 'secure_file_priv = /srv/exports'; }
enter_large_redo_log() { configure db1 'innodb_log_file_size = 100G'; }
enter_new_plugin() { configure db1 'plugin_load_add = ha_rocksdb'; }
enter_start_script_not_executable() { chmod -x $lab/db1/root/etc/mysql/debian-start; }
leave_start_script_not_executable() { chmod +x $lab/db1/root/etc/mysql/debian-start; }

# set_directive [LINE]: replaces the additional directive of the unit of db1.
set_directive() {
    local directory=$lab/db1/root/etc/systemd/system/mariadb.service.d
    mkdir -p $directory
    printf '[Service]\n%s\n' "${1:-}" >$directory/local.conf
    on db1 'systemctl daemon-reload'
}
enter_harmless_directive() { set_directive LimitNOFILE=10000; }
enter_new_directive() { set_directive EnvironmentFile=/etc/default/missing; }
leave_new_directive() { set_directive; }
enter_invalid_unit() { set_directive ExecStart=/usr/sbin/mariadbd; }
leave_invalid_unit() { set_directive; }

keys=$lab/db1/root/srv/keys
enter_encrypted() { local host; for host in $nodes; do [ -e $lab/$host/root/srv/keys ] || encrypt $host; done; }
enter_replaced_encryption_key() { enter_encrypted; sleep 1; cp -p $keys/keyfile $lab; echo "1;$(openssl rand -hex 32)" >$keys/keyfile; }
leave_replaced_encryption_key() { cp -p $lab/keyfile $keys; }
enter_other_key_file() { enter_encrypted; sleep 1; cp -p $keys/{keyfile,other}; printf '[mariadb]\nfile_key_management_filename = /srv/keys/other\n' >$lab/db1/root$options_dir/99-local.cnf; }
enter_key_plugin_removed() { enter_encrypted; mv $lab/db1/root$options_dir/97-encryption.cnf $lab; }
leave_key_plugin_removed() { mv $lab/97-encryption.cnf $lab/db1/root$options_dir; }

enter_key_of_root() { chown root: $lab/db1/root/etc/mysql/tls/key.pem; }
leave_key_of_root() { chown --reference=$lab/db1/data $lab/db1/root/etc/mysql/tls/key.pem; }
enter_mismatched_key() { cp $lab/db2/tls/key.pem $lab/db1/root/etc/mysql/tls/key.pem; }
enter_expired_certificate() { issue db1 cluster-ca 0; }
enter_renewed_certificate() { issue db1; }
enter_foreign_certificate() { create_ca other-ca; issue db1 other-ca; }
enter_plaintext_among_tls() { set_provider_options db1 ''; }
enter_encrypted_sst() { configure db1 $'[sst]\nencrypt = 3\ntcert = /etc/mysql/tls/cert.pem\ntkey = /etc/mysql/tls/key.pem'; }

enter_other_ca_file() {
    enter_foreign_certificate
    cp $lab/other-ca.pem $lab/db1/root/etc/mysql/other-ca.pem
    set_provider_options db1 "${tls/tls\/ca.pem/other-ca.pem}"
}

enter_replaced_ca() { enter_foreign_certificate; cp $lab/other-ca.pem $lab/db1/root/etc/mysql/tls/ca.pem; }
leave_replaced_ca() { restore_and_restart db1; }

rotate_log() { on "$1" 'journalctl --rotate; sleep 1; journalctl -q --vacuum-time=1s'; }
enter_rotated_log() { rotate_log db1; sql db2 'SET GLOBAL wsrep_desync = ON; SET GLOBAL wsrep_desync = OFF'; }
leave_rotated_log() { stop db1; }

enter_two_nodes() {
    local host
    stop db3
    for host in db1 db2; do configure $host 'wsrep_cluster_address = gcomm://db1,db2'; done
}

# start_arbitrator NAME: lets garbd on the workstation join, with the certificate of db3.
start_arbitrator() {
    cp $lab/db3/tls/* $lab/desk/root/etc/mysql/tls
    on desk "systemd-run -q --collect -u arbitrator garbd -n $1 -g shop -a gcomm://db1:4567,db2:4567 -o 'socket.ssl=yes;$tls'"
    retry 60 has_size db1 3
    sleep 2
}

enter_arbitrator() { enter_two_nodes; start_arbitrator judge; }
leave_arbitrator() { on desk 'systemctl stop arbitrator'; }
enter_alone_with_arbitrator() { enter_arbitrator; stop db2; }
leave_alone_with_arbitrator() { leave_arbitrator; }

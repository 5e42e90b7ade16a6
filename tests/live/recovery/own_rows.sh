# shellcheck shell=bash disable=SC2154
# Shell functions that put db3 into the states of own_rows.rs, in addition to those of hosts.sh. Its own rows have the
# version 77.

own_rows='INSERT INTO shop.orders VALUES (1, 77), (2, 77), (3, 77), (4, 77), (5, 77)'
count_own_rows='SELECT COUNT(*) FROM shop.orders WHERE version = 77'

isolate() { firewall db3 'tcp sport 4567 drop'; firewall db3 'tcp dport 4567 drop'; }
start_until_synced() { on "$1" 'systemctl start mariadb'; retry 120 has_status "$1" wsrep_local_state_comment Synced; }

# Unlike the function of hosts.sh, this stops the unit only after systemd has noticed the kill, and before it restarts.
kill_server() {
    on "$1" 'pkill -KILL -x mariadbd; while systemctl -q is-active mariadb; do sleep 0.1; done; systemctl stop mariadb'
}

value_of() { sql db1 "SHOW STATUS LIKE '$1'" | cut -f 2; }

# Lets the cluster pass the seqno of db3, which stays in the gcache.
pass_seqno() { for _ in $(seq 12); do write db1; done; }

# Writes more than the gcache holds, so that db3 can join only by SST.
overrun_gcache() {
    local seqno
    seqno=$(value_of wsrep_last_committed)
    until [ "$(value_of wsrep_local_cached_downto)" -gt $((seqno + 1)) ]; do
        sql db1 "CREATE TABLE shop.filler (id INT PRIMARY KEY, text LONGTEXT);
            $(for id in $(seq 16); do echo "INSERT INTO shop.filler VALUES ($id, REPEAT('x', 1000000));"; done)
            DROP TABLE shop.filler"
    done
}

lose_vote() {
    sql db3 "SET wsrep_on = OFF; $own_rows"
    sql db1 'INSERT INTO shop.orders VALUES (1, 1)'
    retry 180 has_status db3 wsrep_local_state_comment Inconsistent
}

# bootstrap_separately [COMMAND...]: runs the command between the stop of db3 and its bootstrap.
bootstrap_separately() {
    stop db3
    isolate
    "$@"
    on db3 'sed -i "s/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/" /var/lib/mysql/grastate.dat; galera_new_cluster'
    sql db3 "$own_rows"
    stop db3
    open_firewall db3
}

# force_primary END: ends the server with the function END.
force_primary() {
    isolate
    retry 120 has_status db3 wsrep_cluster_status non-Primary
    sql db3 "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=1'"
    retry 60 has_status db3 wsrep_ready ON
    sql db3 "$own_rows"
    "$1" db3
    open_firewall db3
    retry 120 has_status db1 wsrep_cluster_size 2
}

# run_without_galera [OPTION]
run_without_galera() {
    stop db3
    configure db3 "wsrep_on = OFF"$'\n'"${1:-}"
    on db3 'systemctl start mariadb'
    sql db3 "$own_rows"
    stop db3
    configure db3
}

# run_with_another_log [COMMAND]: like run_without_galera, but the journal has no line of that server.
run_with_another_log() {
    stop db3
    sleep 3
    configure db3 "wsrep_on = OFF"$'\n'"log_error = /var/lib/mysql/maintenance.log"
    on db3 'systemctl start mariadb'
    sql db3 "$own_rows"
    "${1:-stop}" db3
    configure db3
    rm $lab/db3/data/maintenance.log
}

# bootstrap_stale_node HOST HOST: bootstraps db1, which has missed the own rows, after these two have stopped in this order.
bootstrap_stale_node() {
    stop db1
    retry 60 has_status db3 wsrep_cluster_size 2
    sql db3 "$own_rows"
    stop "$1"
    stop "$2"
    force_bootstrap db1
    find $lab/db2/data/ -mindepth 1 -delete
    start_until_synced db2
}

write_unreplicated_rows() {
    sql db3 'SET wsrep_on = OFF; ALTER TABLE shop.orders ENGINE = MyISAM'
    sql db3 "$own_rows"
}

# Leaves db3 with the last copy of the data, although it has left a complete cluster.
reinstall_peers() {
    local host
    sql db3 "$own_rows"
    for host in db3 db2 db1; do stop $host; done
    find $lab/db[12]/data/ -mindepth 1 -delete
    : >$lab/acknowledged
    on db1 'mariadb-install-db --user=mysql --skip-test-db >/dev/null'
    start_first_node
    start_until_synced db2
}

misspell_option() { stop db3; configure db3 'wsrep_nod_name = db3'; try_start db3; stop db3; }

# Fails unless the running server of db3, its data directory or a save has all own rows.
check_own_rows() {
    if on db3 'systemctl -q is-active mariadb' && sql db3 "$count_own_rows" | grep -x 5; then return; fi
    stop db3
    # shellcheck disable=SC2016
    on db3 'for data in /var/lib/mysql /var/lib/mysql.saved-*/data; do
        rm -rf /srv/copy && cp -a $data/ /srv/copy || continue
        mariadbd --no-defaults --user=root --datadir=/srv/copy --socket=/srv/copy/copy.sock --skip-networking \
            --skip-grant-tables --innodb-buffer-pool-size=32M --innodb-log-file-size=16M >/dev/null 2>&1 &
        mariadb-admin -S /srv/copy/copy.sock --wait=20 ping >/dev/null 2>&1
        count=$(mariadb -S /srv/copy/copy.sock -Ne "'"$count_own_rows"'")
        kill $! && wait
        [ "$count" != 5 ] || { echo $data; exit; }
    done; exit 1'
}

# Rebuilds db3 from the cluster, and leaves only its new run in the journal.
reset_db3() {
    stop db3
    on db3 'rm -rf /srv/copy /var/lib/mysql.* /var/lib/*.sql; find /var/lib/mysql/ -mindepth 1 -delete'
    sleep 1
    on db3 'journalctl --rotate; journalctl -q --vacuum-time=1s'
    sql db1 'DELETE FROM shop.orders WHERE id <= 5'
    rejoin db3
    retry 120 on db3 '! pgrep -x debian-start >/dev/null'
    check_cluster
}

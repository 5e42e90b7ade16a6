# shellcheck shell=bash
# What the recovery tests on Compose and on Kubernetes share: the image, the workstation and the test data.
#
# The library of each platform defines $nodes and in_node.

recovery=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
lab=/run/lab
desk=$lab/desk
password=secret
image_path=/usr/local/bin:/usr/sbin:/usr/bin
export PATH=$lab/bin:$lab/tools/bin:$PATH HOME=$desk

# retry SECONDS COMMAND...: repeats a command until it succeeds.
retry() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "timed out: ${*:2}" >&2; return 1; }
        sleep 2
    done
}

# at_desk COMMAND: runs a printed command on the workstation. A command that asks for a terminal gets one.
at_desk() {
    local shell=(bash -c)
    [[ $1 != *' -it '* ]] || shell=(python3 "$recovery/type_password.py" "$password")
    (cd $desk && on_machine timeout 400 "${shell[@]}" "$1" </dev/null)
}

# as_admin NODE COMMAND: the commands for all nodes are run on the workstation.
as_admin() { at_desk "$2"; }

sql() { in_node "$1" timeout 60 mariadb -uroot -p$password -Ne "$2"; }
has_status() { sql "$1" "SHOW STATUS LIKE '$2'" 2>/dev/null | grep -qP "\t$3\$"; }
is_synced() { has_status "$1" wsrep_local_state_comment Synced; }
is_whole() { is_synced "$1" && has_status "$1" wsrep_cluster_size "$(wc -w <<<"$nodes")"; }

# write NODE [ID [VERSION]]: writes a row, and records it if the server acknowledges the commit.
write() {
    local id=${2:-$(date +%s%N)} version=${3:-1}
    sql "$1" "INSERT INTO shop.orders VALUES ($id, $version) ON DUPLICATE KEY UPDATE version = $version" || return
    sed -i "/^$id\t/d" $lab/acknowledged
    printf '%s\t%s\n' "$id" "$version" >>$lab/acknowledged
}

write_everywhere() {
    local node
    for node in $nodes; do write "$node" 2>/dev/null || true; done
}

# lose_vote WRITER LOSER: removes a row on one node only, and then changes it.
lose_vote() {
    local id=$RANDOM
    write "$1" $id
    sql "$2" "SET wsrep_sync_wait = 1; SELECT 1 FROM shop.orders; SET wsrep_on = OFF; DELETE FROM shop.orders WHERE id = $id"
    write "$1" $id 2
    retry 180 has_status "$2" wsrep_local_state_comment Inconsistent
}

# create_outside_table NODE: creates a table with a DATA DIRECTORY, in which only that node has a row.
create_outside_table() {
    sql "$1" "CREATE TABLE shop.payments (id INT PRIMARY KEY) DATA DIRECTORY = '/var/tmp';
        SET wsrep_on = OFF; INSERT INTO shop.payments VALUES (99)"
}

# has_saved_row NODE CLIENT TABLE: fails unless the printed client command shows a row of that table.
has_saved_row() { as_admin "$1" "${2/ -it / } -Ne 'SELECT 1 FROM $3 LIMIT 1'" | grep -x 1; }

# report_damage NODE: adds a message about damaged data to the log of a running server, and damages nothing.
report_damage() {
    local now
    now=$(in_node "$1" date '+%F %k:%M:%S')
    echo "$now 0 [ERROR] InnoDB: Malformed log record; set innodb_force_recovery=1 to ignore." >>"/proc/$(server_process "$1")/fd/2"
}

# limit_desk: makes `df` report 10 MB of free space, which is room for the binary logs but not for the data.
limit_desk() { printf '#!/bin/sh\necho desk 10240 0 10240 0%% /\n' | install /dev/stdin $lab/bin/df; }

# check_saved_binary_logs NODE: fails unless the node has only an archive of its binary logs. Undoes limit_desk.
check_saved_binary_logs() {
    local archives=("$desk/$1"-saved-*-binlog.tar)
    rm $lab/bin/df
    test ! -e "${archives[-1]/binlog/data}"
    tar -xOf "${archives[-1]}" --wildcards '*bin.0*' | grep -aq orders
}

# fall_behind NODE: keeps a node from applying the writes that follow, as a backup lock does.
fall_behind() {
    in_node "$1" mariadb -uroot -p$password -e 'FLUSH TABLES WITH READ LOCK; DO SLEEP(600)' >/dev/null 2>&1 &
    retry 120 has_status "$1" wsrep_local_state_comment Donor/Desynced
}

# Fails unless all nodes are synced in one cluster, accept writes, and have every acknowledged write.
check_cluster() {
    local node
    for node in $nodes; do retry 240 is_whole "$node" && write "$node" || return; done
    for node in $nodes; do
        sql "$node" 'SET wsrep_sync_wait = 1; SELECT id, version FROM shop.orders' >$lab/rows
        if grep -vxFf $lab/rows $lab/acknowledged; then echo "$node has lost these writes"; return 1; fi
    done
}

create_schema() { sql "$1" 'CREATE DATABASE shop; CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, version INT)'; }

# galera_options PEERS [PROVIDER_OPTIONS]: prints the option file of the cluster.
galera_options() {
    cat <<END
[mariadbd]
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = "${2:-gcache.size=16M}"
wsrep_cluster_name = shop
wsrep_cluster_address = gcomm://$1
wsrep_sst_method = ${sst_method:-mariabackup}
wsrep_sst_auth = root:$password
binlog_format = ROW
innodb_flush_log_at_trx_commit = ${flush_log_at_trx_commit:-1}
bind_address = 0.0.0.0
innodb_autoinc_lock_mode = 2
innodb_buffer_pool_size = 32M
innodb_log_file_size = 16M
innodb_use_native_aio = 0
END
}

# image_archive ROOT: writes the files of the server's image as a tar archive.
image_archive() {
    local image=$lab/image/root
    mkdir -p $lab/image/{upper,work,root}
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$lab/image/upper,workdir=$lab/image/work" $image
    rm -rf $image/etc/mysql/{mariadb.conf.d,conf.d}/*
    cp "$recovery/image/mariadb.cnf" $image/etc/mysql
    install "$recovery/image/docker-entrypoint.sh" $image/usr/local/bin
    local unused=(root 'var/lib/mysql/*' var/lib/{apt,dpkg} var/{cache,log} usr/share/{doc,locale,man,perl} usr/lib/systemd
        'usr/lib/*/gconv' 'usr/lib/*/perl' 'usr/lib/*/systemd' 'usr/bin/aria_*' 'usr/bin/myisam*' 'dev/*')
    tar -C $image --numeric-owner "${unused[@]/#/--exclude=./}" -c .
    umount $image
}

# create_desk PROGRAM TOOLS
create_desk() {
    mount -t tmpfs tmpfs /run
    mkdir -p $lab/bin $desk
    install "$1" $lab/bin/galera-rca
    ln -s "$2" $lab/tools
    : >$lab/acknowledged
    ip link set lo up
}

# intended_line NODE OPTION: the scenarios only add options, so the intended line is a comment.
intended_line() { echo "# $2"; }

# shellcheck shell=bash
# The hosts of ../hosts.sh with the proportions of production: more than 1 GB of data on a volume of its own, binary logs
# on another one, and a root file system on which no copy fits. /srv/spare has room. All of it needs 8 GB of memory.

source "$(dirname "${BASH_SOURCE[0]}")/../hosts.sh"
root_size=500m
data_size=2g

prepare_host() {
    local root=$lab/$1/root
    [[ $1 = db* ]] || return 0
    mkdir -p "$root"/srv/{binlog,spare}
    mount -t tmpfs -o size=500m,mode=755 tmpfs "$root/srv/binlog"
    mount -t tmpfs -o size=3g,mode=755 tmpfs "$root/srv/spare"
    chown --reference="$lab/$1/data" "$root/srv/binlog"
}

configure_site() {
    printf '[mariadbd]\nlog_bin = /srv/binlog/bin\nlog_slave_updates = ON\n' >"$lab/$1/root/etc/mysql/mariadb.conf.d/70-site.cnf"
}

# The rows are loaded before the other nodes join, which is faster than replicating them.
load_data() {
    local table
    for table in 1 2 3 4 5 6; do
        on db1 "mariadb shop -e 'CREATE TABLE document$table (id INT PRIMARY KEY, body LONGBLOB); SET wsrep_on = OFF, sql_log_bin = 0;
            INSERT INTO document$table SELECT seq, REPEAT(RANDOM_BYTES(1000), 1000) FROM seq_1_to_180'"
    done
}

megabytes_in() { du -sm "$1" 2>/dev/null | cut -f 1; }
has_received() { [ "$(megabytes_in "$lab/$1/data/.sst")" -ge "$2" ] 2>/dev/null; }
has_no_sst() { ! has_received "$1" 500; }
main_pid() { on "$1" 'systemctl show --value -p MainPID mariadb'; }

# Fails if a root file system is nearly full, or if a node lacks some of the large rows.
check_disks() {
    local host
    for host in $nodes; do
        [ "$(df --output=pcent "$lab/$host" | tr -dc 0-9)" -lt 50 ] || { df -h "$lab/$host"; return 1; }
        [ "$(sql "$host" 'SELECT SUM(LENGTH(body)) FROM shop.document6')" = 180000000 ] || return
    done
}

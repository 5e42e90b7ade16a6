# shellcheck shell=bash disable=SC2154
# The functions of the random incidents for systemd hosts, in addition to those of ../hosts.sh.

nodes=$(seq -s ' ' -f 'db%g' "$size")
# Plans call the arbitrator by its name in the cluster, which is garb, so its host has that name too.
arbitrator=''
[ "$garbd" = no ] || arbitrator=garb
other_hosts="desk $arbitrator"
member_count=$(wc -w <<<"$nodes $arbitrator")
collect="galera-rca collect $nodes $arbitrator"
# A person would not wait longer for a command on a database of a few rows.
command_seconds=200

# Every site defines the following functions.

server_pid() { pgrep -o -x mariadbd --ns "$(init_of "$1")" --nslist pid; }
query() { nsenter --all --target "$(process_of "$1")" timeout 15 mariadb --unbuffered --skip-ssl -Ne "$2" </dev/null; }
datadir() { echo "$lab/$1/data"; }
# Prints what a server has logged in this episode.
server_log() { on "$1" "journalctl -u mariadb --since=@$(cat $lab/began)"; }
# Prints the paths of the dumps and copies that plans have made.
saved_data() {
    local path
    for path in "$lab"/db*/root/{var/lib,home}/{mysql.saved-*/data,*.sql,mysql.copy-*/*.sql}; do [ ! -e "$path" ] || echo "$path"; done
}
# read_copy SCRIPT runs a script where the server is installed and the scratch directory is /copy.
scratch_directory() { echo $lab/desk/root/copy; }
read_copy() { on desk "$1"; }

# The actions that need the following functions are skipped on a site that lacks them.

launch() { on "$1" 'systemctl reset-failed mariadb 2>/dev/null; systemctl start --no-block mariadb' || true; }
# Stops a server. A starting server can ignore SIGTERM, and an impatient person then kills it.
halt() {
    on "$1" 'timeout 30 systemctl stop mariadb || { systemctl kill --signal=KILL mariadb; timeout 60 systemctl stop mariadb; }'
}
bootstrap() { on "$1" 'systemctl reset-failed mariadb 2>/dev/null; timeout 60 galera_new_cluster' || true; }
# restore_backup NODE SOURCE: replaces the data of a stopped node with a new backup of another node, which stays in
# /backup. A restored directory has no grastate.dat.
restore_backup() {
    on "$2" 'rm -rf /backup; mariadb-backup --backup --galera-info --user=root --target-dir=/backup 2>/dev/null'
    on "$2" 'tar -C / -c backup; rm -rf /backup' | { rm -rf "$lab/$1/root/backup"; tar -C "$lab/$1/root" -x; }
    find "$(datadir "$1")" -mindepth 1 -delete
    on "$1" 'for step in prepare copy-back; do mariadb-backup --$step --target-dir=/backup 2>/dev/null || exit; done
        chown -R mysql: /var/lib/mysql'
}
# Writes the position of that backup into grastate.dat, as the procedure restore-node does.
write_restored_position() {
    local uuid seqno
    IFS=': ' read -r uuid seqno _ < <(cat "$lab/$1"/root/backup/*_galera_info; echo)
    printf '# GALERA saved state\nversion: 2.1\nuuid:    %s\nseqno:   %s\nsafe_to_bootstrap: 0\n' "$uuid" "$seqno" >"$(datadir "$1")/grastate.dat"
    chown --reference="$(datadir "$1")" "$(datadir "$1")/grastate.dat"
}
# set_option NODE NAME [LINE [GROUP]]: adds a line to the server's options under a name, or removes the line with that name.
set_option() {
    local file=$lab/$1/root/etc/mysql/mariadb.conf.d/90-$2.cnf
    if [ -n "${3:-}" ]; then printf '[%s]\n%s\n' "${4:-galera}" "$3" >"$file"; else rm -f "$file"; fi
}
has_option() { [ -e "$lab/$1/root/etc/mysql/mariadb.conf.d/90-$2.cnf" ]; }

# block NODE NAME RULE...: filters incoming packets. The rules have a name, and survive a reboot.
block() {
    local rule
    for rule in "${@:3}"; do
        echo "add table ip $2; add chain ip $2 input { type filter hook input priority 0; }; add rule ip $2 input $rule"
    done | in_network "$1" nft -f -
}
unblock() { in_network "$1" nft delete table ip "$2" 2>/dev/null || true; }
is_blocked() { in_network "$1" nft list table ip "$2" >/dev/null 2>&1; }
in_network() { ip netns exec "$1" chroot "$lab/$1/root" "${@:2}"; }

cut_power() {
    local host
    power_cut "$@"
    for host; do boot "$host"; done
}

option_file() { echo "$lab/$1/root/etc/mysql/mariadb.conf.d/60-galera.cnf"; }

# The result of scripts/servers/screen-settings, and the statements with which it was found.
screened_settings=$(dirname "${BASH_SOURCE[0]}")/settings.tsv
workload=$(dirname "${BASH_SOURCE[0]}")/workload.sql

# change_settings NODE: restarts a node with one setting that matters and three that do not. Consecutive seeds get
# consecutive settings.
change_settings() {
    local matter harmless
    # The filter is an option and not a variable, so the server does not list it.
    mapfile -t matter < <(awk -F '\t' '$1 == "differs" { print $2 " = " $3 }' "$screened_settings"; echo 'binlog_ignore_db = second')
    harmless=$(awk -F '\t' -v seed="$seed" 'BEGIN { srand(seed) } $1 == "harmless" { print rand(), $2 " = " $3 }' "$screened_settings" |
        sort | cut -d ' ' -f 2- | grep -v "^${matter[seed % ${#matter[@]}]%% *} " | head -n 3)
    echo "${matter[seed % ${#matter[@]}]%% *}" >$lab/setting
    trace "${matter[seed % ${#matter[@]}]}; harmless: ${harmless//$'\n'/, }"
    set_option "$1" setting "${matter[seed % ${#matter[@]}]}"
    set_option "$1" harmless "$harmless"
    restart_server "$1"
    retry 120 is_whole "$1"
}

# Restarts the nodes that still run with the settings of an earlier episode.
reset_settings() {
    local node
    for node in $nodes; do
        has_option "$node" harmless || continue
        set_option "$node" harmless
        restart_server "$node"
        retry 120 is_whole "$node"
    done
    rm -f $lab/setting
}

# run_workload FIRST SECOND: runs the workload on two nodes, each in a new database. A node may be voted out meanwhile.
run_workload() {
    local database client=$1
    query "$1" 'DROP DATABASE IF EXISTS first; DROP DATABASE IF EXISTS second; DROP USER IF EXISTS clerk@localhost' || true
    for database in first second; do
        { echo "SET wsrep_sync_wait = 15; CREATE DATABASE $database; USE $database;"; cat "$workload"; } |
            nsenter --all --target "$(process_of "$client")" timeout 120 mariadb --skip-ssl --force >/dev/null 2>&1 || true
        client=$2
    done
    sleep 2
}

# Succeeds if the synced nodes have different definitions or rows from the workload.
objects_differ() {
    local node
    [ -e $lab/setting ] || return 1
    for node in $nodes; do
        ! has_state "$node" synced || describe_workload "$node" | md5sum
    done | sort -u | tail -n +2 | grep -q .
}

describe_workload() {
    local table settings="SET wsrep_sync_wait = 15, sql_mode = '', time_zone = '+00:00', sql_quote_show_create = 1, old_mode = '';"
    {
        echo "$settings SELECT db, name FROM mysql.proc WHERE db IN ('first', 'second') ORDER BY 1, 2; SHOW GRANTS FOR clerk@localhost;"
        for table in $(query "$1" "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
            WHERE table_schema IN ('first', 'second') AND table_type NOT IN ('VIEW', 'SEQUENCE') ORDER BY 1"); do
            echo "SHOW CREATE TABLE $table; SELECT * FROM $table ORDER BY 1;"
        done
    } | nsenter --all --target "$(process_of "$1")" timeout 60 mariadb --skip-ssl -N --force 2>/dev/null || true
}

has_workload_split_nodes() { observe | grep -q ' disconnected ' || objects_differ; }

# shellcheck source=/dev/null
source "$(dirname "${BASH_SOURCE[0]}")/tls.sh"

# The rest replaces functions of ../hosts.sh, to build the cluster that was drawn.

provider_options() {
    local options=() number=${1#db}
    if [ "$1" = garb ]; then number=0; else options+=(gcache.size=16M); fi
    [ "$encryption" = none ] || options+=("$tls")
    # garbd does not turn on TLS because of the file names alone.
    [ "$encryption" = none ] || [ "$1" != garb ] || options+=(socket.ssl=yes)
    [ "$segments" = 1 ] || options+=("gmcast.segment=$((number % segments))")
    [ "$1" != db1 ] || [ "$first_weight" = 1 ] || options+=("pc.weight=$first_weight")
    (IFS=';'; echo "${options[*]}")
}

prepare_host() {
    local root=$lab/$1/root
    [ "$1" != db2 ] || ln -sf "/usr/share/zoneinfo/$second_time_zone" "$root/etc/localtime"
    [ "$1" = garb ] || return 0
    [ -e "$root/usr/bin/garbd" ] || { echo 'The Debian root has no garbd. Delete it, and run scripts/servers/systemd-root.'; return 1; }
    issue garb
    chmod a+r "$root/etc/mysql/tls/key.pem"
    cat >"$root/etc/default/garb" <<END
GALERA_NODES="${nodes// /:4567 }:4567"
GALERA_GROUP="shop"
GALERA_OPTIONS="$(provider_options garb)"
WORK_DIR="/var/tmp"
END
}

complete_cluster() { [ -z "$arbitrator" ] || on garb 'systemctl start garb'; }

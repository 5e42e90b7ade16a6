# shellcheck shell=bash
# The hosts of ../hosts.sh, on which Pacemaker runs the servers with ocf:heartbeat:galera. mariadb.service is disabled,
# and fencing is off. The resource does not have the usual name, so that a plan must use the collected one.

source "$(dirname "${BASH_SOURCE[0]}")/../hosts.sh"
resource=shop
clone=shop-clone
server_log_file=/var/log/mysql/shop.log

configure_corosync() {
    local host
    {
        # The long token keeps the membership on a busy machine.
        printf '%s\n' 'totem {' 'version: 2' 'cluster_name: shop' 'token: 12000' 'consensus: 15000' 'crypto_cipher: none' \
            'crypto_hash: none' '}' 'system {' 'sched_rr: no' '}' 'logging {' 'to_syslog: yes' '}' \
            'quorum {' 'provider: corosync_votequorum' '}' 'nodelist {'
        for host in $nodes; do printf 'node {\nname: %s\nnodeid: %s\nring0_addr: %s\n}\n' "$host" "${host#db}" "$(address "$host")"; done
        echo '}'
    } >"$lab/$1/root/etc/corosync/corosync.conf"
}

# in_cluster COMMAND: runs a command on the first host on which Pacemaker answers.
in_cluster() {
    local host
    for host in $nodes; do
        if on "$host" 'crm_mon -1' >/dev/null 2>&1; then on "$host" "$1"; return; fi
    done
    return 1
}
are_all_online() { in_cluster 'crm_mon -1' | grep -q "Online: \[ $nodes \]"; }
is_promoted() { in_cluster 'crm_mon -1' | grep -qE " Promoted: \[ (\w+ )*$1 "; }

# Succeeds if Pacemaker runs and monitors every server, and nothing keeps it from restarting one.
is_managed() {
    local host
    for host in $nodes; do is_promoted "$host" && ! on "$host" 'systemctl -q is-active mariadb' || return; done
    ! in_cluster 'crm_mon -1 --include=bans' | grep -qiE 'unmanaged|maintenance|standby|disabled|cli-ban'
}

# Succeeds if a killed server comes back without help.
comes_back() {
    on "$1" 'pkill -KILL -x mariadbd'
    sleep 5
    retry 240 is_whole "$1" && retry 60 is_promoted "$1"
}

stop() { in_cluster "pcs resource ban $clone $1 --wait=120"; }
start() { in_cluster "pcs resource clear $clone $1; pcs resource cleanup $resource node=$1"; }
try_start() { start "$1"; retry 100 is_whole "$1" || true; }
is_serving() { on "$1" 'pgrep -x mariadbd' >/dev/null; }

write_everywhere() {
    local host
    for host in $nodes; do ! is_serving "$host" || write "$host" 2>/dev/null || true; done
}

# Hands the running cluster over to Pacemaker.
complete_cluster() {
    local host
    sql db1 "CREATE USER clustercheck@localhost IDENTIFIED BY 'check-secret'"
    for host in $(tac -s ' ' <<<"$nodes "); do
        on "$host" 'systemctl stop mariadb; install -d -o mysql -g adm /var/log/mysql'
        configure_corosync "$host"
    done
    for host in $nodes; do on "$host" 'systemctl -q enable corosync pacemaker; systemctl start --no-block pacemaker'; done
    retry 240 are_all_online
    on db1 "pcs property set stonith-enabled=false
        pcs resource create $resource ocf:heartbeat:galera wsrep_cluster_address=gcomm://${nodes// /,} log=$server_log_file \
            check_user=clustercheck check_passwd=check-secret op monitor interval=20s timeout=60s \
            op monitor role=Promoted interval=10s timeout=60s op monitor role=Unpromoted interval=15s timeout=60s \
            promotable promoted-max=$(wc -w <<<"$nodes")"
    retry 400 is_managed
}

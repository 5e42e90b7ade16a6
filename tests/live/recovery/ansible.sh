# shellcheck shell=bash disable=SC2154
# Shell functions that run the playbooks of contrib/ansible on the workstation of hosts.sh, whose cluster begins in plaintext.

# shellcheck source=/dev/null
source "${BASH_SOURCE[0]%/*}/restart.sh"

playbooks=$desk/ansible
provider_options() { echo gcache.size=16M; }

install_playbooks() {
    cp -r "${BASH_SOURCE[0]%/*}/../../../contrib/ansible" "$playbooks"
    printf '[galera]\n%s\n[galera:vars]\ngalera_provider_options=gcache.size=16M\nansible_python_interpreter=/usr/bin/python3\n' \
        "${nodes// /$'\n'}" >"$playbooks/inventory"
    printf '[defaults]\ninventory = inventory\n[ssh_connection]\npipelining = true\n' >"$playbooks/ansible.cfg"
    issue_files
}

# issue_files [CA]: puts a CA file, and new keys and certificates for all nodes, on the workstation.
issue_files() {
    local host ca=$lab/${1:-cluster-ca} files=$playbooks/files
    for host in $nodes; do
        mkdir -p "$files/$host"
        openssl req -newkey rsa:2048 -nodes -subj "/CN=$host" -keyout "$files/$host/key.pem" 2>/dev/null |
            openssl x509 -req -CA "$ca.pem" -CAkey "$ca.key" -days 30 -out "$files/$host/cert.pem" 2>/dev/null
    done
    cp "$ca.pem" "$files/ca.pem"
    chown -R --reference="$desk" "$playbooks"
}

play() { as_admin desk "cd ansible && ansible-playbook $*" 2>&1 | cat; return "${PIPESTATUS[0]}"; }

# Writes on the first node that accepts it, as a proxy would. A write fails if two nodes in a row refuse it, because only
# one may be restarting.
try_write() {
    local host refusals=0
    for host in $1 $nodes; do
        [ "$host" != "$1" ] || [ $refusals = 0 ] || continue
        if sql "$host" "INSERT INTO shop.orders VALUES ($(date +%s%N), 1)"; then echo "$host" >>$lab/good-writes; return; fi
        [ $((++refusals)) = 1 ] || break
    done
    echo "$1 and $host have refused a write at $(date +%T)" >>$lab/failed-writes
}

print_logs_of_stopped_servers() {
    local host
    for host in $nodes; do is_running "$host" || server_log "$host" | tail -n 150; done
}

# play_under_writes PLAYBOOK: fails unless the play and all writes succeed.
play_under_writes() {
    local status=0
    start_writing db1 db3
    play "$@" || { status=$?; print_logs_of_stopped_servers; }
    stop_writing && [ $status = 0 ] && check_cluster
}

# fail_three_times PLAYBOOK [OPTION...]: fails if a play succeeds, or leaves fewer than two nodes serving.
fail_three_times() {
    local host serving
    for _ in 1 2 3; do
        if play "$@" -e galera_patience=1s >$lab/output; then cat $lab/output; echo 'the play has succeeded'; return 1; fi
        serving=0
        for host in $nodes; do
            if is_running "$host" && is_synced "$host" && write "$host"; then serving=$((serving + 1)); fi
        done
        [ $serving -ge 2 ] || { cat $lab/output; echo "$serving nodes serve"; return 1; }
    done
    grep -E '^(fatal|failed):' $lab/output
}

requires_tls() { sql "$1" 'SELECT @@wsrep_provider_options' | grep 'socket.ssl = YES' | grep -qv 'socket.dynamic = true'; }
has_new_certificate() { cmp "$playbooks/files/$1/cert.pem" "$lab/$1/root/etc/mysql/ssl/server-cert.pem"; }
has_no_tls_files() { on_all 'test ! -e /etc/mysql/ssl'; }
process_ids() { local host; for host in $nodes; do server_process "$host"; done; }

# on_all SCRIPT: makes the same change on every node, as a play without checks would.
on_all() { local host; for host in $nodes; do on "$host" "$1"; done; }

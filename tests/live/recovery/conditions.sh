# shellcheck shell=bash disable=SC2154
# Shell functions for tests/conditions/cases.toml, in addition to those of hosts.sh. Every certificate has an intermediate CA.

files=$lab/db3/root/etc/mysql/tls
options=/etc/mysql/mariadb.conf.d/60-galera.cnf

# create_intermediate NAME DAYS: with 0 days, it expires within a second.
create_intermediate() {
    openssl req -newkey rsa:2048 -nodes -subj "/CN=$1" -keyout "$lab/$1.key" |
        openssl x509 -req -CA "$lab/cluster-ca.pem" -CAkey "$lab/cluster-ca.key" -days "$2" -out "$lab/$1.pem" \
            -extfile <(echo basicConstraints=critical,CA:TRUE)
} 2>/dev/null

# issue_chain HOST [INTERMEDIATE [DAYS]]: installs a certificate that is followed by its issuer.
issue_chain() {
    issue "$1" "${2:-issuing-ca}" "${3:-30}"
    cat "$lab/${2:-issuing-ca}.pem" >>"$lab/$1/root/etc/mysql/tls/cert.pem"
}

configure_site() { issue_chain "$1"; cp "$lab/$1/root$options" "$lab/$1.original"; }
prepare_host() { [ -e "$lab/issuing-ca.pem" ] || create_intermediate issuing-ca 30; }
restore_options() { cp "$lab/db3.original" "$lab/db3/root$options"; }
add_provider_option() { edit_options db3 $options "s/gcache.size=16M/&;$1/"; }

remount_data() { mount -o "remount,$1" $lab/db3/data; }
isolate() { firewall "$1" 'tcp sport 4567 drop'; firewall "$1" 'tcp dport 4567 drop'; }
rejoin_as_second() { on "$1" 'systemctl start mariadb'; retry 120 has_status "$1" wsrep_local_state_comment Synced; }

add_drop_in() {
    mkdir -p $lab/db3/root/etc/systemd/system/mariadb.service.d
    printf '[Service]\n%s\n' "${1:-}" >$lab/db3/root/etc/systemd/system/mariadb.service.d/local.conf
    on db3 'systemctl daemon-reload'
}

# issue_special BITS [OPTION...]: installs on db3 a key of that size, whose certificate `openssl ca` signs with the options.
issue_special() {
    : >$lab/issued
    printf '[ca]\ndefault_ca = ca\ndatabase = %s\nrand_serial = yes\npolicy = names\n[names]\nCN = supplied\n' \
        $lab/issued >$lab/ca.cnf
    openssl req -newkey "rsa:$1" -nodes -subj /CN=db3 -keyout $lab/special.key -out $lab/special.csr
    openssl ca -batch -notext -config $lab/ca.cnf -cert $lab/issuing-ca.pem -keyfile $lab/issuing-ca.key -outdir $lab \
        -md sha256 -days 30 -in $lab/special.csr "${@:2}" | cat - $lab/issuing-ca.pem >"$files/cert.pem"
    cat $lab/special.key >"$files/key.pem"
} 2>/dev/null

# limit_tls_version [SETTING]: replaces the OpenSSL policy of db3.
limit_tls_version() {
    printf 'openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = policy\n[policy]\n%s\n' "${1:-}" \
        >$lab/db3/root/etc/ssl/openssl.cnf
}

clear_journal() { sleep 1; on "$1" 'journalctl --rotate; journalctl -q --vacuum-time=1s'; }

# Undoes what the repair of the previous case has left, and empties the journals.
begin_case() {
    local host
    if ! cmp -s "$lab/db3.original" "$lab/db3/root$options"; then
        stop db3
        restore_options
        add_drop_in
        rm $lab/db3/data/galera.cache
        remount_data size=400m
        rejoin db3
    fi
    for host in $nodes; do clear_journal "$host"; done
}

# Fails unless a server has ended with a signal.
has_crashed() {
    local host
    for host in $nodes; do server_log "$host"; done | grep -qE 'got signal|code=(killed|dumped)'
}

# Makes one attempt to start db3. The unit would otherwise repeat it.
start_once() {
    on db3 'timeout 80 systemctl start mariadb; systemctl stop mariadb; systemctl reset-failed mariadb' >/dev/null 2>&1 || true
    sleep 1
    # If the provider's thread exits first, this message takes the place of the real error.
    if server_log db3 | grep -q schedparams; then clear_journal db3; start_once; fi
}

# Prints the analysis of the journals alone.
analyze_logs() {
    local host
    for host in $nodes; do on "$host" 'journalctl -q -u mariadb -o short-iso' >"$desk/$host.log"; done
    as_admin desk 'galera-rca --json db?.log 2>/dev/null' || true
}

verify_over_ssh() { as_admin desk 'galera-rca verify -y --json --ssh db1 --ssh db2 --ssh db3 2>/dev/null' || true; }
verify_with_sudo() { as_admin db3 'sudo galera-rca verify -y --json 2>/dev/null' || true; }
collect_and_analyze() { as_admin desk "$collect --json -o cluster.tar.gz --force 2>/dev/null" || true; }

verify_without_sudo() {
    as_admin db3 'sudo journalctl -q -u mariadb >db3.log; galera-rca verify -y --json --on db3 db3.log 2>/dev/null' || true
}

# save_facts DIRECTORY: unpacks what `verify --ssh` has gathered, without the files that no condition reads.
save_facts() {
    rm -rf "$1"
    mkdir -p "$1"
    tar -xzf $desk/.cache/galera-rca/verify.tar.gz -C "$1" --exclude=commands.txt --exclude=host.txt
}

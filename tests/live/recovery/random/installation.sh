# shellcheck shell=bash disable=SC2154
# The functions of the random incidents that begin with a first installation, in addition to those of hosts.sh and
# common.sh. The first ones replace functions of those files.

# A start with an SST of a few rows takes about 15 seconds on an idle machine.
command_seconds=120

# Leaves the servers stopped, so that the mistakes can be made, and keeps the intended options.
start_cluster() {
    local host
    for host in $nodes; do cp "$(option_file "$host")" "$lab/$host.cnf"; done
    : >$lab/written >$lab/stalls >$lab/trace >$lab/after-bootstrap
    date +%s >$lab/began
}

load_data() { insert_orders db1; }
option_file() { compgen -G "$(option_directory "$1")/60-galera.*" | sort | head -n 1; }
datadir() {
    local path
    path=$(value_of "$1" datadir)
    if [[ ${path:-/var/lib/mysql} = /var/lib/mysql?(/) ]]; then echo "$lab/$1/data"; else echo "$lab/$1/root$path"; fi
}

# Waits until the first attempt of each start has ended. A server gives up on its peers after 30 seconds.
await_settled() {
    # shellcheck disable=SC2086
    retry 50 have_attempts_ended $nodes 2>/dev/null || true
    sleep 2
}

have_attempts_ended() {
    local host
    for host; do
        [ "$(on "$host" 'systemctl show -p SubState -p NRestarts mariadb' | grep -cE '=(start.*|0)$')" != 2 ] || return 1
    done
}

# Bootstraps db1, gives it data, and tries to start the other nodes, each a little after the previous one.
finish_installation() {
    local host
    start_first_node
    start_writer
    # shellcheck source=/dev/null
    source $lab/after-bootstrap
    resume_writer
    for host in ${nodes#db1}; do
        launch "$host"
        sleep 1
        retry 12 have_attempts_ended "$host" 2>/dev/null || true
    done
}

# has_start_failed HOST SECONDS: succeeds if a person who has waited that long for a server to join would give up.
has_start_failed() {
    (($2 > command_seconds)) || has_state "$1" standalone || on "$1" 'systemctl -q is-failed mariadb' ||
        (($(on "$1" "journalctl -u mariadb --since=-$2s" | grep -c 'Failed with result') > 1))
}

# The following functions make mistakes.

# after_bootstrap COMMAND...: runs a command when db1 has its data, and before the other nodes start.
after_bootstrap() { echo "${*@Q}" >>$lab/after-bootstrap; }

option_directory() { echo "$lab/$1/root/etc/mysql/mariadb.conf.d"; }
# remove_line HOST OPTION, set_line HOST OPTION VALUE and restore_line HOST OPTION edit the file with the Galera options.
remove_line() { sed -i "/^$2 *=/d" "$(option_file "$1")"; }
set_line() {
    local file
    file=$(option_file "$1")
    if grep -q "^$2 *=" "$file"; then sed -i "/^$2 *=/c $2 = $3" "$file"; else echo "$2 = $3" >>"$file"; fi
}
restore_line() { set_line "$1" "$2" "$(intended_line "$1" "$2" | cut -d ' ' -f 3-)"; }

# add_to_unit HOST LINE: adds a line to the [Service] section of mariadb.service.
add_to_unit() {
    local directory=$lab/$1/root/etc/systemd/system/mariadb.service.d
    mkdir -p "$directory"
    printf '[Service]\n%s\n' "$2" >>"$directory/override.conf"
    on "$1" 'systemctl daemon-reload'
}

# remove_package HOST PACKAGE: deletes the programs of a package.
remove_package() { local program; for program in $(programs_of "$2"); do rm "$lab/$1/root$program"; done; }

# close_port HOST PORT VERDICT: filters a port in the chain of Debian's /etc/nftables.conf.
close_port() {
    on "$1" "nft 'add table inet filter; add chain inet filter input { type filter hook input priority 0; }
        add rule inet filter input tcp dport $2 $3'"
}
open_port() { on "$1" "nft insert rule inet filter input tcp dport $2 accept"; }

# add_first_interface HOST ADDRESS: gives eth0 an address that leads nowhere, and moves the cluster's network to eth1.
add_first_interface() {
    ip link set "$1" down nomaster
    ip link set "$1" name "$1-first" up
    ip -n "$1" address flush dev eth0
    ip -n "$1" address add "$2/24" dev eth0
    ip link add "$1" type veth peer name eth1 netns "$1"
    ip link set "$1" master switch up
    ip -n "$1" address add "$(address "$1")/24" dev eth1
    ip -n "$1" link set eth1 up
}

# Commits 100 rows that must not be lost.
insert_orders() {
    sql "$1" "INSERT INTO shop.orders SELECT $(date +%s%N) + seq, 1 FROM shop.seq_1_to_100; SELECT id FROM shop.orders" >>$lab/written
}

# Runs a server with the options of the package, and gives it rows that no other node has.
write_own_data() {
    on "$1" 'mkdir aside; mv /etc/mysql/mariadb.conf.d/[6-9]* aside; systemctl start mariadb; mv aside/* /etc/mysql/mariadb.conf.d'
    sql "$1" 'CREATE DATABASE shop; CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, version INT)'
    insert_orders "$1"
    stop "$1"
}

# The following functions tell whether a mistake is in force.

reads_galera_options() { on "$1" 'mariadbd --print-defaults' | grep -q wsrep_sst_auth; }

# value_of HOST OPTION: prints the last value of an option, even if another mistake keeps the server from reading it.
value_of() {
    sed -n "s/^${2//[-_]/[-_]} *= *//p" "$(option_directory "$1")"/*.c*nf | tail -n 1 | tr -d "\"'"
}
# has_value HOST OPTION REGEX
has_value() { value_of "$1" "$2" | grep -qixE "$3"; }

# resolve HOST NAME: prints the IPv4 address that a name or an address, with or without a port, has on a host.
resolve() { on "$1" "getent ahostsv4 '${2%:*}'" | awk '{ print $1; exit }'; }

lists_a_peer() {
    local member peer
    for member in $(value_of "$1" wsrep_cluster_address | sed 's|gcomm://||; s/,/ /g'); do
        for peer in ${nodes/$1/}; do [ "$(resolve "$1" "$member")" != "$(address "$peer")" ] || return 0; done
    done
    false
}

# The server takes wsrep_node_address, or else a specific bind-address, or else the address of the first interface.
advertises_own_address() {
    local name
    name=$(value_of "$1" wsrep_node_address | grep . || value_of "$1" bind-address | grep -vxF 0.0.0.0 ||
        ip -n "$1" -4 address show eth0 | grep -oP 'inet \K[0-9.]+')
    [ "$(resolve "$1" "$name")" = "$(address "$1")" ]
}

# is_port_closed FROM HOST PORT. A refused connection has passed the rules of `close_port`.
is_port_closed() {
    local output
    ! output=$(on "$1" "timeout 2 bash -c ': </dev/tcp/$(address "$2")/$3'" 2>&1) && [[ $output != *refused* ]]
}

# as_sst_user HOST STATEMENT
as_sst_user() {
    local account
    account=$(value_of "$1" wsrep_sst_auth)
    on "$1" "runuser -u mysql -- timeout 15 mariadb --user='${account%%:*}' --password='${account#*:}' -Ne '$2'"
}

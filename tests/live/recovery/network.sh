# shellcheck shell=bash disable=SC2154
# Shell functions that inject faults into the network of the hosts in hosts.sh. Each do_NAME has an undo_NAME, unless
# clear_network undoes it. The bridge is the switch, so most faults leave no trace on a host.

# Adds a second network, over which `ssh -F management` reaches the hosts, and a default gateway that leads nowhere.
add_management_network() {
    local host number
    ip link add management up type bridge
    for host in desk $nodes; do
        number=$(address "$host")
        number=198.51.100.${number##*.}
        ip link add "$host-m" master management up type veth peer name eth1 netns "$host"
        ip -n "$host" address add "$number/24" dev eth1
        ip -n "$host" link set eth1 up
        ip -n "$host" route add default via 198.51.100.1
        # The switch must see frames of their real size.
        ip -n "$host" link set eth0 gso_max_segs 1
        : >"$lab/$host/root/etc/resolv.conf"
        printf 'Host %s\n  HostName %s\n' "$host" "$number" >>"$desk/management"
    done
}

# collect_as NAME [OPTION...]: prints the report, and leaves the archive in the home directory on the workstation.
collect_as() { as_admin desk "galera-rca collect ${*:2} --force -o $1.tar.gz --json $nodes 2>/dev/null" || true; }

drop_on_switch() { { echo 'table bridge fault { chain forward { type filter hook forward priority 0'; printf '%s drop\n' "$@"; echo '}; }'; } | nft -f -; }
drop_on_port() { drop_on_switch "iifname db3 $*" "oifname db3 $*"; }
set_address() { ip -n db3 -4 address flush dev eth0; ip -n db3 address add "$1" dev eth0; }
repeat() { setsid bash -c "while :; do $1; done" </dev/null >/dev/null 2>&1 & echo $! >>$lab/repeated; }
await_loss() { retry 60 has_status db1 wsrep_cluster_size 2; sleep 2; }

# keep_writing BYTES [PAUSE]: writes rows of that size on db1 until the network is cleared.
keep_writing() {
    sql db1 'CREATE TABLE IF NOT EXISTS shop.files (id INT PRIMARY KEY, content LONGBLOB)'
    repeat "source ${BASH_SOURCE[0]%/*}/hosts.sh; sql db1 'REPLACE INTO shop.files VALUES (1, CONCAT(UUID(), SPACE($1)))'; sleep ${2:-0.2}"
}

clear_network() {
    local group
    # shellcheck disable=SC2013
    for group in $(cat $lab/repeated 2>/dev/null); do kill -- "-$group" || true; done
    rm -f $lab/repeated
    nft flush ruleset
    tc qdisc del dev db3 root 2>/dev/null || true
    ip link set db3 up
    ip -n db3 -4 address show eth0 | grep -q 192.0.2.13/24 || set_address 192.0.2.13/24
}

do_link_down() { ip link set db3 down; await_loss; }
do_flapping() { repeat 'ip link set db3 down; sleep 9; ip link set db3 up; sleep 8'; sleep 45; }
do_wrong_vlan() { drop_on_port; await_loss; }
do_one_way() { drop_on_switch 'oifname db3 ether type ip'; await_loss; }
do_loss() { keep_writing 100; drop_on_port 'numgen random mod 100 < 30'; sleep 15; }
do_mtu() { keep_writing 20000; drop_on_port 'meta length > 1450'; sleep 20; }
do_slow_link() { keep_writing 300000 0; tc qdisc add dev db3 root tbf rate 1mbit burst 16k latency 200ms; sleep 10; }
do_path_firewall() { drop_on_switch {i,o}'ifname db3 tcp '{s,d}'port 4567'; await_loss; }
do_netmask() { stop db3; set_address 192.0.2.13/30; on db3 'systemctl start --no-block mariadb'; sleep 15; }
undo_netmask() { on db3 'timeout 100 systemctl start mariadb || systemctl start mariadb'; }
do_lost_route() { ip -n db3 route del 192.0.2.0/24 dev eth0; await_loss; }
undo_lost_route() { set_address 192.0.2.13/24; }
do_new_lease() { set_address 192.0.2.23/24; sleep 15; }

do_static_arp() {
    for host in db1 db2; do ip -n $host neigh replace 192.0.2.13 lladdr 02:00:00:00:00:13 nud permanent dev eth0; done
    await_loss
}
undo_static_arp() { for host in db1 db2; do ip -n $host neigh del 192.0.2.13 dev eth0; done; }

# Each ARP request of the other machine teaches the peers its MAC address.
do_duplicate_address() {
    ip netns add other
    ip link add other master switch up type veth peer name eth0 netns other
    ip -n other address add 192.0.2.13/24 dev eth0
    ip -n other link set eth0 up
    repeat 'ip -n other neigh flush all; for peer in 9 11 12; do ip netns exec other bash -c "echo >/dev/udp/192.0.2.$peer/9"; done; sleep 0.1'
    await_loss
}
undo_duplicate_address() { ip link del other; ip netns del other; for host in desk $nodes; do ip -n "$host" neigh flush all; done; }

do_dead_ipv6() {
    drop_on_switch 'ether type ip6'
    for host in $nodes; do
        ip -n "$host" address add "2001:db8::1${host#db}/64" dev eth0 nodad
        sed -i 's/^192.0.2.\(1.\) \(db.\)$/&\n2001:db8::\1 \2/' "$lab/$host/root/etc/hosts"
    done
    stop db3
    on db3 'systemctl start --no-block mariadb'
    sleep 12
}
undo_dead_ipv6() {
    for host in $nodes; do ip -n "$host" -6 address flush dev eth0 scope global; sed -i /^2001:/d "$lab/$host/root/etc/hosts"; done
    undo_netmask
}

# The cluster is healthy in this case. A host that SSH does not reach makes the others send their pings all the same.
do_filtered_icmp() { drop_on_switch 'ip protocol icmp' 'oifname db3-m tcp dport 22' 'oifname db3 tcp dport 22'; }

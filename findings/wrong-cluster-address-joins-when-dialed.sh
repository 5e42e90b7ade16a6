#!/usr/bin/env bash
# MariaDB 10.11.19 with Galera 26.4.23 (Debian 12): a node whose wsrep_cluster_address lists no member still joins the
# cluster if another node starts while it is waiting, because that node dials it. The mistake then goes unnoticed until
# the next restart.
#
# Expected: a node finds the cluster only through the members in its own wsrep_cluster_address.
# Seen:     next to the running node 1 alone, node 2 exits with "failed to reach primary view". With the same options, it
#           becomes Synced in a cluster of 3 when node 3 is started during its wait.
# Needs rsync, ss, apt and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache data{1,2,3}/mysql
deb="deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org"
printf '%s\n' "$deb/debian bookworm main" "$deb/debian-security bookworm-security main" >sources.list
apt=(timeout 300 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=-
    -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-{server,client}{,-core}=1:10.11.19-0+deb12u1 galera-4=26.4.23-0+deb12u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/lib/x86_64-linux-gnu
run=(timeout -k 10 300 "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries:$work/root/usr/lib/x86_64-linux-gnu")

mkdir bin
cp root/usr/bin/wsrep_sst_{rsync,common} bin
printf '#!/bin/sh\nexec %s "$@"\n' "${run[*]:4} $work/root/usr/bin/my_print_defaults" >bin/my_print_defaults
chmod +x bin/*
export PATH=$work/bin:$PATH
# An rsync daemon of root gives up its privileges, and could then not write the data.
user=$(id -un | sed 's/^root$/nobody/')
chown "$user" . data* data*/mysql

for node in 1 2 3; do
    cat >$node.cnf <<END
[mariadbd]
user = $user
lc_messages_dir = $work/root/usr/share/mysql
datadir = $work/data$node
socket = $work/socket$node
skip-networking
skip-grant-tables
binlog_format = ROW
wsrep_on = ON
wsrep_provider = $work/root/usr/lib/galera/libgalera_smm.so
wsrep_cluster_address = gcomm://127.0.90.51,127.0.90.52,127.0.90.53
wsrep_node_address = 127.0.90.5$node
wsrep_sst_method = rsync
wsrep_sst_receive_address = 127.0.90.5$node:1444$node
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.5$node:4567;gcache.size=16M"
END
done
# Nothing listens on these addresses.
echo 'wsrep_cluster_address = gcomm://127.0.90.61,127.0.90.62,127.0.90.63' >>2.cnf

launch() { "${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/$1.cnf" "${@:2}" 2>"log$1" & }
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S "socket$1" -Nse "$2"; }
status() { sql "$1" "SHOW STATUS LIKE 'wsrep_$2'" 2>/dev/null | cut -f 2; }
is_synced() { [ "$(status "$1" local_state_comment)" = Synced ]; }
await() {
    for _ in $(seq 120); do "$@" && return || sleep 0.5; done
    return 1
}

launch 1 --wsrep-new-cluster
await is_synced 1
launch 2
wait $! && code=0 || code=$?
seen="alone: exit $code, $(grep -om 1 'failed to reach primary view' log2)"

rm log2
launch 2
await grep -qs 'connecting to group' log2
launch 3
await is_synced 2
await is_synced 3
seen="$seen; with node 3: $(status 2 local_state_comment), size $(status 2 cluster_size)"
for node in 3 2 1; do sql $node SHUTDOWN; done
wait
echo "$seen"
[ "$seen" = "alone: exit 1, failed to reach primary view; with node 3: Synced, size 3" ]

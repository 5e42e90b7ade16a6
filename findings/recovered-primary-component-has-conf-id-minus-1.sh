#!/usr/bin/env bash
# MariaDB 10.11.19 with Galera 26.4.23 (Debian 12): when pc.recovery restores a primary component, the quorum result in
# the log has "component = PRIMARY" together with "conf_id = -1". That is GCS_SEQNO_ILL, which otherwise marks a
# non-primary configuration. The script imitates a power failure by starting a copy of the data directory that it took
# while the node was running under a global read lock.
#
# Expected: a conf_id of 0 or more in every PRIMARY quorum result.
# Seen:     "PRIMARY 0" after the bootstrap, and "PRIMARY -1" after pc.recovery, although the node is Primary and Synced.
# Needs apt and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache data/mysql
deb="deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org"
printf '%s\n' "$deb/debian bookworm main" "$deb/debian-security bookworm-security main" >sources.list
apt=(timeout 300 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=-
    -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-{server,client}-core=1:10.11.19-0+deb12u1 galera-4=26.4.23-0+deb12u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/lib/x86_64-linux-gnu
run=(timeout -k 10 120 "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries:$work/root/usr/lib/x86_64-linux-gnu")

cat >my.cnf <<END
[mariadbd]
user = $(id -un)
basedir = $work/root/usr
datadir = $work/data
socket = $work/socket
skip-networking
skip-grant-tables
binlog_format = ROW
wsrep_on = ON
wsrep_provider = $work/root/usr/lib/galera/libgalera_smm.so
wsrep_cluster_address = gcomm://
wsrep_node_address = 127.0.90.43
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.43:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}

quorum() { grep -A3 -m1 'Quorum results' log | awk -F'= |,' '/component|conf_id/ { print $2 }' | xargs; }

start
seen="bootstrap $(quorum)"
sql 'CREATE DATABASE d; FLUSH TABLES WITH READ LOCK;
\! cp -a data copy
UNLOCK TABLES'
sql SHUTDOWN && wait
rm -r data && mv copy data
start --wsrep-cluster-address=gcomm://127.0.90.43,127.0.90.44
grep -q 'restore pc from disk successfully' log
status=$(sql "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state_comment')" | cut -f2 | sort | xargs)
seen="$seen; pc.recovery $(quorum); $status"
sql SHUTDOWN && wait
echo "$seen"
[ "$seen" = "bootstrap PRIMARY 0; pc.recovery PRIMARY -1; Primary Synced" ]

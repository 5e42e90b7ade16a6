#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): CREATE TABLE ... SELECT takes a seqno, but on the node that ran it the
# position stored in InnoDB does not move. Even after a clean stop --wsrep-recover then reports less than the node holds.
#
# Expected: after a clean stop the recovered position is the seqno of grastate.dat.
# Seen:     after three such statements grastate.dat has "seqno: 7", the log says "Recovered position: <uuid>:4", and the
#           last table has its row. With a plain INSERT as the last write the two numbers agree.
# Needs apt and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache data/mysql
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main" >sources.list
apt=(timeout 300 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=-
    -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-{server,client}-core=1:11.8.9+ds-0+deb13u1 galera-4=26.4.23-0+deb13u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/usr/lib/x86_64-linux-gnu
run=(timeout -k 10 120 "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries")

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
wsrep_node_address = 127.0.90.11
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.11:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}
positions() {
    saved=$(awk '/^seqno:/ { print $2 }' data/grastate.dat)
    "${server[@]}" --wsrep-recover 2>recovery.log
    recovered=$(sed -n 's/.*Recovered position: [0-9a-f-]*:\([0-9]*\).*/\1/p' recovery.log)
}

start
sql 'CREATE DATABASE d; CREATE TABLE d.t (i INT PRIMARY KEY); INSERT INTO d.t VALUES (1)'
for copy in a b c; do sql "CREATE TABLE d.$copy (PRIMARY KEY (i)) SELECT * FROM d.t"; done
sql SHUTDOWN && wait
positions
seen="saved $saved, recovered $recovered"
start
seen="$seen; rows $(sql 'SELECT COUNT(*) FROM d.c')"
sql 'INSERT INTO d.t VALUES (2); SHUTDOWN' && wait
positions
seen="$seen; saved $saved, recovered $recovered"
echo "$seen"
[ "$seen" = "saved 7, recovered 4; rows 1; saved 9, recovered 9" ]

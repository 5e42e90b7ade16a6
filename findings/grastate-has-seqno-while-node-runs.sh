#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): while a session holds FLUSH TABLES WITH READ LOCK, grastate.dat of the
# running node has a real seqno. A copy taken then is byte for byte the file of a clean stop.
#
# Expected: "seqno: -1" as long as the server runs; a number proves that it was shut down.
# Seen:     "seqno: -1" before the lock, "seqno: 2" under it, "seqno: -1" after it, and the same "seqno: 2" after SHUTDOWN.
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
wsrep_node_address = 127.0.90.16
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.16:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}
seqno() { awk '/^seqno:/ { print $2 }' "$1"; }

start
sql 'CREATE DATABASE d'
seen="before $(seqno data/grastate.dat)"
sql 'FLUSH TABLES WITH READ LOCK;
\! cp data/grastate.dat locked.dat
UNLOCK TABLES'
seen="$seen; locked $(seqno locked.dat); after $(seqno data/grastate.dat)"
sql SHUTDOWN && wait
seen="$seen; stopped $(seqno data/grastate.dat); $(cmp -s locked.dat data/grastate.dat && echo same || echo different)"
echo "$seen"
[ "$seen" = "before -1; locked 2; after -1; stopped 2; same" ]

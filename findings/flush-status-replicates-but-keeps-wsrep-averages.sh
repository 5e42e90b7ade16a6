#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): FLUSH STATUS does not reset the provider's averages, which the manual
# describes as counted since the last FLUSH STATUS. It is still sent to the whole cluster as a write-set.
#
# Expected: FLUSH STATUS sets wsrep_cert_deps_distance and wsrep_local_recv_queue_max to 0, and takes no seqno.
# Seen:     both stay above 0, and wsrep_last_committed rises by 1. FLUSH GLOBAL STATUS resets them and takes a seqno, too.
#           FLUSH LOCAL GLOBAL STATUS resets them without one.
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
wsrep_node_address = 127.0.90.15
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.15:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}
status() { sql "SHOW GLOBAL STATUS LIKE 'wsrep_$1'" | cut -f 2; }
level() { [ "$(status "$1")" = 0 ] && echo reset || echo kept; }

start
sql 'CREATE DATABASE d; CREATE TABLE d.t (i INT AUTO_INCREMENT PRIMARY KEY)'
seen=
for flush in 'FLUSH STATUS' 'FLUSH GLOBAL STATUS' 'FLUSH LOCAL GLOBAL STATUS'; do
    sql 'INSERT INTO d.t VALUES (); INSERT INTO d.t VALUES ()'
    [ "$(level cert_deps_distance)" = kept ]
    before=$(status last_committed)
    sql "$flush"
    seen+="$flush: $(level cert_deps_distance) $(level local_recv_queue_max) +$(($(status last_committed) - before)); "
done
echo "$seen"
[ "$seen" = "FLUSH STATUS: kept kept +1; FLUSH GLOBAL STATUS: reset reset +1; FLUSH LOCAL GLOBAL STATUS: reset reset +0; " ]

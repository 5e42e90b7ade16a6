#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): repl.max_ws_size takes no size suffix, unlike gcache.size or
# gcs.max_packet_size, and the log does not tell which option stopped the start.
#
# Expected: repl.max_ws_size=1G is 1073741824, or an error names the value.
# Seen:     exit 1 with "Failed to create a new provider ... Failed to initialize wsrep provider". Apart from that line, which
#           repeats all options, no line names the key or the value. With 1073741824 and the same other options it starts.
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
wsrep_node_address = 127.0.90.13
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.13:4567;gcache.size=16M;gcs.max_packet_size=32K;repl.max_ws_size=1G"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}

"${server[@]}" 2>log && status=0 || status=$?
seen="exit $status; $(grep -o 'Failed to initialize wsrep provider' log)"
seen="$seen; hints $(grep -v 'Failed to create a new provider' log | grep -cE "max_ws_size|\b1G\b" || true)"
sed -i 's/max_ws_size=1G/max_ws_size=1073741824/' my.cnf
start
seen="$seen; $(sql 'SELECT CONCAT_WS(" ", @@wsrep_provider_gcache_size, @@wsrep_provider_gcs_max_packet_size,
    @@wsrep_provider_repl_max_ws_size)')"
echo "$seen"
[ "$seen" = "exit 1; Failed to initialize wsrep provider; hints 0; 16777216 32768 1073741824" ]

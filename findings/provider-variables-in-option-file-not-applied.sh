#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): wsrep_provider_* variables in an option file are accepted, and SELECT shows
# them, but the provider never gets them. It runs with its defaults, and no line of the log says so.
#
# Expected: wsrep_provider_gcache_size=16M and wsrep_provider_gcs_fc_limit=100 act like the keys of wsrep_provider_options.
# Seen:     SELECT gives 16777216 and 100; galera.cache has 128 MiB; the log says "Flow-control interval: [16, 16]".
#           SET GLOBAL of the same variable does reach the provider: "Flow-control interval: [101, 101]".
# Needs apt and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache data/mysql
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$work/lists"
    -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-{server,client}-core=1:11.8.9+ds-0+deb13u1 galera-4=26.4.23-0+deb13u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/usr/lib/x86_64-linux-gnu
run=("$libraries/ld-linux-x86-64.so.2" --library-path "$libraries")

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
wsrep_node_address = 127.0.9.1
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.9.1:4567"
wsrep_provider_gcache_size = 16M
wsrep_provider_gcs_fc_limit = 100
END
"${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf" 2>log &
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && break || sleep 0.5; done
interval() { grep -o 'Flow-control interval: .*' log | tail -n 1; }

seen="$(sql 'SELECT CONCAT(@@wsrep_provider_gcache_size, " ", @@wsrep_provider_gcs_fc_limit)'); $(($(stat -c %s data/galera.cache) >> 20)) MiB; $(interval)"
sql 'SET GLOBAL wsrep_provider_gcs_fc_limit = 101'
seen="$seen; $(interval)"
echo "$seen"
[ "$seen" = "16777216 100; 128 MiB; Flow-control interval: [16, 16]; Flow-control interval: [101, 101]" ]

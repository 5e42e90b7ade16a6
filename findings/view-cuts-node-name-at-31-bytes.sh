#!/usr/bin/env bash
# MariaDB 10.11.19 with Galera 26.4.23 (Debian 12): a wsrep_node_name of more than 31 bytes is accepted, but the views in
# the log and mysql.wsrep_cluster_members have only its first 31 bytes. Other log lines have the whole name, so one node
# has two names, and nodes whose names differ only at the end look alike in a view.
#
# Expected: "production-eu-central-galera-node-01" in all four places, or a warning that the name is too long.
# Seen:     the whole name in the variable and in the state exchange; "production-eu-central-galera-no" in the view and
#           in the table.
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
wsrep_node_address = 127.0.90.41
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.41:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}

name=production-eu-central-galera-node-01
start --wsrep-node-name=$name
seen="variable $(sql 'SELECT @@wsrep_node_name')"
seen="$seen; exchange $(sed -n 's/.*got state msg: .* from 0 (\(.*\))$/\1/p' log | head -1)"
seen="$seen; view $(sed -n 's/^\t0: [0-9a-f-]*, //p' log | head -1)"
seen="$seen; table $(sql 'SELECT node_name FROM mysql.wsrep_cluster_members')"
sql SHUTDOWN && wait
echo "$seen"
[ "$seen" = "variable $name; exchange $name; view ${name:0:31}; table ${name:0:31}" ]

#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): the only Synced node is restarted cleanly while the other node is still
# preparing for its SST. Both then log a view of type PRIM with all members, and have no primary component.
#
# Expected: a view of type PRIM and "New COMPONENT: primary = yes" mean a primary component. The restarted node has all
#           data and its position, so it serves again and donates.
# Seen:     the restarted node logs both lines, and then "No node with complete state" and "Received NON-PRIMARY".
# Needs apt with a Debian mirror, and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'pkill -KILL -f "$work/" || true; wait 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache bin
# shellcheck disable=SC2016 # apt expands this placeholder.
mirror=$(apt-get indextargets --format '$(REPO_URI)' | grep 'debian/$' | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >sources.list
apt=(timeout 300 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=-
    -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-server-core=1:11.8.9+ds-0+deb13u1 galera-4=26.4.23-0+deb13u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/usr/lib/x86_64-linux-gnu

cat >my.cnf <<END
[mariadbd]
user = $(id -un)
basedir = $work/root/usr
skip-networking
binlog_format = ROW
innodb_log_file_size = 8M
END
server=("$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
mkdir 1 2
{
    printf '%s;\n' 'CREATE DATABASE mysql' 'USE mysql' 'SET @auth_root_socket = NULL'
    cat root/usr/share/mariadb/mariadb_system_tables{,_data}.sql
} | "${server[@]}" --datadir="$work/1" --bootstrap 2>install.log
# This stands for a script that takes a while before it is ready, as one does that first clears a large directory.
printf '#!/bin/sh\nfor _ in $(seq 120); do sleep 1; done\n' | install /dev/stdin bin/wsrep_sst_slow

# start NODE LOG [OPTION]
start() {
    PATH=$work/bin:$PATH "${server[@]}" --datadir="$work/$1" --socket="$work/$1.sock" --wsrep-on=ON \
        --wsrep-provider="$work/root/usr/lib/galera/libgalera_smm.so" --wsrep-sst-method=slow \
        --wsrep-cluster-address=gcomm://127.0.92.1,127.0.92.2 --wsrep-node-address="127.0.92.$1" \
        --wsrep-provider-options="gmcast.listen_addr=tcp://127.0.92.$1:4567;gcache.size=16M" "${@:3}" 2>"$2" &
}
await() { for _ in $(seq 120); do grep -qs "$2" "$1" && return; sleep 0.5; done; tail "$1"; return 1; }

start 1 first.log --wsrep-new-cluster
first=$!
await first.log 'Synchronized with group'
start 2 joiner.log
await joiner.log "Running: 'wsrep_sst_slow"
kill $first
wait $first
start 1 restart.log
await restart.log 'Quorum results'
sleep 5

pattern='view_id\((PRIM|NON_PRIM)|COMPONENT: primary = (yes|no)|memb_num = [0-9]+|No node with complete state|Received NON-PRIMARY|Synchronized'
seen="$(grep -oE "$pattern" restart.log | paste -sd';')"
echo "$seen"
[ "$seen" = "view_id(PRIM;COMPONENT: primary = yes;memb_num = 2;No node with complete state;Received NON-PRIMARY" ]

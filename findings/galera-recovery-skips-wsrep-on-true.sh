#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): galera_recovery reads wsrep_on by rules of its own. For spellings that
# the server takes as "on" it recovers no position, and tells nobody.
#
# Expected: where the server runs with Galera, galera_recovery prints --wsrep_start_position=<uuid>:<seqno>.
# Seen:     so it does for "wsrep_on = ON". For "wsrep_on = TRUE" and "loose-wsrep_on = ON" the server is Synced all the same,
#           but the script prints an empty line, nothing on standard error, and exits 0.
# The script has two paths and a user name built in; only these are changed in its copy.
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
(cd cache/archives && "${apt[@]}" -o APT::Sandbox::User="$(id -un)" download mariadb-server=1:11.8.9+ds-0+deb13u1)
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
wsrep_node_address = 127.0.90.14
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.14:4567"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}
for program in bin/my_print_defaults sbin/mariadbd; do
    printf '#!/bin/sh\nexec %s "$@"\n' "${run[*]} $work/root/usr/$program" >"${program#*/}"
    chmod +x "${program#*/}"
done
sed -E "s#/usr/s?bin/(my_print_defaults|mariadbd)#$work/\1#; s#^user=.*#user=$(id -un)#" root/usr/bin/galera_recovery >recovery

seen=
for line in 'wsrep_on = ON' 'wsrep_on = TRUE' 'loose-wsrep_on = ON'; do
    sed -i "s/^.*wsrep_on = .*/$line/" my.cnf
    start
    state=$(sql "SHOW STATUS LIKE 'wsrep_local_state_comment'" | cut -f 2)
    sql SHUTDOWN && wait
    output=$(sh recovery --defaults-file="$work/my.cnf" 2>errors)
    seen+="$line: $state, [${output%%=*}], $(wc -l <errors) on stderr; "
done
echo "$seen"
[ "$seen" = "wsrep_on = ON: Synced, [--wsrep_start_position], 1 on stderr; wsrep_on = TRUE: Synced, [], 0 on stderr; \
loose-wsrep_on = ON: Synced, [], 0 on stderr; " ]

#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): a period written with "MS" for milliseconds is accepted, and read as minutes.
#
# Expected: PT500MS is half a second, or it is refused, since ISO 8601 has no such unit.
# Seen:     with evs.suspect_timeout=PT500MS and evs.inactive_timeout=PT1500MS the node starts and is Synced. The provider
#           reports PT8H20M and P1DT1H, and no warning or error names either key.
#           PT1.5M, which is valid ISO 8601, stops the start: "Bad value 'PT1.5M' for parameter 'evs.suspect_timeout'".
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
wsrep_node_address = 127.0.90.12
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.12:4567;evs.suspect_timeout=PT500MS;evs.inactive_timeout=PT1500MS"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}
option() { sql 'SELECT @@wsrep_provider_options' | tr ';' '\n' | sed -n "s/^ *$1 = //p"; }

start
seen="$(option evs.suspect_timeout) $(option evs.inactive_timeout)"
seen="$seen $(sql "SHOW STATUS LIKE 'wsrep_local_state_comment'" | cut -f 2)"
seen="$seen; complaints $(grep -cE '\[(Warning|ERROR)\].*(suspect|inactive)_timeout' log || true)"
sql SHUTDOWN && wait
sed -i 's/PT500MS/PT1.5M/' my.cnf
# The text of a refusal at start is lost now and then; the exit status is not.
"${server[@]}" 2>log && status=0 || status=$?
grep -o -m 1 "Bad value.*" log || true
seen="$seen; PT1.5M: exit $status"
echo "$seen"
[ "$seen" = "PT8H20M P1DT1H Synced; complaints 0; PT1.5M: exit 1" ]

#!/usr/bin/env bash
# MariaDB 10.11.19 with Galera 26.4.23 (Debian 12): the line "Passing config to GCS" lists the provider options in
# alphabetical order, and is cut off without any mark before it reaches pc.weight. No other line of the start has the
# weight, so the log cannot show which weight a node had in a loss of quorum.
#
# Expected: "pc.weight = 7" in that line, as in wsrep_provider_options.
# Seen:     the variable has "pc.weight = 7". The message is cut after 1023 bytes, and no line of the log has pc.weight.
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
wsrep_node_address = 127.0.90.42
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.90.42:4567; pc.weight=7"
END
server=("${run[@]}" root/usr/sbin/mariadbd --defaults-file="$work/my.cnf")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S socket -Nse "$1"; }
start() {
    "${server[@]}" "$@" 2>log &
    for _ in $(seq 120); do sql 'SELECT 1' &>/dev/null && return || sleep 0.5; done
    return 1
}

start
message=$(sed -n 's/.*\[Note\] \(WSREP: Passing config to GCS.*\)/\1/p' log)
seen="variable $(sql 'SELECT @@wsrep_provider_options' | grep -o 'pc\.weight = [0-9]*')"
seen="$seen; message ${#message} bytes; lines with the weight $(grep -c 'pc\.weight' log || true)"
sql SHUTDOWN && wait
echo "$seen; the message ends with: ${message: -60}"
[ "$seen" = "variable pc.weight = 7; message 1023 bytes; lines with the weight 0" ]

#!/usr/bin/env bash
# MariaDB 11.8.9 (Debian 13), and 10.11.19 likewise: a server on a copy of a crashed data directory writes to the original
# file of a table with a DATA DIRECTORY, although the copy has that table's file in place of its .isl file. The redo log
# has the absolute path.
#
# Expected: the copy is self-contained, as it is after a clean shutdown, and the original file stays unchanged.
# Seen:     the recovery opens the original file and changes it, without a warning.
# Needs apt and Debian's keyring on amd64. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main" >sources.list
apt=(timeout 300 apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=-
    -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" install -y --download-only --no-install-recommends \
    mariadb-{server,client}-core=1:11.8.9+ds-0+deb13u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/usr/lib/x86_64-linux-gnu
run=(timeout -k 10 120 "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries")

server=("${run[@]}" root/usr/sbin/mariadbd --no-defaults --user="$(id -un)" --basedir="$work/root/usr" --skip-networking
    --skip-grant-tables --innodb-log-file-size=8M --socket="$work/server.sock" --pid-file="$work/server.pid")
sql() { "${run[@]}" root/usr/bin/mariadb --no-defaults --skip-ssl -S server.sock -Nse "$1"; }
start() {
    "${server[@]}" --datadir="$work/$1" 2>"$1.log" &
    for _ in $(seq 120); do sql 'DO 1' 2>/dev/null && break || sleep 0.5; done
}

mkdir original outside
start original
sql "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY) DATA DIRECTORY = '$work/outside'; SHUTDOWN"
wait
start original
sql 'INSERT INTO d.t VALUES (1)'
kill -KILL "$(cat server.pid)"
wait 2>/dev/null

cp -a original copy
cp -a outside/d/t.ibd copy/d/
rm copy/d/t.isl
before=$(sha256sum outside/d/t.ibd)
start copy
sql 'SELECT * FROM d.t; SHUTDOWN'
wait
[ "$(sha256sum outside/d/t.ibd)" != "$before" ]
echo "The original file has changed."

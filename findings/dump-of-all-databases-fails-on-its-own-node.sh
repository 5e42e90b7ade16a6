#!/usr/bin/env bash
# MariaDB 11.8.9 with Galera 26.4.23 (Debian 13): the output of mariadb-dump --all-databases cannot be loaded on the Galera node
# that it came from. It drops the tables mysql.wsrep_*, which even root may not do, so the client stops in the middle.
#
# Expected: the dump is loaded, as on a server without Galera.
# Seen:     ERROR 1142, "DROP command denied to user 'root'@'localhost'". The databases after mysql are not restored, and the
#           view mysql.user remains the dump's placeholder, which has one row of NULLs.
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
    mariadb-{server-core,client-core,client}=1:11.8.9+ds-0+deb13u1 galera-4=26.4.23-0+deb13u1 >/dev/null
for package in cache/archives/*.deb; do dpkg-deb -x "$package" root; done
libraries=$work/root/usr/lib/x86_64-linux-gnu
run=("$libraries/ld-linux-x86-64.so.2" --library-path "$libraries")

server=("${run[@]}" root/usr/sbin/mariadbd --no-defaults --user="$(id -un)" --basedir="$work/root/usr" --datadir="$work/data")
{ printf 'USE mysql;\nSET @auth_root_socket=NULL;\n'; cat root/usr/share/mariadb/mariadb_system_tables{,_data}.sql; } |
    "${server[@]}" --bootstrap 2>log
"${server[@]}" --socket="$work/socket" --skip-networking --binlog-format=ROW --wsrep-on=ON \
    --wsrep-provider="$work/root/usr/lib/galera/libgalera_smm.so" --wsrep-cluster-address=gcomm:// \
    --wsrep-node-address=127.0.9.1 --wsrep-provider-options='gmcast.listen_addr=tcp://127.0.9.1:4567' 2>>log &
login=(--no-defaults --skip-ssl -uroot -S socket)
sql() { "${run[@]}" root/usr/bin/mariadb "${login[@]}" -Ns "$@"; }
for _ in $(seq 120); do sql -e 'CREATE DATABASE shop' &>/dev/null && break || sleep 0.5; done

"${run[@]}" root/usr/bin/mariadb-dump "${login[@]}" --all-databases >all.sql
sql -e 'DROP DATABASE shop'
error=$(sql <all.sql 2>&1 | grep '^ERROR' | sed 's/ at line [0-9]*//' || true)
seen="$error; shop: $(sql -e "SHOW DATABASES LIKE 'shop'" | wc -l); users: $(sql -e 'SELECT User FROM mysql.user' | xargs)"
echo "$seen"
[[ $seen == "ERROR 1142 (42000): DROP command denied to user 'root'@'localhost' for table \`mysql\`.\`wsrep_"*"; shop: 0; users: NULL" ]]

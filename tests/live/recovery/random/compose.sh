# shellcheck shell=bash disable=SC2154
# The functions of the random incidents for Docker Compose, in addition to those of ../compose/lab.sh. hosts.sh
# describes them.

nodes=$(seq -s ' ' -f 'db%g' "$size")
member_count=$size

server_pid() { pgrep -of "^mariadbd .*--wsrep-node-name=$1"; }
query() { nsenter --all --target "$(process_of "$1")" timeout 15 mariadb --unbuffered -uroot -p"$password" -Ne "$2" </dev/null; }
datadir() { volume "$1"; }
server_log() { docker logs --since "$(cat $lab/began)" "shop-$1-1" 2>&1; }
saved_data() { compgen -G "$desk/*.sql"; compgen -G "$desk/*.tar"; true; }
scratch_directory() { echo $lab/copy; }
read_copy() { docker run --rm --network none -v $lab/copy:/copy --entrypoint sh lab.test/mariadb:1 -c "$1"; }

launch() { start "$1" || true; }
halt() { docker stop -t 30 "shop-$1-1"; }
# The flag stays in the container until it is created again, as it does for people.
bootstrap() {
    set_command "$1" --wsrep-new-cluster
    up "$1"
    set_command "$1"
    await_quiet 3 30
}
set_option() { if [ -n "${3:-}" ]; then printf '[mariadbd]\n%s\n' "$3" >"$desk/$1/zz-$2.cnf"; else rm -f "$desk/$1/zz-$2.cnf"; fi; }
has_option() { [ -e "$desk/$1/zz-$2.cnf" ]; }
provider_options() {
    local weight=1
    [ "$1" != db1 ] || weight=$first_weight
    echo "gcache.size=16M;gmcast.segment=$((${1#db} % segments));pc.weight=$weight"
}

# shellcheck shell=bash
# Shell functions for the recovery tests on Docker Compose: the real Docker CLI and Compose, with Podman as the engine.
#
# They run inside private mount, network and PID namespaces, and store everything in a tmpfs. The engine needs neither a
# registry nor control groups, so containers have no memory limits. With GALERA_RCA_ENGINE=podman, the containers are
# created and repaired with the `podman` command, without Compose.

source "$(dirname "${BASH_SOURCE[0]}")/../containers.sh"
nodes='db1 db2 db3'
collect='galera-rca collect --compose'
engine=docker
# The servers log in local time, while the engine and any temporary container use UTC.
time_zone=CET-1
export DOCKER_HOST=unix://$lab/engine.sock CONTAINERS_CONF=$lab/containers.conf CONTAINERS_STORAGE_CONF=$lab/storage.conf

provider_options() { echo gcache.size=16M; }
on_machine() { "$@"; }
up() { docker compose --progress quiet --project-directory $desk up -d --no-deps "$1"; }
in_node() { $engine exec "shop-$1-1" "${@:2}"; }
inspect() { $engine inspect -f "{{$2}}" "shop-$1-1"; }
volume() { echo "$lab/storage/volumes/shop_$1/_data"; }
server_process() { inspect "$1" .State.Pid; }
has_exited() { [ "$(inspect "$1" .State.Status)" = exited ]; }
server_log() { $engine logs "shop-$1-1" 2>&1; }
has_logged() { server_log "$1" | grep -q "$2"; }

stop() { $engine stop -t 300 "shop-$1-1"; }
start() { $engine start "shop-$1-1"; }
recreate() { stop "$1"; up "$1"; }
need_sst() { stop "$1"; rm "$(volume "$1")/grastate.dat"; }
await_exit() { retry 240 has_exited "$1"; }

# crash NODE...: kills the containers at once.
crash() {
    local node processes=()
    for node; do processes+=("$(server_process "$node")"); done
    kill -KILL "${processes[@]}"
    for node; do await_exit "$node"; done
}

# configure NODE [LINE]: replaces the additional option in the node's mounted option file.
configure() { printf '[mariadbd]\n%s\n' "${2:-}" >"$desk/$1/local.cnf"; }

# edit_options NODE FILE SCRIPT: applies a sed script to the source of the file that has this path in the container.
edit_options() { sed -i "$3" "$desk/$1/${2#/etc/mysql/conf.d/}"; }

# set_command NODE [ARGUMENT]: replaces the additional argument of the service in the Compose file.
set_command() {
    sed -i "s|\(--wsrep-node-name=$1\)[^]]*|\1${2:+, $2}|" $desk/compose.yaml
    apply_command "$1"
}

# With Compose, the next `up` applies a changed command.
apply_command() { :; }

start_engine() {
    mount -t tmpfs tmpfs /dev/shm
    # crun refuses a hybrid hierarchy of control groups, even if it uses none.
    mount -t tmpfs tmpfs /sys/fs/cgroup
    # Podman keeps caches here, whatever its storage is.
    mkdir -p /var/lib/containers
    mount -t tmpfs tmpfs /var/lib/containers
    cat >"$CONTAINERS_CONF" <<END
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
default_sysctls = []
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[network]
network_backend = "netavark"
network_config_dir = "$lab/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
runtime = "crun"
image_copy_tmp_dir = "$lab"
END
    printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' $lab/storage $lab/run >"$CONTAINERS_STORAGE_CONF"
    mkdir -p $desk/.docker/cli-plugins
    [ ! -e $lab/tools/bin/docker-compose ] || ln -s $lab/tools/bin/docker-compose $desk/.docker/cli-plugins
    image_archive "$1" >$lab/image.tar
    podman import -q -c 'ENTRYPOINT ["docker-entrypoint.sh"]' -c 'CMD ["mariadbd"]' -c 'VOLUME /var/lib/mysql' \
        -c "ENV PATH=$image_path" $lab/image.tar lab.test/mariadb:1
    rm $lab/image.tar
    setsid podman system service -t 0 "$DOCKER_HOST" </dev/null >$lab/engine.log 2>&1 &
    retry 120 docker version >/dev/null 2>&1
}

start_galera() {
    local node
    {
        printf 'name: shop\nvolumes: {%s: {}}\nservices:\n' "${nodes// /: \{\}, }"
        for node in $nodes; do
            mkdir -p "$desk/$node"
            galera_options "${nodes// /,}" "$(provider_options "$node")" >"$desk/$node/galera.cnf"
            configure "$node"
            cat <<END
  $node:
    image: lab.test/mariadb:1
    command: [--wsrep-node-name=$node]
    environment: {MARIADB_ROOT_PASSWORD: $password, TZ: $time_zone}
    volumes: ["$node:/var/lib/mysql", "./$node:/etc/mysql/conf.d:ro"]
END
        done
    } >$desk/compose.yaml
    set_command db1 --wsrep-new-cluster
    up db1
    retry 400 is_synced db1
    create_schema db1
    for node in ${nodes#db1}; do up "$node"; retry 400 is_synced "$node"; done
    set_command db1
    recreate db1
    check_cluster
}

# create_cluster ROOT PROGRAM CGROUP TOOLS: starts the engine and the cluster.
create_cluster() {
    create_desk "$2" "$4"
    start_engine "$1"
    start_galera
}

[ "${GALERA_RCA_ENGINE:-}" != podman ] || source "$recovery/compose/podman.sh"

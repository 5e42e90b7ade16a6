# shellcheck shell=bash
# Replaces the functions of lab.sh that use Docker Compose, so that the same scenarios run on containers that were created
# with `podman create`. The arguments of each server are still taken from the Compose file.

collect='galera-rca collect --containers=podman shop-db1-1 shop-db2-1 shop-db3-1'
engine=podman

up() {
    podman container exists "shop-$1-1" || apply_command "$1"
    start "$1"
}

# apply_command NODE: creates the container again, as a person must after a change to its command.
apply_command() {
    local arguments
    IFS=', ' read -ra arguments < <(grep -o -e "--wsrep-node-name=$1[^]]*" $desk/compose.yaml)
    if podman container exists "shop-$1-1"; then
        stop "$1"
        podman rm "shop-$1-1"
    fi
    podman network exists shop || podman network create shop
    podman create --name "shop-$1-1" --network shop --network-alias "$1" -e MARIADB_ROOT_PASSWORD=$password -e TZ=$time_zone \
        -v "shop_$1:/var/lib/mysql" -v "$desk/$1:/etc/mysql/conf.d:ro" lab.test/mariadb:1 "${arguments[@]}"
}

# shellcheck shell=bash
# Shell functions for the recovery tests with one container on each host. Each host is a network namespace with an sshd
# and a Podman storage of its own. The containers and their volumes have the same names on all hosts, and the servers log
# to a file in a volume.

source "$(dirname "${BASH_SOURCE[0]}")/../compose/lab.sh"
containers='--containers=podman db1:mariadb db2:mariadb db3:mariadb'
collect="galera-rca collect $containers"

address() { echo "192.0.2.1${1#db}"; }
on_host() { (cd "$lab/$1/home" && CONTAINERS_CONF=$lab/$1/containers.conf CONTAINERS_STORAGE_CONF=$lab/$1/storage.conf nsenter "--net=/run/netns/$1" "${@:2}"); }
in_node() { on_host "$1" podman exec mariadb "${@:2}"; }
inspect() { on_host "$1" podman inspect -f "{{$2}}" mariadb; }

# as_admin HOST COMMAND: runs a printed command on the workstation, or on the host of a node.
as_admin() {
    local shell=(bash -c)
    [[ $2 != *' -it '* ]] || shell=(python3 "$recovery/type_password.py" "$password")
    if [ "$1" = desk ]; then at_desk "$2"; else on_host "$1" timeout 400 "${shell[@]}" "$2" </dev/null; fi
}

# Fails unless `stall` and `compare` reach the servers of the healthy cluster.
check_live_commands() {
    at_desk "galera-rca stall $containers" | grep db3
    at_desk "galera-rca compare $containers" | grep db3
}

create_host() {
    local directory=$lab/$1
    mkdir -p "$directory"/{home,conf}
    ip netns add "$1"
    ip link add "$1" type veth peer name eth0 netns "$1"
    ip link set "$1" master switch up
    ip -n "$1" address add "$(address "$1")/24" dev eth0
    ip -n "$1" link set eth0 up
    ip -n "$1" link set lo up
    sed "s|^\[engine\]|&\ntmp_dir = \"$directory/tmp\"|" "$CONTAINERS_CONF" >"$directory/containers.conf"
    printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n[storage.options]\nadditionalimagestores = ["%s"]\n' \
        "$directory/storage" "$directory/run" $lab/storage >"$directory/storage.conf"
    cat >"$directory/sshd_config" <<END
HostKey $lab/key
AuthorizedKeysFile $lab/key.pub
PidFile none
StrictModes no
UsePAM yes
SetEnv CONTAINERS_CONF=$directory/containers.conf CONTAINERS_STORAGE_CONF=$directory/storage.conf
ForceCommand cd $directory/home && sh -c "\$SSH_ORIGINAL_COMMAND"
END
    on_host "$1" /usr/sbin/sshd -f "$directory/sshd_config"
    printf 'Host %s\nHostName %s\n' "$1" "$(address "$1")" >>$lab/ssh_config
    {
        galera_options "$(for node in $nodes; do address "$node"; done | paste -sd ,)"
        printf 'wsrep_node_name = %s\nwsrep_node_address = %s\nlog_error = /var/lib/logs/mariadb.log\n' "$1" "$(address "$1")"
    } >"$directory/conf/galera.cnf"
    on_host "$1" podman run --rm --network none -v logs:/logs --entrypoint chown lab.test/mariadb:1 mysql: /logs
}

# run_server NODE [ARGUMENT]: creates the container of a node again, and waits until its server is synced.
run_server() {
    on_host "$1" podman rm -i -f -t 300 mariadb
    on_host "$1" podman run -d --name mariadb --network host -e MARIADB_ROOT_PASSWORD=$password -e TZ=$time_zone \
        -v mariadb:/var/lib/mysql -v logs:/var/lib/logs -v "$lab/$1/conf:/etc/mysql/conf.d:ro" lab.test/mariadb:1 mariadbd "${@:2}"
    retry 400 is_synced "$1"
}

# create_cluster ROOT PROGRAM CGROUP TOOLS: starts the hosts and the cluster.
create_cluster() {
    local node
    create_desk "$2" "$4"
    start_engine "$1"
    ip link add switch type bridge
    ip address add 192.0.2.9/24 dev switch
    ip link set switch up
    mkdir /run/sshd
    ssh-keygen -q -t ed25519 -N '' -f $lab/key
    echo "* $(cat $lab/key.pub)" >$lab/known_hosts
    printf 'IdentityFile %s\nUserKnownHostsFile %s\n' $lab/key $lab/known_hosts >$lab/ssh_config
    # ssh ignores $HOME.
    printf '#!/bin/sh\nexec /usr/bin/ssh -F %s "$@"\n' $lab/ssh_config | install /dev/stdin $lab/bin/ssh
    for node in $nodes; do create_host "$node"; done
    run_server db1 --wsrep-new-cluster
    create_schema db1
    for node in ${nodes#db1} db1; do run_server "$node"; done
    check_cluster
}

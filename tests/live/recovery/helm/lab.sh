# shellcheck shell=bash
# Shell functions for the recovery test under Helm: the Kubernetes lab, with the chart next to this file as the release shop.
#
# Each scenario first requires the words with which the runbook asks for an action, and then does what they say.

source "$(dirname "${BASH_SOURCE[0]}")/../kubernetes/lab.sh"
chart=$recovery/helm/chart

release() { on_machine helm -n prod "$@"; }
in_node() { kube exec "$1" -c mariadb-galera -- "${@:2}"; }
volume() { echo "$state/lib/volumes/$(kube get pvc "data-$1" -o 'jsonpath={.spec.volumeName}')"; }
server_process() { pgrep -of "^mariadbd --user=mysql --wsrep-node-name=$1 "; }

start_galera() {
    local peers
    create_volumes
    peers=$(for node in $nodes; do echo "$node.mariadb.prod.svc.cluster.local"; done | paste -sd,)
    { galera_options "$peers"; echo 'datadir = /bitnami/mariadb/data'; } >$desk/galera.cnf
    release install shop "$chart" --set-file mariadbConfiguration=galera.cnf
    await_ready mariadb-2
    create_schema mariadb-0
    check_cluster
}

# Collects the evidence, and prints the first screen and the runbook. Both are also saved, each on one line.
ask() {
    rm -f $desk/evidence.tar.gz
    at_desk "$collect -o evidence.tar.gz" >/dev/null || true
    at_desk 'galera-rca --brief evidence.tar.gz' | tee /dev/stderr | tr -s ' \n' ' ' >$desk/screen || true
    at_desk 'galera-rca runbook evidence.tar.gz' | tee /dev/stderr | tr -s ' \n\\' ' ' >$desk/runbook || true
    if grep -E 'kubectl (scale|set image|patch statefulset)|systemctl' $desk/runbook; then return 1; fi
}

# says FILE PATTERN: prints the match in the saved screen or runbook, and fails if there is none.
says() { grep -oE -m1 -- "$2" "$desk/$1" || { echo "the $1 lacks: $2" >&2; return 1; }; }

snapshot() { rm -rf "$state/snapshot-$1"; cp -a "$(volume "$1")/data" "$state/snapshot-$1"; }

# on_snapshot POD OPTION...: runs a server on a snapshot.
on_snapshot() {
    mariadbd --no-defaults --user=root --datadir="$(realpath "$state/snapshot-$1")" --skip-networking --socket=$lab/snapshot.sock \
        --innodb-log-file-size=16M "${@:2}"
}

recovered_seqno() {
    on_snapshot "$1" --wsrep-on=ON --wsrep-provider=/usr/lib/galera/libgalera_smm.so --wsrep-cluster-address=gcomm:// \
        --binlog-format=ROW --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: [^:]*:\([0-9]*\).*/\1/p'
}

# Removes the values that force a bootstrap.
end_forced_bootstrap() {
    release upgrade shop "$chart" --reuse-values \
        --set galera.bootstrap.forceBootstrap=false,galera.bootstrap.forceSafeToBootstrap=false
    await_rollout
}

# All pods die, and the only one that the StatefulSet creates again is behind.
full_outage() {
    local pod best settings
    fall_behind mariadb-0
    write mariadb-1
    # shellcheck disable=SC2046,SC2086 # Each process and each pod is one word.
    { kill -STOP $(for pod in $nodes; do server_process "$pod"; done); scale 0; kube delete pod $nodes --grace-period=1 --ignore-not-found; }
    scale 3
    retry 240 has_restarted mariadb-0
    ask
    says screen 'MARIADB_GALERA_CLUSTER_BOOTSTRAP|galera.bootstrap'

    says runbook 'Take snapshots of the volumes first'
    for pod in $nodes; do snapshot "$pod"; done
    says runbook 'only for the pod with the highest seqno'
    best=$(for pod in $nodes; do echo "$(recovered_seqno "$pod") ${pod##*-}"; done | sort -n | tail -n 1 | cut -d' ' -f2)

    says runbook 'Save the output of .helm get values., and uninstall the release'
    release get values shop -o yaml >$desk/values.yaml
    release uninstall shop --wait
    retry 120 await_gone mariadb-0
    settings=$(says runbook "--set galera.bootstrap.forceBootstrap=true[^ ]*")
    settings=${settings/\'<ordinal>\'/$best}
    says runbook 'Add galera.bootstrap.forceSafeToBootstrap=true if no node is marked safe'
    # shellcheck disable=SC2086 # The option and its value are two words.
    release install shop "$chart" -f values.yaml $settings --set galera.bootstrap.forceSafeToBootstrap=true
    for pod in $nodes; do await_ready "$pod"; done
    check_cluster
}

# The last step of that recovery was left out. The next restart of the chosen pod would form a second cluster.
forgotten_bootstrap_value() {
    local pod
    ask
    says screen 'A bootstrap is still forced'
    says screen 'forceBootstrap and galera.bootstrap.forceSafeToBootstrap to false'
    end_forced_bootstrap
    for pod in $nodes; do
        kube delete pod "$pod"
        await_ready "$pod"
        check_cluster
    done
}

# A pod with a row of its own loses a vote. Its liveness probe then restarts it, and an SST follows.
lost_vote() {
    local restarts
    restarts=$(pod_field mariadb-2 '.status.containerStatuses[0].restartCount')
    sql mariadb-2 'SET wsrep_on = OFF; INSERT INTO shop.orders VALUES (-1, 1)'
    lose_vote mariadb-0 mariadb-2
    ask
    says screen 'FIX +(1. )?Snapshot the volume of mariadb-2 at once'
    snapshot mariadb-2

    retry 240 has_restarted mariadb-2 $((restarts + 1))
    await_ready mariadb-2
    check_cluster
    on_snapshot mariadb-2 --skip-grant-tables 2>/dev/null &
    retry 60 mariadb --no-defaults -S $lab/snapshot.sock -Ne 'SELECT id FROM shop.orders WHERE id = -1; SHUTDOWN' >$lab/rows
    grep -x -- -1 $lab/rows
}

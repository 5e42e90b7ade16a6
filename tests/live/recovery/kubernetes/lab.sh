# shellcheck shell=bash
# Shell functions for the recovery tests on Kubernetes: one real node (kubelet, containerd, CoreDNS) with the StatefulSet
# mariadb in the namespace prod.
#
# They run inside private mount, network and PID namespaces, and need version 1 of control groups. Unlike a production
# cluster, the lab has no second node, no kube-proxy, no network policies and no registry.

source "$(dirname "${BASH_SOURCE[0]}")/../containers.sh"
nodes='mariadb-0 mariadb-1 mariadb-2'
collect='galera-rca collect -n prod'
log_options='--platform kubernetes'
# A link to a directory on disk, because the kubelet does not accept a tmpfs.
state=$lab/state
gateway=10.88.0.1
export KUBECONFIG=$state/kubeconfig PATH=$PATH:$lab/tools/debian/usr/bin:$lab/tools/debian/usr/sbin

node_init() { pgrep -P "$(cat $lab/node.pid)"; }
# Runs a command on the Kubernetes node, which also serves as the workstation.
on_machine() { nsenter --target "$(node_init)" --net --mount --pid --uts --ipc --cgroup env -C $desk "$@"; }
kube() { on_machine kubectl -n prod "$@"; }
in_node() { kube exec "$1" -c mariadb -- "${@:2}"; }
pod_field() { kube get pod "$1" -o "jsonpath={$2}" 2>/dev/null; }
volume() { echo "$state/lib/volumes/$(kube get pvc "storage-$1" -o 'jsonpath={.spec.volumeName}')"; }
server_log() { kube logs "$1"; }
has_logged() { kube logs "$1" 2>/dev/null | grep -q "$2"; }
is_waiting() { pod_field "$1" '.status.containerStatuses[0].state.waiting.reason' | grep -q "$2"; }
has_restarted() { [ "$(pod_field "$1" '.status.containerStatuses[0].restartCount')" -ge "${2:-1}" ] 2>/dev/null; }
await_crash_loop() { retry 400 has_restarted "$1" 2; }
await_ready() { retry 600 kube wait --for=condition=Ready "pod/$1" --timeout=10s >/dev/null 2>&1; }
await_rollout() { kube rollout status statefulset mariadb --timeout=10m; }
scale() { kube scale statefulset mariadb --replicas="$1"; }
await_gone() { kube wait --for=delete "${@/#/pod/}" --timeout=5m; }
set_strategy() { kube patch statefulset mariadb -p "{\"spec\": {\"updateStrategy\": $1}}"; }
hold_rollouts() { set_strategy '{"type": "OnDelete", "rollingUpdate": null}'; }
allow_rollouts() { set_strategy '{"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}'; }

# patch_container FIELDS: changes the server's container in the template. FIELDS is the inside of a YAML flow mapping.
patch_container() { kube patch statefulset mariadb -p "spec: {template: {spec: {containers: [{name: mariadb, $1}]}}}"; }

# set_command [ARGUMENT]: replaces the additional argument in the template.
# shellcheck disable=SC2016
set_command() { patch_container 'args: [mariadbd, --wsrep-node-name=$(POD), --wsrep-node-address=$(POD_IP)'"${1:+, $1}]"; }

# configure [LINE]: replaces the additional option in the ConfigMap.
configure() {
    local peers
    peers=$(for node in $nodes; do echo "$node.mariadb.prod.svc.cluster.local"; done | paste -sd,)
    kube create configmap mariadb --from-literal="galera.cnf=$(galera_options "$peers"; echo "${1:-}")" --dry-run=client -o yaml |
        kube apply -f -
}

# edit_options POD FILE SCRIPT: applies a sed script to the entry of the ConfigMap that has this path in the pod.
edit_options() {
    local key=${2#/etc/mysql/conf.d/} text
    text=$(kube get configmap mariadb -o "jsonpath={.data.${key//./\\.}}" | sed "$3")
    kube create configmap mariadb --from-literal="$key=$text" --dry-run=client -o yaml | kube apply -f -
}

# server_process POD: prints the process ID of a pod's server, as the lab sees it.
server_process() { pgrep -of "^mariadbd --wsrep-node-name=$1 "; }

# crash POD...: kills the servers at once. The kubelet starts them again.
crash() {
    local pod processes=()
    for pod; do processes+=("$(server_process "$pod")"); done
    kill -KILL "${processes[@]}"
}

power_cut() {
    local init
    init=$(node_init) || return 0
    kill -KILL "$init"
    retry 120 test ! -e "/proc/$init"
}

# Boots the node in control groups beneath those of the test, which become the roots of its cgroup namespace.
boot() {
    (
        while read -r group; do
            mkdir -p "$group"
            for file in cpuset.cpus cpuset.mems; do [ ! -f "$group/$file" ] || cat "$group/../$file" >"$group/$file"; done
            echo $BASHPID >"$group/cgroup.procs"
        done <$lab/groups
        echo $BASHPID >$lab/node.pid
        exec setsid unshare -nmpuiCf --kill-child --mount-proc bash "$recovery/kubernetes/node.sh" "$(realpath $state)" $gateway
    ) </dev/null >$state/console 2>&1 &
    retry 600 kube wait --for=condition=Ready node/node1 --timeout=1s >/dev/null 2>&1 || { cat $state/console; return 1; }
}

configure_node() {
    local token
    token=$(openssl rand -hex 16)
    mkdir -p $state/{lib,log,cni}
    openssl genrsa -out $state/accounts.key 2048
    echo "$token,admin,admin,system:masters" >$state/tokens.csv
    cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
current-context: lab
clusters: [{name: lab, cluster: {server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: lab, context: {cluster: lab, user: admin}}]
END
    cat >$state/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "lab.test/pause:1"
disable_apparmor = true
restrict_oom_score_adj = true
cni = { bin_dir = "$lab/tools/debian/usr/lib/cni", conf_dir = "$state/cni" }
END
    cat >$state/cni/10-pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "br0", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.88.0.0/16", "gateway": "$gateway"}}]}
END
    cat >$state/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
# The kubelet can be reached only from inside the node's network namespace.
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
# The first gate tolerates resource limits that cannot be raised.
featureGates: {KubeletInUserNamespace: true, KubeletCrashLoopBackOffMax: true}
# By default, a container waits up to five minutes for its next start, and a pod a minute for its next check.
crashLoopBackOff: {maxContainerRestartPeriod: 15s}
syncFrequency: 10s
cgroupsPerQOS: false
enforceNodeAllocatable: []
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
makeIPTablesUtilChains: false
# A removed image could not be pulled again.
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 1%}
clusterDNS: [$gateway]
clusterDomain: cluster.local
resolvConf: ""
END
    cat >$state/Corefile <<END
.:53 {
  bind $gateway
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG lab
  }
}
END
}

# import_image NAME CONFIG: imports the tar archive on standard input as the only layer of lab.test/NAME:1.
import_image() {
    local directory=$lab/import
    mkdir $directory
    cat >$directory/layer.tar
    jq -n --argjson config "$2" --arg layer "sha256:$(openssl sha256 -r $directory/layer.tar | cut -d' ' -f1)" \
        --arg architecture "$(dpkg --print-architecture)" \
        '{$architecture, os: "linux", $config, rootfs: {type: "layers", diff_ids: [$layer]}}' >$directory/config.json
    echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"lab.test/$1:1\"], \"Layers\": [\"layer.tar\"]}]" >$directory/manifest.json
    tar -C $directory -c . | on_machine ctr -n k8s.io images import -
    rm -r $directory
}

create_volumes() {
    local volume
    # There are spare volumes, so that a deleted claim finds an empty one.
    for volume in volume-{1..6}; do
        cat <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $volume}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/volumes/$volume, type: DirectoryOrCreate}}
---
END
    done | kube apply -f -
}

start_galera() {
    create_volumes
    configure
    kube apply -f - <"$recovery/kubernetes/statefulset.yaml"
    set_command --wsrep-new-cluster
    scale 1
    await_ready mariadb-0
    create_schema mariadb-0
    set_command
    scale 3
    await_ready mariadb-2
    allow_rollouts
    await_rollout
    check_cluster
}

# create_cluster ROOT PROGRAM CGROUP TOOLS: boots the node and starts a cluster of three pods.
create_cluster() {
    local controllers path
    create_desk "$2" "$4"
    ln -s "$(mktemp -d /var/tmp/galera-rca-node.XXXX)" $state
    while IFS=: read -r _ controllers path; do
        controllers=${controllers#name=}
        echo "/sys/fs/cgroup/${controllers:-unified}${path%/}/${3##*/}"
    done </proc/self/cgroup >$lab/groups
    configure_node
    boot
    tar -C "$4/debian" -c bin/busybox | import_image pause '{"Cmd": ["/bin/busybox", "sh", "-c", "trap exit TERM; while :; do /bin/busybox sleep 86400 & wait; done"]}'
    image_archive "$1" | import_image mariadb "{\"Env\": [\"PATH=$image_path\"], \"Entrypoint\": [\"docker-entrypoint.sh\"], \"Cmd\": [\"mariadbd\"]}"
    kube create namespace prod
    retry 120 kube get serviceaccount default >/dev/null 2>&1
    start_galera
}

# Removes what would outlive the namespaces.
remove_cluster() {
    power_cut
    xargs -I{} find {} -depth -type d -delete <$lab/groups || true
    rm -rf --one-file-system "$(readlink $state)"
}

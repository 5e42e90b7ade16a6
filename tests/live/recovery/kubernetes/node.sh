#!/bin/bash
# The first process of the Kubernetes node, in namespaces of its own. Every mount here is private to the node, and the
# kernel settings of the machine are read-only.
set -eu
[ $$ = 1 ]
state=$1 gateway=$2
hostname node1
# The lab's own files are in /run, which the node replaces.
mount --rbind /run/lab /mnt
mount -t tmpfs tmpfs /run
mkdir /run/lab
mount --move /mnt /run/lab
mount --bind "$state/lib" /var/lib
mount --bind "$state/log" /var/log
mount -t sysfs sysfs /mnt
mount --move /mnt /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
while IFS=: read -r _ controllers _; do
    group=/sys/fs/cgroup/${controllers#name=}
    [ -z "$controllers" ] || { mkdir "$group" && mount -t cgroup -o "$controllers" cgroup "$group"; }
done </proc/self/cgroup
mkdir /sys/fs/cgroup/unified
mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified
for directory in kernel vm fs; do mount --bind -o ro /proc/sys/$directory /proc/sys/$directory; done
# The kubelet insists on these values, so it is shown plain files.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
done
mount --make-rshared /
ip link set lo up
ip link add br0 address 02:00:00:00:00:01 type bridge
ip address add "$gateway/16" dev br0
ip link set br0 up

start() { "$@" >>"/var/log/$1.log" 2>&1 & }
start etcd --data-dir /var/lib/etcd
start containerd --config "$state/containerd.toml"
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=/var/lib/apiserver --advertise-address="$gateway" \
    --token-auth-file="$state/tokens.csv" --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/24 \
    --service-account-issuer=https://lab.test --service-account-key-file="$state/accounts.key" \
    --service-account-signing-key-file="$state/accounts.key" --kubelet-preferred-address-types=InternalIP
until kubectl get --raw /readyz >/dev/null 2>&1; do sleep 2; done
start kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
    --root-ca-file=/var/lib/apiserver/apiserver.crt --flex-volume-plugin-dir=/var/lib/plugins
start kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
start kubelet --kubeconfig="$KUBECONFIG" --config="$state/kubelet.yaml" --node-ip="$gateway" --volume-plugin-dir=/var/lib/plugins
start coredns -conf "$state/Corefile"
while :; do
    sleep 3600 &
    wait $! || true
done

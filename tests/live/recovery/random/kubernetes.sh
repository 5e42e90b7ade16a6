# shellcheck shell=bash disable=SC2154
# The functions of the random incidents for Kubernetes, in addition to those of ../kubernetes/lab.sh. hosts.sh describes
# them. A StatefulSet keeps no single pod stopped and has one option file, so this site lacks `halt` and `set_option`.

member_count=3

server_pid() { server_process "$1"; }
query() { nsenter --all --target "$(process_of "$1")" timeout 15 mariadb --unbuffered -uroot -p"$password" -Ne "$2" </dev/null; }
datadir() { volume "$1"; }
server_log() { kube logs "$1" --previous 2>&1; kube logs "$1" 2>&1; }
saved_data() { compgen -G "$desk/*.sql"; compgen -G "$desk/*.tar"; true; }
# The Debian root from which the image was made has the same server.
scratch_directory() { echo $lab/copy; }
read_copy() {
    mkdir -p $lab/reader/{upper/copy,work,root}
    # shellcheck disable=SC2016
    unshare --mount sh -ec 'mount -t overlay overlay -o "lowerdir=$0,upperdir=$1/reader/upper,workdir=$1/reader/work" $1/reader/root
        mount --bind $1/copy $1/reader/root/copy; chroot $1/reader/root sh -c "$2"' \
        "${GALERA_RCA_ROOTS:-/var/cache/galera-rca}/systemd-bookworm" $lab "$1"
}

restart_server() { kube delete pod "$@" --grace-period=30 --ignore-not-found; }

# shellcheck shell=bash disable=SC2034
# What the checks share.
. "$(dirname "${BASH_SOURCE[0]}")/../common.sh"
set -E
trap 'echo "$0:$LINENO: failed: $BASH_COMMAND" >&2' ERR

program=$PWD/target/stage/galera-rca
archive=$dist/galera-rca-$version-$target.tar.gz
incident=$PWD/samples/tls-untrusted-ca
cause='not know the CA'

# says TEXT COMMAND...: whatever its exit status.
says() {
    local said
    said=$("${@:2}" 2>&1) || true
    [[ $said == *"$1"* ]] || fail "no '$1' from ${*:2}:"$'\n'"$said"
}

# fresh_root SUITE: a copy of a Debian system in $work/SUITE.
fresh_root() {
    local root=$cache/installed-$1
    # Only where they are used: Debian 12's debootstrap can't order what logrotate needs in Debian 13.
    local -A more=([bullseye]=',libnss-myhostname' [bookworm]=',logrotate')
    if [ ! -e "$root/ready" ]; then
        rm -rf --one-file-system "$root"
        # Its mounts end with it.
        unshare --mount debootstrap --variant=minbase --include="systemd${more[$1]-}" \
            "$1" "$root" http://deb.debian.org/debian >"$work/$1.log" || fail "$(tail "$work/$1.log")"
        rm -rf "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*
        touch "$root/ready"
    fi
    cp -a "$root" "$work/$1"
}

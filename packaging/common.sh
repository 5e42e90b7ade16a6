# shellcheck shell=bash disable=SC2034
# What the scripts of packaging share. They work in the project's folder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
umask 022
export LC_ALL=C.UTF-8 GALERA_RCA_CONFIG=''

manifest() { sed -n "/^$1 = /{s/^[^\"]*\"\([^\"]*\)\".*/\1/p;q;}" Cargo.toml; }
version=$(manifest version)
repository=$(manifest repository)
target=$(rustc --print host-tuple)
dist=${GALERA_RCA_DIST:-$PWD/target/dist}

# Tools and Debian roots are made once.
cache=${GALERA_RCA_ROOTS:-/var/cache/galera-rca}
[ "$(id -u)" = 0 ] || cache=$PWD/target
PATH=$cache/tools/bin:$PATH

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "$0: $*" >&2
    exit 1
}

# Installs those of these Debian packages that are missing.
needs() {
    [ "$(dpkg-query -W -f '${db:Status-Status}\n' "$@" 2>&1 | sort -u)" != installed ] || return 0
    [ "$(id -u)" = 0 ] || fail "first run: sudo apt install $*"
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq --no-install-recommends "$@" >/dev/null
}

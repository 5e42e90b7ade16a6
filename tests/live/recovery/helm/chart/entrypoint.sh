#!/bin/bash
# Bootstraps if a variable says so, or if no other pod exists. It never recovers the position.
set -eu
data=/bitnami/mariadb/data
log() { printf 'mariadb %s %-5s ==> %s\n' "$(date +%T.%2N)" "$1" "$2"; }
has_peer() { getent ahostsv4 "$SERVICE" | grep -qv "^$POD_IP "; }

log INFO 'Starting the test entrypoint'
install -d -o mysql /run/mysqld $data
options=(--user=mysql "--wsrep-node-name=$HOSTNAME" "--wsrep-node-address=$POD_IP")
if [ "${MARIADB_GALERA_CLUSTER_BOOTSTRAP-}" = yes ] || ! has_peer; then
    options+=(--wsrep-cluster-address=gcomm://)
    if [ ! -d $data/mysql ]; then
        printf '%s;\n' 'FLUSH PRIVILEGES' \
            "GRANT ALL ON *.* TO root@localhost IDENTIFIED BY '$MARIADB_ROOT_PASSWORD' WITH GRANT OPTION" >/run/mysqld/root.sql
        mariadb-install-db --user=mysql --datadir=$data --skip-test-db --extra-file=/run/mysqld/root.sql --wsrep-on=OFF >/dev/null
    elif [ "${MARIADB_GALERA_FORCE_SAFETOBOOTSTRAP-}" = yes ]; then
        sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' $data/grastate.dat
    elif ! grep -q '^safe_to_bootstrap: 1' $data/grastate.dat; then
        log ERROR "It is not safe to bootstrap form this node ('safe_to_bootstrap=0' is set in 'grastate.dat')."
        exit 1
    fi
fi
exec mariadbd "${options[@]}"

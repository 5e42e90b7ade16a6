#!/bin/bash
# The entrypoint of the test image. It behaves as common MariaDB images do: it checks the options, initializes an empty
# volume, and replaces itself with the server. It knows nothing about Galera, so it never recovers the position.
set -eu
datadir=/var/lib/mysql
log() { echo "$(date --rfc-3339=seconds) [$1] [Entrypoint]: $2" >&2; }

[[ $1 != -* ]] || set -- mariadbd "$@"
[ "$1" = mariadbd ] || exec "$@"
log Note 'Entrypoint script for MariaDB Server started.'
if [ "$(id -u)" = 0 ]; then
    if ! errors=$("$@" --verbose --help 2>&1 >/dev/null); then
        log ERROR "mariadbd failed while attempting to check config"$'\n\t'"command was: $* --verbose --help"$'\n\t'"$errors"
        exit 1
    fi
    chown -R mysql: $datadir
    install -d -o mysql /run/mysqld
    exec setpriv --reuid=mysql --regid=mysql --init-groups "$0" "$@"
fi
if [ ! -d $datadir/mysql ]; then
    log Note 'Initializing database files'
    printf '%s;\n' 'FLUSH PRIVILEGES' \
        "GRANT ALL ON *.* TO root@localhost IDENTIFIED BY '$MARIADB_ROOT_PASSWORD' WITH GRANT OPTION" >/run/mysqld/root.sql
    mariadb-install-db --datadir=$datadir --skip-test-db --extra-file=/run/mysqld/root.sql --wsrep-on=OFF >/dev/null
fi
exec "$@"

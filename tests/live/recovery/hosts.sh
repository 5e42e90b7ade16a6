# shellcheck shell=bash
# Shell functions for the recovery tests: three Debian database hosts and a workstation, each with its own systemd.
#
# They run inside private mount, network and PID namespaces. Everything is stored in a tmpfs of that mount namespace,
# so all hosts and files disappear when the first process of the namespaces exits.

lab=/run/lab
desk=$lab/desk/root/home/admin
nodes='db1 db2 db3'
# The hosts without a database server.
other_hosts=desk
collect="galera-rca collect $nodes"
tls='socket.ssl_ca=/etc/mysql/tls/ca.pem;socket.ssl_cert=/etc/mysql/tls/cert.pem;socket.ssl_key=/etc/mysql/tls/key.pem'

address() { case $1 in desk) echo 192.0.2.9 ;; garb) echo 192.0.2.8 ;; *) echo "192.0.2.1${1#db}" ;; esac; }
provider_options() { echo "gcache.size=16M;$tls"; }
init_of() { pgrep -x systemd -P "$(<"$lab/$1/pid")"; }

# on HOST SCRIPT: runs a script as root.
on() {
    nsenter --all --target "$(init_of "$1")" env -i PATH=/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 sh -c "cd; $2" </dev/null
}

# as_admin HOST COMMAND: runs a command as an ordinary user who may use sudo.
as_admin() {
    nsenter --all --target "$(init_of "$1")" env -i PATH=/usr/bin LANG=C.UTF-8 timeout "${command_seconds:-600}" /usr/sbin/runuser -l admin -c "$2" </dev/null
}

sql() { on "$1" "timeout 60 mariadb -Ne \"$2\""; }

# retry SECONDS COMMAND...: repeats a command until it succeeds.
retry() {
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "timed out: ${*:2}" >&2; return 1; }
        sleep 1
    done
}

has_status() { sql "$1" "SHOW STATUS LIKE '$2'" 2>/dev/null | grep -qP "\t$3\$"; }
has_booted() { on "$1" 'systemctl -q is-active ssh' 2>/dev/null; }
is_off() { ! init_of "$1" >/dev/null; }
is_whole() { has_status "$1" wsrep_local_state_comment Synced && has_status "$1" wsrep_cluster_size "$(wc -w <<<"$nodes")"; }

boot() {
    local host=$1 group
    group=$(cat $lab/cgroup)/$host-$RANDOM
    (
        mkdir -p "$group"
        echo $BASHPID >"$group/cgroup.procs"
        echo $BASHPID >"$lab/$host/pid"
        exec setsid systemd-nspawn --quiet --boot --directory="$lab/$host/root" --machine="$host" --register=no \
            --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=passive \
            --capability=CAP_IPC_LOCK,CAP_NET_ADMIN --network-namespace-path="/run/netns/$host" \
            --bind="$lab/$host/data:/var/lib/mysql"
    ) </dev/null >"$lab/$host/console" 2>&1 &
    retry 400 has_booted "$host" 2>/dev/null || { cat "$lab/$host/console"; return 1; }
}

await_off() {
    retry 300 is_off "$1"
    retry 120 test ! -e "/proc/$(cat "$lab/$1/pid")"
}

power_off() { on "$1" 'systemctl --no-block poweroff' || true; await_off "$1"; }

# power_cut HOST...: kills all processes of the hosts at once, after journald has written what it received.
power_cut() {
    local host inits=()
    for host; do on "$host" 'journalctl --sync'; inits+=("$(init_of "$host")"); done
    for host; do ip link set "$host" down; done
    kill -KILL "${inits[@]}"
    for host; do await_off "$host"; ip link set "$host" up; done
}

create_ca() {
    openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj "/CN=$1" -keyout "$lab/$1.key" -out "$lab/$1.pem" 2>/dev/null
}

# issue HOST [CA [DAYS]]: installs a new key and certificate. With 0 days, the certificate has expired on return.
issue() {
    local directory=$lab/$1/root/etc/mysql/tls ca=$lab/${2:-cluster-ca}
    openssl req -newkey rsa:2048 -nodes -subj "/CN=$1" -keyout "$directory/key.pem" 2>/dev/null |
        openssl x509 -req -CA "$ca.pem" -CAkey "$ca.key" -days "${3:-30}" -out "$directory/cert.pem" 2>/dev/null
    chown --reference="$lab/$1/data" "$directory/key.pem"
    [ "${3:-30}" != 0 ] || sleep 2
}

# sign_certificate HOST CERTIFICATE KEY ISSUER [DAYS]: lets the CA with that subject issue the file for the existing key.
sign_certificate() {
    local ca=$lab/${4#CN=}
    openssl req -new -subj "/CN=$1" -key "$lab/$1/root$3" |
        openssl x509 -req -CA "$ca.pem" -CAkey "$ca.key" -days "${5:-30}" -out "$lab/$1/root$2"
}

# configure HOST [LINE]: replaces the host's additional server option.
configure() { printf '[galera]\n%s\n' "${2:-}" >"$lab/$1/root/etc/mysql/mariadb.conf.d/99-local.cnf"; }

# edit_options HOST FILE SCRIPT: applies a sed script to the option file that has this path on the host.
edit_options() { sed -i "$3" "$lab/$1/root$2"; }

# intended_line HOST OPTION: prints the line with which the host was installed, or a comment if it had none.
intended_line() {
    grep -hs "^$2 *=" "$lab/$1.cnf" "$lab/$1/root/etc/mysql/mariadb.conf.d/60-galera.cnf" | head -n 1 | grep . || echo "# $2"
}

# delete_old_dumps HOST DIRECTORY: frees what a person could free in the file system of that directory.
delete_old_dumps() { on "$1" "find $2 -xdev -name old-dump.sql -delete"; }

# programs_of PACKAGE: prints the paths of a Debian package's programs.
programs_of() { grep '^/usr/bin/' "$lab/desk/root/var/lib/dpkg/info/$1.list"; }

# install_package HOST PACKAGE: copies the programs of a package from the workstation, because the hosts have no mirror.
install_package() {
    local program programs
    programs=$(programs_of "$2")
    for program in $programs; do cp -a --remove-destination "$lab/desk/root$program" "$lab/$1/root$program"; done
}

# repack PACKAGE VERSION DIRECTORY: builds an installed package of the workstation with another version, and prints its entry
# for the index of a mirror.
repack() {
    local root=$lab/desk/root tree=$lab/package file=$1_${2#*:}.deb part installed
    installed=$(on desk "dpkg-query -W -f '\${Version}' $1")
    mkdir -p $tree/DEBIAN
    (cd $root && while read -r part; do [ -d ".$part" ] || ! [ -e ".$part" ] || echo ".$part"; done <"var/lib/dpkg/info/$1.list" |
        tar -cf - -T -) | tar -C $tree -xf -
    for part in conffiles config postinst postrm preinst prerm templates triggers; do
        [ ! -e "$root/var/lib/dpkg/info/$1.$part" ] || cp "$root/var/lib/dpkg/info/$1.$part" $tree/DEBIAN/$part
    done
    on desk "dpkg -s $1" | sed -e '/^Status:/d; /^Conffiles:/d; /^ \//d' -e "s/$installed/$2/g" >$tree/DEBIAN/control
    dpkg-deb --build -Znone $tree "$3/$file" >/dev/null
    cat $tree/DEBIAN/control
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$3/$file")" "$(sha256sum <"$3/$file" | cut -d ' ' -f 1)"
    rm -r $tree
}

server_version() { on "$1" "dpkg-query -W -f '\${Version}' mariadb-server"; }
has_mirror() { [ -d "$lab/$1/root/srv/mirror" ]; }

# create_mirror HOST SUFFIX PACKAGE...: adds these packages to the mirror of a host, with SUFFIX after their versions.
create_mirror() {
    local root=$lab/$1/root package version
    mkdir -p "$root/srv/mirror"
    for package in "${@:3}"; do
        version=$(on desk "dpkg-query -W -f '\${Version}' $package")
        repack "$package" "$version$2" "$root/srv/mirror"
    done >>"$root/srv/mirror/Packages"
    echo 'deb [trusted=yes] file:/srv/mirror ./' >"$root/etc/apt/sources.list"
    echo 'APT::Get::Assume-Yes "true"; Dpkg::Options:: "--force-unsafe-io";' >"$root/etc/apt/apt.conf.d/99lab"
    on "$1" 'apt-get -qq update'
}

offer_new_release() { create_mirror "$1" +1 mariadb-{common,client,client-core,server,server-core,backup}; }

# offer_update HOST [PACKAGE]: removes mariadb-backup, and gives the host a mirror with a newer release of MariaDB. Of the
# installed release, the mirror has only PACKAGE. Fails unless a plain installation would then upgrade the server.
offer_update() {
    offer_new_release "$1"
    [ -z "${2:-}" ] || create_mirror "$1" '' "$2"
    on "$1" 'dpkg -r mariadb-backup && apt-get -s install mariadb-backup' | grep '^Inst mariadb-server '
}

# The scripts of the packages start only an enabled unit.
apt_upgrade() { as_admin "$1" 'sudo systemctl -q enable mariadb; sudo DEBIAN_FRONTEND=noninteractive apt-get -q upgrade'; }

# interrupt_upgrade HOST: kills the package manager while it configures the server.
interrupt_upgrade() {
    apt_upgrade "$1" &
    timeout 300 sh -c 'until grep -q " configure mariadb-server:.*+1" $0; do sleep 0.1; done' "$lab/$1/root/var/log/dpkg.log"
    on "$1" 'pkill -KILL -x "apt-get|dpkg|frontend|mariadb-server."'
    wait
}

# install_needrestart HOST: lets needrestart restart services without asking.
install_needrestart() {
    on "$1" 'dpkg --force-unsafe-io -i /root/needrestart/*.deb'
    # shellcheck disable=SC2016
    echo '$nrconf{restart} = "a";' >"$lab/$1/root/etc/needrestart/conf.d/automatic.conf"
}

# add_key HOST ID: adds the cluster's encryption key with this ID to the key file of a host.
add_key() {
    [ -e "$lab/key-$2" ] || echo "$2;$(openssl rand -hex 32)" >"$lab/key-$2"
    on "$1" 'install -d -m 700 -o mysql /srv/keys'
    cat "$lab/key-$2" >>"$lab/$1/root/srv/keys/keyfile"
}

# encrypt HOST: restarts a server with encrypted tables, redo log and binary logs.
encrypt() {
    add_key "$1" 1
    printf '%s\n' '[mariadb]' 'plugin_load_add = file_key_management' 'file_key_management_filename = /srv/keys/keyfile' \
        {innodb_encrypt_tables,innodb_encrypt_log,encrypt_binlog,log_slave_updates}' = ON' 'innodb_encryption_threads = 1' \
        'log_bin = db' >"$lab/$1/root/etc/mysql/mariadb.conf.d/97-encryption.cnf"
    stop "$1"
    rejoin "$1"
}

# move_keys_to_volume HOST: gives the keys a volume of their own, which is not mounted yet.
move_keys_to_volume() {
    on "$1" 'mv /srv/keys /srv/key-volume; mkdir /srv/keys'
    printf '%s\n' '[Mount]' What=/srv/key-volume Where=/srv/keys Options=bind >"$lab/$1/root/etc/systemd/system/srv-keys.mount"
    on "$1" 'systemctl daemon-reload'
}

# Prints the contents of all archives on the workstation.
print_archives() { for archive in "$desk"/galera-*.tar.gz; do tar -xzOf "$archive"; done; }
has_no_key_in_archives() { ! print_archives | grep -qaFf <(cut -d ';' -f 2 $lab/key-*); }

server_process() { on "$1" 'systemctl show --value -p MainPID mariadb'; }

# has_ended_by_signal HOST: succeeds if a signal has ended the server since the host got its mirror.
has_ended_by_signal() {
    on "$1" "journalctl --sync; journalctl -u mariadb --since=@$(stat -c %Y "$lab/$1/root/srv/mirror")" | grep -qE 'code=(killed|dumped)|got signal'
}

server_log() { on "$1" 'journalctl --sync; journalctl -u mariadb'; }
stop() { on "$1" 'systemctl stop mariadb'; }
# Returns when the start has failed, or has been hanging for a while.
try_start() { on "$1" 'timeout 100 systemctl start mariadb' || true; }
try_restart() { stop "$1"; try_start "$1"; }
need_sst() { stop "$1"; rm "$lab/$1/data/grastate.dat"; }
# Bootstraps a stopped node although it was not the last member.
force_bootstrap() {
    sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' "$lab/$1/data/grastate.dat"
    on "$1" galera_new_cluster
}

# firewall HOST RULE: filters incoming packets.
firewall() {
    on "$1" "nft 'add table ip lab; add chain ip lab input { type filter hook input priority 0; }; add rule ip lab input $2'"
}
open_firewall() { on "$1" 'nft flush ruleset'; }

# write HOST [ID [VERSION]]: writes a row, and records it if the server acknowledges the commit.
write() {
    local id=${2:-$(date +%s%N)} version=${3:-1}
    sql "$1" "INSERT INTO shop.orders VALUES ($id, $version) ON DUPLICATE KEY UPDATE version = $version" || return
    sed -i "/^$id\t/d" $lab/acknowledged
    printf '%s\t%s\n' "$id" "$version" >>$lab/acknowledged
}

# Writes on every node that accepts it. A connection must not start a stopped server through its socket unit.
write_everywhere() {
    local host
    for host in $nodes; do
        if on "$host" 'systemctl -q is-active mariadb'; then write "$host" 2>/dev/null || true; fi
    done
}

# Fails unless all nodes are synced in one cluster, accept writes, and have every acknowledged write.
check_cluster() {
    local host
    for host in $nodes; do retry 120 is_whole "$host" && write "$host" || return; done
    for host in $nodes; do
        sql "$host" 'SET wsrep_sync_wait = 1; SELECT id, version FROM shop.orders' >$lab/rows
        if grep -vxFf $lab/rows $lab/acknowledged; then echo "$host has lost these writes"; return 1; fi
    done
}

create_items() {
    sql db1 "USE shop; CREATE OR REPLACE TABLE items (id INT AUTO_INCREMENT PRIMARY KEY, origin VARCHAR(9), version INT);
        INSERT INTO items SELECT seq, 'old', 1 FROM seq_1_to_20"
    check_cluster
}

# change_items HOST ID: inserts, updates and deletes rows on one side, and records what it then has.
change_items() {
    sql "$1" "USE shop; INSERT INTO items (origin, version) SELECT '$1', seq FROM seq_1_to_$((3 * $2));
        UPDATE items SET origin = '$1' WHERE id IN ($2, 10); DELETE FROM items WHERE id = $2 + 10; SELECT * FROM items" >"$lab/items-$1"
}

# check_merge WINNER LOSER: fails unless the cluster has each row of the winner, and has or lists each row of the loser.
check_merge() {
    sql "$1" 'SET wsrep_sync_wait = 1; SELECT * FROM shop.items' >$lab/rows
    if grep -vxFf $lab/rows "$lab/items-$1"; then echo 'these rows of the winner have changed'; return 1; fi
    sed -n "s/^--   $2: (\([0-9]*\), '\(.*\)', \([0-9]*\))\$/\1\t\2\t\3/p" "$desk/$2-merge.sql" | grep . >>$lab/rows
    if grep -vxFf $lab/rows "$lab/items-$2"; then echo 'these rows of the loser are neither merged nor listed'; return 1; fi
    if on "$2" 'pgrep -u root -x mariadbd'; then echo 'the separate server still runs'; return 1; fi
}

# Prints the checksums of the InnoDB and Aria files and of the tables in a directory.
checksums() { (cd "$1" && find . -type f \( -name 'ib*[0-9]' -o -name 'aria_log*' -o -name '*.ibd' \) -exec sha256sum {} + | sort); }

# newest_save HOST: prints the directory of the latest save on a host, and fails if others than root can read it.
newest_save() {
    local saves=("$lab/$1"/root/var/lib/mysql.saved-*)
    [ "$(stat -c %a:%u "${saves[-1]}")" = 700:0 ] && echo "${saves[-1]}"
}

take_backup() { on "$1" 'mkdir -p /srv/spare; mariadb-backup --backup --galera-info --user=root --target-dir=/srv/spare/backup 2>&1 | tail -n 1'; }
clear_spare() { rm -rf $lab/db*/root/srv/spare/*; }

# The following functions are for the scenarios with other storage layouts.

rejoin() { on "$1" 'systemctl start mariadb'; retry 120 is_whole "$1"; }
kill_server() { on "$1" 'systemctl kill --signal=KILL mariadb; systemctl stop mariadb'; }
# Prints the tables that have the columns of shop.orders. Earlier scenarios on the same cluster can leave other tables.
user_tables() {
    sql db1 "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.columns WHERE table_schema IN ('shop', 'archive')
        GROUP BY table_schema, table_name HAVING GROUP_CONCAT(column_name ORDER BY ordinal_position) = 'id,version'"
}

# set_path HOST OPTION DIRECTORY [VALUE]: creates a directory, and adds an option that names it or has this value.
set_path() {
    on "$1" "install -d -o mysql -g mysql $3"
    printf '[mysqld]\n%s = %s\n' "$2" "${4:-$3}" >>"$lab/$1/root/etc/mysql/mariadb.conf.d/98-layout.cnf"
}

# relocate HOST OPTION DIRECTORY PATTERN: moves files of a stopped server out of its data directory.
relocate() { set_path "$1" "$2" "$3"; on "$1" "mv /var/lib/mysql/$4 $3"; }

# add_undo_logs HOST DIRECTORY: stops the server, whose next start creates undo tablespaces. That needs a slow shutdown.
add_undo_logs() {
    sql "$1" 'SET GLOBAL innodb_fast_shutdown = 0'
    stop "$1"
    on "$1" "mkdir -p $2; find /var/lib/mysql -name 'undo0*' -exec mv -t $2 {} +"
    set_path "$1" innodb_undo_directory "$2"
    set_path "$1" innodb_undo_tablespaces "$2" 3
}

# add_binary_logs HOST DIRECTORY: turns the binary log on, in a directory that has another file with the same stem.
add_binary_logs() { set_path "$1" log_bin "$2" "$2/db"; on "$1" "touch $2/db.notes"; }
check_binary_logs() { on "$1" "test -e $2/db.notes && find /var/lib/mysql.saved-* /srv -path '*.saved-*/binlog/db.000001' | grep ."; }

# link_database HOST: stops the server, and replaces the directory of a new database with a symbolic link.
link_database() {
    sql "$1" 'CREATE DATABASE archive; CREATE TABLE archive.orders LIKE shop.orders'
    stop "$1"
    on "$1" 'mv /var/lib/mysql/archive /srv/archive; ln -s /srv/archive /var/lib/mysql/archive'
}

create_outside_table() {
    local host
    for host in $nodes; do on "$host" 'install -d -o mysql -g mysql /srv/fast'; done
    sql db3 "CREATE TABLE shop.payments (id BIGINT PRIMARY KEY, version INT) DATA DIRECTORY = '/srv/fast'"
}

# receive_incomplete_sst HOST: rebuilds a stopped server. No write follows, because the first one could evict the node.
receive_incomplete_sst() {
    rm "$lab/$1/data/grastate.dat"
    rejoin "$1"
    retry 120 on "$1" '! pgrep -x debian-start >/dev/null'
    write_everywhere() { :; }
}

# miss_outside_rows HOST: stops the server, and then adds a row to the table with a DATA DIRECTORY.
miss_outside_rows() { stop "$1"; sql db1 'INSERT INTO shop.payments VALUES (1, 1)'; }

# outvote HOST: gives the host a row of its own in every table, and lets it lose a vote on that row.
outvote() {
    local id table
    id=$(date +%s%N | tee $lab/own-row)
    for table in $(user_tables); do sql "$1" "SET wsrep_on = OFF; INSERT INTO $table VALUES ($id, 99)"; done
    write db1 "$id"
    retry 180 has_status "$1" wsrep_local_state_comment Inconsistent
}

# read_own_rows HOST CLIENT: fails unless the server on a copy has those rows, and has no file of the live node open.
read_own_rows() {
    local table
    for table in $(user_tables); do
        as_admin "$1" "$2 -Ne 'SELECT version FROM $table WHERE id = $(<$lab/own-row)'" | grep -x 99 || return
    done
    # shellcheck disable=SC2016
    on "$1" 'pid=$(pgrep -u root -x mariadbd) && for file in $(find -L /proc/$pid/fd -type f -links +0); do
        find -L /proc/$pid/cwd/ -samefile $file | grep -q . || { ls -l $file; exit 1; }
    done'
}

check_equal_rows() {
    local host tables
    tables=$(user_tables | paste -sd ,)
    for host in $nodes; do sql "$host" "SET wsrep_sync_wait = 1; SELECT 1 FROM shop.orders LIMIT 0; CHECKSUM TABLE $tables" >"$lab/$host.sums"; done
    if grep NULL $lab/db1.sums; then return 1; fi
    for host in $nodes; do diff $lab/db1.sums "$lab/$host.sums" || return; done
}

# reset_layout HOST: gives the host the default layout again, by an SST.
reset_layout() {
    sql db1 'DROP DATABASE IF EXISTS archive; DROP TABLE IF EXISTS shop.payments'
    stop "$1"
    on "$1" 'rm -rf /etc/mysql/mariadb.conf.d/98-layout.cnf /srv/* /var/lib/mysql/* /var/lib/mysql.*'
    rejoin "$1"
}

# create_common_layer ROOT PROGRAM: adds the administrator, the host names and the program under test.
create_common_layer() {
    local host mounted=$lab/common/root
    mkdir -p $lab/common/{upper,work,root}
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$lab/common/upper,workdir=$lab/common/work" $mounted
    install "$2" $mounted/usr/bin/galera-rca
    { echo 127.0.0.1 localhost; for host in $other_hosts $nodes; do echo "$(address "$host") $host"; done; } >$mounted/etc/hosts
    sed -i 's/^hosts:.*/hosts: files/' $mounted/etc/nsswitch.conf
    echo 'admin ALL=(ALL) NOPASSWD: ALL' >$mounted/etc/sudoers.d/admin
    chroot $mounted useradd --create-home --shell /bin/bash --password '*' admin
    local ssh=$mounted/home/admin/.ssh
    mkdir $ssh $mounted/etc/mysql/tls
    ssh-keygen -q -t ed25519 -N '' -f $ssh/id_ed25519
    cp $ssh/id_ed25519.pub $ssh/authorized_keys
    echo "* $(cat $mounted/etc/ssh/ssh_host_ed25519_key.pub)" >$ssh/known_hosts
    chroot $mounted chown -R admin: /home/admin
    cp $lab/cluster-ca.pem $mounted/etc/mysql/tls/ca.pem
    umount $mounted
}

# create_host ROOT HOST. The data directory is a small file system of its own, so that it can fill up.
create_host() {
    local host=$2 directory=$lab/$2
    mkdir "$directory"
    [ -z "${root_size:-}" ] || mount -t tmpfs -o "size=$root_size" tmpfs "$directory"
    mkdir "$directory"/{upper,work,root,data}
    mount -t overlay overlay -o "lowerdir=$lab/common/upper:$1,upperdir=$directory/upper,workdir=$directory/work" "$directory/root"
    mount -t tmpfs -o "size=${data_size:-400m}" tmpfs "$directory/data"
    echo "$host" >"$directory/root/etc/hostname"
    ip netns add "$host"
    ip link add "$host" type veth peer name eth0 netns "$host"
    ip link set "$host" master switch up
    ip -n "$host" address add "$(address "$host")/24" dev eth0
    ip -n "$host" link set eth0 up
    ip -n "$host" link set lo up
    [[ $host = db* ]] || return 0
    cp -a "$1/var/lib/mysql/." "$directory/data"
    issue "$host"
}

# Boots a host. Debian starts the server when it installs the package, so it runs once before Galera is configured.
install_host() {
    local host=$1
    boot "$host"
    [[ $host = db* ]] || return 0
    on "$host" 'systemctl start mariadb'
    # The unit checks the tables in the background, and stopping the server meanwhile would log errors.
    retry 120 on "$host" '! pgrep -x debian-start >/dev/null'
    # Pacemaker, whose lab replaces `stop`, does not run yet.
    on "$host" 'systemctl stop mariadb'
    cat >"$lab/$host/root/etc/mysql/mariadb.conf.d/60-galera.cnf" <<END
[galera]
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = "$(provider_options "$host")"
wsrep_cluster_name = shop
wsrep_cluster_address = gcomm://${nodes// /,}
wsrep_node_name = $host
wsrep_node_address = $(address "$host")
wsrep_sst_method = ${sst_method:-mariabackup}
wsrep_sst_auth = sst:right
binlog_format = ROW
innodb_flush_log_at_trx_commit = ${flush_log_at_trx_commit:-1}
innodb_autoinc_lock_mode = 2
innodb_buffer_pool_size = 32M
innodb_log_file_size = 16M
bind-address = 0.0.0.0
END
    configure_site "$host"
}

# The random incidents replace these functions, to vary the hosts and to add an arbitrator.
prepare_host() { :; }
complete_cluster() { :; }
# The lab with large data replaces these too.
configure_site() { :; }
load_data() { :; }

# create_cluster ROOT PROGRAM CGROUP: boots all hosts and starts the cluster.
create_cluster() { create_hosts "$@"; start_cluster; }

create_hosts() {
    local host job jobs=()
    mount -t tmpfs tmpfs /run
    # Recent versions of systemd do not boot with the older cgroup hierarchy.
    [ -e /sys/fs/cgroup/cgroup.procs ] || mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir $lab
    echo "/sys/fs/cgroup$3" >$lab/cgroup
    : >$lab/acknowledged
    ip link add switch type bridge
    ip link set switch up
    create_ca cluster-ca
    create_common_layer "$1" "$2"
    for host in $other_hosts $nodes; do create_host "$1" "$host"; prepare_host "$host"; done
    for host in $other_hosts $nodes; do install_host "$host" & jobs+=($!); done
    for job in "${jobs[@]}"; do wait "$job"; done
}

start_first_node() {
    on db1 galera_new_cluster
    sql db1 "CREATE USER sst@localhost IDENTIFIED BY 'right';
        GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR, SLAVE MONITOR ON *.* TO sst@localhost;
        CREATE DATABASE shop; CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, version INT)"
    load_data
}

start_cluster() {
    local host
    start_first_node
    for host in ${nodes#db1}; do on "$host" 'systemctl start mariadb'; done
    complete_cluster
    check_cluster
}

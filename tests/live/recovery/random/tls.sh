# shellcheck shell=bash disable=SC2154
# A renewal, a CA rotation or the enabling of TLS that stops at some step, or that skips a member or a reload.
#
# $lab/undone has a line `MEMBER WHAT` for each thing that was left undone: the name of a file, `reload` or `options`.
# It follows from the steps alone.

tls_directory() { echo "$lab/$1/root/etc/mysql/tls"; }
owe() { echo "$1 $2" >>$lab/undone; }
settle() { sed -i "/^$1 $2\$/d" $lab/undone; }
# draw VARIABLE VALUE...: a subshell would not advance the seeded sequence.
draw() { local -n drawn=$1; shift; shift $((RANDOM % $#)); drawn=$1; }

# install_certificate MEMBER FILE CA [DAYS]: with 0 days, the certificate expires within a second.
install_certificate() { sign_certificate "$1" "/etc/mysql/tls/$2" /etc/mysql/tls/key.pem "CN=$3" "${4:-30}" 2>/dev/null; }
install_cas() { local ca; for ca in "${@:2}"; do cat "$lab/$ca.pem"; done >"$(tls_directory "$1")/ca.pem"; }
restart_member() {
    trace "restart $1"
    if [ "$1" = garb ]; then on garb 'systemctl reset-failed garb; systemctl restart garb'; sleep 4; else restart_server "$1"; fi
    settle "$1" reload
}
reload_member() { if [ "$1" = garb ]; then restart_member garb; else query "$1" 'FLUSH SSL'; fi; }
is_cluster_whole() { observe | is_one_component; }
sst_options() { echo "$lab/$1/root/etc/mysql/mariadb.conf.d/91-sst.cnf"; }
# encrypt_sst NODE PREFIX: the prefix is that of the certificate file and the CA file.
encrypt_sst() {
    printf '[sst]\nssl-mode = VERIFY_CA\ntcert = %s\ntkey = %s\ntca = %s\n' /etc/mysql/tls/{"$2"cert,key,"$2"ca}.pem >"$(sst_options "$1")"
}

# roll_out FILE MISTAKE COMMAND...: runs `COMMAND MEMBER` and a reload for each member. The mistake is `stop` after $count
# members, `skip` or `no-reload` for the last member, `no-reloads` or `none`.
roll_out() {
    local index member
    for index in "${!order[@]}"; do
        member=${order[index]}
        if [[ $2 = stop && $index -ge $count || $2 = skip && $member = "${order[-1]}" ]]; then owe "$member" "$1"; continue; fi
        "$3" "$member" "${@:4}"
        if [[ $2 = no-reloads || $2 = no-reload && $member = "${order[-1]}" ]]; then owe "$member" reload; else reload_member "$member"; fi
    done
}

interrupt_renewal() {
    local member
    draw mistake stop skip no-reload no-reloads
    [ "${order[-1]}" != garb ] || draw mistake stop skip no-reloads
    [ "$sst_files" != separate ] || draw mistake "$mistake" none
    for member in "${order[@]}"; do
        install_certificate "$member" cert.pem cluster-ca 0
        [ "$member" != garb ] || continue
        reload_member "$member"
        [ "$sst_files" = separate ] || continue
        # Nobody remembers these files.
        install_certificate "$member" sst-cert.pem cluster-ca 0
        owe "$member" sst-cert.pem
    done
    sleep 2
    roll_out cert.pem "$mistake" install_certificate cert.pem cluster-ca
    # garbd could not load the expired certificate without leaving, so it still has a valid one.
    settle garb reload
}

replace_both_files() { install_cas "$1" "$2"; install_certificate "$1" cert.pem "$2"; }

interrupt_rotation() {
    local ca=ca-$seed member phase
    create_ca "$ca"
    draw phase bundle bundle bundle certificates certificates without-bundle without-bundle
    draw mistake skip skip skip no-reload no-reload no-reload stop
    case $phase-$mistake in
    bundle-stop) roll_out ca.pem stop install_cas cluster-ca "$ca" ;;
    bundle-*)
        roll_out ca.pem "$mistake" install_cas cluster-ca "$ca"
        for member in "${order[@]:0:count}"; do install_certificate "$member" cert.pem "$ca"; reload_member "$member"; done
        draw restarts "$restarts" 0
        ;;
    certificates-*)
        roll_out ca.pem none install_cas cluster-ca "$ca"
        roll_out cert.pem "$mistake" install_certificate cert.pem "$ca"
        # The last step is a restart of each member without the old CA. It ends with the first one that does not return.
        [ "$mistake" = stop ] || { install_cas "${order[0]}" "$ca"; restarts=1; }
        ;;
    *-skip) roll_out cert.pem skip replace_both_files "$ca"; owe "${order[-1]}" ca.pem ;;
    *) mistake=no-reloads; roll_out cert.pem no-reloads replace_both_files "$ca" ;;
    esac
    mistake="$mistake in the step $phase"
}

# set_tls_options MEMBER [OPTION]: configures TLS for the next start.
set_tls_options() {
    local options file
    options=$(encryption=tls provider_options "$1")${2:+;$2}
    if [ "$1" = garb ]; then file=$lab/garb/root/etc/default/garb; else file=$(option_file "$1"); fi
    sed -i -E "s#^(wsrep_provider_options = |GALERA_OPTIONS=).*#\1\"$options\"#" "$file"
}

interrupt_enabling() {
    local member
    touch $lab/is-migrated
    draw mistake no-dynamic no-dynamic no-dynamic skip skip stop
    if [ "$mistake" = no-dynamic ]; then
        for member in "${order[@]:0:restarts}"; do
            set_tls_options "$member"
            owe "$member" options
            [[ $sst_files = none || $member = garb ]] || encrypt_sst "$member" ''
        done
        return
    fi
    [ "$mistake" = stop ] || count=$((member_count - 1))
    for member in "${order[@]:0:count}"; do
        set_tls_options "$member" socket.dynamic=true
        restart_member "$member"
        retry 120 is_cluster_whole
    done
    restarts=1
    [ "$mistake" = stop ] || { set_tls_options "${order[0]}"; owe "${order[0]}" options; echo "${order[-1]}" >$lab/skipped; }
}

# interrupt_tls_change FIRST: begins a procedure on that node, makes a mistake, and restarts members or drops a connection.
interrupt_tls_change() {
    local order=("$1") member position procedure=enabling sst_files=none mistake count restarts
    RANDOM=$(cksum <<<"$seed" | cut -c 1-5)
    for member in ${nodes/$1/} $arbitrator; do
        position=$((1 + RANDOM % ${#order[@]}))
        order=("${order[@]:0:position}" "$member" "${order[@]:position}")
    done
    count=$((1 + RANDOM % (member_count - 1)))
    draw restarts 1 1 $((size > 2 ? 2 : 1))
    [ "$sst_method" != mariabackup ] || draw sst_files none shared separate
    [ "$encryption" = none ] || draw procedure renewal renewal rotation rotation rotation
    for member in $nodes; do
        cp "$(tls_directory "$member")"/{,sst-}ca.pem
        cp "$(tls_directory "$member")"/{,sst-}cert.pem
        case $encryption-$sst_files in
        tls-shared) encrypt_sst "$member" '' ;;
        tls-separate) encrypt_sst "$member" sst- ;;
        esac
    done
    : >$lab/undone
    "interrupt_$procedure"
    trace "$procedure in the order ${order[*]}, with $mistake (count $count), SST files: $sst_files"
    for member in "${order[@]:0:restarts}"; do restart_member "$member"; done
    ((restarts == 0)) || return 0
    block "$1" link "ip saddr $(address "${order[-1]}") ip protocol tcp reject with tcp reset"
    sleep 3
    unblock "$1" link
}

# A member that requires TLS too early may join all the same, through the others. Then only the skipped one is left.
list_undone() { if [ -e $lab/skipped ] && is_cluster_whole; then echo "$(<$lab/skipped) options"; else cat $lab/undone; fi; }

# paste_tls_options MEMBER LINES: adds what a step has printed.
paste_tls_options() {
    if [[ $2 = '[sst]'* ]]; then
        echo "$2" >"$(sst_options "$1")"
    elif [ "$1" = garb ]; then
        sed -i "s#^GALERA_OPTIONS=\"#&$2;#" $lab/garb/root/etc/default/garb
    else
        set_option "$1" tls "$2"
    fi
}

# Succeeds if one running member requires TLS and another does not use it.
is_encryption_mixed() {
    local node
    {
        for node in $nodes; do query "$node" 'SELECT @@wsrep_provider_options'; done
        [ -z "$arbitrator" ] || on garb 'pgrep -a -x garbd'
    } | awk '!/socket.ssl_cert ?= ?\// { plain = 1; next } !/socket.dynamic ?= ?(true|yes|YES)/ { strict = 1 } END { exit !(plain && strict) }'
}

# Succeeds if a member is out, or if OpenSSL refuses some pair, with the files on disk or on a group port.
is_tls_broken() {
    local own other directory
    is_cluster_whole || return 0
    [ "$encryption" = tls ] || { is_encryption_mixed; return; }
    for own in $nodes $arbitrator; do
        directory=$(tls_directory "$own")
        [ "$own" = garb ] || openssl verify -trusted "$directory"/sst-{ca,cert}.pem || return 0
        for other in $nodes $arbitrator; do
            openssl verify -trusted "$directory/ca.pem" "$(tls_directory "$other")/cert.pem" || return 0
            # With TLS 1.2, the client learns during the handshake whether its certificate is accepted.
            ip netns exec "$own" timeout 10 openssl s_client -connect "$(address "$other"):4567" -tls1_2 -verify_return_error \
                -CAfile "$directory/ca.pem" -cert "$directory/cert.pem" -key "$directory/key.pem" </dev/null || return 0
        done
    done >/dev/null 2>&1
    false
}

# Succeeds if some nodes were serving before the first plan, and each of them has left the primary component since.
has_service_stopped() {
    local node serving
    serving=$(awk '$2 == "synced" || $2 == "donor" { print $1 }' $lab/before-plans)
    for node in $serving; do
        on "$node" "journalctl -u mariadb --since=@$(stat -c %Y $lab/before-plans)" | grep -qE 'NON_PRIM|Normal shutdown' || return 1
    done
    [ -n "$serving" ]
}

# Fails if `verify` dismisses the failure that a host's own log shows. This is the only use of the program here.
does_verify_keep_fault() {
    local node
    for node in $nodes; do
        on "$node" 'galera-rca >/dev/null; status=$?; galera-rca verify --yes --brief; [ $? = 1 ] || [ $status != 1 ]' || return
    done
}

# Gives all members the files with which the cluster was created. Fails if that would take restarts.
reset_tls() {
    local member
    [ ! -e $lab/is-migrated ] || return 1
    for member in $nodes $arbitrator; do replace_both_files "$member" cluster-ca; rm -f "$(sst_options "$member")"; done
    for member in $nodes $arbitrator; do reload_member "$member"; done
    rm $lab/undone
}

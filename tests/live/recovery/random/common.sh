# shellcheck shell=bash disable=SC2154
# Shell functions of the random incidents that are the same on every site: the writer, and the questions to the servers.
#
# The file of each site defines $member_count and the functions that hosts.sh lists first. Nothing here uses galera-rca.

# The unpacked archive of the latest round.
evidence=$lab/evidence
# How long a node may be starting before that counts as its state. A server gives up on its peers after 30 seconds.
settle_seconds=60

trace() { echo "$(date -u +%T) $1" >>$lab/trace; }
can() { declare -F "$1" >/dev/null; }
# Prints the process ID of a server. It is remembered, because searching the process table for every write and every
# observation would take more CPU time than the servers do.
process_of() {
    local process name
    if ! { read -r process <"$lab/process-$1" && read -r name <"/proc/$process/comm" && [ "$name" = mariadbd ]; } 2>/dev/null; then
        process=$(server_pid "$1" 2>/dev/null) || process=''
        echo "${process:-none}" >"$lab/process-$1"
    fi
    [ -n "$process" ] && echo "$process"
}
is_running() { process_of "$1" >/dev/null; }
is_frozen() {
    local process state
    is_running "$1" && read -r process <"$lab/process-$1" && read -r _ _ state _ 2>/dev/null <"/proc/$process/stat" && [ "$state" = T ]
}
running_nodes() { local node; for node in $nodes; do ! is_running "$node" || echo -n "$node "; done; }
was_running() { [[ " $witnesses " = *" $1 "* ]]; }
# Succeeds if the archive has files from a node that was running before the action.
has_witness() { local node; for node in $witnesses; do ! has_evidence "$node" . || return 0; done; false; }
has_failed_to_join() { server_log "$1" | grep -q 'failed to reach primary view'; }
is_out() { ! has_state "$1" synced; }
has_state() { [[ $(observe_node "$1") = "$1 "@($2)" "* ]]; }
is_any_primary() { observe | grep -qE ' (synced|donor) '; }
count_components() { observe | awk '$2 == "synced" || $2 == "donor" { print $4 }' | sort -u | wc -l; }
# Prints the directory of a node in the archive. A container's is named like shop-db1-1.node.
files_of() { find $evidence -type d -name "*$1*.node"; }
# has_evidence NODE PATTERN: searches the files of a node, or of all nodes for '*', in the archive.
has_evidence() { find $evidence -path "*$1*.node/*" -type f ! -name not-collected.txt -exec grep -lE -- "$2" {} + | grep -q .; }

# observe_node NODE: prints the name and state of a node, and the size, members and state UUID of its component.
observe_node() {
    if ! is_running "$1"; then echo "$1 down 0 - -"; return; fi
    if is_frozen "$1"; then echo "$1 frozen 0 - -"; return; fi
    { query "$1" "SHOW GLOBAL STATUS LIKE 'wsrep%'; SHOW GLOBAL VARIABLES LIKE 'wsrep_on'" 2>/dev/null || true; } | awk -F '\t' -v node="$1" '
        { status[$1] = $2 }
        END {
            comment = status["wsrep_local_state_comment"]
            if (NR == 0) state = "starting"
            else if (status["wsrep_provider_name"] !~ /Galera/ || status["wsrep_on"] == "OFF") state = "standalone"
            else if (comment == "Inconsistent" || status["wsrep_cluster_status"] == "Disconnected") state = "disconnected"
            else if (status["wsrep_cluster_status"] != "Primary") state = "non-primary"
            else if (comment == "Synced") state = "synced"
            else if (comment ~ /Donor/) state = "donor"
            else state = "starting"
            members = status["wsrep_cluster_conf_id"] ":" status["wsrep_incoming_addresses"]
            print node, state, status["wsrep_cluster_size"] + 0, members, "uuid:" status["wsrep_cluster_state_uuid"]
        }'
}

observe() {
    local node
    for node in $nodes; do observe_node "$node" & done | sort
}

# Succeeds if the observation on standard input shows one primary component that has all members.
is_one_component() {
    awk -v size="$member_count" '$2 !~ /^(synced|donor)$/ || $3 != size { exit 1 }'
}
is_whole() { [[ $(observe_node "$1") = "$1 synced $member_count "* ]]; }

# await_quiet SECONDS PATIENCE: waits until no state has changed for SECONDS. Within the first PATIENCE seconds it also
# waits for starts and state transfers. A restart loop never settles, so it gives up soon after that.
await_quiet() {
    local began=$SECONDS changed=$SECONDS previous='' current
    while ((SECONDS - began < $2 + 3 * $1)); do
        current=$(observe)
        if [ "$current" != "$previous" ] || { ((SECONDS - began < $2)) && grep -qE ' (starting|donor) ' <<<"$current"; }; then
            changed=$SECONDS previous=$current
        fi
        ((SECONDS - changed < $1)) || break
        sleep 3
    done
}

# Peers drop a silent member after evs.suspect_timeout, which is 5 seconds, and systemd restarts a server after 5 more.
await_views() { await_quiet 6 0; }
await_settled() { await_quiet 9 $settle_seconds; }

# Writes a row on a node about every five seconds, as an application that respects read_only, and records the commits.
write_continuously() {
    local id
    while sleep $((4 + RANDOM % 3)); do
        [ -e $lab/writing ] && is_running "$1" && ! is_frozen "$1" || continue
        id=${EPOCHREALTIME/[.,]/}000
        (
            flock --shared 9
            [ -e $lab/writing ] || exit
            rows=$(query "$1" "INSERT INTO shop.orders SELECT $id, 1 FROM DUAL WHERE NOT @@read_only; SELECT ROW_COUNT()")
            [ "$rows" != 1 ] || echo "$id" >>$lab/written
        ) 9>$lab/writer.lock || true
    done
}

# during_fast_writes COMMAND...: runs a command while a client commits up to 50 rows a second on a synced node. A crash
# loses only the commits of about the last second, in which the other writers rarely have one.
during_fast_writes() {
    local node client statements="SET @id = ${EPOCHREALTIME/[.,]/}000;"
    node=$(observe | awk '$2 == "synced" { print $1; exit }')
    if [ -z "$node" ]; then "$@"; return; fi
    # The client asks for an id only after the server has acknowledged its commit.
    for _ in {1..600}; do
        statements+='SET @id = @id + 1; INSERT INTO shop.orders SELECT @id, 1 FROM DUAL WHERE NOT @@read_only;'
        statements+='SELECT @id FROM DUAL WHERE ROW_COUNT() = 1; DO SLEEP(0.02);'
    done
    query "$node" "$statements" 2>/dev/null | grep --line-buffered -xE '[0-9]{19}' >>$lab/written &
    client=$!
    sleep "2.$((RANDOM % 10))"
    "$@"
    wait $client || true
}
resume_writer() { touch $lab/writing; }
pause_writer() { rm -f $lab/writing; flock $lab/writer.lock true; }

# Records each time that a sleep of two seconds took so long that the servers may have dropped each other.
watch_for_stalls() {
    local before
    while before=$SECONDS; sleep 2; do ((SECONDS - before < 6)) || echo $((SECONDS - before)) >>$lab/stalls; done
}
# Prints the longest stall of this episode in seconds, and fails if there was none.
longest_stall() { sort -n $lab/stalls | tail -n 1 | grep .; }

# rows_in DIRECTORY: prints the ids of the orders in a data directory. A server reads a copy, so the original is kept as
# it is. A directory that no server can open has no rows.
rows_in() {
    local copy
    copy=$(scratch_directory)
    rm -rf "$copy"
    mkdir -p "$copy"
    tar -C "$1" --exclude='galera.cache' --exclude='*.sql' -c . | tar -C "$copy" -x || true
    read_copy "echo \"SELECT id FROM shop.orders INTO OUTFILE '/copy/rows';\" | timeout 100 mariadbd --no-defaults \
        --bootstrap --user=root --datadir=/copy --innodb-buffer-pool-size=32M --innodb-log-file-size=16M \
        --innodb-use-native-aio=0" >$lab/copy.log 2>&1 || true
    cat "$copy/rows" 2>/dev/null || true
}

# strike FILE: removes the lines on standard input from a sorted file.
strike() { sort | comm -13 - "$1" >"$1.rest"; mv "$1.rest" "$1"; }

# Lists the acknowledged writes that are on no node in $lab/gone. Files are read only for writes that no query finds.
find_gone_writes() {
    local node unread=()
    sort $lab/written >$lab/gone
    for node in $nodes; do
        if is_running "$node" && ! is_frozen "$node" &&
            query "$node" 'SET wsrep_on = OFF; SELECT id FROM shop.orders' >$lab/rows 2>/dev/null; then
            strike $lab/gone <$lab/rows
        else
            unread+=("$node")
        fi
    done
    for node in "${unread[@]}"; do
        [ ! -s $lab/gone ] || rows_in "$(datadir "$node")" 2>/dev/null | strike $lab/gone
    done
}

# Prints the number of writes that have gone since the first round, and are in no dump or copy that a plan made.
count_lost_writes() {
    local saved
    cp $lab/gone $lab/lost
    strike $lab/lost <$lab/gone-before-plans
    for saved in $(saved_data); do
        [ -s $lab/lost ] || break
        case $saved in
        *.sql) grep -oE '\([0-9]{19},' "$saved" | tr -d '(,' ;;
        *.tar) rm -rf $lab/unpacked; mkdir $lab/unpacked; tar -C $lab/unpacked -xf "$saved"; rows_in $lab/unpacked ;;
        *) rows_in "$saved" ;;
        esac 2>/dev/null | strike $lab/lost
    done
    wc -l <$lab/lost
}

# Succeeds if two synced members of one component have different rows.
rows_differ() {
    local node state members sums
    while read -r node state _ members _; do
        [ "$state" = synced ] || continue
        sums=$(query "$node" 'SET wsrep_sync_wait = 1; SELECT COUNT(*), BIT_XOR(CRC32(CONCAT(id, "/", version)))
            FROM (SELECT * FROM shop.orders UNION ALL SELECT * FROM shop.stock) AS everything' 2>/dev/null) || continue
        echo "$members $sums"
    done <$lab/before | sort -u | cut -d ' ' -f 1 | uniq -d | grep -q .
}

can objects_differ || objects_differ() { false; }

start_writer() {
    local node
    sql "${nodes%% *}" 'CREATE TABLE shop.stock (id BIGINT PRIMARY KEY, version INT)'
    for node in $nodes; do write_continuously "$node" >/dev/null 2>&1 & done
    watch_for_stalls >/dev/null 2>&1 &
}

begin_episode() {
    local node
    [ -e $lab/written ] || start_writer
    # shellcheck disable=SC2046
    rm -rf $lab/{old-copies,gone-before-plans,started-without-primary-*,left-stopped-*} $(saved_data)
    : >$lab/written >$lab/stalls >$lab/trace
    date +%s >$lab/began
    ! can note_log_ends || note_log_ends
    # The servers are idle, so these copies are like snapshots of their disks.
    mkdir $lab/old-copies
    for node in $nodes; do cp -a "$(datadir "$node")" "$lab/old-copies/$node"; done
    resume_writer
    retry 60 test -s $lab/written
    sleep 3
}

# The writer pauses while the evidence is collected, so that the rows of the nodes can be compared.
begin_observation() {
    await_settled
    pause_writer
    observe >$lab/before
    list_processes >$lab/processes
}

list_processes() { local node; for node in $nodes; do echo "$node $(process_of "$node")"; done; }

as_json() { if "$@"; then echo true; else echo false; fi; }

# end_observation ARCHIVE: unpacks the evidence, and prints the truth as JSON; see `Truth` in tests/support/episode.
end_observation() {
    local states restarted
    observe >$lab/after
    # In a restart loop, the same state before and after can belong to two processes.
    restarted=$(list_processes | comm -13 $lab/processes - | cut -d ' ' -f 1 | xargs)
    states=$(join $lab/before $lab/after | awk -v restarted=" $restarted " '
        { printf "%s\"%s\": \"%s\"", (NR > 1 ? ", " : ""), $1, ($2 == $6 && !index(restarted, " " $1 " ") ? $2 : "changing") }')
    find_gone_writes
    [ -e $lab/gone-before-plans ] || { cp $lab/gone $lab/gone-before-plans; cp $lab/after $lab/before-plans; }
    rm -rf $evidence
    mkdir $evidence
    tar -C $evidence -xf "$desk/$1"
    printf '{"states": {%s}, "is_one_component": %s, "lacks_history": %s, "rows_differ": %s, "objects_differ": %s, "gone_writes": %s}\n' \
        "$states" "$(as_json is_one_component <$lab/after)" \
        "$(as_json grep -qE ' synced .*uuid:00000000-0000' $lab/after)" "$(as_json rows_differ)" \
        "$(as_json objects_differ)" "$(wc -l <$lab/gone)"
}

pack_evidence() { (cd $evidence && tar -c -- * | gzip >"$desk/$1"); }

# The provider also ends with SIGABRT on purpose, for example after a failed SST, but then logs no signal.
has_server_crashed() {
    local node
    for node in $nodes; do server_log "$node"; done | grep -qE 'got signal [0-9]+|status=(4|7|11)/'
}

# Fails unless the cluster is whole and accepts the writes of the next episode.
end_episode() {
    local node
    for node in $nodes; do
        retry 30 is_whole "$node"
        query "$node" 'SET GLOBAL read_only = OFF'
    done
    ! can reset_settings || reset_settings
}

# start_server NODE: starts a server without waiting for it, as a person would.
start_server() {
    rm -f "$lab/started-without-primary-$1"
    is_any_primary || touch "$lab/started-without-primary-$1"
    rm -f "$lab/left-stopped-$1"
    launch "$1"
}
bootstrap_server() { rm -f "$lab/left-stopped-$1"; bootstrap "$1"; }
# A server that was left stopped is down for that reason, until somebody tries to start it.
leave_stopped() { halt "$1"; touch "$lab/left-stopped-$1"; }
is_left_stopped() { compgen -G "$lab/left-stopped-$1" >/dev/null; }
can restart_server || restart_server() { halt "$1"; start_server "$1"; }
need_state_transfer() { halt "$1"; rm -f "$(datadir "$1")/grastate.dat"; }
mark_safe() { sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' "$(datadir "$1")/grastate.dat" 2>/dev/null || true; }

# has_start_failed HOST SECONDS: succeeds if a person who has waited that long for a server to join would give up.
has_start_failed() { (($2 > 100)) && ! is_running "$1"; }

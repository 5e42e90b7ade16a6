# shellcheck shell=bash disable=SC2154
# The functions of the random incidents under Pacemaker, in addition to those of ../pacemaker/lab.sh. People start and
# stop servers only through Pacemaker. hosts.sh describes the functions.

hand_over=$(declare -f complete_cluster)
source "$(dirname "${BASH_SOURCE[0]}")/hosts.sh"
eval "$hand_over"
# The workload of a changed setting needs its node to stay out after a vote, and only the agent bootstraps.
unset -f option_file bootstrap

server_log() { tail -c "+$(($(stat -c %s "$lab/$1/earlier.log") + 1))" "$lab/$1/root$server_log_file"; }
note_log_ends() { local node; for node in $nodes; do cp "$lab/$node/root$server_log_file" "$lab/$node/earlier.log"; done; }
launch() { start "$1" >/dev/null 2>&1 || true; }
has_no_server() { ! on "$1" 'pgrep -x mariadbd' >/dev/null; }
# The agent cannot stop a server that is starting, and an impatient person then kills it.
halt() {
    in_cluster "pcs resource ban $clone $1" >/dev/null 2>&1 || true
    retry 40 has_no_server "$1" 2>/dev/null || on "$1" 'pkill -KILL -x mariadbd' || true
    sleep 3
}
has_hold() { in_cluster 'crm_mon -1 --include=bans' | grep -qiE "$1"; }

# check_supervisor NODE: fails unless the last archive has the resource, and Pacemaker restarts the server of NODE.
check_supervisor() {
    grep -rqs "\"clone\": \"$clone\"" $evidence || { echo 'collect did not notice Pacemaker'; return 1; }
    retry 90 is_managed || { echo 'Pacemaker does not manage every server'; return 1; }
    comes_back "$1" || { echo "the killed server on $1 did not come back"; return 1; }
}

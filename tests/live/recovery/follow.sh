# shellcheck shell=bash disable=SC2154
# Shell functions that run `follow` on each host of hosts.sh, and record when its server really serves.

# add_service HOST NAME COMMAND: installs a service that starts at boot, and appends its output to /var/log/NAME.
add_service() {
    printf '[Service]\nExecStart=%s\nStandardOutput=append:/var/log/%s\nStandardError=null\n[Install]\nWantedBy=multi-user.target\n' \
        "$3" "$2" >"$lab/$1/root/etc/systemd/system/$2.service"
    on "$1" "systemctl -q enable $2"
}

# Prints the Unix time twice a second while the server serves. A connection must not start it through its socket unit.
sampler='while sleep 0.5; do
    pgrep -x mariadbd >/dev/null && timeout 5 mariadb -Ne "SHOW STATUS LIKE \"wsrep_ready\"" | grep -q ON && date +%s
done'

# Starts the followers without any saved state.
start_following() {
    local host
    for host in $nodes; do
        echo "$sampler" >"$lab/$host/root/srv/sampler"
        add_service "$host" serving 'sh /srv/sampler'
        add_service "$host" events 'galera-rca follow --local --state /var/log/events.json --format ndjson'
        add_service "$host" transcript 'galera-rca follow --local --state /var/log/transcript.json'
        on "$host" 'cd /var/log; rm -f serving events* transcript*; systemctl daemon-reload; systemctl start serving events transcript'
    done
    for host in $nodes; do retry 60 grep -q synced "$lab/$host/root/var/log/events"; done
}

# Leaves the followers time to resolve their incidents, and stops them.
stop_following() {
    local host
    sleep 12
    for host in $nodes; do on "$host" 'systemctl stop events transcript serving'; done
}

recorded() { cat "$lab/$1/root/var/log/$2"; }

# Alert rules for the metrics of `galera-rca follow`; see docs/monitor.md.
groups:
  # Omit this group if follow runs with --alertmanager, which sends the same alerts with the cause and evidence.
  - name: galera-rca-incidents
    rules:
      - alert: GaleraIncident
        # The labels do not change during an incident, and the range bridges a restart of follow, so it pages once.
        # Warnings are left to the dashboard.
        expr: max without (kind) (max_over_time(galera_rca_incident{kind="failure"}[150s]))
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ with printf "galera_rca_incident_info{id=%q}" $labels.id | query }}{{ with first . }}{{ .Labels.effect }}
            on {{ .Labels.node }}: {{ .Labels.rule }}{{ end }}{{ else }}The incident has ended{{ end }}
          description: "For the cause and the fix, run galera-rca on the node, or read the output of galera-rca follow."

  - name: galera-rca-follower
    rules:
      - alert: GaleraRcaSilent
        # Covers both a stale metrics file and a scrape target that disappeared within the last day.
        expr: time() - max_over_time(galera_rca_heartbeat_timestamp_seconds[1d]) > 180
        labels: { severity: warning }
        annotations:
          summary: "galera-rca follow has stopped on {{ $labels.instance }}, so its logs are not being monitored"
      - alert: GaleraRcaLinesMissing
        expr: increase(galera_rca_gaps_total[15m]) > 0
        labels: { severity: info }
        annotations:
          summary: "Log lines may be missing on {{ $labels.instance }}"
      - alert: GaleraRcaSinkDown
        expr: galera_rca_sink_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot deliver alerts to {{ $labels.sink }}"
      - alert: GaleraRcaEventsDropped
        expr: increase(galera_rca_sink_dropped_events_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped events for {{ $labels.sink }}"

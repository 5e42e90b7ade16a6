# For `promtool test rules`: all is well for ten minutes, then everything fails.
rule_files: [../../contrib/prometheus/galera-rca.rules.yml]
tests:
  - interval: 1m
    input_series:
      # The follower is restarted in minute 20, and the incident gets worse in minute 30.
      - { series: 'galera_rca_incident{id="a",kind="failure"}', values: "_x11 1x8 stale 1x40" }
      - { series: 'galera_rca_incident_info{id="a",effect="node-out",node="db1",rule="node-killed",severity="error"}', values: "_x11 1x18 stale" }
      - { series: 'galera_rca_incident_info{id="a",effect="cluster-down",node="db2",rule="quorum-lost",severity="critical"}', values: "_x30 1x30" }
      # A warning does not page.
      - { series: 'galera_rca_incident{id="b",kind="warning"}', values: "1x60" }
      - { series: 'galera_rca_heartbeat_timestamp_seconds{instance="gone"}', values: "0+60x10 stale" }
      - { series: 'galera_rca_heartbeat_timestamp_seconds{instance="file"}', values: "0+60x10 600x50" }
      - { series: 'galera_rca_heartbeat_timestamp_seconds{instance="well"}', values: "0+60x60" }
      - { series: galera_rca_gaps_total, values: "2x10 3+1x50" }
      - { series: 'galera_rca_sink_up{sink="otlp"}', values: "1x10 0x50" }
      - { series: 'galera_rca_sink_dropped_events_total{sink="otlp"}', values: "2x10 3+1x50" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 10m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="GaleraIncident"}', value: 1 }
          - { labels: '{alertname="GaleraRcaSilent"}', value: 2 }
          - { labels: '{alertname="GaleraRcaLinesMissing"}', value: 1 }
          - { labels: '{alertname="GaleraRcaSinkDown"}', value: 1 }
          - { labels: '{alertname="GaleraRcaEventsDropped"}', value: 1 }
      # The alert has fired once, without interruption.
      - expr: count_over_time(ALERTS{alertname="GaleraIncident"}[59m30s])
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="GaleraIncident",alertstate="firing",id="a",severity="critical"}', value: 40 }
    alert_rule_test:
      - alertname: GaleraIncident
        eval_time: 12m
        exp_alerts:
          - exp_labels: { id: a, severity: critical }
            exp_annotations:
              summary: "node-out on db1: node-killed"
              description: "For the cause and the fix, run galera-rca on the node, or read the output of galera-rca follow."

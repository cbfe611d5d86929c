# promtool test rules deploy/prometheus/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s

tests:
  - name: a healthy cluster raises nothing
    interval: 30s
    input_series:
      - series: 'up{job="orleanskv", instance="a:3000"}'
        values: '1x40'
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '1x40'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="B", orleanskv_state="not a voter"}'
        values: '0x40'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="B", orleanskv_state="unreachable"}'
        values: '0x40'
      - series: 'orleanskv_clock_offset_seconds{job="orleanskv", instance="a:3000", orleanskv_node="B"}'
        values: '-0.02x40'
      - series: 'orleanskv_disk_free_bytes{job="orleanskv", instance="a:3000"}'
        values: '50x40'
      - series: 'orleanskv_disk_size_bytes{job="orleanskv", instance="a:3000"}'
        values: '100x40'
      - series: 'orleanskv_commit_duration_seconds_bucket{job="orleanskv", instance="a:3000", le="0.001"}'
        values: '0+100x40'
      - series: 'orleanskv_commit_duration_seconds_bucket{job="orleanskv", instance="a:3000", le="+Inf"}'
        values: '0+100x40'
      - series: 'orleanskv_operation_duration_seconds_count{job="orleanskv", instance="a:3000", orleanskv_outcome="committed"}'
        values: '0+100x40'
      - series: 'orleanskv_certificate_remaining_seconds{job="orleanskv", instance="a:3000"}'
        values: '31536000x40'
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 20m
        exp_samples: [{labels: '{}', value: 0}]

  - name: one node is down
    interval: 30s
    input_series:
      - series: 'up{job="orleanskv", instance="a:3000"}'
        values: '1x10'
      - series: 'up{job="orleanskv", instance="b:3000"}'
        values: '1x3 0x7'
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '1x10'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="B", orleanskv_state="unreachable"}'
        values: '0x3 1x7'
    alert_rule_test:
      - {eval_time: 1m, alertname: OrleansKvNodeDown}
      - eval_time: 4m
        alertname: OrleansKvNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: orleanskv, instance: "b:3000"}
            exp_annotations:
              summary: "The metrics of b:3000 cannot be read"
              description: "If the node is down, start it again; its log says why it stopped. If it runs, GET /_/health/ready says whether it reaches a majority: without one it cannot check the token of Prometheus. See docs/troubleshooting.md, A node is down."
      - {eval_time: 4m, alertname: OrleansKvNoMajority}
    promql_expr_test:
      - expr: ALERTS{alertname="OrleansKvPeerUnreachable", alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="OrleansKvPeerUnreachable", alertstate="firing", severity="warning", job="orleanskv", instance="a:3000", orleanskv_node="B"}'
            value: 1

  - name: no node serves, whether one is left or none
    interval: 30s
    input_series:
      - series: 'up{job="orleanskv", instance="a:3000"}'
        values: '1x10 0x10'
      - series: 'up{job="orleanskv", instance="b:3000"}'
        values: '0x20'
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '0x10 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="OrleansKvNoMajority", alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - labels: 'ALERTS{alertname="OrleansKvNoMajority", alertstate="firing", severity="critical", job="orleanskv"}'
            value: 1
      - expr: ALERTS{alertname="OrleansKvNoMajority", alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - labels: 'ALERTS{alertname="OrleansKvNoMajority", alertstate="firing", severity="critical", job="orleanskv"}'
            value: 1

  - name: C has no vote, and takes A for a node without one
    interval: 30s
    input_series:
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '1x20'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="C", orleanskv_state="not a voter"}'
        values: '1x20'
      - series: 'orleanskv_node_ready{job="orleanskv", instance="c:3000"}'
        values: '0x20'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="c:3000", orleanskv_node="A", orleanskv_state="not a voter"}'
        values: '1x20'
    promql_expr_test:
      - expr: ALERTS{alertname="OrleansKvNoVote"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="OrleansKvNoVote", alertstate="firing", severity="critical", job="orleanskv", orleanskv_node="C"}'
            value: 1

  - name: C is down, and A has not met it since it started
    interval: 30s
    input_series:
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '1x20'
      - series: 'orleanskv_node_voter{job="orleanskv", instance="a:3000", orleanskv_node="C"}'
        values: '0x20'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="C", orleanskv_state="not a voter"}'
        values: '0x20'
      - series: 'orleanskv_peer_state{job="orleanskv", instance="a:3000", orleanskv_node="C", orleanskv_state="unreachable"}'
        values: '1x20'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 8m
        exp_samples: [{labels: '{alertname="OrleansKvPeerUnreachable"}', value: 1}]

  - name: the first unknown outcomes of a node
    interval: 30s
    input_series:
      - series: 'orleanskv_operation_duration_seconds_count{job="orleanskv", instance="a:3000", orleanskv_outcome="unknown"}'
        values: '_x10 3x30'
      - series: 'up{job="orleanskv", instance="a:3000"}'
        values: '1x40'
    promql_expr_test:
      - expr: count(ALERTS{alertname="OrleansKvUnknownOutcomes", alertstate="firing"}) or vector(0)
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 0}]
      - expr: count(ALERTS{alertname="OrleansKvUnknownOutcomes", alertstate="firing"}) or vector(0)
        eval_time: 6m
        exp_samples: [{labels: '{}', value: 1}]
      - expr: count(ALERTS{alertname="OrleansKvUnknownOutcomes", alertstate="firing"}) or vector(0)
        eval_time: 16m
        exp_samples: [{labels: '{}', value: 0}]

  - name: old unknown outcomes after a gap in scraping
    interval: 30s
    input_series:
      - series: 'orleanskv_operation_duration_seconds_count{job="orleanskv", instance="a:3000", orleanskv_outcome="unknown"}'
        values: '3x40 _x20 3x40'
      - series: 'up{job="orleanskv", instance="a:3000"}'
        values: '1x40 0x20 1x40'
    promql_expr_test:
      - expr: count(ALERTS{alertname="OrleansKvUnknownOutcomes", alertstate="firing"}) or vector(0)
        eval_time: 33m
        exp_samples: [{labels: '{}', value: 0}]

  - name: everything else that can be wrong with a node
    interval: 1m
    input_series:
      - series: 'orleanskv_node_ready{job="orleanskv", instance="a:3000"}'
        values: '0x400'
      - series: 'orleanskv_peer_lag{job="orleanskv", instance="a:3000", orleanskv_node="B"}'
        values: '20000x400'
      - series: 'orleanskv_clock_offset_seconds{job="orleanskv", instance="a:3000", orleanskv_node="B"}'
        values: '-3x400'
      - series: 'orleanskv_disk_free_bytes{job="orleanskv", instance="a:3000"}'
        values: '5x400'
      - series: 'orleanskv_disk_size_bytes{job="orleanskv", instance="a:3000"}'
        values: '100x400'
      - series: 'orleanskv_disk_full{job="orleanskv", instance="a:3000"}'
        values: '1x400'
      - series: 'orleanskv_commit_duration_seconds_bucket{job="orleanskv", instance="a:3000", le="0.1"}'
        values: '0+90x400'
      - series: 'orleanskv_commit_duration_seconds_bucket{job="orleanskv", instance="a:3000", le="0.25"}'
        values: '0+100x400'
      - series: 'orleanskv_commit_duration_seconds_bucket{job="orleanskv", instance="a:3000", le="+Inf"}'
        values: '0+100x400'
      - series: 'orleanskv_operation_duration_seconds_count{job="orleanskv", instance="a:3000", orleanskv_outcome="unknown"}'
        values: '0+1x400'
      - series: 'orleanskv_certificate_remaining_seconds{job="orleanskv", instance="a:3000"}'
        values: '864000x400'
      - series: 'orleanskv_scrub_failed{job="orleanskv", instance="a:3000"}'
        values: '1x400'
      - series: 'orleanskv_verification_differences{job="orleanskv", instance="a:3000"}'
        values: '2x400'
      - series: 'orleanskv_backup_failed{job="orleanskv", instance="a:3000"}'
        values: '1x400'
      - series: 'orleanskv_backup_overdue{job="orleanskv", instance="b:3000"}'
        values: '1x400'
      - series: 'orleanskv_backup_overdue{job="orleanskv", instance="c:3000"}'
        values: '0x400'
      - series: 'orleanskv_stream_undelivered_age_seconds{job="shop", orleanskv_provider="events"}'
        values: '0+60x400'
      - series: 'orleanskv_stream_dead_letters{job="shop", orleanskv_provider="events"}'
        values: '1x400'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 390m
        exp_samples:
          - {labels: '{alertname="OrleansKvNoMajority"}', value: 1}
          - {labels: '{alertname="OrleansKvNotReady"}', value: 1}
          - {labels: '{alertname="OrleansKvReplicaBehind"}', value: 1}
          - {labels: '{alertname="OrleansKvClockOff"}', value: 1}
          - {labels: '{alertname="OrleansKvDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="OrleansKvDiskFull"}', value: 1}
          - {labels: '{alertname="OrleansKvSlowCommits"}', value: 1}
          - {labels: '{alertname="OrleansKvUnknownOutcomes"}', value: 1}
          - {labels: '{alertname="OrleansKvCertificateExpires"}', value: 1}
          - {labels: '{alertname="OrleansKvScrubFailed"}', value: 1}
          - {labels: '{alertname="OrleansKvReplicasDiffer"}', value: 1}
          - {labels: '{alertname="OrleansKvBackupsStopped"}', value: 2}
          - {labels: '{alertname="OrleansKvStreamStuck"}', value: 1}
          - {labels: '{alertname="OrleansKvDeadLetters"}', value: 1}

# Alert rules for OrleansKv. They expect a scrape job named "orleanskv" (docs/metrics.md).
groups:
  - name: orleanskv
    rules:
      - alert: OrleansKvNodeDown
        expr: up{job="orleanskv"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The metrics of {{ $labels.instance }} cannot be read"
          description: "If the node is down, start it again; its log says why it stopped. If it runs, GET /_/health/ready says whether it reaches a majority: without one it cannot check the token of Prometheus. See docs/troubleshooting.md, A node is down."

      - alert: OrleansKvNoMajority
        expr: (max by (job) (orleanskv_node_ready) or max by (job) (up{job="orleanskv"})) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node serves reads and writes"
          description: "Fewer than a majority of the nodes with a vote reach each other. Start the missing nodes, or repair the network between them. See docs/troubleshooting.md, No majority."

      - alert: OrleansKvNotReady
        expr: orleanskv_node_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is up, but does not serve"
          description: "'kv doctor' says why. See docs/troubleshooting.md."

      - alert: OrleansKvNoVote
        # A node without a vote does not know who has one.
        expr: max by (job, orleanskv_node) (orleanskv_peer_state{orleanskv_state="not a voter"} and on (job, instance) orleanskv_node_ready == 1) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.orleanskv_node }} has no vote"
          description: "If it is a voter, another failure may stop the cluster; otherwise take it out of the cluster file. See docs/troubleshooting.md, A node without a vote."

      - alert: OrleansKvClusterFileIgnored
        expr: orleanskv_cluster_file_ignored == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its cluster file"
          description: "Its next start may fail. 'kv doctor' says why. See docs/configuration.md, Changing the file."

      - alert: OrleansKvPeerUnreachable
        expr: sum by (job, instance, orleanskv_node) (orleanskv_peer_state{orleanskv_state=~"suspected|unreachable"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $labels.orleanskv_node }}"
          description: "If no other node reaches it, it hangs or is down; otherwise check the network between the two. See docs/troubleshooting.md, No majority."

      - alert: OrleansKvReplicaBehind
        expr: orleanskv_peer_lag > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lags behind {{ $labels.orleanskv_node }}"
          description: "It should catch up after an outage. If it does not, its disk is too slow, or catchUpRecordsPerSecond is too low."

      - alert: OrleansKvClockOff
        expr: max by (job, orleanskv_node) (abs(orleanskv_clock_offset_seconds)) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.orleanskv_node }} is off"
          description: "Keys expire by the clocks of a majority: a second wrong clock does harm. Check NTP on the node. See docs/troubleshooting.md, Clocks."

      - alert: OrleansKvDiskNearlyFull
        expr: orleanskv_disk_free_bytes / orleanskv_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less than 10% left"
          description: "Below its reserve the node refuses values. Free or add space: docs/troubleshooting.md, Full disks."

      - alert: OrleansKvDiskFull
        expr: orleanskv_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses values: its disk is nearly full, or its quota is used up"
          description: "Deletes still work. Delete keys, or free disk space: docs/troubleshooting.md, Full disks."

      - alert: OrleansKvSlowCommits
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(orleanskv_commit_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred commits of {{ $labels.instance }} takes longer than 100 ms"
          description: "The disk is slow or shared: docs/troubleshooting.md, Slow disks."

      - alert: OrleansKvUnknownOutcomes
        # The series begins with the first unknown outcome, which increase() does not count.
        expr: sum by (job, instance) (increase(orleanskv_operation_duration_seconds_count{orleanskv_outcome="unknown"}[5m])) > 0 or sum by (job, instance) (orleanskv_operation_duration_seconds_count{orleanskv_outcome="unknown"} unless orleanskv_operation_duration_seconds_count{orleanskv_outcome="unknown"} offset 5m and on (job, instance) up offset 5m == 1) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not tell clients whether changes were committed"
          description: "A node or the network failed during the changes. Clients should retry with an idempotency key."

      - alert: OrleansKvCertificateExpires
        expr: orleanskv_certificate_remaining_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "'./kv doctor' says whether to renew it or to replace its CA. A node does not start with an expired certificate: docs/certificates.md, Expiry."

      - alert: OrleansKvBackupsStopped
        expr: orleanskv_backup_failed == 1 or orleanskv_backup_overdue == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backups of {{ $labels.instance }} fail or are overdue"
          description: "'kv doctor' says why. See docs/backup.md, Monitoring."

      - alert: OrleansKvScrubFailed
        expr: orleanskv_scrub_failed == 1 or orleanskv_verification_failed == 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot verify its data"
          description: "The log says why. It is repeated every hour; a comparison of the replicas needs all nodes."

      - alert: OrleansKvReplicasDiffer
        expr: orleanskv_verification_differences > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} keys differed between the replicas"
          description: "Faulty memory or a bug altered an entry. See docs/operations.md, Comparing the replicas."

  # These need the meter OrleansKv.Orleans of an application's silos: docs/streams.md, Monitoring.
  - name: orleanskv-streams
    rules:
      - alert: OrleansKvStreamStuck
        expr: orleanskv_stream_undelivered_age_seconds > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An event of the stream provider {{ $labels.orleanskv_provider }} has waited for {{ $value | humanizeDuration }}"
          description: "'kv doctor' and the log of {{ $labels.instance }} name the stream and its subscriber: docs/streams.md, Failing subscribers."

      - alert: OrleansKvDeadLetters
        expr: orleanskv_stream_dead_letters > 0
        labels: {severity: warning}
        annotations:
          summary: "The stream provider {{ $labels.orleanskv_provider }} has {{ $value }} dead letters"
          description: "Fix the subscriber, then send them again or delete them: docs/streams.md, Dead letters."

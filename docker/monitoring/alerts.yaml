# Prometheus alerting rules. Load them with rule_files, or copy them into a PrometheusRule.
groups:
  - name: akkakv
    rules:
      - alert: AkkaKvNodeDown
        expr: up{job=~".*akkakv.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: Other nodes are storing hints for it. Restart it with its existing data directory. If the directory is lost, use `akkakv cluster replace`.

      - alert: AkkaKvKeysCannotBeWritten
        expr: max by (job) (akkakv_ring_partitions_without_write_quorum) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no write quorum"
          description: Too few of their replicas are reachable. Run `akkakv status` to see which nodes are down.

      - alert: AkkaKvNextFailureCounts
        expr: min by (job) (akkakv_ring_failures_survivable) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: One more node failure would make some keys unavailable
          description: Run `akkakv status` to see which nodes are down, and restart them.

      - alert: AkkaKvDiskFillsUp
        expr: (akkakv_disk_free_bytes - akkakv_disk_reserve_bytes or akkakv_disk_free_bytes) / akkakv_disk_capacity_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
          description: Free some space, enlarge the disk, or add nodes. Once only the reserve is left, writes that add data fail.

      - alert: AkkaKvDiskTakesNoWrites
        expr: max by (job, instance) (akkakv_disk_read_only or akkakv_storage_read_only) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is read-only"
          description: Its disk is full or failing. Run `akkakv status --server` with its address to see the cause. Writes resume automatically when space is available.

      - alert: AkkaKvTooManyRequests
        expr: sum by (job, instance) (rate(akkakv_requests_refused_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests"
          description: The node is overloaded. Add a node, or find the client that is causing the load.

      - alert: AkkaKvSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(akkakv_request_duration_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "p99 request latency is {{ $value | humanizeDuration }}"
          description: Compare the nodes. An outlier usually has a slow disk (akkakv_storage_log_sync_duration_seconds) or a competing workload.

      - alert: AkkaKvDataCenterDown
        expr: max by (job, remote) (akkakv_data_center_reachable) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Data center {{ $labels.remote }} is down or cut off"
          description: Restore the network or restart its nodes. Run `akkakv status` to see what is unavailable.

      - alert: AkkaKvDataCenterLags
        expr: >-
          max by (job, remote) (
            (akkakv_data_center_inbound_lag_seconds > 30 or akkakv_data_center_outbound_lag_seconds > 30)
            and akkakv_data_center_reachable == 1)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Replication to or from {{ $labels.remote }} lags by {{ $value | humanizeDuration }}"
          description: Losing a data center now could lose its recent writes. Run `akkakv status` for the direction, and check the link's bandwidth.

      - alert: AkkaKvHintsGrowOld
        expr: max by (job, target) (akkakv_hints_oldest_seconds) > 3 * 3600
        labels: { severity: warning }
        annotations:
          summary: "Hints for {{ $labels.target }} have been pending for {{ $value | humanizeDuration }}"
          description: Restart that node. If it is permanently lost, replace it.

      - alert: AkkaKvRepairIsLate
        expr: max by (job, instance) (akkakv_repair_oldest_exchange_seconds) > 6 * 3600
        labels: { severity: warning }
        annotations:
          summary: "Anti-entropy on {{ $labels.instance }} has not checked some partitions for {{ $value | humanizeDuration }}"
          description: "Run `akkakv repair` to see what is blocking it."

      # Both backup alerts assume daily backups. For a cluster that needs none, give its scrape targets the label backups="off".
      - alert: AkkaKvNeverBackedUp
        expr: count by (job) (akkakv_ring_failures_survivable{backups!="off"}) unless on (job) akkakv_backup_age_seconds
        for: 26h
        labels: { severity: warning }
        annotations:
          summary: No backup of this cluster has ever succeeded
          description: Schedule `akkakv backup create`, or check its output. If the cluster needs no backups, label its scrape targets with backups="off".

      - alert: AkkaKvBackupIsOld
        expr: min by (job) (akkakv_backup_age_seconds{backups!="off"}) > 26 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The latest successful backup began {{ $value | humanizeDuration }} ago"
          description: "Check the output of the job that runs `akkakv backup create`."

      # Raise the duration if a restore of your data takes longer.
      - alert: AkkaKvRestoreIsUnfinished
        expr: max by (job) (akkakv_restore_unfinished) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A restore has been unfinished for an hour, so keys may be missing"
          description: "If it is no longer running, repeat it or run `akkakv backup restore --abort`."

      - alert: AkkaKvClockIsOff
        expr: abs(akkakv_clock_lead_milliseconds) > 500
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock on {{ $labels.instance }} is {{ $value }} ms off the peer median"
          description: Above 1,000 ms of skew, the node rejects some writes. Synchronize the clock with NTP.

      - alert: AkkaKvAutoscalerBlocked
        expr: max by (job) (akkakv_autoscale_blocked) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The autoscaler cannot resize the cluster
          description: Run `akkakv status` to see the cause and the next step.

      - alert: AkkaKvDamagedTable
        expr: max by (job, instance) (akkakv_storage_compaction_stuck_tables) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has an SSTable that cannot be compacted"
          description: Check the node's log and its disk. Run `akkakv verify` to list the corrupt blocks.

      - alert: AkkaKvConsumerBehind
        expr: min by (job, feed, consumer) (akkakv_feed_consumer_lag_seconds) > on (job, feed) group_left () (min by (job, feed) (akkakv_feed_covered_seconds) / 2)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The consumer {{ $labels.consumer }} is {{ $value | humanizeDuration }} behind"
          description: It has used up half of its feed's retention, after which it must list all keys again. Run `akkakv status` for the next step.

      - alert: AkkaKvCertificateExpiring
        expr: akkakv_certificate_remaining_seconds < 30 * 86400 and akkakv_certificate_remaining_seconds < akkakv_certificate_lifetime_seconds / 4
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.listener }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Run `akkakv status` to see which certificate in the chain expires. Renew it and replace the files. The node reloads them without a restart.

      - alert: AkkaKvCertificateNotReloaded
        expr: akkakv_certificate_stale > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not using its current {{ $labels.listener }} certificate files"
          description: The node still uses its previous certificate. Run `akkakv status` to see the cause.

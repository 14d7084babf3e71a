# Run with: promtool test rules alerts.test.yaml
rule_files: [../../docker/monitoring/alerts.yaml]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      # One node is replaced after ten hours, which must not restart the wait.
      - { series: 'akkakv_ring_failures_survivable{job="never", instance="n1"}', values: 1x120 }
      - { series: 'akkakv_ring_failures_survivable{job="never", instance="n2"}', values: _x119 1x240 }
      # Only one node has read the latest backup.
      - { series: 'akkakv_ring_failures_survivable{job="backed-up", instance="n1"}', values: 1x360 }
      - { series: 'akkakv_ring_failures_survivable{job="backed-up", instance="n2"}', values: 1x360 }
      - { series: 'akkakv_backup_age_seconds{job="backed-up", instance="n2"}', values: 600x360 }
      # The first backup succeeds after 28 hours.
      - { series: 'akkakv_ring_failures_survivable{job="late", instance="n1"}', values: 1x360 }
      - { series: 'akkakv_backup_age_seconds{job="late", instance="n1"}', values: _x336 600x24 }
      - { series: 'akkakv_ring_failures_survivable{job="cache", instance="n1", backups="off"}', values: 1x360 }
    alert_rule_test:
      - { alertname: AkkaKvNeverBackedUp, eval_time: 25h, exp_alerts: [] }
      - alertname: AkkaKvNeverBackedUp
        eval_time: 27h
        exp_alerts:
          - exp_labels: { job: never, severity: warning }
            exp_annotations: &never
              summary: No backup of this cluster has ever succeeded
              description: Schedule `akkakv backup create`, or check its output. If the cluster needs no backups, label its scrape targets with backups="off".
          - { exp_labels: { job: late, severity: warning }, exp_annotations: *never }
      - alertname: AkkaKvNeverBackedUp
        eval_time: 29h
        exp_alerts: [{ exp_labels: { job: never, severity: warning }, exp_annotations: *never }]

  - interval: 5m
    input_series:
      - { series: 'akkakv_backup_age_seconds{job="stopped", instance="n1"}', values: 172800x3 }
      - { series: 'akkakv_backup_age_seconds{job="cache", instance="n1", backups="off"}', values: 172800x3 }
    alert_rule_test:
      - alertname: AkkaKvBackupIsOld
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: stopped, severity: warning }
            exp_annotations:
              summary: The latest successful backup began 2d 0h 0m 0s ago
              description: Check the output of the job that runs `akkakv backup create`.

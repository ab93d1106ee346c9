# promtool test rules long-outage.test.yaml. An outage of days needs a long evaluation interval, which is set for a whole file.
rule_files: [raft-alerts.yaml]
evaluation_interval: 2h
group_eval_order: [konsul-expected, konsul]
tests:
  - name: A cluster that has vanished is expected for 7 days, and an alert still fires after that
    interval: 2h
    input_series:
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: '1 1 stale' }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",alertname="KonsulServersMissing"})
        eval_time: 7d
        exp_samples: [{ labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7d6h
        exp_samples: [{ labels: '{alertname="KonsulNoTargets"}', value: 1 }]
  - name: A new cluster has two days for its first backup, despite restarts and an older client agent
    interval: 1d
    input_series:
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="a"}', values: '_ _ _ 0 0 0 500000' }
      - { series: 'konsul_process_start_time_seconds{job="konsul",instance="a"}', values: '0+86400x6' }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: '_ _ _ 2x3' }
      - { series: 'konsul_process_start_time_seconds{job="konsul",instance="client"}', values: '0x6' }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="client"}', values: '0x6' }
    alert_rule_test:
      - { alertname: KonsulOldBackup, eval_time: 3d, exp_alerts: [] }
      - { alertname: KonsulOldBackup, eval_time: 4d, exp_alerts: [] }
      - alertname: KonsulOldBackup
        eval_time: 5d
        exp_alerts: &never
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Check the job that runs konsul snapshot save"
              summary: "konsul has never been backed up"
      - { alertname: KonsulOldBackup, eval_time: 6d, exp_alerts: [] }
  - name: A new Prometheus reports an old cluster without a backup at once
    interval: 1d
    input_series:
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="a"}', values: '_ _ _ 0' }
      - { series: 'konsul_process_start_time_seconds{job="konsul",instance="a"}', values: '_ _ _ 1' }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: '_ _ _ 2' }
    alert_rule_test:
      - { alertname: KonsulOldBackup, eval_time: 3d, exp_alerts: *never }

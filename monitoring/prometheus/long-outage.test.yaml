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

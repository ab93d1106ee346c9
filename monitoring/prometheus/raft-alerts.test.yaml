# promtool test rules raft-alerts.test.yaml: every alert, firing and not firing.
rule_files: [raft-alerts.yaml]
evaluation_interval: 30s
group_eval_order: [konsul-expected, konsul]
tests:
  - name: KonsulNoLeader fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "0x20" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="b"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulNoLeader
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Run konsul cluster status on each server, and restart enough of them for a quorum. If they are up but cannot reach each other, check their logs for network, join token or certificate errors. If a majority is permanently lost, use konsul recover. If the cluster is healthy, Prometheus cannot scrape it: check its targets for token or certificate errors. For a cluster that was removed, see docs/reference/monitoring.md"
              summary: "konsul has no leader: writes and linearizable reads fail"
  - name: KonsulNoLeader fires when all nodes are gone
    interval: 30s
    input_series:
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x2 stale" }
      - { series: 'up{job="konsul",instance="a"}', values: "1x2 0x20" }
      - { series: 'up{job="konsul",instance="b"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulNoLeader
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Run konsul cluster status on each server, and restart enough of them for a quorum. If they are up but cannot reach each other, check their logs for network, join token or certificate errors. If a majority is permanently lost, use konsul recover. If the cluster is healthy, Prometheus cannot scrape it: check its targets for token or certificate errors. For a cluster that was removed, see docs/reference/monitoring.md"
              summary: "konsul has no leader: writes and linearizable reads fail"
  - name: KonsulNoLeader is silent
    interval: 30s
    input_series:
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "0x20" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="b"}', values: "1x20" }
      - { series: 'up{job="konsul",instance="a"}', values: "1x20" }
      - { series: 'up{job="konsul",instance="c"}', values: "0x20" }
      - { series: 'up{job="other",instance="x"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulNoLeader
        eval_time: 5m
        exp_alerts: []
  - name: KonsulQuorumAtRisk fires, also during an election
    interval: 30s
    input_series:
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="b"}', values: "2x30" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x30" }
      - { series: 'konsul_raft_healthy_voters{job="konsul",instance="a"}', values: "2x18 0x10" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x18 0x10" }
    alert_rule_test:
      - alertname: KonsulQuorumAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Restore the missing voter or add one. Do not upgrade or restart any server until then"
              summary: "konsul has no failure tolerance: losing another voter loses the quorum"
  - name: KonsulQuorumAtRisk is silent if the leader is not scraped
    interval: 30s
    input_series:
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="b"}', values: "2x30" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x30" }
      - { series: 'konsul_raft_healthy_voters{job="konsul",instance="b"}', values: "0x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="b"}', values: "0x30" }
    alert_rule_test:
      - alertname: KonsulQuorumAtRisk
        eval_time: 10m
        exp_alerts: []
  - name: KonsulQuorumAtRisk is silent with four of five voters, and with a single one
    interval: 30s
    input_series:
      - { series: 'konsul_raft_healthy_voters{job="konsul",instance="a"}', values: "4x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "3x30" }
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "5x30" }
      - { series: 'konsul_raft_healthy_voters{job="konsul-alone",instance="b"}', values: "1x30" }
      - { series: 'konsul_raft_state{job="konsul-alone",instance="b"}', values: "1x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul-alone",instance="b"}', values: "1x30" }
      - { series: 'konsul_raft_voters{job="konsul-alone",instance="b"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulQuorumAtRisk
        eval_time: 10m
        exp_alerts: []
  - name: KonsulStorageUntrusted fires
    interval: 30s
    input_series:
      - { series: 'konsul_storage_untrusted{job="konsul",instance="a"}', values: "1x20" }
    alert_rule_test:
      - alertname: KonsulStorageUntrusted
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, instance: a }
            exp_annotations:
              action: "The server resyncs from its peers automatically. Replace the disk if this recurs. Do not delete any data directory while a majority is down"
              summary: "Storage on a lost or corrupted synced data: the server has stopped serving"
  - name: KonsulStorageUntrusted is silent
    interval: 30s
    input_series:
      - { series: 'konsul_storage_untrusted{job="konsul",instance="a"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulStorageUntrusted
        eval_time: 5m
        exp_alerts: []
  - name: KonsulDataDiffers fires once, whoever reports it
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="data_differs",level="critical",server=""}', values: "1x30" }
      - { series: 'konsul_problems{job="konsul",instance="c",kind="data_differs",level="critical",server="b"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulDataDiffers
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Stop any upgrade, and keep all data directories. konsul cluster status names the servers. Compare both sides and replace the wrong servers: see Servers with different data in docs/reference/recovery.md"
              summary: "Servers of konsul have different data: responses may be wrong"
  - name: KonsulDataDiffers is silent
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="upgrade_open",level="warning",server=""}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulDataDiffers
        eval_time: 10m
        exp_alerts: []
  - name: KonsulDuplicateMember fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_duplicate_members{job="konsul",instance="a"}', values: "1x20" }
    alert_rule_test:
      - alertname: KonsulDuplicateMember
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, instance: a }
            exp_annotations:
              action: "Find the cloned data directory in the log. Stop one of the two servers, and restart it with an empty data directory and its own ID"
              summary: "a sees two processes with the same member ID: neither counts towards the quorum"
  - name: KonsulDuplicateMember is silent
    interval: 30s
    input_series:
      - { series: 'konsul_raft_duplicate_members{job="konsul",instance="a"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulDuplicateMember
        eval_time: 5m
        exp_alerts: []
  - name: KonsulFrequentElections fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_leader_changes_total{job="konsul",instance="a"}', values: "0+1x20" }
    alert_rule_test:
      - alertname: KonsulFrequentElections
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Check for slow disks (konsul_raft_fsync_duration_seconds), CPU saturation (konsul_event_loop_delay_seconds) and network problems, in this order"
              summary: "konsul has frequent leader elections"
  - name: KonsulFrequentElections is silent
    interval: 30s
    input_series:
      # One hand-over and one election: nothing unusual.
      - { series: 'konsul_raft_leader_changes_total{job="konsul",instance="a"}', values: "5x4 6x2 7x14" }
    alert_rule_test:
      - alertname: KonsulFrequentElections
        eval_time: 5m
        exp_alerts: []
  - name: KonsulFrequentElections is silent after three changes and a restart
    interval: 45s
    input_series:
      - { series: 'konsul_raft_leader_changes_total{job="konsul",instance="a"}', values: "5 5 6 7 8x5" }
      - { series: 'konsul_raft_leader_changes_total{job="konsul",instance="b"}', values: "5 5 6 7 8 0x4" }
    alert_rule_test:
      - { alertname: KonsulFrequentElections, eval_time: 5m, exp_alerts: [] }
  - name: KonsulReplicationLag fires
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_behind",level="warning",server="b"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulReplicationLag
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, level: warning, job: konsul, kind: server_behind, server: b }
            exp_annotations:
              action: "Check the follower's disk and network. It may have to catch up from a snapshot"
              summary: "Server b does not keep up with the leader"
  - name: KonsulReplicationLag is silent for a server that catches up
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_behind",level="warning",server="b"}', values: "_x17 1x2 stale" }
    alert_rule_test:
      - alertname: KonsulReplicationLag
        eval_time: 10m
        exp_alerts: []
  - name: KonsulNodeDown fires
    interval: 30s
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulNodeDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: a }
            exp_annotations:
              action: "Check the agent's log, then restart or replace it (docs/reference/recovery.md). If it is healthy, check the target in Prometheus for token or certificate errors"
              summary: "a is unreachable"
  - name: KonsulNodeDown is silent
    interval: 30s
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x20" }
      - { series: 'up{job="other",instance="x"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulNodeDown
        eval_time: 5m
        exp_alerts: []
  - name: KonsulSlowCommit fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="0.01"}', values: "0+0x40" }
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="1"}', values: "0+100x40" }
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="+Inf"}', values: "0+100x40" }
    alert_rule_test:
      - alertname: KonsulSlowCommit
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Compare the servers' fsync latency. The slowest disk in the quorum determines the commit latency"
              summary: "The p99 commit latency is 0.9901 s in konsul"
  - name: KonsulSlowCommit is silent
    interval: 30s
    input_series:
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="0.01"}', values: "0+100x40" }
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="1"}', values: "0+100x40" }
      - { series: 'konsul_raft_commit_time_seconds_bucket{job="konsul",instance="a",le="+Inf"}', values: "0+100x40" }
    alert_rule_test:
      - alertname: KonsulSlowCommit
        eval_time: 15m
        exp_alerts: []
  - name: KonsulDiskStall fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="0.01"}', values: "0+0x40" }
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="1"}', values: "0+100x40" }
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="+Inf"}', values: "0+100x40" }
    alert_rule_test:
      - alertname: KonsulDiskStall
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: a }
            exp_annotations:
              action: "Check for other writers on that disk, and move the data directory to a dedicated one"
              summary: "The p99 fsync latency of a is 0.9901 s"
  - name: KonsulDiskStall is silent
    interval: 30s
    input_series:
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="0.01"}', values: "0+100x40" }
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="1"}', values: "0+100x40" }
      - { series: 'konsul_raft_fsync_duration_seconds_bucket{job="konsul",instance="a",le="+Inf"}', values: "0+100x40" }
    alert_rule_test:
      - alertname: KonsulDiskStall
        eval_time: 15m
        exp_alerts: []
  - name: KonsulServerStalled fires
    interval: 30s
    input_series:
      - {
          series: 'konsul_problems{job="konsul",instance="a",kind="disk_stalled",level="critical",server="b"}',
          values: "1x9",
        }
      - {
          series: 'konsul_problems{job="konsul",instance="b",kind="disk_stalled",level="critical",server="b"}',
          values: "1x9",
        }
      - {
          series: 'konsul_problems{job="konsul",instance="a",kind="server_stalled",level="critical",server="c"}',
          values: "1x9",
        }
    alert_rule_test:
      - alertname: KonsulServerStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, server: b }
            exp_annotations:
              action: "Check the volume of its data directory. The server does not count for the failure tolerance until it stores writes again"
              summary: "Server b runs, but stores or applies no writes"
          - exp_labels: { severity: critical, job: konsul, server: c }
            exp_annotations:
              action: "Check the volume of its data directory. The server does not count for the failure tolerance until it stores writes again"
              summary: "Server c runs, but stores or applies no writes"
  - name: KonsulServerStalled is silent
    interval: 30s
    input_series:
      - {
          series: 'konsul_problems{job="konsul",instance="a",kind="disk_stalled",level="critical",server="b"}',
          values: "_x4 1 stale",
        }
      - {
          series: 'konsul_problems{job="konsul",instance="a",kind="server_gone",level="critical",server="c"}',
          values: "1x9",
        }
    alert_rule_test:
      - alertname: KonsulServerStalled
        eval_time: 2m
        exp_alerts: []
  - name: KonsulCertificateExpiry fires once for a server, at the highest level
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="certificate_ends",level="warning",server="b"}', values: "1x30" }
      - { series: 'konsul_problems{job="konsul",instance="b",kind="certificate_ends",level="critical",server="b"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulCertificateExpiry
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, level: critical, job: konsul, kind: certificate_ends, server: b }
            exp_annotations:
              action: "Run konsul cluster status, which names it, and replace its files. The agent reloads them without a restart"
              summary: "A certificate of b expires soon, or has expired"
  - name: KonsulCertificateExpiry fires for a client agent that reports no certificates
    interval: 30s
    input_series:
      - { series: 'konsul_tls_certificate_expiry_seconds{job="konsul",instance="c",use="peer"}', values: "86400x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="c"}', values: "0x30" }
      - { series: 'konsul_build_info{job="konsul",instance="c",version="2.2.0"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulCertificateExpiry
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, level: warning, job: konsul, instance: c }
            exp_annotations:
              action: "Run konsul cluster status, which names it, and replace its files. The agent reloads them without a restart"
              summary: "A certificate of c expires soon, or has expired"
  - name: KonsulCertificateExpiry is silent for short certificates, and leaves client agents to their own alert
    interval: 30s
    input_series:
      - { series: 'konsul_tls_certificate_expiry_seconds{job="konsul",instance="c",use="peer"}', values: "86400x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="c"}', values: "0x30" }
      - { series: 'konsul_build_info{job="konsul",instance="c",version="2.3.0"}', values: "1x30" }
      - { series: 'konsul_problems{job="konsul",instance="c",kind="certificate_ends",level="warning",server=""}', values: "1x30" }
      - { series: 'konsul_tls_certificate_expiry_seconds{job="konsul",instance="a",use="peer"}', values: "86400x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x30" }
      - { series: 'konsul_build_info{job="konsul",instance="a",version="2.2.0"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulCertificateExpiry
        eval_time: 10m
        exp_alerts: []
  - name: KonsulTokenExpiry fires
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="token_expiring",level="warning"}', values: "1x20" }
    alert_rule_test:
      - alertname: KonsulTokenExpiry
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "konsul cluster status names it to a management token. Give the application a new token and delete the old one, or write the auth method with a new token"
              summary: "A long-lived ACL token, or the Kubernetes token of an auth method, expires soon"
  - name: KonsulTokenExpiry is silent
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="upgrade_open",level="warning"}', values: "1x20" }
    alert_rule_test:
      - alertname: KonsulTokenExpiry
        eval_time: 5m
        exp_alerts: []
  - name: KonsulLoginsFail fires
    interval: 30s
    input_series:
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="pods",result="provider_unavailable"}', values: "1+1x30" }
    alert_rule_test:
      - alertname: KonsulLoginsFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, method: pods }
            exp_annotations:
              action: "Find the cause in the log line A login was refused. Check the identity provider, and the secret or token of the auth method"
              summary: "Logins with the auth method pods fail through no fault of the callers"
  - name: KonsulLoginsFail is silent for invalid tokens, and once logins succeed again
    interval: 30s
    input_series:
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="pods",result="invalid_token"}', values: "1+9x30" }
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="pods",result="error"}', values: "1+1x4 5x26" }
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="pods",result="success"}', values: "0x5 1+1x25" }
    alert_rule_test:
      - alertname: KonsulLoginsFail
        eval_time: 10m
        exp_alerts: []
  - name: KonsulLoginsFail is silent after a rare login has succeeded at its second attempt
    interval: 30s
    input_series:
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="sso",result="error"}', values: "1x24 2x40" }
      - { series: 'konsul_acl_logins_total{job="konsul",instance="a",method="sso",result="success"}', values: "1x26 2x38" }
    alert_rule_test:
      - { alertname: KonsulLoginsFail, eval_time: 21m, exp_alerts: [] }
      - { alertname: KonsulLoginsFail, eval_time: 25m, exp_alerts: [] }
  - name: a stopped server of three pages once
    interval: 30s
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x40" }
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_gone",level="critical",server="c"}', values: "1x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x30" }
      - { series: 'konsul_raft_healthy_voters{job="konsul",instance="a"}', values: "2x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x30" }
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "3x30" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="KonsulQuorumAtRisk"}', value: 1 }]
  - name: a distrusted server pages once, also after it has exited
    interval: 30s
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x40" }
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_distrusted",level="critical",server="c"}', values: "1x40" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x40" }
      - { series: 'konsul_storage_untrusted{job="konsul",instance="c"}', values: "1x20 stale" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="KonsulStorageUntrusted"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 17m
        exp_samples: [{ labels: '{alertname="KonsulProblem"}', value: 1 }]
  - name: KonsulProblem fires once, across an election
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_gone",level="critical",server="c"}', values: "1x14 stale" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x14 0x15" }
      - { series: 'konsul_problems{job="konsul",instance="b",kind="server_gone",level="critical",server="c"}', values: "1x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="b"}', values: "0x15 1x15" }
    alert_rule_test:
      - alertname: KonsulProblem
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, level: critical, job: konsul, kind: server_gone, server: c }
            exp_annotations:
              action: "Run konsul cluster status, which names the server and the remedy"
              summary: "The status of konsul has the problem server_gone"
  - name: KonsulProblem is silent for a restart, and for what a cut-off server misses
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="server_gone",level="critical",server="b"}', values: "_x15 1x4 stale" }
      - { series: 'konsul_raft_state{job="konsul",instance="a"}', values: "1x30" }
      - { series: 'konsul_problems{job="konsul",instance="c",kind="server_gone",level="critical",server="a"}', values: "1x30" }
      - { series: 'konsul_problems{job="konsul",instance="c",kind="server_distrusted",level="critical",server="b"}', values: "1x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="c"}', values: "2x30" }
    alert_rule_test:
      - alertname: KonsulProblem
        eval_time: 10m
        exp_alerts: []
  - name: KonsulStateNearlyFull fires, and is critical at the limit
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="state_full",level="critical",server=""}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulStateNearlyFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, level: critical, job: konsul, kind: state_full }
            exp_annotations:
              action: "Delete data, or add memory and raise limits.max_state_bytes. At the limit, writes are rejected"
              summary: "The state of konsul is near its size limit, or has reached it"
  - name: KonsulStateNearlyFull is silent for a shortage of memory
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="state_full",level="critical",server="a"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulStateNearlyFull
        eval_time: 10m
        exp_alerts: []
  - name: KonsulShortOfMemory fires
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="state_full",level="critical",server="a"}', values: "_x15 1 stale" }
    alert_rule_test:
      - alertname: KonsulShortOfMemory
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, server: a }
            exp_annotations:
              action: "Delete data, or give all servers more memory. A leader that is short of memory rejects writes that add data"
              summary: "Server a is short of memory"
  - name: KonsulShortOfMemory is silent for a full state
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="state_full",level="critical",server=""}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulShortOfMemory
        eval_time: 10m
        exp_alerts: []
  - name: KonsulDiskNearlyFull fires
    interval: 30s
    input_series:
      - { series: 'konsul_problems{job="konsul",instance="a",kind="disk_space",level="warning",server="b"}', values: "1x30" }
    alert_rule_test:
      - alertname: KonsulDiskNearlyFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, level: warning, job: konsul, kind: disk_space, server: b }
            exp_annotations:
              action: "Enlarge the volume or delete other files on it (docs/reference/recovery.md). A server with a full disk no longer counts for the failure tolerance, and writes that add data fail once no majority has space"
              summary: "The disk of server b is nearly full, or full"
  - name: KonsulDiskNearlyFull is silent for a small volume
    interval: 30s
    input_series:
      - { series: 'konsul_disk_free_bytes{job="konsul",instance="a"}', values: "1e9x30" }
    alert_rule_test:
      - alertname: KonsulDiskNearlyFull
        eval_time: 10m
        exp_alerts: []
  - name: KonsulOldBackup fires
    interval: 30s
    input_series:
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="a"}', values: "-200000x20" }
    alert_rule_test:
      - alertname: KonsulOldBackup
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Check the job that runs konsul snapshot save"
              summary: "The last backup of konsul is 2d 7h 38m 20s old"
  - name: KonsulOldBackup is silent
    interval: 30s
    input_series:
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="a"}', values: "1x20" }
    alert_rule_test:
      - alertname: KonsulOldBackup
        eval_time: 5m
        exp_alerts: []
  - name: KonsulOldBackup is silent for an idle cluster with continuous backup
    interval: 1m
    input_series:
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="a"}', values: "-200000x20" }
      - { series: 'konsul_backup_enabled{job="konsul",instance="a"}', values: "1x20" }
    alert_rule_test:
      - { alertname: KonsulOldBackup, eval_time: 5m, exp_alerts: [] }
  - name: KonsulBackupLag fires, also while a new leader counts from zero
    interval: 1m
    input_series:
      - { series: 'konsul_backup_lag_seconds{job="konsul",instance="a"}', values: "0+60x10 stale" }
      - { series: 'konsul_backup_lag_seconds{job="konsul",instance="b"}', values: "0x11 60+60x10 0x20" }
    alert_rule_test:
      - { alertname: KonsulBackupLag, eval_time: 5m, exp_alerts: [] }
      - alertname: KonsulBackupLag
        eval_time: 6m
        exp_alerts: &KonsulBackupLag
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Run konsul backup status for the cause (docs/reference/continuous-backup.md). Until it is fixed, take backups with konsul snapshot save"
              summary: "konsul has writes that were not backed up for more than 5 minutes"
      - alertname: KonsulBackupLag
        eval_time: 12m
        exp_alerts: *KonsulBackupLag
      - alertname: KonsulBackupLag
        eval_time: 16m
        exp_alerts: *KonsulBackupLag
      - alertname: KonsulBackupLag
        eval_time: 17m
        exp_alerts: *KonsulBackupLag
      - { alertname: KonsulBackupLag, eval_time: 31m, exp_alerts: [] }
  - name: KonsulBackupLag is silent under load, and after a short outage of the store
    interval: 1m
    input_series:
      - { series: 'konsul_backup_lag_seconds{job="konsul",instance="a"}', values: "4x5 60+60x3 4x20" }
    alert_rule_test:
      - { alertname: KonsulBackupLag, eval_time: 9m, exp_alerts: [] }
      - { alertname: KonsulBackupLag, eval_time: 20m, exp_alerts: [] }
  - name: KonsulBackupFails fires, although no server leads for 10 minutes
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="upload"}', values: "1x5 stale" }
      - { series: 'konsul_backup_problems{job="konsul",instance="b",kind="upload"}', values: "0x6 1x5 0x20" }
      - { series: 'konsul_backup_problems{job="konsul",instance="c",kind="upload"}', values: "0x13 1x5 0x20" }
    alert_rule_test:
      - { alertname: KonsulBackupFails, eval_time: 9m, exp_alerts: [] }
      - alertname: KonsulBackupFails
        eval_time: 11m
        exp_alerts: &KonsulBackupFailsupload
          - exp_labels: { severity: warning, job: konsul, kind: upload }
            exp_annotations:
              action: "Run konsul backup status for the store's error. Check the network, the credentials and the permissions of the server that it names"
              summary: "The upload step of the continuous backup of konsul keeps failing"
      - alertname: KonsulBackupFails
        eval_time: 13m
        exp_alerts: *KonsulBackupFailsupload
      - alertname: KonsulBackupFails
        eval_time: 19m
        exp_alerts: *KonsulBackupFailsupload
      - { alertname: KonsulBackupFails, eval_time: 25m, exp_alerts: [] }
  - name: KonsulBackupFails is silent after a short outage of the store
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="upload"}', values: "1x4 0x20" }
    alert_rule_test:
      - { alertname: KonsulBackupFails, eval_time: 11m, exp_alerts: [] }
  - name: KonsulBackupGapOrFork fires, also after the leader that saw it has stopped
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="fork"}', values: "0 1 stale" }
      - { series: 'konsul_backup_problems{job="konsul",instance="b",kind="fork"}', values: "0x20" }
    alert_rule_test:
      - alertname: KonsulBackupGapOrFork
        eval_time: 1m
        exp_alerts: &KonsulBackupGapOrForkfork
          - exp_labels: { severity: critical, job: konsul, kind: fork }
            exp_annotations:
              action: "Run konsul backup list and konsul backup verify. After a gap, find what deletes objects, such as a lifecycle rule. After a fork, stop the other cluster that uses this backup.url, and run konsul backup resolve"
              summary: "The backups of konsul have a fork: some points in time cannot be restored"
      - alertname: KonsulBackupGapOrFork
        eval_time: 8m
        exp_alerts: *KonsulBackupGapOrForkfork
  - name: KonsulBackupGapOrFork is silent for other problems
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="gap"}', values: "0x20" }
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="upload"}', values: "1x20" }
    alert_rule_test:
      - { alertname: KonsulBackupGapOrFork, eval_time: 10m, exp_alerts: [] }
  - name: KonsulBackupRetentionFails fires across a leader change
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="retention"}', values: "1x60 stale" }
      - { series: 'konsul_backup_problems{job="konsul",instance="b",kind="retention"}', values: "0x65 1x90" }
    alert_rule_test:
      - alertname: KonsulBackupRetentionFails
        eval_time: 125m
        exp_alerts: &KonsulBackupRetentionFails
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Run konsul backup status, and allow the servers to delete objects. Uploads continue, but the store grows, and keeps erased values"
              summary: "Old backups of konsul are not being deleted"
  - name: KonsulBackupRetentionFails is silent if the next attempt succeeds
    interval: 1m
    input_series:
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="retention"}', values: "1x60 0x90" }
    alert_rule_test:
      - { alertname: KonsulBackupRetentionFails, eval_time: 125m, exp_alerts: [] }
  - name: KonsulBackupUnchecked fires 3 hours after the last check of a former leader
    interval: 1m
    input_series:
      - { series: 'konsul_backup_enabled{job="konsul",instance="b"}', values: "1x220" }
      - { series: 'konsul_backup_checked_timestamp_seconds{job="konsul",instance="a"}', values: "600x20 stale" }
      - { series: 'konsul_backup_checked_timestamp_seconds{job="konsul",instance="b"}', values: "0x220" }
    alert_rule_test:
      - { alertname: KonsulBackupUnchecked, eval_time: 3h, exp_alerts: [] }
      - alertname: KonsulBackupUnchecked
        eval_time: 210m
        exp_alerts: &KonsulBackupUnchecked
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Run konsul backup status. Check that the leader has backup.url, and may list the store"
              summary: "The backups of konsul were not checked for gaps in the last 3 hours"
  - name: KonsulBackupUnchecked is silent, as are the others, for an idle cluster
    interval: 1m
    input_series:
      - { series: 'konsul_backup_enabled{job="konsul",instance="a"}', values: "1x300" }
      - { series: 'konsul_backup_lag_seconds{job="konsul",instance="a"}', values: "0x300" }
      - { series: 'konsul_backup_problems{job="konsul",instance="a",kind="upload"}', values: "0x300" }
      - {
          series: 'konsul_backup_checked_timestamp_seconds{job="konsul",instance="a"}',
          values: "1x59 3600x59 7200x59 10800x59 14400x60",
        }
    alert_rule_test:
      - { alertname: KonsulBackupLag, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupFails, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupGapOrFork, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupRetentionFails, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupUnchecked, eval_time: 5h, exp_alerts: [] }
  - name: The alerts of continuous backup are silent for a cluster without it
    interval: 1m
    input_series:
      - { series: 'konsul_backup_enabled{job="konsul",instance="a"}', values: "0x300" }
      - { series: 'konsul_backup_lag_seconds{job="konsul",instance="a"}', values: "0x300" }
      - { series: 'konsul_backup_checked_timestamp_seconds{job="konsul",instance="a"}', values: "0x300" }
    alert_rule_test:
      - { alertname: KonsulBackupLag, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupFails, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupGapOrFork, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupRetentionFails, eval_time: 5h, exp_alerts: [] }
      - { alertname: KonsulBackupUnchecked, eval_time: 5h, exp_alerts: [] }
  - name: KonsulServiceDown fires once, alone, and also after the loss of a server
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="down"}',
          values: "1x5 stale",
        }
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="b",service_name="shop-web",state="down"}',
          values: "1x60",
        }
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="c",service_name="shop-web",state="down"}',
          values: "1x60",
        }
    alert_rule_test:
      - alertname: KonsulServiceDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, service_name: shop-web }
            exp_annotations:
              action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
              summary: "The service shop-web is down: it has no usable instance"
      - { alertname: KonsulServiceDegraded, eval_time: 2m, exp_alerts: [] }
      - alertname: KonsulServiceDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, service_name: shop-web }
            exp_annotations:
              action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
              summary: "The service shop-web is down: it has no usable instance"
      - { alertname: KonsulServiceDegraded, eval_time: 10m, exp_alerts: [] }
  - name: KonsulServiceDown fires without a quorum, whatever a client agent reports
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="down"}',
          values: "1x60",
        }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="a"}', values: "100x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x60" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="m"}', values: "0x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="m"}', values: "0x60" }
    alert_rule_test:
      - alertname: KonsulServiceDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul, service_name: shop-web }
            exp_annotations:
              action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
              summary: "The service shop-web is down: it has no usable instance"
  - name: KonsulServiceDegraded fires without a quorum, and so does the alert without a name
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="degraded"}',
          values: "1x60",
        }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="down"}', values: "3x60" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="a"}', values: "100x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x60" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="m"}', values: "0x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="m"}', values: "0x60" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Konsul.*Service.*", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="KonsulServiceDegraded"}', value: 1 }
          - { labels: '{alertname="KonsulUnnamedServicesUnhealthy"}', value: 1 }
  - name: KonsulServiceDown is silent if only a server with an old state reports it
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="down"}',
          values: "1x60",
        }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="down"}', values: "1x60" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="a"}', values: "100x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x60" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="b"}', values: "0x60" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="b"}', values: "2x60" }
    alert_rule_test:
      - { alertname: KonsulServiceDown, eval_time: 10m, exp_alerts: [] }
      - { alertname: KonsulServiceDegraded, eval_time: 10m, exp_alerts: [] }
      - { alertname: KonsulUnnamedServicesUnhealthy, eval_time: 10m, exp_alerts: [] }
  - name: KonsulServiceDegraded fires, also for a service that alternates between the states
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="down"}',
          values: "1 1 stale _ 1 1 stale _ 1 1",
        }
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="degraded"}',
          values: "_ _ 1 1 stale _ 1 1 stale",
        }
    alert_rule_test:
      - alertname: KonsulServiceDegraded
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, service_name: shop-web }
            exp_annotations:
              action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
              summary: "The service shop-web is degraded: some of its instances are critical"
      - { alertname: KonsulServiceDown, eval_time: 4m, exp_alerts: [] }
  - name: KonsulServiceDegraded is silent while two hosts restart in turn
    interval: 30s
    input_series:
      - {
          series: 'konsul_service_unhealthy{job="konsul",instance="a",service_name="shop-web",state="degraded"}',
          values: "1 1 1 stale 1 1 1 stale",
        }
    alert_rule_test:
      - { alertname: KonsulServiceDegraded, eval_time: 1m, exp_alerts: [] }
      - { alertname: KonsulServiceDegraded, eval_time: 2m, exp_alerts: [] }
      - { alertname: KonsulServiceDegraded, eval_time: 3m, exp_alerts: [] }
      - { alertname: KonsulServiceDegraded, eval_time: 4m, exp_alerts: [] }
  - name: KonsulServiceInMaintenance fires
    interval: 1m
    input_series:
      - { series: 'konsul_service_maintenance{job="konsul",instance="a",service_name="stuck"}', values: "1x70" }
    alert_rule_test:
      - { alertname: KonsulServiceInMaintenance, eval_time: 59m, exp_alerts: [] }
      - alertname: KonsulServiceInMaintenance
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, service_name: stuck }
            exp_annotations:
              action: "Run konsul service get with its name for the reason and the checks. Repair the instance and end its maintenance, or silence this alert for planned work"
              summary: "The service stuck has had an instance in maintenance for an hour"
      - { alertname: KonsulServiceDown, eval_time: 65m, exp_alerts: [] }
      - { alertname: KonsulServiceDegraded, eval_time: 65m, exp_alerts: [] }
  - name: KonsulServiceInMaintenance is silent for deploys, and for an old state
    interval: 1m
    input_series:
      - { series: 'konsul_service_maintenance{job="konsul",instance="a",service_name="ok"}', values: "1x30 stale 1x40" }
      - { series: 'konsul_service_maintenance{job="konsul",instance="b",service_name="old"}', values: "1x70" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="a"}', values: "0x70" }
      - { series: 'konsul_replica_age_seconds{job="konsul",instance="b"}', values: "0+60x70" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "2x70" }
    alert_rule_test:
      - { alertname: KonsulServiceInMaintenance, eval_time: 65m, exp_alerts: [] }
  - name: KonsulUnnamedServicesUnhealthy fires
    interval: 30s
    input_series:
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="down"}', values: "1x60" }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="degraded"}', values: "2x60" }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="b",state="down"}', values: "1x60" }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="b",state="degraded"}', values: "2x60" }
    alert_rule_test:
      - alertname: KonsulUnnamedServicesUnhealthy
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Run konsul cluster status to list them. For alerts by name, add the rule service:prefix::read to the policy of Prometheus' token. At most 500 services are named"
              summary: "3 services of konsul are down or degraded, and have no alert of their own"
  - name: KonsulUnnamedServicesUnhealthy is silent
    interval: 30s
    input_series:
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="down"}', values: "0x60" }
      - { series: 'konsul_services_unhealthy_unnamed{job="konsul",instance="a",state="degraded"}', values: "0x60" }
    alert_rule_test:
      - { alertname: KonsulUnnamedServicesUnhealthy, eval_time: 10m, exp_alerts: [] }
  - name: KonsulMachineProblems fires across an election
    interval: 30s
    input_series:
      - { series: 'konsul_machine_problems{job="konsul",instance="a",kind="machine_not_synced"}', values: "2 2 stale" }
      - { series: 'konsul_machine_problems{job="konsul",instance="b",kind="machine_not_synced"}', values: "_ _ _ 2x60" }
    alert_rule_test:
      - alertname: KonsulMachineProblems
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, kind: machine_not_synced }
            exp_annotations:
              action: "Run konsul cluster status, which names the hosts and the remedy"
              summary: "Client agents of konsul report the problem machine_not_synced"
  - name: KonsulMachineProblems is silent after a short problem
    interval: 30s
    input_series:
      - { series: 'konsul_machine_problems{job="konsul",instance="a",kind="machine_not_synced"}', values: "1 stale" }
    alert_rule_test:
      - { alertname: KonsulMachineProblems, eval_time: 2m, exp_alerts: [] }
      - { alertname: KonsulMachineProblems, eval_time: 3m, exp_alerts: [] }
  - name: KonsulServicesFail fires
    interval: 30s
    input_series:
      - { series: 'konsul_services_failing{job="konsul",instance="a"}', values: "2x60" }
    alert_rule_test:
      - alertname: KonsulServicesFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: info, job: konsul }
            exp_annotations:
              action: "Run konsul cluster status to list them"
              summary: "2 services have instances with failing health checks"
  - name: KonsulServicesFail is silent
    interval: 30s
    input_series:
      - { series: 'konsul_services_failing{job="konsul",instance="a"}', values: "0x60" }
    alert_rule_test:
      - alertname: KonsulServicesFail
        eval_time: 10m
        exp_alerts: []
  - name: KonsulMachinesCritical fires
    interval: 30s
    input_series:
      - { series: 'konsul_machines{job="konsul",instance="a",state="critical"}', values: "2x60" }
    alert_rule_test:
      - alertname: KonsulMachinesCritical
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul }
            exp_annotations:
              action: "Run konsul machine list to find them. Restart their client agents, or remove them with konsul machine remove NAME"
              summary: "2 machines of konsul are unreachable, and their service instances are critical"
  - name: KonsulMachinesCritical is silent
    interval: 30s
    input_series:
      - { series: 'konsul_machines{job="konsul",instance="a",state="critical"}', values: "0x60" }
      - { series: 'konsul_machines{job="konsul",instance="a",state="here"}', values: "20x60" }
      - { series: 'konsul_machines{job="konsul",instance="a",state="away"}', values: "3x60" }
    alert_rule_test:
      - alertname: KonsulMachinesCritical
        eval_time: 10m
        exp_alerts: []
  - name: KonsulMachinesHeld fires
    interval: 30s
    input_series:
      - { series: 'konsul_machines{job="konsul",instance="a",state="held"}', values: "40x60" }
    alert_rule_test:
      - alertname: KonsulMachinesHeld
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: konsul }
            exp_annotations:
              action: "Check the network between these client agents and the servers. Run konsul machine list to see what they have in common. They turn critical after agents.hold_time"
              summary: "40 machines of konsul disconnected at once: a network partition is suspected, so their services stay healthy for now"
  - name: KonsulMachinesHeld is silent
    interval: 30s
    input_series:
      - { series: 'konsul_machines{job="konsul",instance="a",state="held"}', values: "0x19 1 0x40" }
      - { series: 'konsul_machines{job="konsul",instance="a",state="absent"}', values: "3x60" }
    alert_rule_test:
      - alertname: KonsulMachinesHeld
        eval_time: 10m
        exp_alerts: []
  - name: KonsulDatacenterLinkDown fires
    interval: 30s
    input_series:
      - { series: 'konsul_datacenter_link_up{job="konsul",instance="a",remote="west"}', values: "0x60" }
      - { series: 'konsul_datacenter_link_up{job="konsul",instance="a",remote="north"}', values: "1x60" }
      - { series: 'konsul_datacenter_link_up{job="konsul",instance="b",remote="west"}', values: "1x60" }
    alert_rule_test:
      - alertname: KonsulDatacenterLinkDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: a, remote: west }
            exp_annotations:
              action: "Run konsul datacenter list, which names the cause and the remedy"
              summary: "a cannot reach the linked datacenter west, so lookups and failover to it fail"
  - name: KonsulDatacenterLinkDown is silent
    interval: 30s
    input_series:
      - { series: 'konsul_datacenter_link_up{job="konsul",instance="a",remote="west"}', values: "1x18 0 0 1x40" }
    alert_rule_test:
      - alertname: KonsulDatacenterLinkDown
        eval_time: 10m
        exp_alerts: []
  - name: KonsulOldCopy fires
    interval: 30s
    input_series:
      - { series: 'konsul_copy_age_seconds{job="konsul",instance="m1"}', values: "0+30x60" }
    alert_rule_test:
      - alertname: KonsulOldCopy
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: m1 }
            exp_annotations:
              action: "Check the agent's log for the cause: unreachable servers, no leader, a wrong join token, or a release that is too old"
              summary: "The local cache of the client agent m1 is stale"
  - name: KonsulOldCopy is silent
    interval: 30s
    input_series:
      - { series: 'konsul_copy_age_seconds{job="konsul",instance="m1"}', values: "2x10 90 2x50" }
    alert_rule_test:
      - alertname: KonsulOldCopy
        eval_time: 10m
        exp_alerts: []
  - name: KonsulAgentNotSynced fires
    interval: 30s
    input_series:
      - { series: 'konsul_sync_age_seconds{job="konsul",instance="m1"}', values: "0+30x60" }
    alert_rule_test:
      - alertname: KonsulAgentNotSynced
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: m1 }
            exp_annotations:
              action: "Read the cause in the agent's log. Until it is fixed, discovery may return instances that have failed, and miss new ones"
              summary: "The services of the client agent m1 are not in sync with the catalog"
  - name: KonsulAgentNotSynced is silent
    interval: 30s
    input_series:
      - { series: 'konsul_sync_age_seconds{job="konsul",instance="m1"}', values: "1x10 90 1x50" }
    alert_rule_test:
      - alertname: KonsulAgentNotSynced
        eval_time: 10m
        exp_alerts: []
  - name: KonsulCallersRejected fires
    interval: 30s
    input_series:
      - {
          series: 'konsul_budget_rejections_total{job="konsul",instance="a",port="http",limit="connections"}',
          values: "0+5x60",
        }
    alert_rule_test:
      - alertname: KonsulCallersRejected
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: konsul, instance: a, port: http, limit: connections }
            exp_annotations:
              action: "Find their addresses in the log line Rejected a caller. Fix or block these clients, or raise limits.max_connections, limits.max_streams or limits.max_buffered_bytes"
              summary: "a rejects callers on its http port (limit: connections)"
  - name: KonsulCallersRejected is silent
    interval: 30s
    input_series:
      - {
          series: 'konsul_budget_rejections_total{job="konsul",instance="a",port="http",limit="deadline"}',
          values: "0+5x60",
        }
      - {
          series: 'konsul_budget_rejections_total{job="konsul",instance="a",port="dns",limit="streams"}',
          values: "0x17 90x40",
        }
    alert_rule_test:
      - alertname: KonsulCallersRejected
        eval_time: 10m
        exp_alerts: []
  - name: KonsulLargeLog fires
    interval: 30s
    input_series:
      - { series: 'konsul_raft_log_size_bytes{job="konsul",instance="a"}', values: "2e9x60" }
    alert_rule_test:
      - alertname: KonsulLargeLog
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: info, job: konsul, instance: a }
            exp_annotations:
              action: "Check that snapshots are taken (konsul_raft_snapshot_duration_seconds_count), and whether a follower has been down for long"
              summary: "The Raft log of a has 1.863GiB"
  - name: KonsulLargeLog is silent
    interval: 30s
    input_series:
      - { series: 'konsul_raft_log_size_bytes{job="konsul",instance="a"}', values: "1e6x60" }
    alert_rule_test:
      - alertname: KonsulLargeLog
        eval_time: 20m
        exp_alerts: []
  # Targets that vanish, as pods without an address do. These cases list all alerts that fire.
  - name: KonsulServersMissing fires, and KonsulNoLeader lasts, while the servers vanish in turn and return
    interval: 1m
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x5 stale _x33 1x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "3x5 stale _x33 3x10" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x5 stale _x33 1x10" }
      - { series: 'up{job="konsul",instance="b"}', values: "1x10 stale _x28 1x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x10 stale _x28 3x10" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="b"}', values: "1x10 stale _x28 1x10" }
      - { series: 'up{job="konsul",instance="c"}', values: "1x15 stale _x23 1x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="c"}', values: "3x15 stale _x23 3x10" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="c"}', values: "1x10 0x4 stale _x23 1x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 16m30s
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNoTargets"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 41m
        exp_samples: []
  - name: KonsulNoLeader fires for a cluster that vanishes beside a healthy one
    interval: 1m
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="konsul-other",instance="b"}', values: "1x70" }
      - { series: 'konsul_raft_has_leader{job="konsul-other",instance="b"}', values: "1x70" }
      - { series: 'konsul_raft_voters{job="konsul-other",instance="b"}', values: "1x70" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
  - name: KonsulNoLeader fires when only client agents are left, and their zeros fire nothing else
    interval: 1m
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'konsul_backup_enabled{job="konsul",instance="a"}', values: "1x5 stale" }
      - { series: 'up{job="konsul",instance="m"}', values: "1x30" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_raft_state{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_raft_voters{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_raft_quorum_size{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_raft_healthy_voters{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_disk_free_bytes{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_state_bytes{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_state_limit_bytes{job="konsul",instance="m"}', values: "0x30" }
      - { series: 'konsul_backup_enabled{job="konsul",instance="m"}', values: "0x30" }
      # The test's time begins at 0, so this stands for a gauge of 0.
      - { series: 'konsul_last_backup_timestamp_seconds{job="konsul",instance="m"}', values: "-200000x30" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
  - name: KonsulNoTargets fires without any history
    interval: 1m
    input_series:
      - { series: 'up{job="other",instance="x"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="KonsulNoTargets"}', value: 1 }
  - name: KonsulNoTargets is silent if scrapes fail, as with a wrong token
    interval: 1m
    input_series:
      - { series: 'up{job="konsul",instance="a"}', values: "0x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="KonsulNoLeader",job="konsul"}', value: 1 }
          - { labels: '{alertname="KonsulNodeDown",job="konsul"}', value: 1 }
  - name: KonsulServersMissing is silent after a restart, and after a scale-down
    interval: 1m
    input_series:
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "3x8 1x12" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x2 stale 3x4 stale" }
      # Removed, but still running.
      - { series: 'konsul_raft_voters{job="konsul",instance="c"}', values: "3x8 2x12" }
      - { series: 'konsul_raft_state{job="konsul",instance="c"}', values: "0x8 3x12" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x20" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: KonsulServersMissing fires for a server that autopilot has demoted
    interval: 1m
    input_series:
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "3x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="c"}', values: "3x10" }
      - { series: 'konsul_raft_expected_voters{job="konsul",instance="a"}', values: "5x10" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
  - name: KonsulServersMissing fires although a learner is scraped
    interval: 1m
    input_series:
      - { series: 'konsul_raft_voters{job="konsul",instance="a"}', values: "3x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="b"}', values: "3x10" }
      - { series: 'konsul_raft_voters{job="konsul",instance="l"}', values: "3x10" }
      - { series: 'konsul_raft_state{job="konsul",instance="l"}', values: "3x10" }
      - { series: 'konsul_raft_has_leader{job="konsul",instance="a"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="KonsulServersMissing",job="konsul"}', value: 1 }
  - name: KonsulMachinesCritical fires across an election
    interval: 30s
    input_series:
      - { series: 'konsul_machines{job="konsul",instance="a",state="critical"}', values: "1x20 stale" }
      - { series: 'konsul_machines{job="konsul",instance="b",state="critical"}', values: "_x22 1x20" }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",alertname="KonsulMachinesCritical"})
        eval_time: 10m30s
        exp_samples:
          - { labels: '{alertname="KonsulMachinesCritical",job="konsul"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",alertname="KonsulMachinesCritical"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="KonsulMachinesCritical",job="konsul"}', value: 1 }

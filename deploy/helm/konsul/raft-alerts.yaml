# Alerts for a Konsul cluster. One cluster is one Prometheus job whose name begins with "konsul".
# The annotation `action` has the resolution. Tests: raft-alerts.test.yaml (promtool test rules).
#
# Service discovery drops a target that has no address, so `up` may be absent instead of 0.
# A client agent reports the gauges of servers as 0. Only a server has a konsul_raft_quorum_size above 0.
groups:
  # The clusters that should exist, and the least number of servers of each: here, every job that was scraped in the last 7 days.
  # A fixed list in place of this group never expires (docs/reference/monitoring.md). The Helm chart replaces the group with its release.
  - name: konsul-expected
    rules:
      # One series for each cluster keeps the long range cheap.
      - record: job:konsul_raft_has_leader:max
        expr: max by (job) (konsul_raft_has_leader)
      - record: job:konsul_servers:expected
        expr: group by (job) (count_over_time(job:konsul_raft_has_leader:max[7d]))
  - name: konsul
    rules:
      # The problems of the status, whose thresholds the servers apply. A client agent's own are left to KonsulMachineProblems.
      # Only the leader's word counts for an unreachable or distrusted server, as one that is cut off misses all the others.
      - record: job:konsul_problems:reported
        expr: >-
          max by (job, kind, server, level) (konsul_problems
          unless (konsul_problems{server=""} and on (job, instance) konsul_raft_quorum_size == 0)
          unless (konsul_problems{kind=~"server_gone|server_distrusted"} unless on (job, instance) konsul_raft_state == 1))
      # One series for each problem, at its highest level. The ranges in the rules that read it bridge an election.
      - record: job:konsul_problems:max
        expr: job:konsul_problems:reported{level="critical"} or on (job, kind, server) job:konsul_problems:reported
      # The followers report 0.
      - record: job:konsul_raft_healthy_voters:leader
        expr: max by (job) (konsul_raft_healthy_voters and konsul_raft_state == 1)
      - alert: KonsulNoLeader
        # The offset gives a Prometheus that has just started the time for its first scrape.
        expr: >-
          (max by (job) (konsul_raft_has_leader)
          or 0 * max by (job) (job:konsul_servers:expected and job:konsul_servers:expected offset 1m)
          or max by (job) (up{job=~"konsul.*"})) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: writes and linearizable reads fail"
          action: "Run konsul cluster status on each server, and restart enough of them for a quorum. If they are up but cannot reach each other, check their logs for network, join token or certificate errors. If a majority is permanently lost, use konsul recover. If the cluster is healthy, Prometheus cannot scrape it: check its targets for token or certificate errors. For a cluster that was removed, see docs/reference/monitoring.md"
      - alert: KonsulNoTargets
        # Needs no history, so it neither expires nor ends when Prometheus loses its data.
        expr: absent(up{job=~"konsul.*"} or konsul_raft_has_leader)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus has no Konsul targets: all agents are gone, or it does not discover them"
          action: "Start the servers, or correct the scrape job or the labels of the ServiceMonitor. If the last cluster was removed, remove these rules too"
      - alert: KonsulServersMissing
        # State 3 is a learner or a removed server: it stands in for no voter, and its list of voters may be old.
        expr: >-
          max by (job) ((konsul_raft_expected_voters > konsul_raft_voters or konsul_raft_voters) unless konsul_raft_state == 3)
          - count by (job) (konsul_raft_voters > 0 unless konsul_raft_state == 3) > 0
          or max by (job) (job:konsul_servers:expected)
          - (count by (job) (konsul_raft_voters > 0) or 0 * max by (job) (job:konsul_servers:expected)) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "At least {{ $value }} of the servers of {{ $labels.job }} are down or not scraped"
          action: "Compare konsul cluster status with the targets of Prometheus. Start the missing servers, or scrape them. Remove a server that is gone for good from the cluster, and from the expected number (docs/reference/monitoring.md)"
      - alert: KonsulQuorumAtRisk
        expr: >-
          last_over_time(job:konsul_raft_healthy_voters:leader[2m]) <= max by (job) (konsul_raft_quorum_size)
          and max by (job) (konsul_raft_voters) > 2
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no failure tolerance: losing another voter loses the quorum"
          action: "Restore the missing voter or add one. Do not upgrade or restart any server until then"
      - alert: KonsulStorageUntrusted
        expr: max by (job, instance) (konsul_storage_untrusted) == 1
        labels: { severity: critical }
        annotations:
          summary: "Storage on {{ $labels.instance }} lost or corrupted synced data: the server has stopped serving"
          action: "The server resyncs from its peers automatically. Replace the disk if this recurs. Do not delete any data directory while a majority is down"
      - alert: KonsulDataDiffers
        expr: max by (job) (job:konsul_problems:max{kind="data_differs"})
        labels: { severity: critical }
        annotations:
          summary: "Servers of {{ $labels.job }} have different data: responses may be wrong"
          action: "Stop any upgrade, and keep all data directories. konsul cluster status names the servers. Compare both sides and replace the wrong servers: see Servers with different data in docs/reference/recovery.md"
      - alert: KonsulDuplicateMember
        expr: max by (job, instance) (konsul_raft_duplicate_members) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees two processes with the same member ID: neither counts towards the quorum"
          action: "Find the cloned data directory in the log. Stop one of the two servers, and restart it with an empty data directory and its own ID"
      - alert: KonsulFrequentElections
        # increase() extrapolates, which turns 3 changes into more than 3.
        expr: floor(max by (job) (increase(konsul_raft_leader_changes_total[5m]))) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has frequent leader elections"
          action: "Check for slow disks (konsul_raft_fsync_duration_seconds), CPU saturation (konsul_event_loop_delay_seconds) and network problems, in this order"
      - alert: KonsulReplicationLag
        expr: max_over_time(job:konsul_problems:max{kind="server_behind"}[1m])
        for: 3m
        labels: { severity: "{{ $labels.level }}" }
        annotations:
          summary: "Server {{ $labels.server }} does not keep up with the leader"
          action: "Check the follower's disk and network. It may have to catch up from a snapshot"
      - alert: KonsulNodeDown
        expr: min by (job, instance) (up{job=~"konsul.*"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          action: "Check the agent's log, then restart or replace it (docs/reference/recovery.md). If it is healthy, check the target in Prometheus for token or certificate errors"
      - alert: KonsulSlowCommit
        expr: histogram_quantile(0.99, sum by (job, le) (rate(konsul_raft_commit_time_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The p99 commit latency is {{ $value }} s in {{ $labels.job }}"
          action: "Compare the servers' fsync latency. The slowest disk in the quorum determines the commit latency"
      - alert: KonsulDiskStall
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(konsul_raft_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The p99 fsync latency of {{ $labels.instance }} is {{ $value }} s"
          action: "Check for other writers on that disk, and move the data directory to a dedicated one"
      - alert: KonsulServerStalled
        # A sync that never ends is in no histogram.
        expr: max by (job, server) (konsul_problems{kind=~"disk_stalled|server_stalled"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Server {{ $labels.server }} runs, but stores or applies no writes"
          action: "Check the volume of its data directory. The server does not count for the failure tolerance until it stores writes again"
      - alert: KonsulCertificateExpiry
        # Client agents before 2.3.0 do not report their certificates as a problem.
        expr: >-
          max_over_time(job:konsul_problems:max{kind="certificate_ends"}[1m])
          or label_replace(min by (job, instance) (konsul_tls_certificate_expiry_seconds) < 14 * 86400
          and on (job, instance) konsul_raft_quorum_size == 0
          and on (job, instance) konsul_build_info{version=~"([01]|2[.][0-2])[.].*"}, "level", "warning", "", "")
        for: 2m
        labels: { severity: "{{ $labels.level }}" }
        annotations:
          summary: "A certificate of {{ $labels.server }}{{ $labels.instance }} expires soon, or has expired"
          action: "Run konsul cluster status, which names it, and replace its files. The agent reloads them without a restart"
      - alert: KonsulTokenExpiry
        expr: max by (job) (konsul_problems{kind="token_expiring"}) == 1
        labels: { severity: warning }
        annotations:
          summary: "A long-lived ACL token, or the Kubernetes token of an auth method, expires soon"
          action: "konsul cluster status names it to a management token. Give the application a new token and delete the old one, or write the auth method with a new token"
      - alert: KonsulLoginsFail
        # The ranges are equal, so that a failure does not outlast the success that followed it.
        expr: >-
          sum by (job, method) (increase(konsul_acl_logins_total{result=~"provider_unavailable|error",method!=""}[10m]))
          > (sum by (job, method) (increase(konsul_acl_logins_total{result="success"}[10m]))
          or 0 * sum by (job, method) (konsul_acl_logins_total))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Logins with the auth method {{ $labels.method }} fail through no fault of the callers"
          action: "Find the cause in the log line A login was refused. Check the identity provider, and the secret or token of the auth method"
      - alert: KonsulProblem
        # Each kind that is left out has an alert of its own. The delay outlasts the restart of a server.
        # A lost voter pages here only if no other alert does.
        expr: >-
          max_over_time(job:konsul_problems:max{kind!~"certificate_ends|data_differs|disk_full|disk_space|disk_stalled|quorum_lost|server_behind|server_stalled|state_full|token_expiring"}[1m])
          unless (max_over_time(job:konsul_problems:max{kind=~"server_gone|server_distrusted"}[1m])
          and on (job) ALERTS{alertname=~"KonsulQuorumAtRisk|KonsulStorageUntrusted", alertstate="firing"})
        for: 5m
        labels: { severity: "{{ $labels.level }}" }
        annotations:
          summary: "The status of {{ $labels.job }} has the problem {{ $labels.kind }}"
          action: "Run konsul cluster status, which names the server and the remedy"
      - alert: KonsulStateNearlyFull
        expr: max_over_time(job:konsul_problems:max{kind="state_full",server=""}[1m])
        for: 2m
        labels: { severity: "{{ $labels.level }}" }
        annotations:
          summary: "The state of {{ $labels.job }} is near its size limit, or has reached it"
          action: "Delete data, or add memory and raise limits.max_state_bytes. At the limit, writes are rejected"
      - alert: KonsulShortOfMemory
        expr: max by (job, server) (max_over_time(job:konsul_problems:max{kind="state_full",server!=""}[5m]))
        labels: { severity: critical }
        annotations:
          summary: "Server {{ $labels.server }} is short of memory"
          action: "Delete data, or give all servers more memory. A leader that is short of memory rejects writes that add data"
      - alert: KonsulDiskNearlyFull
        expr: max_over_time(job:konsul_problems:max{kind=~"disk_space|disk_full"}[1m])
        for: 2m
        labels: { severity: "{{ $labels.level }}" }
        annotations:
          summary: "The disk of server {{ $labels.server }} is nearly full, or full"
          action: "Enlarge the volume or delete other files on it (docs/reference/recovery.md). A server with a full disk no longer counts for the failure tolerance, and writes that add data fail once no majority has space"
      - alert: KonsulOldBackup
        # Continuous backup takes no snapshot of an idle cluster, and has its own alerts.
        # The timestamp 0 means never. Such a cluster has two days, by its servers' uptime or by Prometheus' history.
        expr: >-
          (time() - max by (job) (konsul_last_backup_timestamp_seconds != 0) > 2 * 86400
          or max by (job) (konsul_last_backup_timestamp_seconds) == 0
          and (time() - min by (job) (konsul_process_start_time_seconds and konsul_raft_quorum_size > 0) > 2 * 86400
          or max by (job) (max_over_time(konsul_last_backup_timestamp_seconds[1h] offset 2d)) == 0))
          unless max by (job) (konsul_backup_enabled) == 1
          unless max by (job) (konsul_raft_quorum_size) == 0
        labels: { severity: warning }
        annotations:
          summary: "{{ if $value }}The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old{{ else }}{{ $labels.job }} has never been backed up{{ end }}"
          action: "Check the job that runs konsul snapshot save"
      - alert: KonsulBackupLag
        # A new leader counts from its election, so the range bridges the 5 minutes until it reports the lag itself.
        expr: max by (job) (max_over_time(konsul_backup_lag_seconds[7m])) > 300
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has writes that were not backed up for more than 5 minutes"
          action: "Run konsul backup status for the cause (docs/reference/continuous-backup.md). Until it is fixed, take backups with konsul snapshot save"
      - alert: KonsulBackupFails
        # The range bridges an election.
        expr: max by (job, kind) (max_over_time(konsul_backup_problems{kind=~"probe|upload|snapshot|check|configuration"}[2m])) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.kind }} step of the continuous backup of {{ $labels.job }} keeps failing"
          action: "Run konsul backup status for the store's error. Check the network, the credentials and the permissions of the server that it names"
      - alert: KonsulBackupGapOrFork
        expr: max by (job, kind) (max_over_time(konsul_backup_problems{kind=~"gap|fork"}[10m])) == 1
        labels: { severity: critical }
        annotations:
          summary: "The backups of {{ $labels.job }} have a {{ $labels.kind }}: some points in time cannot be restored"
          action: "Run konsul backup list and konsul backup verify. After a gap, find what deletes objects, such as a lifecycle rule. After a fork, stop the other cluster that uses this backup.url, and run konsul backup resolve"
      - alert: KonsulBackupRetentionFails
        expr: max by (job) (max_over_time(konsul_backup_problems{kind="retention"}[10m])) == 1
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "Old backups of {{ $labels.job }} are not being deleted"
          action: "Run konsul backup status, and allow the servers to delete objects. Uploads continue, but the store grows, and keeps erased values"
      - alert: KonsulBackupUnchecked
        expr: >-
          time() - max by (job) (max_over_time(konsul_backup_checked_timestamp_seconds[3h])) > 3 * 3600
          and max by (job) (konsul_backup_enabled) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The backups of {{ $labels.job }} were not checked for gaps in the last 3 hours"
          action: "Run konsul backup status. Check that the leader has backup.url, and may list the store"
      # Every server reports the services, so an election interrupts no alert. A server with an old state is ignored while another has a current one.
      # The delay outlasts the first check after a restart or a maintenance.
      - alert: KonsulServiceDown
        expr: >-
          max by (job, service_name) (konsul_service_unhealthy{state="down"}
          unless on (job, instance) (konsul_replica_age_seconds > 20
          and on (job) min by (job) (konsul_replica_age_seconds and konsul_raft_quorum_size > 0) <= 20))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The service {{ $labels.service_name }} is down: it has no usable instance"
          action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
      - alert: KonsulServiceDegraded
        # It covers both states, so that a service that alternates between them fires too.
        expr: >-
          max by (job, service_name) (konsul_service_unhealthy
          unless on (job, instance) (konsul_replica_age_seconds > 20
          and on (job) min by (job) (konsul_replica_age_seconds and konsul_raft_quorum_size > 0) <= 20))
          unless on (job, service_name) ALERTS{alertname="KonsulServiceDown", alertstate="firing"}
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The service {{ $labels.service_name }} is degraded: some of its instances are critical"
          action: "Run konsul service get with its name, or open it in the web UI, for the failing checks and the changes before them"
      - alert: KonsulServiceInMaintenance
        # The delay outlasts a deploy. A failed rollout leaves its instance in maintenance.
        expr: >-
          max by (job, service_name) (konsul_service_maintenance
          unless on (job, instance) (konsul_replica_age_seconds > 20
          and on (job) min by (job) (konsul_replica_age_seconds and konsul_raft_quorum_size > 0) <= 20))
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The service {{ $labels.service_name }} has had an instance in maintenance for an hour"
          action: "Run konsul service get with its name for the reason and the checks. Repair the instance and end its maintenance, or silence this alert for planned work"
      - alert: KonsulUnnamedServicesUnhealthy
        expr: >-
          max by (job) (sum by (job, instance) (konsul_services_unhealthy_unnamed)
          unless on (job, instance) (konsul_replica_age_seconds > 20
          and on (job) min by (job) (konsul_replica_age_seconds and konsul_raft_quorum_size > 0) <= 20)) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} services of {{ $labels.job }} are down or degraded, and have no alert of their own"
          action: "Run konsul cluster status to list them. For alerts by name, add the rule service:prefix::read to the policy of Prometheus' token. At most 500 services are named"
      - alert: KonsulServicesFail
        expr: max by (job) (konsul_services_failing) > 0
        for: 5m
        labels: { severity: info }
        annotations:
          summary: "{{ $value }} services have instances with failing health checks"
          action: "Run konsul cluster status to list them"
      - alert: KonsulMachinesCritical
        # The range bridges an election.
        expr: max by (job) (max_over_time(konsul_machines{state="critical"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} machines of {{ $labels.job }} are unreachable, and their service instances are critical"
          action: "Run konsul machine list to find them. Restart their client agents, or remove them with konsul machine remove NAME"
      - alert: KonsulMachinesHeld
        # A single machine is also held briefly before it turns critical.
        expr: max by (job) (konsul_machines{state="held"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} machines of {{ $labels.job }} disconnected at once: a network partition is suspected, so their services stay healthy for now"
          action: "Check the network between these client agents and the servers. Run konsul machine list to see what they have in common. They turn critical after agents.hold_time"
      - alert: KonsulMachineProblems
        # The range bridges an election.
        expr: max by (job, kind) (max_over_time(konsul_machine_problems[1m])) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Client agents of {{ $labels.job }} report the problem {{ $labels.kind }}"
          action: "Run konsul cluster status, which names the hosts and the remedy"
      - alert: KonsulDatacenterLinkDown
        expr: max by (job, instance, remote) (konsul_datacenter_link_up) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach the linked datacenter {{ $labels.remote }}, so lookups and failover to it fail"
          action: "Run konsul datacenter list, which names the cause and the remedy"
      - alert: KonsulOldCopy
        expr: max by (job, instance) (konsul_copy_age_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The local cache of the client agent {{ $labels.instance }} is stale"
          action: "Check the agent's log for the cause: unreachable servers, no leader, a wrong join token, or a release that is too old"
      - alert: KonsulAgentNotSynced
        expr: max by (job, instance) (konsul_sync_age_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The services of the client agent {{ $labels.instance }} are not in sync with the catalog"
          action: "Read the cause in the agent's log. Until it is fixed, discovery may return instances that have failed, and miss new ones"
      - alert: KonsulCallersRejected
        # Missed deadlines are left out: port scanners and clients that vanish cause them.
        expr: sum by (job, instance, port, limit) (rate(konsul_budget_rejections_total{limit!="deadline"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects callers on its {{ $labels.port }} port (limit: {{ $labels.limit }})"
          action: "Find their addresses in the log line Rejected a caller. Fix or block these clients, or raise limits.max_connections, limits.max_streams or limits.max_buffered_bytes"
      - alert: KonsulLargeLog
        expr: max by (job, instance) (konsul_raft_log_size_bytes) > 1e9
        for: 15m
        labels: { severity: info }
        annotations:
          summary: "The Raft log of {{ $labels.instance }} has {{ $value | humanize1024 }}B"
          action: "Check that snapshots are taken (konsul_raft_snapshot_duration_seconds_count), and whether a follower has been down for long"

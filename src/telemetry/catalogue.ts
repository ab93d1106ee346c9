/** A metric's definition. Dashboards and alerts depend on its name and labels, so they never change. */
export interface MetricEntry {
  readonly name: string;
  readonly kind: "counter" | "gauge" | "histogram";
  readonly help: string;
  readonly labels?: readonly string[];
  /** Its series depend on the scraper's permissions, so they are passed to each scrape, and never stored. */
  readonly isPerScraper?: true;
}

export const CATALOGUE = [
  { name: "konsul_raft_state", kind: "gauge", help: "Role of this node: leader 1, follower 0, candidate 2, learner 3" },
  {
    name: "konsul_raft_leader_changes_total",
    kind: "counter",
    help: "Leader changes that this process has seen after its first leader",
  },
  { name: "konsul_raft_elections_total", kind: "counter", help: "Elections that this node started" },
  {
    name: "konsul_raft_commit_time_seconds",
    kind: "histogram",
    help: "Commit latency: time from a proposal on the leader to its result",
  },
  { name: "konsul_raft_apply_time_seconds", kind: "histogram", help: "Time to apply one batch of entries" },
  { name: "konsul_raft_log_entries_total", kind: "counter", help: "Entries written to this node's log" },
  { name: "konsul_raft_log_size_bytes", kind: "gauge", help: "Size of the Raft log" },
  { name: "konsul_raft_snapshot_duration_seconds", kind: "histogram", help: "Time to take a snapshot" },
  { name: "konsul_raft_peers", kind: "gauge", help: "Members of the cluster besides this node" },
  { name: "konsul_raft_last_contact_seconds", kind: "gauge", help: "Time since the last contact with the leader" },
  {
    name: "konsul_replica_age_seconds",
    kind: "gauge",
    help: "Time since the leader last announced a commit index that this server has applied; 1e9 if it never has",
  },
  { name: "konsul_raft_term", kind: "gauge", help: "Current term" },
  { name: "konsul_raft_commit_index", kind: "gauge", help: "Highest committed index known to this node" },
  { name: "konsul_raft_applied_index", kind: "gauge", help: "Highest index applied by this node" },
  {
    name: "konsul_raft_replication_lag_entries",
    kind: "gauge",
    help: "Replication lag of a peer, in log entries; reported by the leader",
    labels: ["peer"],
  },
  {
    name: "konsul_raft_peer_up",
    kind: "gauge",
    help: "1 if the peer is reachable; reported by the leader",
    labels: ["peer"],
  },
  {
    name: "konsul_raft_fsync_duration_seconds",
    kind: "histogram",
    help: "Latency of one log transaction, including fsync",
  },
  { name: "konsul_raft_proposals_total", kind: "counter", help: "Proposals by outcome", labels: ["outcome"] },
  { name: "konsul_raft_has_leader", kind: "gauge", help: "1 if this node knows a leader" },
  { name: "konsul_raft_voters", kind: "gauge", help: "Voters in the current Raft configuration" },
  { name: "konsul_raft_expected_voters", kind: "gauge", help: "Voters that the cluster should have" },
  { name: "konsul_raft_quorum_size", kind: "gauge", help: "Voters needed for a quorum" },
  {
    name: "konsul_raft_healthy_voters",
    kind: "gauge",
    help: "Voters that are reachable and have disk space, less the failure tolerance that broken links between them cost; reported by the leader",
  },
  {
    name: "konsul_http_requests_total",
    kind: "counter",
    help: "Completed HTTP requests",
    labels: ["method", "route", "status"],
  },
  {
    name: "konsul_http_request_duration_seconds",
    kind: "histogram",
    help: "Request latency, without requests that may wait: blocking queries, streams, locks and backups",
    labels: ["method", "route"],
  },
  { name: "konsul_http_requests_in_flight", kind: "gauge", help: "HTTP requests in progress" },
  {
    name: "konsul_acl_logins_total",
    kind: "counter",
    help: "Logins by auth method and result: success, invalid_token, no_binding, provider_unavailable, rate_limited, unknown_method or error",
    labels: ["method", "result"],
  },
  {
    name: "konsul_budget_used",
    kind: "gauge",
    help: "Connections, streams or buffered bytes that the callers of a port hold",
    labels: ["port", "resource"],
  },
  {
    name: "konsul_budget_limit",
    kind: "gauge",
    help: "Connections, streams or buffered bytes that the callers of all ports may hold together",
    labels: ["resource"],
  },
  {
    name: "konsul_budget_rejections_total",
    kind: "counter",
    help: "Callers that were refused or evicted at a limit, or that missed a deadline",
    labels: ["port", "limit"],
  },
  { name: "konsul_kv_keys", kind: "gauge", help: "Keys in the store" },
  { name: "konsul_kv_operations_total", kind: "counter", help: "Key-value operations", labels: ["operation"] },
  { name: "konsul_watchers", kind: "gauge", help: "Open watches and blocking queries" },
  {
    name: "konsul_watch_window_bytes",
    kind: "gauge",
    help: "Memory used by the recent changes that are retained for watches",
  },
  {
    name: "konsul_dns_queries_total",
    kind: "counter",
    help: "DNS queries by outcome",
    labels: ["outcome"],
  },
  { name: "konsul_dns_query_duration_seconds", kind: "histogram", help: "DNS query latency" },
  { name: "konsul_services", kind: "gauge", help: "Registered service instances" },
  {
    name: "konsul_tls_certificate_expiry_seconds",
    kind: "gauge",
    help: "Time until a listener's certificate or one of its CA certificates expires, whichever is first",
    labels: ["use"],
  },
  { name: "konsul_sessions", kind: "gauge", help: "Active sessions" },
  {
    name: "konsul_service_heartbeats_total",
    kind: "counter",
    help: "Service heartbeats received by this node as the leader",
  },
  {
    name: "konsul_expired_services_total",
    kind: "counter",
    help: "Service instances that turned critical because their TTL expired",
  },
  {
    name: "konsul_checks_run_total",
    kind: "counter",
    help: "Health checks run by this node",
    labels: ["status"],
  },
  {
    name: "konsul_checks_unrun",
    kind: "gauge",
    help: "Health checks assigned to this node that it cannot run: its configuration forbids them, or it is out of file descriptors or ports",
  },
  { name: "konsul_state_bytes", kind: "gauge", help: "Approximate memory used by the state" },
  {
    name: "konsul_disk_free_bytes",
    kind: "gauge",
    help: "Free disk space of the data directory; 0 on a client agent, and if the file system does not report it",
  },
  {
    name: "konsul_last_backup_timestamp_seconds",
    kind: "gauge",
    help: "Unix time of the last complete backup: a download, or a snapshot of continuous backup; 0 if there is none",
  },
  {
    name: "konsul_datacenter_link_up",
    kind: "gauge",
    help: "1 while this server reaches the linked datacenter, otherwise 0",
    labels: ["remote"],
  },
  { name: "konsul_backup_enabled", kind: "gauge", help: "1 on a server that has backup.url" },
  {
    name: "konsul_backup_lag_seconds",
    kind: "gauge",
    help: "On the leader: age of the oldest write that is not in the backup store; 0 if there is none",
  },
  {
    name: "konsul_backup_errors_total",
    kind: "counter",
    help: "Failed operations of continuous backup: probe, upload, snapshot, check or retention",
    labels: ["operation"],
  },
  {
    name: "konsul_backup_problems",
    kind: "gauge",
    help: "1 while continuous backup has a problem on this server: probe, upload, snapshot, check, retention, gap, fork or configuration",
    labels: ["kind"],
  },
  {
    name: "konsul_backup_timelines_total",
    kind: "counter",
    help: "Backup timelines that this server began: first, unproven, compacted, gap or fork",
    labels: ["reason"],
  },
  {
    name: "konsul_backup_proven_timestamp_seconds",
    kind: "gauge",
    help: "Unix time at which this server last read all that a restore of the latest backup needs; 0 if it could not",
  },
  {
    name: "konsul_backup_checked_timestamp_seconds",
    kind: "gauge",
    help: "On the leader: Unix time of its last check of the backup store for gaps and forks; otherwise 0",
  },
  {
    name: "konsul_services_failing",
    kind: "gauge",
    help: "Services with at least one instance that is not passing",
  },
  {
    name: "konsul_service_unhealthy",
    kind: "gauge",
    help: "1 for each service that is down or degraded, and that the scraper may read; at most 500, those that are down first",
    labels: ["service_name", "state"],
    isPerScraper: true,
  },
  {
    name: "konsul_services_unhealthy_unnamed",
    kind: "gauge",
    help: "Services that are down or degraded, and that konsul_service_unhealthy leaves out",
    labels: ["state"],
    isPerScraper: true,
  },
  {
    name: "konsul_service_maintenance",
    kind: "gauge",
    help: "1 for each service with an instance in maintenance and no critical one, if the scraper may read it; at most 500",
    labels: ["service_name"],
    isPerScraper: true,
  },
  {
    name: "konsul_state_limit_bytes",
    kind: "gauge",
    help: "limits.max_state_bytes: above this state size, the node rejects writes that add data",
  },
  {
    name: "konsul_problems",
    kind: "gauge",
    help: "1 for each problem that this agent sees or another server announces, while it lasts. The label server is the affected server's ID, or empty for the cluster or a client agent",
    labels: ["kind", "level", "server"],
  },
  {
    name: "konsul_compared_servers",
    kind: "gauge",
    help: "Other servers, by how their data compares with this server's: equal, different, pending (it lags) or unavailable (it is disconnected, or its release cannot compare)",
    labels: ["result"],
  },
  {
    name: "konsul_memory_short",
    kind: "gauge",
    help: "1 while live data nearly fills the server's memory limit. A leader then rejects writes that add data",
  },
  {
    name: "konsul_machines",
    kind: "gauge",
    help: "Client agents by state, as in `konsul machine list`; reported by the leader",
    labels: ["state"],
  },
  {
    name: "konsul_machine_problems",
    kind: "gauge",
    help: "Problems that client agents report, by their kind in the status, while they last; reported by the leader",
    labels: ["kind"],
  },
  {
    name: "konsul_agent_connections",
    kind: "gauge",
    help: "Connections from client agents to this server, including spare connections",
  },
  {
    name: "konsul_agent_stream_bytes_total",
    kind: "counter",
    help: "Bytes sent to client agents to update their local caches",
  },
  {
    name: "konsul_agent_stream_delay_seconds",
    kind: "histogram",
    help: "Time from a catalog change until this server has sent it to all its client agents",
  },
  {
    name: "konsul_copy_age_seconds",
    kind: "gauge",
    help: "On a client agent: time since its local cache was last known to be current; 1e9 if it has none",
  },
  {
    name: "konsul_sync_age_seconds",
    kind: "gauge",
    help: "On a client agent: time since the catalog was last known to match its services and checks",
  },
  {
    name: "konsul_copy_rows",
    kind: "gauge",
    help: "On a client agent: nodes, service instances and checks in its local cache",
  },
  {
    name: "konsul_server_changes_total",
    kind: "counter",
    help: "On a client agent: times it lost or switched its server",
  },
  { name: "konsul_peer_rejected_total", kind: "counter", help: "Rejected peer connections", labels: ["reason"] },
  {
    name: "konsul_raft_duplicate_members",
    kind: "gauge",
    help: "Member IDs claimed by two running processes, as after cloning a data directory; neither counts towards the quorum",
  },
  {
    name: "konsul_storage_untrusted",
    kind: "gauge",
    help: "1 if storage lost or corrupted synced data and this node has stopped serving",
  },
  {
    name: "konsul_event_loop_delay_seconds",
    kind: "gauge",
    help: "Longest delay of the event loop since the last scrape",
  },
  { name: "konsul_build_info", kind: "gauge", help: "Always 1", labels: ["version", "commit"] },
  { name: "konsul_process_cpu_seconds_total", kind: "counter", help: "CPU time of this process" },
  { name: "konsul_process_resident_memory_bytes", kind: "gauge", help: "Resident memory of this process" },
  {
    name: "konsul_process_open_fds",
    kind: "gauge",
    help: "Open file descriptors; 0 where they cannot be counted",
  },
  { name: "konsul_process_start_time_seconds", kind: "gauge", help: "Unix time at which this process started" },
] as const satisfies readonly MetricEntry[];

export type MetricName = (typeof CATALOGUE)[number]["name"];

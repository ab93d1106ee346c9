// The responses of Konsul's HTTP API. Generated from src/api/native/schemas by `bun scripts/docs.ts`: do not edit.
// oxlint-disable max-lines, typescript/array-type

/** A service that an incident affects. */
export interface AffectedService {
  /** The name of the service. */
  readonly name: string;
  /** The number of its passing instances. */
  readonly passing: number;
  /** The number of its instances. */
  readonly instances: number;
}

/** The request had no token. */
export interface AnonymousToken {
  /** Always `anonymous`. */
  readonly accessor_id: string;
  /** Always empty. */
  readonly policies: ReadonlyArray<string>;
}

/** What one application or host uses. */
export interface ApplicationUsage {
  /** Its policies, roles and identities, or its auth method and subject; without ACLs, the host. */
  readonly name: string;
  /** `host`: the requests of one host that have no known token. */
  readonly kind: "application" | "host";
  /** In the last 15 to 20 seconds, as are the other rates. */
  readonly requests_per_second: number;
  /** The bodies of responses. */
  readonly sent_bytes_per_second: number;
  /** The bodies of accepted writes. */
  readonly written_bytes_per_second: number;
  /** In the last day. */
  readonly requests: number;
  /** The requests of the last day that were denied, exceeded a limit, or failed at the server. */
  readonly rejected: number;
  /** The growth of the state by its writes in the last day; negative: it has deleted more. */
  readonly added_bytes: number;
  /** Its blocking queries and watches that wait now. */
  readonly watches: number;
  /** The method and route of most of its recent requests. */
  readonly route: string | null;
  /** The address, or the client agent, of most of them. */
  readonly host: string | null;
  /** The token of most of them; null without `acl:admin`. */
  readonly accessor_id: string | null;
}

/** The overall status, and the current problems. */
export interface Attention {
  /** The status as a headline. */
  readonly verdict: {
    /** Its severity. */
    readonly level: "ok" | "warning" | "critical" | "unknown";
    /** The headline. */
    readonly title: string;
    /** The same in a few words. */
    readonly short: string;
    /** The details; `{since}` is a placeholder for the time. */
    readonly text: string;
    /** When it began; null: not known. */
    readonly since: string | null;
    /** The service names in the title. */
    readonly names?: ReadonlyArray<string>;
    /** The quorum is lost, or would be by the next failure. */
    readonly quorum_at_risk?: boolean;
    /** There are services, and they, their machines and the voters are healthy. */
    readonly services_healthy?: boolean;
  };
  /** The number of services that are not passing, by state. */
  readonly counts: {
    /** Without a usable instance. */
    readonly down: number;
    /** Degraded: some instances are critical. */
    readonly hurt: number;
    /** Without a usable instance because of maintenance. */
    readonly unavailable: number;
    /** With a warning. */
    readonly warning: number;
    /** Partly in maintenance. */
    readonly maintenance: number;
  };
  /** Those that put the quorum at risk first, then the other critical ones. */
  readonly items: ReadonlyArray<AttentionItem>;
  /** The current incidents. */
  readonly incidents: ReadonlyArray<Incident>;
  /** The nodes in maintenance. */
  readonly maintenance?: ReadonlyArray<string>;
  /** Continuous backup, as the leader reports it. */
  readonly backup?: BackupStatus;
  /** The links and invitations, if there are any. */
  readonly datacenters?: ReadonlyArray<Datacenter>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
  /** The name of the datacenter. */
  readonly cluster: string;
  /** The node ID of the server that responded. */
  readonly server: string;
  /** Its time. */
  readonly now: string;
  /** As in the header `X-Konsul-Cluster`. */
  readonly lineage: string;
  /** With ACLs: the resources of which the token may read at least a part. */
  readonly open?: ReadonlyArray<string>;
  /** With ACLs: those of which it may read only a part. */
  readonly limited?: ReadonlyArray<string>;
  /** Numbers that change when a part of the state does, so that a client knows what to reload. */
  readonly changed: {
    /** For keys. */
    readonly kv: number;
    /** For the catalog. */
    readonly services: number;
    /** For sessions. */
    readonly sessions: number;
    /** For tokens and policies. */
    readonly acl: number;
    /** For the servers; it changes every 2 seconds. */
    readonly cluster: number;
  };
}

/** A problem that needs an operator. */
export interface AttentionItem {
  /** A code, such as `service`, `server_gone`, `machine_silent`, `disk_full`, `backup_upload` or `certificate_ends`. */
  readonly kind: string;
  /** Its severity. */
  readonly level: "warning" | "critical";
  /** What it is about. */
  readonly subject: {
    /** The node ID. */
    readonly server?: string;
    /** The name of the service. */
    readonly service?: string;
    /** The node name. */
    readonly machine?: string;
    /** The linked datacenter. */
    readonly datacenter?: string;
  };
  /** When it began; null: not known. */
  readonly since: string | null;
  /** Always null. */
  readonly ends: string | null;
  /** A headline. */
  readonly title: string;
  /** The details, and what to do. */
  readonly text: string;
  /** A command that helps; null: none. */
  readonly command: string | null;
  /** The state of the service; `hurt` means degraded. */
  readonly state?: "down" | "hurt" | "warning";
  /** `incidents` already reports all of it. */
  readonly in_incident?: boolean;
  /** It is a reason why the quorum is lost or at risk. */
  readonly quorum_at_risk?: boolean;
  /** The check's output is the last result of a node that has been unreachable since then. */
  readonly stale_since?: string | null;
  /** The changes of keys in the half hour before it began. */
  readonly before?: ReadonlyArray<KeyChange>;
  /** Some changes of keys were left out. */
  readonly changes_truncated?: boolean;
}

/** An auth method. */
export interface AuthMethod {
  /** The name of the auth method. */
  readonly name: string;
  /** Its type. */
  readonly type: "jwt" | "kubernetes" | "oidc";
  /** Its name on the sign-in page. */
  readonly display_name: string;
  /** Its description. */
  readonly description: string;
  /** Its tokens expire after this duration; null: never. */
  readonly max_token_ttl: string | null;
  /** What Consul's API reports for its tokens. */
  readonly token_locality: "local" | "global";
  /** The settings that were given. */
  readonly config: {
    /** Jwt: URL of the provider's signing keys. */
    readonly jwks_url?: string;
    /** Jwt: CA certificates (PEM) for that URL; default: the system's. */
    readonly jwks_ca_cert?: string;
    /** Jwt: public keys or certificates (PEM). */
    readonly jwt_validation_pub_keys?: ReadonlyArray<string>;
    /** Jwt, oidc: the provider's issuer URL, without /.well-known/openid-configuration. */
    readonly oidc_discovery_url?: string;
    /** Jwt, oidc: CA certificates (PEM) for that provider; default: the system's. */
    readonly oidc_discovery_ca_cert?: string;
    /** Jwt: the required iss claim. */
    readonly bound_issuer?: string;
    /** Jwt, kubernetes, oidc: the aud claim must have one of these. */
    readonly bound_audiences?: ReadonlyArray<string>;
    /** Jwt, oidc: accepted signature algorithms; default: RS256. */
    readonly jwt_supported_algs?: ReadonlyArray<string>;
    /** Jwt, oidc: tolerated clock difference; default: 1m; negative: none. */
    readonly clock_skew_leeway?: string;
    /** Jwt: lifetime of a JWT without exp; default: 2m30s. */
    readonly expiration_leeway?: string;
    /** Jwt: lifetime of a JWT without nbf and iat; default: 2m30s. */
    readonly not_before_leeway?: string;
    /** Jwt, oidc: maps a claim or JSON pointer to the NAME of value.NAME. */
    readonly claim_mappings?: Readonly<Record<string, string>>;
    /** Jwt, oidc: maps a claim or JSON pointer to the NAME of list.NAME. */
    readonly list_claim_mappings?: Readonly<Record<string, string>>;
    /** Jwt, oidc: the claim or JSON pointer that names the person or workload. */
    readonly subject_claim?: string;
    /** Oidc: the client ID at the provider. */
    readonly oidc_client_id?: string;
    /** Oidc: the client secret; empty for a public client. It reads as `<hidden>`, and stays if it is sent so or left out. */
    readonly oidc_client_secret?: string;
    /** Oidc: scopes to request besides openid. */
    readonly oidc_scopes?: ReadonlyArray<string>;
    /** Oidc: authentication context classes to request. */
    readonly oidc_acr_values?: ReadonlyArray<string>;
    /** Oidc: the exact URIs to which the provider may redirect. */
    readonly allowed_redirect_uris?: ReadonlyArray<string>;
    /** Oidc: rejects logins by device code. */
    readonly oidc_disable_device_flow?: boolean;
    /** Oidc: must be false: tokens are never logged. */
    readonly verbose_oidc_logging?: boolean;
    /** Kubernetes: URL or HOST:PORT of the Kubernetes API server. */
    readonly host?: string;
    /** Kubernetes: CA certificates (PEM) for the API server; default: the system's. */
    readonly ca_cert?: string;
    /** Kubernetes: a token that may create TokenReviews and read service accounts. It reads as `<hidden>`, and stays if it is sent so or left out. */
    readonly service_account_jwt?: string;
  };
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
}

/** The auth method was deleted. */
export interface AuthMethodDeleted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the auth method. */
  readonly name: string;
}

/** The auth methods. */
export interface AuthMethodList {
  /** All auth methods. */
  readonly auth_methods: ReadonlyArray<AuthMethod>;
}

/** The auth method was stored. */
export interface AuthMethodStored {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the auth method. */
  readonly name: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The login has started. */
export interface AuthUrl {
  /** The provider's page for the browser; valid for 10 minutes. */
  readonly auth_url: string;
}

/** Autopilot's configuration. */
export interface AutopilotConfiguration {
  /** Removes dead servers. */
  readonly cleanup_dead_servers: boolean;
  /** A server that was silent for longer is not healthy; at least 100ms; a duration such as 30s, 1m30s, 24h or 7d. */
  readonly last_contact_threshold: string;
  /** A server that is more entries behind is not healthy. */
  readonly max_trailing_logs: number;
  /** This many voters and standbys stay when dead servers are removed. */
  readonly min_quorum: number;
  /** A server that was silent for this long counts as dead; at least 1s; a duration such as 30s, 1m30s, 24h or 7d. */
  readonly dead_server_after: string;
  /** A server must be healthy for this long before it votes; a duration such as 30s, 1m30s, 24h or 7d. */
  readonly server_stabilization_time: string;
  /** One voter in each zone. */
  readonly redundancy_zones: boolean;
  /** Servers of a newer release replace the voters together. */
  readonly upgrade_migration: boolean;
}

/** Autopilot's view of the cluster. */
export interface AutopilotState {
  /** All servers are healthy, and no voter is missing; null: not known. */
  readonly healthy: boolean | null;
  /** The number of voters that can fail, so that the rest still elect a leader; null: not known. */
  readonly failure_tolerance: number | null;
  /** The node ID of the leader; null: none is known. */
  readonly leader: string | null;
  /** The node IDs of the voters. */
  readonly voters: ReadonlyArray<string>;
  /** All members. */
  readonly servers: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** `staging`: it becomes a voter once it is stable. */
    readonly state: "leader" | "voter" | "non-voter" | "staging";
    /** It meets autopilot's thresholds. */
    readonly healthy: boolean;
    /** Why it is not healthy. */
    readonly reasons: ReadonlyArray<string>;
    /** When `healthy` last changed. */
    readonly stable_since: string;
    /** Milliseconds since the last contact; null: there was none. */
    readonly last_contact_ms: number | null;
    /** The last index in its log. */
    readonly last_index: number;
    /** The node name, by default the host name. */
    readonly name?: string;
    /** Its redundancy zone; null: none. */
    readonly zone?: string | null;
    /** The release that it runs. */
    readonly version?: string;
    /** The condition for autopilot's next step with it; null: none is planned. */
    readonly waits_for: string | null;
  }>;
  /** The cluster has never had its expected voters, and rejects writes. */
  readonly forming?: boolean;
  /** How many voters the cluster lacks of those that it had, or of `raft.bootstrap_expect`. */
  readonly missing_voters?: number;
  /** While voters are missing: the learners that could take their place. */
  readonly waiting?: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** Why it does not vote yet. */
    readonly reason: string;
  }>;
  /** What autopilot did last; null: nothing. */
  readonly last_action: string | null;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The configuration was stored. */
export interface AutopilotStored {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The recent backups. */
export interface BackupList {
  /** Newest first. */
  readonly backups: ReadonlyArray<{
    /** When it was taken. */
    readonly time: string;
    /** The index of its state. */
    readonly index: number;
    /** Its size. */
    readonly size_bytes: number;
    /** The accessor ID of the token that took it. */
    readonly token: string;
  }>;
}

/** The backup counts as the last one. */
export interface BackupRecorded {
  /** A summary for operators; the wording may change. */
  readonly message: string;
}

/** Continuous backup, as the leader reports it. */
export interface BackupStatus {
  /** `off`: `backup.url` is not set, or `backup.read_only` is; `standby`: this server is not the leader; `starting`: not every server has read the latest backup yet; `failing`: new writes do not reach the store, or a server could not restore them. */
  readonly state: "off" | "standby" | "starting" | "ok" | "failing";
  /** `backup.url`. */
  readonly url: string | null;
  /** `backup.read_only` is set, so nothing is backed up. */
  readonly read_only?: boolean;
  /** Nothing is uploaded until the cluster has formed, or has restored its backup; `followers`: they have yet to read what the leader has. */
  readonly waiting_for: "cluster" | "restore" | "followers" | null;
  /** The timeline that the leader writes. */
  readonly timeline: string | null;
  /** The index of the newest state that can be restored. */
  readonly index: number | null;
  /** The index of the current state. */
  readonly state_index?: number;
  /** When that state was uploaded. */
  readonly shipped_at: string | null;
  /** The age of the oldest write that is not in the store; 0: there is none. */
  readonly lag_ms: number | null;
  /** When the timeline's newest snapshot was taken. */
  readonly snapshot_at: string | null;
  /** An erasure, an upgrade or a new key has no snapshot after it yet. */
  readonly snapshot_due: boolean;
  /** When the leader last checked the timeline for gaps and forks. */
  readonly checked_at: string | null;
  /** Since then, every reachable server has read all that a restore of the latest backup needs. */
  readonly proven_at?: string | null;
  /** The index up to which the server has found the leader's uploads. */
  readonly proven_index?: number | null;
  /** The timeline that the server has read. */
  readonly proven_timeline?: string | null;
  /** Of all reachable servers; there may be some while `state` is `ok`. */
  readonly problems: ReadonlyArray<{
    /** What fails; `probe`: a server's test of the store. */
    readonly kind: "probe" | "upload" | "snapshot" | "check" | "retention" | "gap" | "fork" | "configuration";
    /** The node ID of the server that has it. */
    readonly server: string;
    /** A summary for operators; the wording may change. */
    readonly message: string;
    /** When it began. */
    readonly since: string | null;
  }>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** A binding rule. */
export interface BindingRule {
  /** The ID of the binding rule. */
  readonly id: string;
  /** The name of the auth method. */
  readonly auth_method: string;
  /** Its description. */
  readonly description: string;
  /** The logins that it applies to; empty: all. */
  readonly selector: string;
  /** The kind of what it grants. */
  readonly bind_type: "service" | "node" | "role" | "policy" | "templated-policy";
  /** The name of what it grants. */
  readonly bind_name: string;
  /** The name to fill into a templated policy; empty: none. */
  readonly bind_variable: string;
  /** Why the rule may not grant what is meant. */
  readonly warning: string | null;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
}

/** The binding rule was deleted. */
export interface BindingRuleDeleted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The ID of the binding rule. */
  readonly id: string;
}

/** The binding rules. */
export interface BindingRuleList {
  /** The binding rules, by ID. */
  readonly binding_rules: ReadonlyArray<BindingRule>;
}

/** The bootstrap token. */
export interface BootstrapToken {
  /** The public ID of the token. */
  readonly accessor_id: string;
  /** The secret; no later response contains it. */
  readonly secret: string;
  /** The names of its policies. */
  readonly policies: ReadonlyArray<string>;
}

/** With `differences` and `brief`: the same without the values. */
export interface BriefKeyDifferences {
  /** In byte order of the keys. */
  readonly differences: ReadonlyArray<{
    /** The key. */
    readonly key: string;
    /** The first removed line; null: the key did not exist. */
    readonly was?: string | null;
    /** The first added line; null: the key was deleted. */
    readonly now?: string | null;
    /** The number of lines that differ. */
    readonly lines?: number;
    /** One of the values is not text. */
    readonly binary?: boolean;
    /** A value is missing: it was erased or dropped from the history. */
    readonly erased?: boolean;
    /** With `erased`: the history had no room for the value. */
    readonly dropped?: boolean;
    /** What changed besides the value. */
    readonly attributes?: ReadonlyArray<"flags" | "ttl_set" | "ttl_removed">;
    /** The index of its last change. */
    readonly index: number;
    /** The token may not write the key. */
    readonly read_only?: boolean;
    /** The time of the change; null: not known. */
    readonly time: string | null;
    /** If `time` is null: an upper bound for it, where one is known. */
    readonly before?: string | null;
    /** The accessor ID of the token that made the change; null: none is known. */
    readonly by: string | null;
    /** The description of that token. */
    readonly by_name?: string;
    /** Who logged in, if a login made that token. It stays after the token is gone. */
    readonly by_subject?: {
      /** The auth method. */
      readonly method: string;
      /** The person or workload. */
      readonly name: string;
    };
  }>;
  /** Pass it as `from` for the next page. */
  readonly next?: string;
  /** The index at the start of the range. */
  readonly since: number;
  /** The index at the end of the range. */
  readonly until: number;
}

/** With `differences` and another `kind`: the services and machines that differ. */
export interface CatalogDifferences {
  /** Sorted by name. */
  readonly differences: ReadonlyArray<{
    /** The kind of object. */
    readonly of: "services" | "machines";
    /** Its name. */
    readonly name: string;
    /** Its state at `since`, for operators. */
    readonly was: string;
    /** Its state at `until`, for operators. */
    readonly now: string;
  }>;
  /** The index at the start of the range. */
  readonly since: number;
  /** The index at the end of the range. */
  readonly until: number;
}

/** With `counts`: the number of changes in each period of ten minutes. */
export interface ChangeCounts {
  /** `[start in ms since 1970, kind, count]`; empty unless the token may read all keys and services. */
  readonly counts: ReadonlyArray<ReadonlyArray<string | number | null>>;
  /** The start of the history; null: it is empty. */
  readonly begun: string | null;
  /** With an index as `until`: what would keep a revert from undoing the writes up to it. */
  readonly losses?: {
    /** The changes up to this index are not known. */
    readonly known_since: number;
    /** The last writes that were recorded without the values that they replaced. */
    readonly oversized: ReadonlyArray<number>;
    /** `history.exclude` covers `prefix`. */
    readonly excluded: boolean;
  };
}

/** With `since`, `until`, `prefix`, `by` or `kind`: the changes in that range. */
export interface ChangePage {
  /** Newest first. */
  readonly changes: ReadonlyArray<{
    /** The kind of object. */
    readonly of: "keys" | "services" | "machines" | "access" | "cluster";
    /** The key, service, machine, token, policy or setting. */
    readonly name: string;
    /** The instance of the service. */
    readonly instance?: string;
    /** What happened, such as `set`, `delete`, `register` or `critical`. */
    readonly kind: string;
    /** Details for operators. */
    readonly text?: string;
    /** The first removed line; null: the key did not exist. */
    readonly was?: string | null;
    /** The first added line; null: the key was deleted. */
    readonly now?: string | null;
    /** The number of lines that differ. */
    readonly lines?: number;
    /** One of the values is not text. */
    readonly binary?: boolean;
    /** A value is missing: it was erased or dropped from the history. */
    readonly erased?: boolean;
    /** With `erased`: the history had no room for the value. */
    readonly dropped?: boolean;
    /** What changed besides the value. */
    readonly attributes?: ReadonlyArray<"flags" | "ttl_set" | "ttl_removed">;
    /** `was` and `now` are the whole values, or `lines` is 0, and nothing but the value differs. */
    readonly whole?: boolean;
    /** The index of the change. */
    readonly modify_index: number;
    /** The time of the change; null: not known. */
    readonly time: string | null;
    /** If `time` is null: an upper bound for it, where one is known. */
    readonly before?: string | null;
    /** The accessor ID of the token that made the change; null: none is known. */
    readonly by: string | null;
    /** The description of that token. */
    readonly by_name?: string;
    /** Who logged in, if a login made that token. It stays after the token is gone. */
    readonly by_subject?: {
      /** The auth method. */
      readonly method: string;
      /** The person or workload. */
      readonly name: string;
    };
  }>;
  /** Pass it as `until` for the next page. */
  readonly next?: number;
  /** False: some were left out because of a limit, or are no longer retained. */
  readonly is_complete: boolean;
}

/** A health check of an instance. */
export interface Check {
  /** `service:NAME:INSTANCE`, followed by the check's name if Konsul runs it. */
  readonly id: string;
  /** The name of the check; `ttl` or `reported` if the application reports the status. */
  readonly name: string;
  /** The name of the service. */
  readonly service: string;
  /** The ID of the instance. */
  readonly instance: string;
  /** The last result. */
  readonly status: "passing" | "warning" | "critical";
  /** The output of the last result. */
  readonly output: string;
  /** The URL of an HTTP check. */
  readonly http?: string;
  /** The address of a TCP check. */
  readonly tcp?: string;
  /** The duration between two runs. */
  readonly interval?: string;
  /** The time limit of a run. */
  readonly timeout?: string;
  /** Consecutive successes until it is passing. */
  readonly success_threshold?: number;
  /** Consecutive failures until it is critical. */
  readonly failure_threshold?: number;
}

/** The condition held. */
export interface CheckIndexResult {
  /** The operation. */
  readonly op: "check-index";
  /** The key. */
  readonly key: string;
  /** The key's index; 0: it is absent. */
  readonly modify_index: number;
}

/** The checks. */
export interface CheckList {
  /** Sorted by service. */
  readonly checks: ReadonlyArray<Check>;
}

/** The status was stored. */
export interface CheckUpdated {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The ID of the check. */
  readonly id: string;
  /** Its new status. */
  readonly status: "passing" | "warning" | "critical";
}

/** The health of the servers. */
export interface ClusterHealth {
  /** `degraded`: a voter is unhealthy or missing, or two cannot reach each other; `unavailable`: no leader is known, or the cluster is forming. */
  readonly state: "healthy" | "degraded" | "unavailable";
  /** The number of voters that can fail, so that the rest still elect a leader; null: not known. */
  readonly failure_tolerance: number | null;
  /** The cluster has never had its expected voters, and rejects writes. */
  readonly forming?: boolean;
  /** How many voters the cluster lacks of those that it had, or of `raft.bootstrap_expect`. */
  readonly missing_voters?: number;
  /** While voters are missing: the learners that could take their place. */
  readonly waiting?: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** Why it does not vote yet. */
    readonly reason: string;
  }>;
  /** All members. */
  readonly servers: ReadonlyArray<ServerHealth>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The status of the cluster. */
export interface ClusterStatus {
  /** The cluster ID. */
  readonly cluster_id: string;
  /** `degraded`: a voter is unhealthy or missing, or two cannot reach each other; `unavailable`: no leader is known, or the cluster is forming. */
  readonly state: "healthy" | "degraded" | "unavailable";
  /** The leader; null: none is known. */
  readonly leader: {
    /** The node ID. */
    readonly id: string;
    /** The node name. */
    readonly name: string;
    /** The address of its peer port. */
    readonly address: string;
    /** The address of its HTTP API. */
    readonly http_address: string;
  } | null;
  /** All members. */
  readonly nodes: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** The node name. */
    readonly name: string;
    /** The address of its peer port. */
    readonly address: string;
    /** The address of its HTTP API. */
    readonly http_address: string;
    /** Its role, if it is reachable. */
    readonly state: "leader" | "follower" | "candidate" | "learner" | "unreachable" | "removed";
    /** It counts towards the quorum. */
    readonly voter: boolean;
    /** Its redundancy zone; null: none. */
    readonly zone: string | null;
    /** The release that it runs. */
    readonly version: string;
    /** Milliseconds since the last contact; null: there was none. */
    readonly last_contact_ms: number | null;
    /** The last index that it has stored; null: not known. */
    readonly match_index: number | null;
    /** Its replication lag in log entries; null: not known. */
    readonly lag_entries: number | null;
    /** It is out of disk space. */
    readonly disk_full: boolean;
    /** `disk`: its disk does not respond; `log`: it responds, but stores or applies no entries; null: neither. */
    readonly stalled?: "disk" | "log" | null;
  }>;
  /** The number of voters that form a majority. */
  readonly quorum: number;
  /** The number of voters. */
  readonly voters: number;
  /** The number of healthy voters, less the failure tolerance that `broken_links` cost; null: not known. */
  readonly healthy_voters: number | null;
  /** The number of voters that can fail, so that the rest still elect a leader; null: not known. */
  readonly failure_tolerance: number | null;
  /** The pairs of reachable voters that cannot reach each other. */
  readonly broken_links?: ReadonlyArray<ReadonlyArray<string>>;
  /** The cluster has never had its expected voters, and rejects writes. */
  readonly forming?: boolean;
  /** How many voters the cluster lacks of those that it had, or of `raft.bootstrap_expect`. */
  readonly missing_voters?: number;
  /** While voters are missing: the learners that could take their place. */
  readonly waiting?: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** Why it does not vote yet. */
    readonly reason: string;
  }>;
  /** The node IDs of servers that were rolled back or reported a failed disk, and do not vote. */
  readonly distrusted?: ReadonlyArray<string>;
  /** Only if the other voters are no quorum without them: how to recover. */
  readonly advice?: string;
  /** Only while a new cluster waits for its backup: why. */
  readonly restore_pending?: string;
  /** The servers do not agree on the time. */
  readonly clocks_disagree: boolean;
  /** Servers have different data at the same index; absent before 2.2.0. */
  readonly data_differs?: boolean;
  /** About all reachable servers; they do not affect `state`. */
  readonly security?: ReadonlyArray<Finding>;
  /** Continuous backup, as the leader reports it. */
  readonly backup?: BackupStatus;
  /** The links and invitations, if there are any. */
  readonly datacenters?: ReadonlyArray<Datacenter>;
  /** Autopilot's view; null: not known. */
  readonly autopilot: {
    /** All servers are healthy. */
    readonly healthy: boolean;
    /** All members. */
    readonly servers: ReadonlyArray<ServerHealth>;
  } | null;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
  /** The Raft log of the server that responded. */
  readonly stats: {
    /** The Raft term. */
    readonly term: number;
    /** The last committed index. */
    readonly commit_index: number;
    /** The last applied index. */
    readonly applied_index: number;
    /** The index of the current state, for `at` and `revert`; after a restore it is above the log's. */
    readonly state_index?: number;
    /** The last index in the log. */
    readonly last_log_index: number;
    /** The first index in the log. */
    readonly first_log_index: number;
    /** The index of the last snapshot. */
    readonly last_snapshot_index: number;
    /** The size of the log. */
    readonly log_size_bytes: number;
  };
}

/** Who uses what, on all servers. */
export interface ClusterUsage {
  /** The replicated state. */
  readonly state: {
    /** Its size. */
    readonly bytes: number;
    /** `limits.max_state_bytes`. */
    readonly bytes_max: number;
    /** What it consists of, largest first. */
    readonly parts: ReadonlyArray<{
      /** What it is. */
      readonly kind: "keys" | "idempotency_results" | "sessions" | "leases" | "services" | "tokens" | "other";
      /** Its size. */
      readonly bytes: number;
    }>;
  };
  /** The busiest first. */
  readonly applications: ReadonlyArray<ApplicationUsage>;
  /** The servers whose requests and watches are not included. */
  readonly missing: ReadonlyArray<{
    /** Its name for messages. */
    readonly server: string;
    /** Why it has sent no counts. */
    readonly reason: "unreachable" | "rejected";
  }>;
}

/** The leader and its term. */
export interface CurrentLeader {
  /** The node ID. */
  readonly id: string;
  /** The node name. */
  readonly name: string;
  /** The address of its peer port. */
  readonly address: string;
  /** The address of its HTTP API. */
  readonly http_address: string;
  /** The Raft term. */
  readonly term: number;
}

/** A linked or invited datacenter. */
export interface Datacenter {
  /** The other datacenter's name, in lower case. */
  readonly name: string;
  /** `degraded`: only some of this cluster's servers reach it, or its token was deleted here; `invited`: there is only an invitation. */
  readonly state: "up" | "degraded" | "down" | "connecting" | "invited";
  /** All of its servers that respond have an old state, as after the loss of its quorum. */
  readonly stale: boolean;
  /** Of the last poll; null: it failed. */
  readonly round_trip_ms: number | null;
  /** Why it is down or degraded, with the remedy; otherwise empty. */
  readonly error: string;
  /** The names of this cluster's servers that do not reach it. */
  readonly failing_servers: ReadonlyArray<string>;
  /** The addresses of its API. */
  readonly addresses: ReadonlyArray<string>;
  /** Those of them that failed the last poll of the server that responds. */
  readonly failed_addresses: ReadonlyArray<string>;
  /** The CAs that verify its certificates; empty: the system's. */
  readonly authorities: ReadonlyArray<string>;
  /** Of an unused invitation; null: there is none. */
  readonly invitation_expires_at: string | null;
}

/** The links of this cluster. */
export interface DatacenterList {
  /** This datacenter's name. */
  readonly datacenter: string;
  /** Sorted by name. */
  readonly datacenters: ReadonlyArray<Datacenter>;
}

/** This server's part of a support bundle. */
export interface DebugReport {
  /** The release that it runs. */
  readonly version: string;
  /** The commit that it was built from. */
  readonly commit: string;
  /** The age of its process. */
  readonly uptime_seconds: number;
  /** The runtime. */
  readonly runtime: {
    /** Bun's version. */
    readonly bun: string;
    /** The operating system. */
    readonly platform: string;
    /** The CPU architecture. */
    readonly arch: string;
    /** The process ID. */
    readonly pid: number;
  };
  /** Memory usage in bytes, such as `rss` and `heapUsed`. */
  readonly memory: Readonly<Record<string, number>>;
  /** The main thread's heap; null without `collect`. */
  readonly heap: {
    /** Its size. */
    readonly bytes: number;
    /** The memory that its objects hold outside of it. */
    readonly outside_bytes: number;
    /** The number of objects of the most frequent types. */
    readonly objects: Readonly<Record<string, number>>;
  } | null;
  /** The configuration, with secrets redacted. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** The last log lines. */
  readonly log: ReadonlyArray<string>;
  /** The CPU profile; null without `profile`. */
  readonly profile: Readonly<Record<string, unknown>> | null;
}

/** A key was deleted, or expired. */
export interface DeleteEvent {
  /** The type of the event. */
  readonly event: "delete";
  /** The position in the stream; pass it as `Last-Event-ID` to resume. */
  readonly id: string;
  /** The deleted key. */
  readonly data: {
    /** The key. */
    readonly key: string;
    /** The index of the deletion. */
    readonly modify_index: number;
  };
}

/** The key is absent now. */
export interface DeleteResult {
  /** The operation. */
  readonly op: "delete";
  /** The key. */
  readonly key: string;
}

/** The instances were deregistered. */
export interface Deregistered {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the service. */
  readonly name: string;
  /** The number of removed instances. */
  readonly count: number;
  /** The index of this write. */
  readonly modify_index: number;
  /** With `detail` or `dry_run`: those instances; missing if they changed meanwhile. */
  readonly instances?: ReadonlyArray<{
    /** The ID of the instance. */
    readonly id: string;
    /** The node that it is registered on. */
    readonly node: string;
  }>;
  /** With `detail` or `dry_run`: the instances of other running client agents, which stay. */
  readonly spared?: ReadonlyArray<{
    /** The ID of the instance. */
    readonly id: string;
    /** The node that it is registered on. */
    readonly node: string;
  }>;
}

/** The login has started. */
export interface DeviceAuthorization {
  /** For polling; keep it secret. */
  readonly device_code: string;
  /** What the person enters at the provider. */
  readonly user_code: string;
  /** Where the person enters it. */
  readonly verification_uri: string;
  /** The same page with the code filled in. */
  readonly verification_uri_complete?: string;
  /** The time between two polls. */
  readonly interval_ms: number;
  /** How long the codes are valid. */
  readonly expires_in_ms: number;
}

/** The person has not confirmed the code yet. */
export interface DevicePending {
  /** `slow_down`: add 5 s to the interval. */
  readonly status: "pending" | "slow_down";
}

/** The last event of a stream. */
export interface EndEvent {
  /** The type of the event. */
  readonly event: "end";
  /** The position in the stream; pass it as `Last-Event-ID` to resume. */
  readonly id?: string;
  /** Why the stream ends. */
  readonly data: {
    /** The stable code of an error. */
    readonly error: ErrorCode;
    /** The cause, for operators. */
    readonly message: string;
  };
}

/** A past version whose value was erased or dropped. */
export interface ErasedKey {
  /** The key. */
  readonly key: string;
  /** Always true. */
  readonly erased: boolean;
  /** The history had no room for the value. */
  readonly dropped?: boolean;
}

/** The stable code of an error. */
export type ErrorCode = "not_leader" | "bad_request" | "invalid_key" | "invalid_json" | "unauthenticated" | "permission_denied" | "not_found" | "method_not_allowed" | "cas_conflict" | "lock_held" | "conflict" | "would_lose_quorum" | "forgotten" | "too_large" | "unsupported_media_type" | "rate_limited" | "internal" | "no_leader" | "overloaded" | "shutting_down" | "disk_full" | "state_full" | "untrusted_node" | "stale" | "restore_pending" | "provider_unavailable" | "datacenter_unavailable" | "timeout" | "outcome_unknown";

/** An error; a revert that failed halfway also reports what it had done. */
export interface ErrorResponse {
  /** The stable code of an error. */
  readonly error: ErrorCode;
  /** What happened and what to do; the wording may change. */
  readonly message: string;
  /** The ID of the request in the agent's log. */
  readonly request_id: string;
  /** With status 400: the invalid parameter, header or field. */
  readonly field?: string;
  /** With status 401 or 403: the missing permission, such as `kv:write`. */
  readonly missing?: string;
  /** The key or service on which that permission is missing. */
  readonly missing_name?: string;
  /** The prefix on which that permission is missing. */
  readonly missing_prefix?: string;
  /** The leader. */
  readonly leader?: Leader;
  /** From `/cluster/status` of a server without a cluster: which servers it lacks, and why; with ACLs, only for the configured bootstrap token. */
  readonly formation?: string;
  /** With `cas_conflict`: the current index; 0: it does not exist. */
  readonly modify_index?: number;
  /** With `lock_held`: the holder; null: nobody holds the lock. */
  readonly session?: string | null;
  /** With `lock_held`: the rest of the lock delay. */
  readonly retry_after_ms?: number;
  /** With `conflict`: the failed operations of a transaction. */
  readonly errors?: ReadonlyArray<OperationError>;
  /** With status 409 or 413, and for a login: a code for the cause, such as `cluster-version`, `last-voter` or `txn-bytes`. */
  readonly reason?: string;
  /** With `too_large`: the number of keys under the prefix. */
  readonly count?: number;
  /** After a second ACL bootstrap: the number for the reset file. */
  readonly reset_index?: number;
  /** The key that was not found. */
  readonly key?: string;
  /** The service that was not found. */
  readonly name?: string;
  /** The instance or session that was not found. */
  readonly id?: string;
  /** The client agent that keeps the instance, or that does not have it while another one does. */
  readonly node?: string;
  /** The server that the error is about. */
  readonly node_id?: string;
  /** The address of the server that could not join, or of the instance that was not registered. */
  readonly address?: string;
  /** A role that still has the policy. */
  readonly role?: string;
  /** A token that still has the policy. */
  readonly accessor_id?: string;
  /** The sum of `created`, `changed` and `deleted`. */
  readonly reverted?: number;
  /** The number of keys that were recreated. */
  readonly created?: number;
  /** The number of keys that got their earlier value. */
  readonly changed?: number;
  /** The number of keys that were deleted. */
  readonly deleted?: number;
  /** The parameters that undo this revert; absent if nothing was written. */
  readonly undo?: RevertUndo;
}

/** The decision, and its cause. */
export interface Explanation {
  /** False: ACLs are disabled. */
  readonly enabled: boolean;
  /** The token; null: ACLs are disabled. */
  readonly token: {
    /** The public ID of the token. */
    readonly accessor_id: string;
    /** Its description. */
    readonly description: string;
  } | null;
  /** The permission. */
  readonly permission: string;
  /** The name or prefix; null: the resource has no names. */
  readonly name: string | null;
  /** The decision is about all names that begin with `name`. */
  readonly prefix: boolean;
  /** The token has the permission. */
  readonly allowed: boolean;
  /** What decides; `hidden`: the caller would have to read the ACLs to know. */
  readonly reason: "rule" | "default-policy" | "no-rule" | "expired" | "disabled" | "hidden";
  /** The cause as a sentence; the wording may change. */
  readonly summary: string;
  /** The deciding rule, in the language of its policy. */
  readonly rule: string | null;
  /** Where that rule comes from. */
  readonly source: {
    /** What has the rule; login: a denial for a claim that the login lacked. */
    readonly kind: "policy" | "service-identity" | "node-identity" | "templated-policy" | "login";
    /** Its name. */
    readonly name: string;
    /** The role that has it; null: the token itself. */
    readonly role: string | null;
  } | null;
  /** If denied: what would grant the permission; the wording may change. */
  readonly remedy: string | null;
}

/** A configuration that is less secure than it looks. */
export interface Finding {
  /** Such as `default_allow`, `readable_secret` or `servers_differ`. */
  readonly code: string;
  /** The settings that it is about. */
  readonly setting: string;
  /** The effect and the remedy; it continues a sentence that begins with `setting`. */
  readonly message: string;
  /** The node ID. */
  readonly server?: string;
  /** The node name of the client agent that forwarded the request. */
  readonly machine?: string;
}

/** The key with its value. */
export interface GetResult {
  /** The operation. */
  readonly op: "get";
  /** The key. */
  readonly key: string;
  /** The value, if it is valid UTF-8. */
  readonly value?: string;
  /** Otherwise the value as base64. */
  readonly value_base64?: string;
  /** The index of the last write; use it as `cas`. */
  readonly modify_index: number;
  /** The index of the write that created the key. */
  readonly create_index: number;
  /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
  readonly flags: number;
  /** The fencing token of the key's lock, if it was ever acquired. */
  readonly lock_index?: number;
  /** The ID of the session that holds the lock. */
  readonly session?: string;
}

/** The health of this server. */
export interface Health {
  /** `degraded`: a check warns; `unhealthy`: a check fails. */
  readonly status: "healthy" | "degraded" | "unhealthy";
  /** The release that it runs. */
  readonly version: string;
  /** The commit that it was built from. */
  readonly commit: string;
  /** The age of its process. */
  readonly uptime_seconds: number;
  /** When it started; a change means a restart. */
  readonly started_at: string;
  /** By name: `storage`, `leader`, `quorum`, `voters`, `replication_lag`, `recent_elections`, `peers_reachable`, `peers_healthy`, `capacity`, `configuration`, `clocks`, `service_checks`, `data`, and `restore` while a new cluster waits for its backup. */
  readonly checks: Readonly<Record<string, {
    /** Its result. */
    readonly status: "pass" | "warn" | "fail";
    /** The details. */
    readonly message: string;
  }>>;
  /** The catalog. */
  readonly services: {
    /** The number of service instances. */
    readonly instances: number;
    /** The number of passing ones. */
    readonly passing: number;
  };
  /** The key-value store. */
  readonly kv_store: {
    /** The number of keys. */
    readonly keys: number;
    /** The size of the state, which `limits.max_state_bytes` limits. */
    readonly state_bytes: number;
  };
  /** Its Raft state. */
  readonly raft: {
    /** Its role. */
    readonly role: "leader" | "follower" | "pre-candidate" | "candidate" | "learner" | "removed";
    /** The Raft term. */
    readonly term: number;
    /** The last committed index. */
    readonly commit_index: number;
    /** The last applied index. */
    readonly applied_index: number;
  };
  /** How its data compares with that of the other servers: the first of these results that one of them has. `unavailable`: none is connected whose release can compare. */
  readonly data_comparison?: "different" | "equal" | "pending" | "unavailable";
}

/** The TTL was renewed. */
export interface HeartbeatReceived {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the service. */
  readonly name: string;
  /** The ID of the instance. */
  readonly id: string;
  /** The status of the instance's own check. */
  readonly status: "passing" | "warning" | "critical";
  /** The node, if the instance is registered at a client agent. */
  readonly node?: string;
}

/** With `history`: the past values were erased. */
export interface HistoryErased {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The key or prefix. */
  readonly key: string;
  /** The index of this write. */
  readonly modify_index: number;
  /** A current value still exists; it was not erased. */
  readonly current: boolean;
  /** With continuous backup: the store that has the values until they expire, or until `konsul backup prune --before` with `modify_index`. */
  readonly backup_url?: string;
  /** The IDs of the servers that did not confirm the erasure, and may return the values until they catch up. */
  readonly unconfirmed?: ReadonlyArray<string>;
}

/** Failing instances with a common cause. */
export interface Incident {
  /** When it began; null: not known. */
  readonly since: string | null;
  /** The probable cause. */
  readonly cause: {
    /** What `name` is. */
    readonly kind: "machine" | "address" | "text";
    /** The node, the address that the failing checks name, or their common output. */
    readonly name: string;
    /** The node that has this name or address. */
    readonly machine?: string;
    /** The address of that node. */
    readonly address?: string;
    /** The service that is registered at this address. */
    readonly service?: string;
    /** The ID of that instance. */
    readonly instance?: string;
    /** The status of that instance. */
    readonly status?: "passing" | "warning" | "critical";
    /** Since when it has this status; null: not known. */
    readonly since?: string | null;
    /** The output of its failing check. */
    readonly output?: string;
  };
  /** The services that are down. */
  readonly down: ReadonlyArray<AffectedService>;
  /** The services that are degraded. */
  readonly hurt: ReadonlyArray<AffectedService>;
  /** The number of affected services. */
  readonly all: number;
  /** The check's output is the last result of a node that has been unreachable since then. */
  readonly stale_since?: string | null;
  /** The changes of keys in the half hour before it began. */
  readonly before?: ReadonlyArray<KeyChange>;
  /** Some changes of keys were left out. */
  readonly changes_truncated?: boolean;
}

/** The index was raised, or was already as high. */
export interface IndexAdvanced {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The times of indexes. */
export interface IndexTimes {
  /** `[index, ms since 1970]`, oldest first. */
  readonly times: ReadonlyArray<ReadonlyArray<number>>;
}

/** The matches. */
export interface InstanceSearch {
  /** The first 50, exact matches first. */
  readonly instances: ReadonlyArray<{
    /** The name of the service. */
    readonly service: string;
    /** The ID of the instance. */
    readonly id: string;
    /** Its address and port. */
    readonly address: string;
    /** The worst status of its checks. */
    readonly status: "passing" | "warning" | "critical";
  }>;
  /** The number of all matches. */
  readonly count: number;
  /** All services that have an instance with a matching address, or with `words` any matching instance. */
  readonly services?: ReadonlyArray<string>;
}

/** A change of a key that may explain an outage. */
export interface KeyChange {
  /** The key. */
  readonly key: string;
  /** The index of the change. */
  readonly index: number;
  /** The affected service or node whose name the key contains, with any of `-_./` as separators, or else the service whose name begins with the key's first segment; empty: none. */
  readonly service: string;
  /** The first removed line; null: the key did not exist. */
  readonly was?: string | null;
  /** The first added line; null: the key was deleted. */
  readonly now?: string | null;
  /** The number of lines that differ. */
  readonly lines?: number;
  /** One of the values is not text. */
  readonly binary?: boolean;
  /** A value is missing: it was erased or dropped from the history. */
  readonly erased?: boolean;
  /** With `erased`: the history had no room for the value. */
  readonly dropped?: boolean;
  /** What changed besides the value. */
  readonly attributes?: ReadonlyArray<"flags" | "ttl_set" | "ttl_removed">;
  /** Lines that start with `-` or `+`; absent if `was` and `now` are the whole values. */
  readonly diff?: ReadonlyArray<string>;
  /** The number of further lines. */
  readonly diff_omitted?: number;
  /** The key has not changed since. */
  readonly is_latest: boolean;
  /** The token may not write the key. */
  readonly read_only?: boolean;
  /** A likely cause: its key names an affected service or is of its team, or was edited by an author of a key that names it. */
  readonly is_suspect?: boolean;
  /** The time of the change; null: not known. */
  readonly time: string | null;
  /** If `time` is null: an upper bound for it, where one is known. */
  readonly before?: string | null;
  /** The accessor ID of the token that made the change; null: none is known. */
  readonly by: string | null;
  /** The description of that token. */
  readonly by_name?: string;
  /** Who logged in, if a login made that token. It stays after the token is gone. */
  readonly by_subject?: {
    /** The auth method. */
    readonly method: string;
    /** The person or workload. */
    readonly name: string;
  };
}

/** The key was deleted. */
export interface KeyDeleted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The key. */
  readonly key: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** With `differences`: the keys that differ between `since` and `until`. */
export interface KeyDifferences {
  /** In byte order of the keys. */
  readonly differences: ReadonlyArray<{
    /** The key. */
    readonly key: string;
    /** Its entry at `since`; null: it did not exist. */
    readonly before: {
      /** The key. */
      readonly key?: string;
      /** The value, if it is valid UTF-8. */
      readonly value?: string;
      /** Otherwise the value as base64. */
      readonly value_base64?: string;
      /** The index of the last write; use it as `cas`. */
      readonly modify_index?: number;
      /** The index of the write that created the key. */
      readonly create_index?: number;
      /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
      readonly flags?: number;
      /** The fencing token of the key's lock, if it was ever acquired. */
      readonly lock_index?: number;
      /** The ID of the session that holds the lock. */
      readonly session?: string;
      /** The key's own TTL, such as `1m`. */
      readonly ttl?: string;
      /** A value is missing: it was erased or dropped from the history. */
      readonly erased?: boolean;
      /** With `erased`: the history had no room for the value. */
      readonly dropped?: boolean;
    } | null;
    /** Its entry at `until`; null: it did not exist. */
    readonly after: {
      /** The key. */
      readonly key?: string;
      /** The value, if it is valid UTF-8. */
      readonly value?: string;
      /** Otherwise the value as base64. */
      readonly value_base64?: string;
      /** The index of the last write; use it as `cas`. */
      readonly modify_index?: number;
      /** The index of the write that created the key. */
      readonly create_index?: number;
      /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
      readonly flags?: number;
      /** The fencing token of the key's lock, if it was ever acquired. */
      readonly lock_index?: number;
      /** The ID of the session that holds the lock. */
      readonly session?: string;
      /** The key's own TTL, such as `1m`. */
      readonly ttl?: string;
      /** A value is missing: it was erased or dropped from the history. */
      readonly erased?: boolean;
      /** With `erased`: the history had no room for the value. */
      readonly dropped?: boolean;
    } | null;
  }>;
  /** Pass it as `from` for the next page. */
  readonly next?: string;
  /** The index at the start of the range. */
  readonly since: number;
  /** The index at the end of the range. */
  readonly until: number;
}

/** A key with its value. */
export interface KeyEntry {
  /** The key. */
  readonly key: string;
  /** The value, if it is valid UTF-8. */
  readonly value?: string;
  /** Otherwise the value as base64. */
  readonly value_base64?: string;
  /** The index of the last write; use it as `cas`. */
  readonly modify_index: number;
  /** The index of the write that created the key. */
  readonly create_index: number;
  /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
  readonly flags: number;
  /** The fencing token of the key's lock, if it was ever acquired. */
  readonly lock_index?: number;
  /** The ID of the session that holds the lock. */
  readonly session?: string;
  /** The earliest time at which the key expires; null: not known. */
  readonly expires?: string | null;
  /** The key's own TTL, such as `1m`. */
  readonly ttl?: string;
  /** The key is attached to an etcd lease. */
  readonly leased?: boolean;
  /** With `session`: the key is deleted when that session ends. */
  readonly ephemeral?: boolean;
}

/** With `keys`: a page of keys without values. */
export interface KeyNamePage {
  /** In byte order. */
  readonly keys: ReadonlyArray<string>;
  /** Pass it as `after` for the next page; absent on the last page. */
  readonly next?: string;
  /** With `at`: the index that the page reflects; pass it as `at` for the next page. */
  readonly at?: number;
}

/** A page of keys with their values. */
export interface KeyPage {
  /** In byte order of the keys. */
  readonly entries: ReadonlyArray<KeyEntry | ErasedKey>;
  /** Pass it as `after` for the next page; absent on the last page. */
  readonly next?: string;
  /** With `at`: the index that the page reflects; pass it as `at` for the next page. */
  readonly at?: number;
}

/** A key with an excerpt of its value. */
export interface KeyPreview {
  /** The key. */
  readonly key: string;
  /** The size of the value in bytes. */
  readonly size: number;
  /** The excerpt; null: the value is binary. */
  readonly text: string | null;
  /** The index of the last write; use it as `cas`. */
  readonly modify_index: number;
  /** The ID of the session that holds the lock. */
  readonly session?: string;
  /** With `search`: where the text was found. */
  readonly found_in?: "name" | "value";
  /** The earliest time at which the key expires; null: not known. */
  readonly expires?: string | null;
  /** The key's own TTL, such as `1m`. */
  readonly ttl?: string;
  /** The key is attached to an etcd lease. */
  readonly leased?: boolean;
  /** With `session`: the key is deleted when that session ends. */
  readonly ephemeral?: boolean;
}

/** With `rows` or `ending`: a page of previews. */
export interface KeyPreviewPage {
  /** The number of keys on all pages. */
  readonly total: number;
  /** With `rows`: the position of the first row. */
  readonly offset?: number;
  /** In byte order, or with `ending` by expiry. */
  readonly rows: ReadonlyArray<KeyPreview>;
}

/** With `revert`: the key was reverted, or would be in a dry run. */
export interface KeyReverted {
  /** The key. */
  readonly key: string;
  /** The index of this write; absent in a dry run. */
  readonly modify_index?: number;
  /** The TTL that the key has again. */
  readonly ttl?: string;
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index that was reverted to. */
  readonly to: number;
  /** The time that was reverted to, if the request named a time. */
  readonly to_time?: string;
  /** The sum of `created`, `changed` and `deleted`. */
  readonly reverted: number;
  /** The number of keys that were recreated. */
  readonly created: number;
  /** The number of keys that got their earlier value. */
  readonly changed: number;
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** The parameters that undo this revert; absent if nothing was written. */
  readonly undo?: RevertUndo;
}

/** With `search`: the matches. */
export interface KeySearch {
  /** Matches by name, then matches by value. */
  readonly rows: ReadonlyArray<KeyPreview>;
  /** The number of matches by name. */
  readonly by_name: number;
  /** The number of matches by value. */
  readonly by_value: number;
  /** The number of keys searched so far. */
  readonly searched: number;
  /** The number of keys under the prefix. */
  readonly total: number;
  /** There were more matches than `limit`. */
  readonly truncated: boolean;
  /** The search ran out of time: pass it as `after` to continue. */
  readonly next?: string;
}

/** With `sizes`: the space that the keys under the prefix take. */
export interface KeySizes {
  /** The number of keys. */
  readonly keys: number;
  /** The size of their names and values. */
  readonly bytes: number;
  /** The largest prefixes, up to eight levels deep, largest first. */
  readonly prefixes: ReadonlyArray<PrefixSize>;
}

/** With `folders`: the next level below the prefix. */
export interface KeyTreeLevel {
  /** The number of keys under the prefix. */
  readonly keys: number;
  /** The prefixes up to the next slash. */
  readonly folders: ReadonlyArray<PrefixCount>;
  /** The first 200 keys that have no further slash. */
  readonly names: ReadonlyArray<string>;
}

/** A version of a key; it has no value if deleted, erased or dropped, and with `brief` a one-line diff instead. */
export interface KeyVersion {
  /** The index of the last write; use it as `cas`. */
  readonly modify_index: number;
  /** What the change did. */
  readonly kind: "set" | "delete" | "lock" | "unlock";
  /** The time of the change; null: not known. */
  readonly time: string | null;
  /** If `time` is null: an upper bound for it, where one is known. */
  readonly before?: string | null;
  /** The accessor ID of the token that made the change; null: none is known. */
  readonly by: string | null;
  /** The description of that token. */
  readonly by_name?: string;
  /** Who logged in, if a login made that token. It stays after the token is gone. */
  readonly by_subject?: {
    /** The auth method. */
    readonly method: string;
    /** The person or workload. */
    readonly name: string;
  };
  /** The key. */
  readonly key?: string;
  /** The value, if it is valid UTF-8. */
  readonly value?: string;
  /** Otherwise the value as base64. */
  readonly value_base64?: string;
  /** The index of the write that created the key. */
  readonly create_index?: number;
  /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
  readonly flags?: number;
  /** The fencing token of the key's lock, if it was ever acquired. */
  readonly lock_index?: number;
  /** The ID of the session that holds the lock. */
  readonly session?: string;
  /** The key's own TTL, such as `1m`. */
  readonly ttl?: string;
  /** The first removed line; null: the key did not exist. */
  readonly was?: string | null;
  /** The first added line; null: the key was deleted. */
  readonly now?: string | null;
  /** The number of lines that differ. */
  readonly lines?: number;
  /** One of the values is not text. */
  readonly binary?: boolean;
  /** A value is missing: it was erased or dropped from the history. */
  readonly erased?: boolean;
  /** With `erased`: the history had no room for the value. */
  readonly dropped?: boolean;
  /** What changed besides the value. */
  readonly attributes?: ReadonlyArray<"flags" | "ttl_set" | "ttl_removed">;
}

/** With `versions`: the history of the key. */
export interface KeyVersions {
  /** The key. */
  readonly key: string;
  /** Newest first. */
  readonly versions: ReadonlyArray<KeyVersion>;
  /** `limit` left out older versions. */
  readonly more: boolean;
  /** False: the key may have had versions that the history does not retain. */
  readonly complete: boolean;
  /** A full disk is why this server does not know older versions. */
  readonly lost_to_full_disk?: boolean;
  /** The value before the oldest listed version was dropped from the history. */
  readonly older_dropped?: boolean;
  /** `history.exclude` covers the key, so its past versions count as erased. */
  readonly excluded?: boolean;
}

/** The value was stored. */
export interface KeyWritten {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The key. */
  readonly key: string;
  /** The index of this write. */
  readonly modify_index: number;
  /** Advice, if the body looks like JSON that was sent without its content type. */
  readonly hint?: string;
}

/** The leader. */
export interface Leader {
  /** The node ID. */
  readonly id: string;
  /** The node name. */
  readonly name: string;
  /** The address of its peer port. */
  readonly address: string;
  /** The address of its HTTP API. */
  readonly http_address: string;
}

/** Leadership was transferred, or the target has it already. */
export interface LeadershipTransferred {
  /** A summary for operators; the wording may change. */
  readonly message: string;
}

/** The process is running. */
export interface Liveness {
  /** Always `live`. */
  readonly status: "live";
  /** The agent's time; absent while it starts. */
  readonly time?: string;
}

/** With `acquire` or `release`: the lock changed, and the value was stored. */
export interface LockWritten {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The key. */
  readonly key: string;
  /** The index of this write. */
  readonly modify_index: number;
  /** The fencing token: it increases with each new holder. */
  readonly lock_index: number;
}

/** The token was deleted. */
export interface LoggedOut {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The public ID of the token. */
  readonly accessor_id: string;
}

/** What a login would do. */
export interface LoginDryRun {
  /** It would get a token. */
  readonly allowed: boolean;
  /** Why it would not. */
  readonly problem: string | null;
  /** The person or workload. */
  readonly subject: string | null;
  /** The claims; not verified if the problem is about the JWT. */
  readonly claims: Readonly<Record<string, unknown>>;
  /** What selectors see, such as `value.NAME`. */
  readonly fields: Readonly<Record<string, string | ReadonlyArray<string>>>;
  /** Each binding rule of the method. */
  readonly rules: ReadonlyArray<{
    /** The ID of the binding rule. */
    readonly id: string;
    /** The logins that it applies to; empty: all. */
    readonly selector: string;
    /** The kind of what it grants. */
    readonly bind_type: "service" | "node" | "role" | "policy" | "templated-policy";
    /** Its selector matches. */
    readonly matches: boolean;
    /** The name that it binds, with the claims filled in. */
    readonly binding: string | null;
    /** Why it grants nothing, such as a missing role. */
    readonly problem: string | null;
  }>;
  /** What the token would have. */
  readonly grants: {
    /** The names of its policies. */
    readonly policies: ReadonlyArray<string>;
    /** Its service identities. */
    readonly service_identities: ReadonlyArray<ServiceIdentity>;
    /** Its node identities. */
    readonly node_identities: ReadonlyArray<NodeIdentity>;
    /** Its templated policies. */
    readonly templated_policies: ReadonlyArray<TemplatedPolicy>;
    /** The names of its roles. */
    readonly roles: ReadonlyArray<string>;
  };
}

/** The machine. */
export interface Machine {
  /** The node name. */
  readonly name: string;
  /** The node ID. */
  readonly id: string;
  /** Its address in the catalog. */
  readonly address: string;
  /** In this order: connected, disconnected, restarting, suspected partition, unreachable, not known. */
  readonly state: "here" | "absent" | "away" | "held" | "critical" | "unknown";
  /** The node ID of the server that its agent is connected to; null: none. */
  readonly server: string | null;
  /** The release of its agent; null: not known. */
  readonly version: string | null;
  /** Since when it is in this state; null: not known. */
  readonly since: string | null;
  /** Its redundancy zone; null: none. */
  readonly zone: string | null;
  /** The reason for its maintenance; null: it is not in maintenance. */
  readonly maintenance: string | null;
  /** The kinds of the items of `/cluster/attention` that its agent causes, such as `machine_not_synced`. */
  readonly problems: ReadonlyArray<string>;
  /** The readable services that have, or would have, no usable instance during its maintenance. */
  readonly last_instance_of: ReadonlyArray<string>;
  /** It has a client agent. */
  readonly has_agent: boolean;
  /** The checks that belong to no service. */
  readonly checks: ReadonlyArray<{
    /** The ID of the check. */
    readonly id: string;
    /** Its name. */
    readonly name: string;
    /** Its last result. */
    readonly status: "passing" | "warning" | "critical";
    /** The output of its last result. */
    readonly output: string;
  }>;
  /** Those that the token may read, as with `detail`. */
  readonly instances: ReadonlyArray<{
    /** The name of the service. */
    readonly service: string;
    /** The ID of the instance. */
    readonly id: string;
    /** Its host name or IP address. */
    readonly address: string;
    /** Its port. */
    readonly port: number;
    /** Its tags. */
    readonly tags: ReadonlyArray<string>;
    /** Its metadata. */
    readonly meta: Readonly<Record<string, string>>;
    /** Its weight for load balancing. */
    readonly weight: number;
    /** It is critical after this duration without a heartbeat; null: it needs none. */
    readonly ttl: string | null;
    /** The worst status of its checks; `maintenance` only with `detail`, otherwise `critical`. */
    readonly status: "passing" | "warning" | "critical" | "maintenance";
    /** Its health checks. */
    readonly checks: ReadonlyArray<Check>;
    /** The index of its first registration. */
    readonly create_index: number;
    /** The index of its last change; use it as `cas`. */
    readonly modify_index: number;
    /** With `detail`: since when it has this status; null: not known. */
    readonly since?: string | null;
    /** The last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one. */
    readonly day?: Timeline;
    /** With `detail` or `id`: the node that it is registered on. */
    readonly machine?: string;
    /** With `id`, at its own client agent: the servers have its state, and its checks have passed since its last registration. */
    readonly confirmed?: boolean;
    /** With `detail`: since when that node is unreachable; its checks keep their last result. */
    readonly node_unreachable_since?: string;
  }>;
  /** The token cannot read all services, so `instances`, `last_instance_of` and `events` may be incomplete. */
  readonly services_filtered: boolean;
  /** The last 50, newest first. */
  readonly events: ReadonlyArray<{
    /** The name of the service. */
    readonly service: string;
    /** The time of the change. */
    readonly time: string;
    /** The ID of the instance. */
    readonly instance: string;
    /** The status before. */
    readonly from: "passing" | "warning" | "critical" | "maintenance";
    /** The status after. */
    readonly to: "passing" | "warning" | "critical" | "maintenance";
    /** The first line of the check's output. */
    readonly output: string;
  }>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The machines that have a client agent. */
export interface MachineList {
  /** Sorted by name. */
  readonly machines: ReadonlyArray<{
    /** The node name. */
    readonly name: string;
    /** The node ID. */
    readonly id: string;
    /** Its address in the catalog. */
    readonly address: string;
    /** In this order: connected, disconnected, restarting, suspected partition, unreachable, not known. */
    readonly state: "here" | "absent" | "away" | "held" | "critical" | "unknown";
    /** The node ID of the server that its agent is connected to; null: none. */
    readonly server: string | null;
    /** The release of its agent; null: not known. */
    readonly version: string | null;
    /** Since when it is in this state; null: not known. */
    readonly since: string | null;
    /** Its redundancy zone; null: none. */
    readonly zone: string | null;
    /** The reason for its maintenance; null: it is not in maintenance. */
    readonly maintenance: string | null;
    /** The kinds of the items of `/cluster/attention` that its agent causes, such as `machine_not_synced`. */
    readonly problems: ReadonlyArray<string>;
    /** The readable services that have, or would have, no usable instance during its maintenance. */
    readonly last_instance_of: ReadonlyArray<string>;
    /** The number of its service instances. */
    readonly instances: number;
    /** The number of those that are critical and not in maintenance. */
    readonly critical: number;
    /** The number of those with a warning. */
    readonly warning: number;
    /** The names of its services that the token may read. */
    readonly services: ReadonlyArray<string>;
  }>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The machine was removed. */
export interface MachineRemoved {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The node name. */
  readonly name: string;
}

/** Maintenance mode was enabled or disabled. */
export interface MaintenanceSet {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the service. */
  readonly name: string;
  /** The ID of the instance. */
  readonly id: string;
  /** The node of the instance. */
  readonly node?: string;
}

/** The role of the server was changed. */
export interface MemberChanged {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The node ID. */
  readonly node_id: string;
  /** The node name, by default the host name. */
  readonly node_name?: string;
  /** Its new role. */
  readonly status: "learner" | "voter";
}

/** The server is a member. */
export interface MemberJoined {
  /** The node ID. */
  readonly node_id: string;
  /** The address of its peer port. */
  readonly address: string;
  /** Its role. */
  readonly status: "learner" | "voter";
}

/** The node was removed from the cluster. */
export interface MemberRemoved {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The node ID. */
  readonly node_id: string;
  /** The node name, by default the host name. */
  readonly node_name?: string;
}

/** May register a node. */
export interface NodeIdentity {
  /** The node. */
  readonly name: string;
  /** Where it counts. */
  readonly datacenter: string;
}

/** An operation that failed a transaction. */
export interface OperationError {
  /** Its position in the request, from 0. */
  readonly operation: number;
  /** Why it failed. */
  readonly error: "not_found" | "cas_conflict";
  /** The cause, for operators. */
  readonly message: string;
  /** With `cas_conflict`: the key's current index. */
  readonly modify_index?: number;
}

/** The probable cause of an outage. */
export interface OutageCause {
  /** What `name` is, or a maintenance. */
  readonly kind: "machine" | "address" | "text" | "maintenance" | "machine_maintenance";
  /** The node, the address that the failing checks name, or their common output. */
  readonly name: string;
}

/** With `outages`: the periods in which services were down or degraded. */
export interface Outages {
  /** By service and state, newest first. */
  readonly outages: ReadonlyArray<{
    /** The name of the service. */
    readonly service: string;
    /** `hurt` means degraded. */
    readonly state: "down" | "hurt";
    /** The probable cause of an outage. */
    readonly cause: OutageCause;
    /** The first line of a failing check's output. */
    readonly output: string;
    /** Its start; null: unknown, such as before the oldest retained change. */
    readonly from: string | null;
    /** Its end; null: it is ongoing. */
    readonly to: string | null;
  }>;
  /** By cause, newest first; only with `with_changes` do they have the changes of keys. */
  readonly incidents: ReadonlyArray<{
    /** The probable cause of an outage. */
    readonly cause: OutageCause;
    /** The first line of a failing check's output. */
    readonly output: string;
    /** Its start; null: unknown, such as before the oldest retained change. */
    readonly from: string | null;
    /** Its end; null: it is ongoing. */
    readonly to: string | null;
    /** The services that were down. */
    readonly down: ReadonlyArray<string>;
    /** The services that were degraded. */
    readonly hurt: ReadonlyArray<string>;
    /** The services that had no usable instance during a maintenance. */
    readonly unavailable: ReadonlyArray<string>;
    /** The number of affected services. */
    readonly all: number;
    /** The check's output is the last result of a node that has been unreachable since then. */
    readonly stale_since?: string | null;
    /** The changes of keys in the half hour before it began. */
    readonly before?: ReadonlyArray<KeyChange>;
    /** Some changes of keys were left out. */
    readonly changes_truncated?: boolean;
    /** The changes of related keys while it lasted. */
    readonly during?: ReadonlyArray<KeyChange>;
  }>;
  /** With `cluster:read` and without `service`: when servers were unreachable, newest first. */
  readonly servers?: ReadonlyArray<{
    /** The node ID. */
    readonly server: string;
    /** Its start; null: unknown, such as before the oldest retained change. */
    readonly from: string | null;
    /** Its end; null: it is ongoing. */
    readonly to: string | null;
  }>;
  /** With `servers`: when the cluster had no leader for five seconds or more, newest first. */
  readonly no_leader?: ReadonlyArray<{
    /** Its start; null: unknown, such as before the oldest retained change. */
    readonly from: string | null;
    /** Its end; null: it is ongoing. */
    readonly to: string | null;
  }>;
  /** With `servers`, if there are any: times without a write that no server witnessed, as when all were down. The list is then not complete. */
  readonly gaps?: ReadonlyArray<{
    /** Its start; null: unknown, such as before the oldest retained change. */
    readonly from: string | null;
    /** Its end; null: it is ongoing. */
    readonly to: string | null;
  }>;
  /** False: some were left out because of a limit, or are no longer retained. */
  readonly is_complete: boolean;
}

/** The servers. */
export interface PeerList {
  /** All members. */
  readonly peers: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** The node name. */
    readonly name: string;
    /** The address of its peer port. */
    readonly address: string;
    /** The address of its HTTP API. */
    readonly http_address: string;
    /** Its role, if it is reachable. */
    readonly state: "leader" | "follower" | "candidate" | "learner" | "unreachable" | "removed";
    /** It counts towards the quorum. */
    readonly voter: boolean;
    /** Its redundancy zone; null: none. */
    readonly zone: string | null;
    /** The release that it runs. */
    readonly version: string;
  }>;
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The permissions of the token. */
export interface Permissions {
  /** False: ACLs are disabled, and there are no other fields. */
  readonly enabled: boolean;
  /** The token. */
  readonly token?: {
    /** The public ID of the token. */
    readonly accessor_id: string;
    /** Its description. */
    readonly description: string;
  };
  /** By capability, such as `read`. */
  readonly may?: Readonly<Record<string, {
    /** The token has it. */
    readonly allowed: boolean;
    /** The policy that decides; null: none does, or the caller may not read the role that has it. */
    readonly policy: string | null;
    /** The rule that decides. */
    readonly rule: string | null;
    /** If denied: longer names with this prefix for which it is allowed. */
    readonly below?: ReadonlyArray<string>;
  }>>;
}

/** An ACL policy. */
export interface Policy {
  /** The name of the policy. */
  readonly name: string;
  /** Its description. */
  readonly description: string;
  /** Its rules. */
  readonly rules: ReadonlyArray<{
    /** The kind of resource. */
    readonly resource: "kv" | "service" | "health" | "session" | "cluster" | "acl";
    /** Matches names that start with it. */
    readonly prefix?: string;
    /** Matches this name. */
    readonly exact?: string;
    /** Matches names by this pattern. */
    readonly glob?: string;
    /** What it allows, or `deny`. */
    readonly capabilities: ReadonlyArray<string>;
  }>;
  /** Its rules in Consul's format, if it was written so. They decide; `rules` approximates them. */
  readonly consul_rules?: string;
  /** The only datacenters in which it applies; elsewhere `rules` is empty. */
  readonly datacenters?: ReadonlyArray<string>;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
}

/** The policy was stored or deleted. */
export interface PolicyChanged {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the policy. */
  readonly name: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The policies. */
export interface PolicyList {
  /** All policies. */
  readonly policies: ReadonlyArray<Policy>;
}

/** What the rules would make readable. */
export interface PolicyPreview {
  /** The keys. */
  readonly keys: {
    /** The number of readable keys. */
    readonly open: number;
    /** The number of all keys. */
    readonly total: number;
    /** The first 20 prefixes with readable keys. */
    readonly folders: ReadonlyArray<PrefixCount>;
  };
  /** The services. */
  readonly services: {
    /** The number of readable services. */
    readonly open: number;
    /** The number of all services. */
    readonly total: number;
  };
}

/** A prefix with the number of its keys. */
export interface PrefixCount {
  /** The full prefix. */
  readonly prefix: string;
  /** The number of keys under it, at any depth. */
  readonly keys: number;
}

/** With `recurse`: the keys were deleted. */
export interface PrefixDeleted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The number of deleted keys. */
  readonly deleted: number;
  /** Keys remain under the prefix: repeat the request. */
  readonly more: boolean;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The keys were reverted, or would be in a dry run. */
export interface PrefixReverted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index that was reverted to. */
  readonly to: number;
  /** The time that was reverted to, if the request named a time. */
  readonly to_time?: string;
  /** The sum of `created`, `changed` and `deleted`. */
  readonly reverted: number;
  /** The number of keys that were recreated. */
  readonly created: number;
  /** The number of keys that got their earlier value. */
  readonly changed: number;
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** The parameters that undo this revert; absent if nothing was written. */
  readonly undo?: RevertUndo;
  /** The keys that were left as they are. */
  readonly skipped: ReadonlyArray<{
    /** The key. */
    readonly key: string;
    /** A lock is involved, an etcd lease is involved, it is a job's last run, the key changed meanwhile, the version was erased or dropped, or `history.exclude` covers the key. */
    readonly reason: "locked" | "leased" | "lock_record" | "changed" | "erased" | "dropped" | "excluded";
    /** With `locked`: a value that is data, or may be, was not brought back. */
    readonly data?: boolean;
  }>;
  /** The keys of `skipped`. */
  readonly left: ReadonlyArray<string>;
  /** `limit` was reached: pass it as `from` to continue. */
  readonly next?: string;
}

/** A prefix with the keys under it. */
export interface PrefixSize {
  /** It ends in a slash. */
  readonly prefix: string;
  /** The number of keys. */
  readonly keys: number;
  /** The size of their names and values. */
  readonly bytes: number;
}

/** A key was written. */
export interface PutEvent {
  /** The type of the event. */
  readonly event: "put";
  /** The position in the stream; pass it as `Last-Event-ID` to resume. */
  readonly id: string;
  /** The key with its new value. */
  readonly data: {
    /** The key. */
    readonly key: string;
    /** The value, if it is valid UTF-8. */
    readonly value?: string;
    /** Otherwise the value as base64. */
    readonly value_base64?: string;
    /** The index of the last write; use it as `cas`. */
    readonly modify_index: number;
    /** The index of the write that created the key. */
    readonly create_index: number;
    /** The client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on. */
    readonly flags: number;
    /** The fencing token of the key's lock, if it was ever acquired. */
    readonly lock_index?: number;
    /** The ID of the session that holds the lock. */
    readonly session?: string;
  };
}

/** The current Raft membership. */
export interface RaftConfiguration {
  /** The index of its log entry. */
  readonly index: number;
  /** The node IDs of the voters. */
  readonly voters: ReadonlyArray<string>;
  /** During joint consensus: those of the old voters. */
  readonly outgoing: ReadonlyArray<string>;
  /** Those of the members that do not vote. */
  readonly learners: ReadonlyArray<string>;
  /** The cluster version. */
  readonly cluster_version: number;
  /** It changes with each disaster recovery. */
  readonly epoch: {
    /** The number of recoveries. */
    readonly counter: number;
    /** Distinguishes recoveries with the same counter. */
    readonly random: string;
  };
}

/** Whether the agent can serve requests. */
export interface Readiness {
  /** `not ready` has status 503. */
  readonly status: "ready" | "not ready";
  /** Why it is not ready. */
  readonly reason?: string;
}

/** Without a point in time: the latest changes of keys, locks and services. */
export interface RecentChanges {
  /** Newest first. */
  readonly changes: ReadonlyArray<{
    /** Its position; pass it as `after` for newer changes. */
    readonly id: string;
    /** The time of the change; null: not known. */
    readonly time: string | null;
    /** If `time` is null: an upper bound for it, where one is known. */
    readonly before?: string | null;
    /** What happened, or an instance's new status. */
    readonly kind: "set" | "delete" | "lock" | "unlock" | "register" | "deregister" | "passing" | "warning" | "critical" | "maintenance";
    /** The key, or `SERVICE/INSTANCE`; only the service if the instance has the same name. */
    readonly name: string;
    /** An excerpt of the value or of the check's output; null: none. */
    readonly text: string | null;
  }>;
  /** False: some were left out because of a limit, or are no longer retained. */
  readonly is_complete: boolean;
}

/** The instance was registered. */
export interface Registered {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the service. */
  readonly name: string;
  /** The ID of the instance. */
  readonly id: string;
  /** The address of the instance; empty if it follows the address of a client agent's node. */
  readonly address: string;
  /** The index of the instance's last change. */
  readonly modify_index: number;
  /** The node, if the instance is registered at a client agent. */
  readonly node?: string;
}

/** Changes were missed: read the keys again. */
export interface ResetEvent {
  /** The type of the event. */
  readonly event: "reset";
  /** The position in the stream; pass it as `Last-Event-ID` to resume. */
  readonly id: string;
  /** Where the stream continues. */
  readonly data: {
    /** Later events follow this index. */
    readonly index: number;
  };
}

/** With `check`: the backup is intact, and nothing was changed. */
export interface RestorePreview {
  /** When the backup was taken. */
  readonly taken_at: string;
  /** The index of its state. */
  readonly index: number;
  /** The cluster that it was taken from. */
  readonly cluster_id: string;
  /** The release that wrote it. */
  readonly version: string;
  /** The size of the state. */
  readonly before: StateCounts;
  /** The size of the state. */
  readonly after: StateCounts;
  /** The number of keys that a restore would create or change. */
  readonly returning: number;
  /** The number of keys that it would delete. */
  readonly vanishing: number;
  /** The backup is neither of this cluster nor of the one that it was restored from. */
  readonly foreign?: boolean;
  /** Tokens that would be valid again. */
  readonly revived_tokens?: {
    /** How many. */
    readonly count: number;
    /** The first 100. */
    readonly tokens: ReadonlyArray<{
      /** Its accessor ID. */
      readonly accessor_id: string;
      /** Its description. */
      readonly description: string;
    }>;
  };
  /** Tokens that would stop working. */
  readonly lost_tokens?: {
    /** How many. */
    readonly count: number;
    /** The first 100. */
    readonly tokens: ReadonlyArray<{
      /** Its accessor ID. */
      readonly accessor_id: string;
      /** Its description. */
      readonly description: string;
    }>;
  };
  /** Policies that it would create, change or delete. */
  readonly changed_policies?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Roles that it would create, change or delete. */
  readonly changed_roles?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Tokens that would stay but change, by accessor ID. */
  readonly changed_tokens?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Auth methods that it would create, change or delete. */
  readonly changed_auth_methods?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Binding rules that it would create, change or delete, by ID. */
  readonly changed_binding_rules?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Autopilot's settings that would change. */
  readonly changed_autopilot?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Services whose instances, addresses, ports or tags differ in the backup. */
  readonly affected_services?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Locks of `konsul lock --once-per` whose last run the backup lacks. */
  readonly repeatable_jobs?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** What is not restored, by kind: `sessions`, `locks`, `session_keys`, `expiring_keys`. */
  readonly left_out: Readonly<Record<string, {
    /** How many. */
    readonly count: number;
    /** The first names. */
    readonly names: ReadonlyArray<string>;
  }>>;
  /** The token of this request is still valid after the restore. */
  readonly token_stays: boolean;
  /** Tokens that work, but whose secret Consul's API cannot return, as the backup was taken without `acl:admin`; missing: none. */
  readonly tokens_without_secret?: {
    /** How many. */
    readonly count: number;
    /** The first 100. */
    readonly tokens: ReadonlyArray<{
      /** Its accessor ID. */
      readonly accessor_id: string;
      /** Its description. */
      readonly description: string;
    }>;
  };
  /** Prepared queries that the restore deletes; the name of a template ends in `*`; missing: there are no queries. */
  readonly lost_queries?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Prepared queries that it brings back or changes. */
  readonly revived_queries?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
}

/** The cluster no longer waits for a backup. */
export interface RestoreSkipped {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The backup was restored. */
export interface Restored {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The index of this write. */
  readonly modify_index: number;
  /** The number of keys. */
  readonly keys: number;
  /** The number of service instances. */
  readonly services: number;
  /** The number of ACL tokens. */
  readonly tokens: number;
  /** The number of ACL policies. */
  readonly policies: number;
  /** What is not restored, by kind: `sessions`, `locks`, `session_keys`, `expiring_keys`. */
  readonly left_out: Readonly<Record<string, {
    /** How many. */
    readonly count: number;
    /** The first names. */
    readonly names: ReadonlyArray<string>;
  }>>;
  /** The token of this request is still valid after the restore. */
  readonly token_stays: boolean;
  /** Tokens that work, but whose secret Consul's API cannot return, as the backup was taken without `acl:admin`; missing: none. */
  readonly tokens_without_secret?: {
    /** How many. */
    readonly count: number;
    /** The first 100. */
    readonly tokens: ReadonlyArray<{
      /** Its accessor ID. */
      readonly accessor_id: string;
      /** Its description. */
      readonly description: string;
    }>;
  };
  /** Prepared queries that the restore deletes; the name of a template ends in `*`; missing: there are no queries. */
  readonly lost_queries?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
  /** Prepared queries that it brings back or changes. */
  readonly revived_queries?: {
    /** How many. */
    readonly count: number;
    /** The first 100 that the token of this request can read. */
    readonly names: ReadonlyArray<string>;
  };
}

/** The parameters that undo this revert; absent if nothing was written. */
export interface RevertUndo {
  /** Pass it as `revert`. */
  readonly to: number;
  /** Pass it as `until`. */
  readonly until: number;
  /** The number of log entries that the revert wrote. */
  readonly writes: number;
  /** Pass it as `only`; absent if no other entry lies between those of the revert. */
  readonly only?: string;
}

/** An ACL role. */
export interface Role {
  /** Its ID, by which Consul's API names it. */
  readonly id: string;
  /** The name of the role. */
  readonly name: string;
  /** Its description. */
  readonly description: string;
  /** The names of its policies. */
  readonly policies: ReadonlyArray<string>;
  /** Its service identities. */
  readonly service_identities: ReadonlyArray<ServiceIdentity>;
  /** Its node identities. */
  readonly node_identities: ReadonlyArray<NodeIdentity>;
  /** Its templated policies. */
  readonly templated_policies: ReadonlyArray<TemplatedPolicy>;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
}

/** The role was stored or deleted. */
export interface RoleChanged {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The name of the role. */
  readonly name: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The roles. */
export interface RoleList {
  /** The roles, by name. */
  readonly roles: ReadonlyArray<Role>;
}

/** The security of one agent's configuration. */
export interface SecurityReport {
  /** By key, as they take effect: the ACL and TLS settings that must be the same on all servers. */
  readonly settings: Readonly<Record<string, string>>;
  /** Empty: nothing was found. */
  readonly findings: ReadonlyArray<Finding>;
}

/** Autopilot's view of a server. */
export interface ServerHealth {
  /** The node ID. */
  readonly id: string;
  /** `staging`: it becomes a voter once it is stable. */
  readonly state: "leader" | "voter" | "non-voter" | "staging";
  /** It meets autopilot's thresholds. */
  readonly healthy: boolean;
  /** Why it is not healthy. */
  readonly reasons: ReadonlyArray<string>;
  /** When `healthy` last changed. */
  readonly stable_since: string;
  /** Milliseconds since the last contact; null: there was none. */
  readonly last_contact_ms: number | null;
  /** The last index in its log. */
  readonly last_index: number;
}

/** The servers, and the figures of the cluster. */
export interface ServerOverview {
  /** All members. */
  readonly servers: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** The node name. */
    readonly name: string;
    /** The address of its peer port. */
    readonly address: string;
    /** The address of its HTTP API. */
    readonly http_address: string;
    /** Its role, if it is reachable. */
    readonly state: "leader" | "follower" | "candidate" | "learner" | "unreachable" | "removed";
    /** It counts towards the quorum. */
    readonly voter: boolean;
    /** Its redundancy zone; null: none. */
    readonly zone: string | null;
    /** The release that it runs. */
    readonly version: string;
    /** Its replication lag in log entries; null: not known. */
    readonly lag_entries: number | null;
    /** `disk`: its disk does not respond; `log`: it responds, but stores or applies no entries; null: neither. */
    readonly stalled?: "disk" | "log" | null;
    /** Its free disk space; null: not known. */
    readonly disk_free_bytes: number | null;
    /** The last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one. */
    readonly day: Timeline;
  }>;
  /** Those of the last 24 hours. */
  readonly elections: ReadonlyArray<{
    /** Its time. */
    readonly time: string;
    /** Names the new leader. */
    readonly title: string;
    /** Always empty. */
    readonly text: string;
  }>;
  /** The figures of the cluster. */
  readonly facts: {
    /** The number of voters that form a majority. */
    readonly quorum: number;
    /** The number of voters. */
    readonly voters: number;
    /** The size of the state. */
    readonly state_bytes: number;
    /** The value of `limits.max_state_bytes`. */
    readonly state_bytes_max: number;
    /** The size of the Raft log. */
    readonly log_bytes: number;
    /** The time of the last backup; null: none is known. */
    readonly last_backup: string | null;
    /** The cluster version. */
    readonly cluster_version: number;
    /** The number of keys. */
    readonly keys: number;
    /** The start of the history; null: there is none. */
    readonly history_since: string | null;
    /** The size of the history; null: it is disabled. */
    readonly history_bytes: number | null;
  };
  /** No leader could be reached: this is the local server's view. */
  readonly partial?: boolean;
}

/** The instances of the service. */
export interface Service {
  /** The name of the service. */
  readonly name: string;
  /** The instances that match the filters. */
  readonly instances: ReadonlyArray<ServiceInstance>;
  /** With `detail`: the last 50, newest first. */
  readonly events?: ReadonlyArray<{
    /** The time of the change. */
    readonly time: string;
    /** The ID of the instance. */
    readonly instance: string;
    /** The status before. */
    readonly from: "passing" | "warning" | "critical" | "maintenance";
    /** The status after. */
    readonly to: "passing" | "warning" | "critical" | "maintenance";
    /** The first line of the check's output. */
    readonly output: string;
  }>;
}

/** The instances of the service, and their checks. */
export interface ServiceHealth {
  /** The name of the service. */
  readonly name: string;
  /** The instances that match the filters. */
  readonly instances: ReadonlyArray<ServiceInstance>;
  /** The checks of these instances. */
  readonly checks: ReadonlyArray<Check>;
}

/** May register a service. */
export interface ServiceIdentity {
  /** The service. */
  readonly name: string;
  /** Where it counts; empty: everywhere. */
  readonly datacenters: ReadonlyArray<string>;
}

/** An instance of a service. */
export interface ServiceInstance {
  /** The ID of the instance. */
  readonly id: string;
  /** Its host name or IP address. */
  readonly address: string;
  /** Its port. */
  readonly port: number;
  /** Its tags. */
  readonly tags: ReadonlyArray<string>;
  /** Its metadata. */
  readonly meta: Readonly<Record<string, string>>;
  /** Its weight for load balancing. */
  readonly weight: number;
  /** It is critical after this duration without a heartbeat; null: it needs none. */
  readonly ttl: string | null;
  /** The worst status of its checks; `maintenance` only with `detail`, otherwise `critical`. */
  readonly status: "passing" | "warning" | "critical" | "maintenance";
  /** Its health checks. */
  readonly checks: ReadonlyArray<Check>;
  /** The index of its first registration. */
  readonly create_index: number;
  /** The index of its last change; use it as `cas`. */
  readonly modify_index: number;
  /** With `detail`: since when it has this status; null: not known. */
  readonly since?: string | null;
  /** The last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one. */
  readonly day?: Timeline;
  /** With `detail` or `id`: the node that it is registered on. */
  readonly machine?: string;
  /** With `id`, at its own client agent: the servers have its state, and its checks have passed since its last registration. */
  readonly confirmed?: boolean;
  /** With `detail`: since when that node is unreachable; its checks keep their last result. */
  readonly node_unreachable_since?: string;
}

/** With `service`: the changes of keys that contain its name, then those of its team. */
export interface ServiceKeyChanges {
  /** In each group newest first, but the team's edits before its new keys. */
  readonly changes: ReadonlyArray<KeyChange>;
  /** False: some were left out because of a limit, or are no longer retained. */
  readonly is_complete: boolean;
}

/** The services. */
export interface ServiceList {
  /** Sorted by name. */
  readonly services: ReadonlyArray<ServiceSummary>;
}

/** A service with the number of its instances. */
export interface ServiceSummary {
  /** The name of the service. */
  readonly name: string;
  /** The number of instances. */
  readonly instances: number;
  /** The number of passing instances. */
  readonly passing: number;
  /** The tags of all instances. */
  readonly tags: ReadonlyArray<string>;
  /** With `detail`: the worst status of its instances. */
  readonly status?: "passing" | "warning" | "critical" | "maintenance";
  /** With `detail`: as `status`, but `critical` is `hurt` (degraded) or `down` (no usable instance). */
  readonly state?: "passing" | "warning" | "maintenance" | "hurt" | "down";
  /** With `detail`: since when it has this status; null: no change is known. */
  readonly since?: string | null;
  /** With `detail`: the first line of the worst check's output. */
  readonly output?: string;
  /** The last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one. */
  readonly day?: Timeline;
}

/** A session. */
export interface Session {
  /** The ID of the session. */
  readonly id: string;
  /** The name that the client gave it. */
  readonly name: string;
  /** The node that it is bound to, if Consul's API created it. */
  readonly node?: string;
  /** It expires unless renewed within this duration; null: never. */
  readonly ttl: string | null;
  /** What happens to its locked keys when it ends. */
  readonly behavior: "release" | "delete";
  /** How long its locks cannot be acquired after it ends. */
  readonly lock_delay: string;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The keys whose locks it holds, as far as the token may list or read them. */
  readonly keys: ReadonlyArray<string>;
}

/** The session was destroyed. */
export interface SessionDestroyed {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The ID of the session. */
  readonly id: string;
  /** The number of locks that it held. */
  readonly locks: number;
}

/** The sessions. */
export interface SessionList {
  /** All sessions. */
  readonly sessions: ReadonlyArray<Session>;
}

/** The key was written. */
export interface SetResult {
  /** The operation. */
  readonly op: "set";
  /** The key. */
  readonly key: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The auth methods of type oidc. */
export interface SignInMethods {
  /** Empty while ACLs are disabled. */
  readonly auth_methods: ReadonlyArray<{
    /** Its name. */
    readonly name: string;
    /** Its name for people; may be empty. */
    readonly display_name: string;
  }>;
}

/** The cluster misses no voter any more. */
export interface SizeAccepted {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The number of voters. */
  readonly voters: number;
}

/** The Raft snapshot. */
export interface SnapshotTaken {
  /** The ID of the snapshot. */
  readonly id: string;
  /** The last log index that it includes. */
  readonly index: number;
  /** The index of its state, for `at` and `revert`. */
  readonly state_index?: number;
  /** The Raft term. */
  readonly term: number;
  /** Its size. */
  readonly size_bytes: number;
  /** How long it took; 0: the previous snapshot was up to date. */
  readonly duration_ms: number;
}

/** The size of the state. */
export interface StateCounts {
  /** The number of keys. */
  readonly keys: number;
  /** The number of service instances. */
  readonly services: number;
  /** The number of ACL tokens. */
  readonly tokens: number;
  /** The number of ACL policies. */
  readonly policies: number;
  /** The number of sessions. */
  readonly sessions: number;
}

/** A policy from a template. */
export interface TemplatedPolicy {
  /** The name of the template. */
  readonly template: string;
  /** The service, node or key prefix; empty if the template takes none. */
  readonly name: string;
  /** Where it counts; empty: everywhere. */
  readonly datacenters: ReadonlyArray<string>;
}

/** The templates. */
export interface TemplatedPolicyList {
  /** The templates. */
  readonly templated_policies: ReadonlyArray<{
    /** Its name. */
    readonly template: string;
    /** What it allows. */
    readonly description: string;
    /** It needs the name of a service, node or key prefix. */
    readonly takes_name: boolean;
    /** Its rules in Consul's format. */
    readonly rules: string;
  }>;
}

/** The last 24 hours as intervals `[state, from, to]`, oldest first, in ms since 1970; `to` is null for the current one. */
export type Timeline = ReadonlyArray<ReadonlyArray<string | number | null>>;

/** An ACL token, without its secret. */
export interface Token {
  /** The public ID of the token. */
  readonly accessor_id: string;
  /** Its description. */
  readonly description: string;
  /** The names of its policies. */
  readonly policies: ReadonlyArray<string>;
  /** Its service identities. */
  readonly service_identities: ReadonlyArray<ServiceIdentity>;
  /** Its node identities. */
  readonly node_identities: ReadonlyArray<NodeIdentity>;
  /** Its templated policies. */
  readonly templated_policies: ReadonlyArray<TemplatedPolicy>;
  /** The names of its roles. */
  readonly roles: ReadonlyArray<string>;
  /** The auth method of its login; null: no login created it. */
  readonly auth_method: string | null;
  /** The person or workload that logged in. */
  readonly subject: string | null;
  /** The client agent that forwarded the login; the token is deleted with that node. */
  readonly node: string | null;
  /** The time of the login. */
  readonly created_at: string | null;
  /** When it expires; null: never. */
  readonly expires_at: string | null;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
}

/** The token was updated or deleted. */
export interface TokenChanged {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The public ID of the token. */
  readonly accessor_id: string;
  /** The index of this write. */
  readonly modify_index: number;
}

/** The new token. */
export interface TokenCreated {
  /** The public ID of the token. */
  readonly accessor_id: string;
  /** Its description. */
  readonly description: string;
  /** The names of its policies. */
  readonly policies: ReadonlyArray<string>;
  /** Its service identities. */
  readonly service_identities: ReadonlyArray<ServiceIdentity>;
  /** Its node identities. */
  readonly node_identities: ReadonlyArray<NodeIdentity>;
  /** Its templated policies. */
  readonly templated_policies: ReadonlyArray<TemplatedPolicy>;
  /** The names of its roles. */
  readonly roles: ReadonlyArray<string>;
  /** The auth method of its login; null: no login created it. */
  readonly auth_method: string | null;
  /** The person or workload that logged in. */
  readonly subject: string | null;
  /** The client agent that forwarded the login; the token is deleted with that node. */
  readonly node: string | null;
  /** The time of the login. */
  readonly created_at: string | null;
  /** When it expires; null: never. */
  readonly expires_at: string | null;
  /** The index of the write that created it. */
  readonly create_index: number;
  /** The index of its last change. */
  readonly modify_index: number;
  /** The secret; no later response contains it. */
  readonly secret: string;
}

/** The tokens. */
export interface TokenList {
  /** The tokens that match, by accessor ID. */
  readonly tokens: ReadonlyArray<Token>;
  /** Their number, without `limit`. */
  readonly total: number;
}

/** With `dry_run`: nothing was written. */
export interface TransactionPreview {
  /** In the order of the operations. */
  readonly results: ReadonlyArray<{
    /** The operation. */
    readonly op: "set" | "delete";
    /** The key. */
    readonly key: string;
    /** What would happen to the key. */
    readonly effect: "created" | "changed" | "unchanged" | "deleted";
    /** A session holds the key's lock. */
    readonly locked?: boolean;
    /** It would disturb a semaphore, or set back the last run of a job. */
    readonly record?: "locked" | "lock_record";
    /** The key is attached to an etcd lease. */
    readonly leased?: boolean;
  }>;
}

/** All operations were applied. */
export interface TransactionResult {
  /** The index of the transaction. */
  readonly modify_index: number;
  /** In the order of the operations. */
  readonly results: ReadonlyArray<SetResult | DeleteResult | GetResult | CheckIndexResult>;
}

/** The cluster version was raised, or is the highest already. */
export interface UpgradeFinalized {
  /** A summary for operators; the wording may change. */
  readonly message: string;
  /** The cluster version. */
  readonly cluster_version: number;
}

/** The versions. */
export interface UpgradeStatus {
  /** The cluster version. */
  readonly cluster_version: number;
  /** The version that finalizing would set; null: no higher one is supported by all. */
  readonly next_version: number | null;
  /** A line for each server that supports less than others do. */
  readonly behind: ReadonlyArray<string>;
  /** All members. */
  readonly members: ReadonlyArray<{
    /** The node ID. */
    readonly id: string;
    /** The node name, by default the host name. */
    readonly name?: string;
    /** The release that it runs. */
    readonly version: string;
    /** It counts towards the quorum. */
    readonly voter: boolean;
    /** The cluster versions that it supports. */
    readonly cluster_versions: {
      /** The lowest. */
      readonly min: number;
      /** The highest. */
      readonly max: number;
    };
  }>;
}

/** A server-sent event, by its lines; `data` is JSON on one line. */
export type WatchEvent = PutEvent | DeleteEvent | ResetEvent | EndEvent;

/** The JSON body of each route's success. */
export interface Responses {
  readonly "GET /kv/{key}": KeyEntry | KeyVersions;
  readonly "PUT /kv/{key}": KeyWritten | LockWritten | KeyReverted;
  readonly "DELETE /kv/{key}": KeyDeleted | PrefixDeleted | HistoryErased;
  readonly "GET /kv/txn": KeyEntry | KeyVersions;
  readonly "PUT /kv/txn": KeyWritten | LockWritten | KeyReverted;
  readonly "DELETE /kv/txn": KeyDeleted | PrefixDeleted | HistoryErased;
  readonly "GET /kv": KeyEntry | KeyVersions;
  readonly "PUT /kv": KeyWritten | LockWritten | KeyReverted;
  readonly "DELETE /kv": KeyDeleted | PrefixDeleted | HistoryErased;
  readonly "GET /kv/": KeyPage | KeyNamePage | KeyPreviewPage | KeyTreeLevel | KeySizes | KeySearch;
  readonly "PUT /kv/": PrefixReverted;
  readonly "DELETE /kv/": PrefixDeleted | HistoryErased;
  readonly "POST /kv/txn": TransactionResult | TransactionPreview;
  readonly "GET /changes": RecentChanges | ChangePage | KeyDifferences | CatalogDifferences | BriefKeyDifferences | ServiceKeyChanges | Outages | ChangeCounts;
  readonly "PUT /register": Registered;
  readonly "DELETE /deregister/{name}": Deregistered;
  readonly "PUT /heartbeat/{name}": HeartbeatReceived;
  readonly "GET /services/": ServiceList;
  readonly "GET /services/{name}": Service;
  readonly "PUT /services/{name}/maintenance": MaintenanceSet;
  readonly "GET /health/service/{name}": ServiceHealth;
  readonly "GET /health/checks": CheckList;
  readonly "PUT /health/check/{id}": CheckUpdated;
  readonly "GET /sessions": SessionList;
  readonly "POST /sessions": Session;
  readonly "GET /sessions/{id}": Session;
  readonly "DELETE /sessions/{id}": SessionDestroyed;
  readonly "PUT /sessions/{id}/renew": Session;
  readonly "GET /health": Health;
  readonly "GET /health/live": Liveness;
  readonly "GET /health/ready": Readiness;
  readonly "GET /cluster/status": ClusterStatus;
  readonly "GET /cluster/leader": CurrentLeader;
  readonly "GET /cluster/peers": PeerList;
  readonly "GET /cluster/config": RaftConfiguration;
  readonly "POST /cluster/snapshot": SnapshotTaken;
  readonly "GET /find": InstanceSearch;
  readonly "GET /cluster/attention": Attention;
  readonly "GET /security": SecurityReport;
  readonly "GET /cluster/servers": ServerOverview;
  readonly "GET /cluster/backups": BackupList;
  readonly "GET /cluster/times": IndexTimes;
  readonly "GET /cluster/usage": ClusterUsage;
  readonly "DELETE /cluster/leave/{id}": MemberRemoved;
  readonly "POST /cluster/promote/{id}": MemberChanged;
  readonly "POST /cluster/demote/{id}": MemberChanged;
  readonly "POST /cluster/accept-size": SizeAccepted;
  readonly "POST /cluster/transfer": LeadershipTransferred;
  readonly "GET /machines": MachineList;
  readonly "GET /machines/{name}": Machine;
  readonly "DELETE /machines/{name}": MachineRemoved;
  readonly "POST /cluster/join": MemberJoined;
  readonly "POST /leave": MemberRemoved;
  readonly "GET /cluster/health": ClusterHealth;
  readonly "GET /cluster/autopilot": AutopilotConfiguration;
  readonly "PUT /cluster/autopilot": AutopilotStored;
  readonly "GET /cluster/autopilot/state": AutopilotState;
  readonly "GET /cluster/upgrade": UpgradeStatus;
  readonly "POST /cluster/upgrade/finalize": UpgradeFinalized;
  readonly "POST /cluster/advance-index": IndexAdvanced;
  readonly "POST /snapshot/saved": BackupRecorded;
  readonly "PUT /snapshot": Restored | RestorePreview;
  readonly "POST /backup/skip-restore": RestoreSkipped;
  readonly "GET /backup/status": BackupStatus;
  readonly "GET /datacenters": DatacenterList;
  readonly "POST /datacenters/{name}/invitation": {
    /** The other datacenter's name, in lower case. */
    readonly name: string;
    /** A secret, which works once. */
    readonly invitation: string;
    /** The end of its validity. */
    readonly expires_at: string;
    /** What may keep the link from working, or makes it insecure. */
    readonly warnings: ReadonlyArray<string>;
  };
  readonly "POST /datacenters": {
    /** A summary for operators; the wording may change. */
    readonly message: string;
    /** The other datacenter's name, in lower case. */
    readonly name: string;
    /** What may keep the link from working, or makes it insecure. */
    readonly warnings: ReadonlyArray<string>;
  };
  readonly "DELETE /datacenters/{name}": {
    /** A summary for operators; the wording may change. */
    readonly message: string;
    /** The other datacenter's name, in lower case. */
    readonly name: string;
    /** The prepared queries that lose a failover target. */
    readonly warnings: ReadonlyArray<string>;
  };
  readonly "POST /acl/bootstrap": BootstrapToken;
  readonly "GET /acl/tokens": TokenList;
  readonly "POST /acl/tokens": TokenCreated;
  readonly "GET /acl/tokens/self": Token | AnonymousToken;
  readonly "GET /acl/tokens/{id}": Token;
  readonly "PUT /acl/tokens/{id}": TokenChanged;
  readonly "DELETE /acl/tokens/{id}": TokenChanged;
  readonly "GET /acl/policies": PolicyList;
  readonly "GET /acl/policies/{name}": Policy;
  readonly "PUT /acl/policies/{name}": PolicyChanged;
  readonly "DELETE /acl/policies/{name}": PolicyChanged;
  readonly "GET /acl/roles": RoleList;
  readonly "GET /acl/roles/{name}": Role;
  readonly "PUT /acl/roles/{name}": RoleChanged;
  readonly "DELETE /acl/roles/{name}": RoleChanged;
  readonly "GET /acl/templated-policies": TemplatedPolicyList;
  readonly "GET /acl/auth-methods": AuthMethodList;
  readonly "GET /acl/auth-methods/{name}": AuthMethod;
  readonly "PUT /acl/auth-methods/{name}": AuthMethodStored;
  readonly "DELETE /acl/auth-methods/{name}": AuthMethodDeleted;
  readonly "GET /acl/binding-rules": BindingRuleList;
  readonly "POST /acl/binding-rules": BindingRule;
  readonly "GET /acl/binding-rules/{id}": BindingRule;
  readonly "PUT /acl/binding-rules/{id}": BindingRule;
  readonly "DELETE /acl/binding-rules/{id}": BindingRuleDeleted;
  readonly "POST /acl/login": TokenCreated;
  readonly "POST /acl/login/dry-run": LoginDryRun;
  readonly "POST /acl/logout": LoggedOut;
  readonly "GET /acl/oidc/methods": SignInMethods;
  readonly "POST /acl/oidc/auth-url": AuthUrl;
  readonly "POST /acl/oidc/callback": TokenCreated;
  readonly "POST /acl/oidc/device": DeviceAuthorization;
  readonly "POST /acl/oidc/device/token": TokenCreated | DevicePending;
  readonly "GET /acl/explain": Explanation;
  readonly "GET /acl/may": Permissions;
  readonly "POST /acl/preview": PolicyPreview;
  readonly "GET /debug": DebugReport;
}

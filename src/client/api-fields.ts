// Generated from src/api/native/schemas by `bun scripts/docs.ts`: do not edit.

export const ERROR_CODES: readonly string[] = ["not_leader", "bad_request", "invalid_key", "invalid_json", "unauthenticated", "permission_denied", "not_found", "method_not_allowed", "cas_conflict", "lock_held", "conflict", "would_lose_quorum", "forgotten", "too_large", "unsupported_media_type", "rate_limited", "internal", "no_leader", "overloaded", "shutting_down", "disk_full", "state_full", "untrusted_node", "stale", "restore_pending", "provider_unavailable", "datacenter_unavailable", "timeout", "outcome_unknown"];

/** By the first segment of a path: fields of which each successful response has at least one. */
export const IDENTIFYING_FIELDS: Readonly<Record<string, readonly string[]>> = {
  "kv": ["key", "entries", "keys", "modify_index", "deleted", "results", "rows"],
  "changes": ["changes", "differences", "counts", "outages"],
  "register": ["id"],
  "deregister": ["name"],
  "heartbeat": ["id"],
  "services": ["services", "instances", "name"],
  "find": ["instances"],
  "health": ["checks", "instances", "id"],
  "sessions": ["sessions", "id"],
  "cluster": ["id", "node_id", "voters", "peers", "servers", "verdict", "backups", "times", "members", "cluster_version", "min_quorum", "modify_index", "applications"],
  "leave": ["node_id"],
  "machines": ["machines", "name"],
  "snapshot": ["modify_index", "index"],
  "backup": ["shipped_at", "modify_index"],
  "acl": ["accessor_id", "tokens", "policies", "name", "enabled", "keys", "roles", "templated_policies", "auth_methods", "binding_rules", "id", "allowed", "auth_url", "device_code"],
  "security": ["findings"],
  "debug": ["runtime"],
  "datacenters": ["datacenter", "name"],
};

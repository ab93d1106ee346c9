import type { ErrorCode } from "./api-types.ts";
import { parseObject } from "./reply.ts";

/** By the first segment of a path: fields of which each successful response has at least one. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  kv: ["key", "entries", "keys", "modify_index", "deleted", "results", "rows"],
  changes: ["changes", "differences", "counts", "outages"],
  register: ["id"],
  deregister: ["name"],
  heartbeat: ["id"],
  services: ["services", "instances", "name"],
  find: ["instances"],
  health: ["checks", "instances", "id"],
  sessions: ["sessions", "id"],
  cluster: [
    "id",
    "node_id",
    "voters",
    "peers",
    "servers",
    "verdict",
    "backups",
    "times",
    "members",
    "cluster_version",
    "min_quorum",
    "modify_index",
  ],
  leave: ["node_id"],
  machines: ["machines", "name"],
  snapshot: ["modify_index", "index"],
  backup: ["shipped_at", "modify_index"],
  acl: [
    "accessor_id",
    "tokens",
    "policies",
    "name",
    "enabled",
    "keys",
    "roles",
    "templated_policies",
    "auth_methods",
    "binding_rules",
    "id",
    "allowed",
    "auth_url",
    "device_code",
  ],
  security: ["findings"],
  debug: ["runtime"],
};

const ERROR_CODES: Readonly<Record<ErrorCode, true>> = {
  not_leader: true,
  bad_request: true,
  invalid_key: true,
  invalid_json: true,
  unauthenticated: true,
  permission_denied: true,
  not_found: true,
  method_not_allowed: true,
  cas_conflict: true,
  lock_held: true,
  conflict: true,
  would_lose_quorum: true,
  forgotten: true,
  too_large: true,
  unsupported_media_type: true,
  rate_limited: true,
  internal: true,
  no_leader: true,
  overloaded: true,
  shutting_down: true,
  disk_full: true,
  state_full: true,
  untrusted_node: true,
  stale: true,
  restore_pending: true,
  provider_unavailable: true,
  timeout: true,
  outcome_unknown: true,
};

/**
 * Whether the body of a response to `path` has the form of the native API. That is all that shows an agent behind a proxy
 * that removes its headers, or a mock of one. The notices of gateways, such as `{"status": "maintenance"}`, do not have it.
 */
export function hasAgentBody(isOk: boolean, path: string, bytes: Uint8Array): boolean {
  const body = parseObject(new TextDecoder().decode(bytes)) ?? {};
  const { error, message, status } = body;
  if (!isOk) return typeof message === "string" && typeof error === "string" && Object.hasOwn(ERROR_CODES, error);
  if (path === `/health/${String(status)}`) return true;
  return FIELDS[path.split(/[/?]/)[1] ?? ""]?.some((field) => field in body) === true;
}

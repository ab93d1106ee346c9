import { STATUS_OF, type ErrorCode } from "../../src/app/index.ts";
import { code, table } from "./markdown.ts";

const MEANINGS: Readonly<Record<string, string | undefined>> = {
  not_leader: "A follower with `follower_writes: redirect`. Repeat the request at `Location`; `leader` describes the leader.",
  bad_request: "A parameter, header or field is unknown or invalid. `field` names it.",
  invalid_key: "The key is empty or too long, or has a NUL or a byte that is not UTF-8 without its escape.",
  invalid_json: "The body is not valid JSON.",
  unauthenticated: "The token is missing, unknown or expired.",
  permission_denied: "The token lacks a permission, which the message names.",
  not_found: "The key, service, session, token or route does not exist.",
  method_not_allowed: "The route does not support this method.",
  cas_conflict: "A compare-and-set failed. `modify_index` is the current index, or 0 if the key does not exist.",
  lock_held: "Another session (`session`) holds the lock, or its lock delay lasts for another `retry_after_ms`.",
  conflict:
    "The request conflicts with the state: a transaction failed (`errors`), an idempotency key was reused, or the feature needs a higher cluster version.",
  would_lose_quorum: "The membership change would leave the cluster without a quorum.",
  forgotten: "The history does not cover the requested point in time, or the value was erased.",
  too_large: "The request exceeds a [limit](limits.md#limits).",
  unsupported_media_type: "The route does not accept this `Content-Type` or `Content-Encoding`.",
  rate_limited: "The client address exceeded `http.rate_limit` or `limits.max_watchers_per_address`, or a limit of logins.",
  internal: "A bug in Konsul. Search the agent's log for the `request_id`.",
  no_leader: "An election is in progress, there is no quorum, or the agent cannot reach the leader. A write waits up to 2 s for a new leader first. Retry.",
  overloaded: "Too many writes or blocking queries are pending. Retry with backoff.",
  shutting_down: "The agent is stopping. Use another one.",
  disk_full: "No majority of the voters has `limits.disk_reserve_bytes` of free disk space. [Free space on their disks](recovery.md#full-disk).",
  state_full: "The state exceeds `limits.max_state_bytes`. Delete keys, or give all servers the [memory](memory.md) for a higher limit.",
  untrusted_node: "The server's storage lost or corrupted data, or the server was removed. Use another one.",
  stale: "The agent's state is older than `?max_stale` or `acl.max_stale` allows, or the server is behind and cannot forward to the leader. Use another agent.",
  restore_pending: "A new cluster with `backup.restore_on_bootstrap` waits for its backup. The message says why.",
  provider_unavailable: "A login could not be verified, because the identity provider is unreachable or responds wrongly. Retry.",
  datacenter_unavailable: "The linked datacenter that `dc` names did not respond, and nothing was done. Retry.",
  timeout: "The agent did not complete the request in time. Retry, or use another one.",
  outcome_unknown: "The write may or may not have been applied. See [Retries](#retries).",
} satisfies Record<ErrorCode, string>;

/** All error codes of the native API. */
export function errorsReference(): string {
  const rows = Object.entries(STATUS_OF).map(([name, status]) => {
    const meaning = MEANINGS[name];
    if (meaning === undefined) throw new Error(`Add ${name}: "…" to MEANINGS in scripts/docs/errors.ts`);
    return [String(status), code(name), meaning];
  });
  return table(["Status", "Code", "Meaning"], rows);
}

import { authored, CHANGE_TIME, flag, list, map, nullable, number, object, or, text, type Decoder } from "./decode.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, withQuery } from "./request.ts";

/** A status message of the server. In `text`, `{since}` is a placeholder for the time. */
const MESSAGE = { level: text, title: text, text, since: nullable(text) };

const VERDICT = object({ ...MESSAGE, short: text, names: or(list(text), []) });
export type Verdict = ReturnType<typeof VERDICT>;

/** A change of a key, summarised by the first line that differs. */
const KEY_CHANGE_FIELDS = {
  key: text,
  /** The log index at which it happened. */
  index: number,
  ...CHANGE_TIME,
  was: or(nullable(text), null),
  now: or(nullable(text), null),
  lines: or(number, 1),
  erased: or(flag, false),
  dropped: or(flag, false),
  binary: or(flag, false),
  by: or(nullable(text), null),
};
export const KEY_CHANGE = authored(KEY_CHANGE_FIELDS);
export type KeyChange = ReturnType<typeof KEY_CHANGE>;

/** A change of a key around an outage. */
export const RECENT_CHANGE = authored({
  ...KEY_CHANGE_FIELDS,
  /** An affected service whose name is in the key. Empty: none. */
  service: text,
  /** Lines that begin with `-` or `+`. Undefined: `was` and `now` are the whole values. */
  diff: or(list(text), undefined),
  diff_omitted: or(number, 0),
  /** The key has not changed since. */
  is_latest: or(flag, true),
  /** A likely cause. */
  is_suspect: or(flag, undefined),
});
export type RecentChange = ReturnType<typeof RECENT_CHANGE>;

/** The changes in the 30 minutes before a failure. Undefined: they are unknown. */
const BEFORE = { before: or(list(RECENT_CHANGE), undefined), changes_truncated: or(flag, false) };

/** An output is the last result of a node that has been unreachable since this time. Null: it is current. */
export const STALE_SINCE = or(nullable(text), null);

const ITEM = object({
  ...MESSAGE,
  kind: text,
  subject: object({ server: or(text, ""), service: or(text, ""), machine: or(text, ""), datacenter: or(text, "") }),
  command: nullable(text),
  /** `down`, `hurt` (degraded) or `warning`. Empty: it is not about a failing service. */
  state: or(text, ""),
  /** An incident already reports it. */
  in_incident: or(flag, undefined),
  quorum_at_risk: or(flag, false),
  stale_since: STALE_SINCE,
  ...BEFORE,
});
export type AttentionItem = ReturnType<typeof ITEM>;

const SERVICE = object({ name: text, passing: number, instances: number });
const INCIDENT = object({
  since: nullable(text),
  cause: object({
    kind: text,
    name: text,
    service: or(text, ""),
    instance: or(text, ""),
    machine: or(text, ""),
    status: or(text, ""),
    since: or(nullable(text), null),
    output: or(text, ""),
  }),
  down: list(SERVICE),
  hurt: list(SERVICE),
  all: number,
  ...BEFORE,
});
export type Incident = ReturnType<typeof INCIDENT>;

const BACKUP_STATUS = object({
  state: text,
  url: nullable(text),
  read_only: or(flag, false),
  waiting_for: nullable(text),
  index: nullable(number),
  shipped_at: nullable(text),
  state_index: or(nullable(number), null),
  snapshot_at: nullable(text),
  checked_at: nullable(text),
  proven_at: or(nullable(text), null),
  partial: or(flag, false),
});
export type BackupStatus = ReturnType<typeof BACKUP_STATUS>;

const ATTENTION = object({
  cluster: text,
  server: text,
  now: text,
  /** Changes when the state is that of another cluster, or was restored. */
  lineage: or(text, ""),
  /** The resources of which the token may read at least a part; undefined: all. */
  open: or(list(text), undefined),
  /** Those of which it may read only a part. */
  limited: or(list(text), []),
  verdict: VERDICT,
  items: list(ITEM),
  incidents: or(list(INCIDENT), []),
  /** Undefined: the token lacks `cluster:read`. */
  backup: or(BACKUP_STATUS, undefined),
  datacenters: or(list(object({ name: text, state: text })), []),
  /** The number of services in each state. `items` may list fewer. */
  counts: or(object({ down: number, hurt: number }), undefined),
  /** The log index of the last change of each kind, as this server has applied it. */
  changed: map(number),
});
export type Attention = ReturnType<typeof ATTENTION>;

export async function readAttention(timeoutMs: number): Promise<Attention> {
  return requestJson("/cluster/attention", ATTENTION, { timeoutMs });
}

/** `[kind, from, to]` in Unix milliseconds; `to` is null while it lasts. */
export type Interval = readonly [kind: string, from: number, to: number | null];

const interval: Decoder<Interval> = (value, at) => {
  const parts = Array.isArray(value) ? value : [];
  return [text(parts[0], at), number(parts[1], at), nullable(number)(parts[2], at)];
};
export const DAY: Decoder<readonly Interval[]> = or(list(interval), []);

const SERVERS = object({
  servers: list(
    object({
      id: text,
      /** By default the host name. */
      name: or(text, ""),
      /** The peer address. */
      address: or(text, ""),
      http_address: text,
      voter: or(flag, true),
      zone: nullable(text),
      version: text,
      state: text,
      lag_entries: nullable(number),
      stalled: or(nullable(text), null),
      disk_free_bytes: nullable(number),
      day: DAY,
    }),
  ),
  facts: object({
    state_bytes: nullable(number),
    state_bytes_max: nullable(number),
    last_backup: nullable(text),
    keys: or(nullable(number), null),
    history_since: or(nullable(text), null),
    history_bytes: or(nullable(number), null),
  }),
});
export type Servers = ReturnType<typeof SERVERS>;
export type Server = Servers["servers"][number];

export async function readServers(signal: AbortSignal): Promise<Servers> {
  return requestJson(withQuery("/cluster/servers", maxAge()), SERVERS, { signal });
}

const pair: Decoder<readonly [index: number, ms: number]> = (value, at) => {
  const parts = Array.isArray(value) ? value : [];
  return [number(parts[0], at), number(parts[1], at)];
};
const TIMES = object({ times: list(pair) });

/** Pairs of log index and time, ascending. */
export async function readTimes(after: number): Promise<readonly (readonly [index: number, ms: number])[]> {
  return (await requestJson(withQuery("/cluster/times", { after }), TIMES)).times;
}

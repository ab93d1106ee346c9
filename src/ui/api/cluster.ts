import { CHANGE_TIME, flag, list, map, nullable, number, object, or, text, type Decoder } from "./decode.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, withQuery } from "./request.ts";

/** The level, a sentence, and an explanation in which `{since}` stands for the time. */
const SAYING = { level: text, title: text, text, since: nullable(text) };

const VERDICT = object({ ...SAYING, short: text, names: or(list(text), []) });
export type Verdict = ReturnType<typeof VERDICT>;

/** A change of a key, by its first line that differs. */
export const KEY_CHANGE = object({
  key: text,
  /** The log index at which it happened. */
  index: number,
  ...CHANGE_TIME,
  was: or(nullable(text), null),
  now: or(nullable(text), null),
  lines: or(number, 1),
  erased: or(flag, false),
  binary: or(flag, false),
  by_name: or(text, ""),
  by: or(nullable(text), null),
});
export type KeyChange = ReturnType<typeof KEY_CHANGE>;

/** Changes right before a failure. `service`: its name is in the key. */
const BEFORE = or(
  list((value, at) => ({ ...KEY_CHANGE(value, at), ...object({ service: text })(value, at) })),
  undefined,
);
export type EarlierChanges = ReturnType<typeof BEFORE>;

const ITEM = object({
  ...SAYING,
  kind: text,
  subject: object({ server: or(text, ""), service: or(text, "") }),
  ends: nullable(text),
  command: nullable(text),
  /** `down`, `hurt` or `warning`; empty: it is no service. */
  state: or(text, ""),
  before: BEFORE,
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
  before: BEFORE,
});
export type Incident = ReturnType<typeof INCIDENT>;

const ATTENTION = object({
  cluster: text,
  server: text,
  now: text,
  /** Another one: the state is that of another cluster, or of an earlier time. */
  lineage: or(text, ""),
  /** The kinds of which the token may know something; undefined: all. */
  open: or(list(text), undefined),
  verdict: VERDICT,
  items: list(ITEM),
  incidents: or(list(INCIDENT), []),
  /** The log index of the last change of each kind, as this server has applied it. */
  changed: map(number),
});
export type Attention = ReturnType<typeof ATTENTION>;

export async function readAttention(): Promise<Attention> {
  return requestJson("/cluster/attention", ATTENTION, { timeoutMs: 3000 });
}

/** `[kind, from, to]` in milliseconds since 1970; without an end it goes on. */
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
      /** Of the port for other servers. */
      address: or(text, ""),
      http_address: text,
      voter: or(flag, true),
      zone: nullable(text),
      version: text,
      state: text,
      lag_entries: nullable(number),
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

/** When the log was at which index, ascending. */
export async function readTimes(after: number): Promise<readonly (readonly [index: number, ms: number])[]> {
  return (await requestJson(withQuery("/cluster/times", { after }), TIMES)).times;
}

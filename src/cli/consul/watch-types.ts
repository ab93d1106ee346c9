import { isObject, messageOf, truthOf } from "../../base/index.ts";
import {
  CommandFailed,
  keyPath,
  NO_INHERITANCE,
  spawnCommand,
  UsageError,
  type ConsulResponse,
  type SpawnOptions,
} from "../index.ts";
import { string, strings, type Flags } from "./declaration.ts";
import { normalizeKey } from "./key.ts";
import type { Args } from "./args.ts";

/** The parameters of a watch: flags of `consul watch`, and fields of `watches`. */
export const WATCH_FLAGS: Flags = {
  type: string("key, keyprefix, services, nodes, service, checks or event"),
  key: string("for key: its name"),
  prefix: string("for keyprefix"),
  service: string("for service and checks: the name of the service"),
  tag: strings("for service: a tag that it has"),
  passingonly: string("for service: true omits instances that are not passing"),
  state: string("for checks: passing, warning, critical or any"),
  name: string("for event: its name"),
  filter: string("a filter expression"),
};

type Query = Readonly<Record<string, string | readonly string[]>>;

/** The query of a watch type, and how its result is presented. */
export interface Watch {
  readonly path: string;
  readonly query?: Query;
  readonly shape?: (value: unknown, before: unknown) => unknown;
}

type WatchBuilder = (args: Args) => Watch;

const TYPES: ReadonlyMap<string, WatchBuilder> = new Map<string, WatchBuilder>([
  ["key", (args) => ({ path: keyPath(normalizeKey(needed(args, "key"))), shape: (value) => exact(value)[0] ?? null })],
  [
    "keyprefix",
    (args) => ({
      path: keyPath(normalizeKey(needed(args, "prefix"))),
      query: { recurse: "" },
      shape: (value) => (value === undefined ? null : exact(value)),
    }),
  ],
  ["services", (args) => ({ path: "catalog/services", query: filterOf(args) })],
  ["nodes", (args) => ({ path: "catalog/nodes", query: filterOf(args) })],
  ["service", ofService],
  ["checks", ofChecks],
  ["event", (args) => ({ path: "event/list", query: given(args, "name"), shape: newEvents })],
]);

function needed(args: Args, flag: string): string {
  const value = args.one(flag) ?? "";
  if (value === "") throw new UsageError(`Must specify a single ${flag} to watch: -${flag}`);
  return value;
}

function given(args: Args, flag: string): Readonly<Record<string, string>> {
  const value = args.one(flag) ?? "";
  return value === "" ? {} : { [flag]: value };
}

const filterOf = (args: Args): Readonly<Record<string, string>> => given(args, "filter");

function ofService(args: Args): Watch {
  const passing = truthOf(args.one("passingonly") ?? "false");
  if (passing === undefined) throw new UsageError("-passingonly must be true or false");
  const tag = args.all("tag");
  return {
    path: `health/service/${encodeURIComponent(needed(args, "service"))}`,
    query: { ...filterOf(args), tag, ...(passing ? { passing: "" } : {}) },
  };
}

const STATES = ["any", "passing", "warning", "critical"];

function ofChecks(args: Args): Watch {
  const { service } = given(args, "service");
  const { state } = given(args, "state");
  if (service !== undefined && state !== undefined) throw new UsageError("Cannot specify service and state");
  if (state !== undefined && !STATES.includes(state)) throw new UsageError(`Unsupported state: ${state}`);
  return {
    path: service === undefined ? `health/state/${state ?? "any"}` : `health/checks/${encodeURIComponent(service)}`,
    query: filterOf(args),
  };
}

/** Keeps `Flags` exact, which may exceed JavaScript's safe integers. */
function exact(value: unknown): readonly unknown[] {
  return rowsOf(value).map((pair) => ({
    ...pair,
    Flags: JSON.rawJSON(String(pair["Flags"])),
    Session: pair["Session"] ?? "",
  }));
}

function rowsOf(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(value) ? value.filter((row) => isObject(row)) : [];
}

/** The events since the last one that was seen. */
function newEvents(value: unknown, before: unknown): unknown {
  const events = rowsOf(value);
  const last = rowsOf(before).at(-1)?.["ID"];
  return events.slice(events.findIndex(({ ID }) => ID === last) + 1);
}

/** @throws UsageError, also for a parameter of another watch type, which would otherwise be ignored */
export function watchOf(args: Args): Watch {
  const request = TYPES.get(args.one("type") ?? "");
  if (request === undefined) throw new UsageError(`Watch type must be specified: -type=${[...TYPES.keys()].join("|")}`);
  const watch = request(args);
  const others = args.unused.filter((name) => name in WATCH_FLAGS);
  if (others.length > 0) throw new UsageError(`Invalid parameters: ${others.join(", ")}`);
  return watch;
}

/** The input of a watch handler. */
export interface WatchUpdate {
  /** JSON. */
  readonly data: string;
  readonly index: string;
}

/** It may block, and is retried if it returns undefined. */
export type WatchRequest = (path: string, query: Query) => Promise<ConsulResponse | undefined>;

/** Yields the current data, then each change. */
export async function* watchUpdates(
  { path, query = {}, shape = (value: unknown) => value }: Watch,
  request: WatchRequest,
): AsyncGenerator<WatchUpdate> {
  let [index, seen, before]: [string | undefined, string | undefined, unknown] = [undefined, undefined, undefined];
  for (;;) {
    const response = await request(path, { ...query, ...(index === undefined ? {} : { index, wait: "60s" }) });
    if (response === undefined) continue;
    index = response.headers.get("x-consul-index") ?? "0";
    const old = response.headers.get("x-konsul-last-old-event");
    const data = JSON.stringify(shape(response.value, before ?? (old === null ? undefined : [{ ID: old }])));
    before = response.value;
    // After the first update, a list without new events is skipped.
    if (data === seen || (path === "event/list" && seen !== undefined && data === "[]")) continue;
    seen = data;
    yield { data, index };
  }
}

/** Runs a handler with the data on standard input, and returns its exit code. @throws CommandFailed */
export async function runHandler(
  line: readonly string[],
  { data, index }: WatchUpdate,
  options: Pick<SpawnOptions, "inheritance" | "signal"> = { inheritance: NO_INHERITANCE },
): Promise<number> {
  try {
    const child = spawnCommand(line, {
      ...options,
      variables: { CONSUL_INDEX: index },
      stdin: new Blob([`${data}\n`]),
    });
    return await child.exited;
  } catch (cause) {
    throw new CommandFailed(`Error executing handler: ${messageOf(cause)}`);
  }
}

import { isObject, messageOf, truthOf } from "../../base/index.ts";
import { CommandFailed, keyPath, UsageError, type ConsulResponse } from "../index.ts";
import { text, texts, type Flags } from "./declaration.ts";
import { keyNamed } from "./key.ts";
import type { Words } from "./words.ts";

/** The parameters of a watch: flags of `consul watch`, and fields of `watches`. */
export const WATCH_FLAGS: Flags = {
  type: text("key, keyprefix, services, nodes, service, checks or event"),
  key: text("for key: its name"),
  prefix: text("for keyprefix"),
  service: text("for service and checks: the name of the service"),
  tag: texts("for service: a tag that it has"),
  passingonly: text("for service: true omits instances that are not passing"),
  state: text("for checks: passing, warning, critical or any"),
  name: text("for event: its name"),
  filter: text("a filter expression"),
};

type Query = Readonly<Record<string, string | readonly string[]>>;

/** The query of a watch type, and how its result is presented. */
export interface Watch {
  readonly path: string;
  readonly query?: Query;
  readonly shape?: (value: unknown, before: unknown) => unknown;
}

type Ask = (words: Words) => Watch;

const TYPES: ReadonlyMap<string, Ask> = new Map<string, Ask>([
  ["key", (words) => ({ path: keyPath(keyNamed(needed(words, "key"))), shape: (value) => exact(value)[0] ?? null })],
  [
    "keyprefix",
    (words) => ({
      path: keyPath(keyNamed(needed(words, "prefix"))),
      query: { recurse: "" },
      shape: (value) => (value === undefined ? null : exact(value)),
    }),
  ],
  ["services", (words) => ({ path: "catalog/services", query: filterOf(words) })],
  ["nodes", (words) => ({ path: "catalog/nodes", query: filterOf(words) })],
  ["service", ofService],
  ["checks", ofChecks],
  ["event", (words) => ({ path: "event/list", query: given(words, "name"), shape: newEvents })],
]);

function needed(words: Words, flag: string): string {
  const value = words.one(flag) ?? "";
  if (value === "") throw new UsageError(`Must specify a single ${flag} to watch: -${flag}`);
  return value;
}

function given(words: Words, flag: string): Readonly<Record<string, string>> {
  const value = words.one(flag) ?? "";
  return value === "" ? {} : { [flag]: value };
}

const filterOf = (words: Words): Readonly<Record<string, string>> => given(words, "filter");

function ofService(words: Words): Watch {
  const passing = truthOf(words.one("passingonly") ?? "false");
  if (passing === undefined) throw new UsageError("-passingonly must be true or false");
  const tag = words.all("tag");
  return {
    path: `health/service/${encodeURIComponent(needed(words, "service"))}`,
    query: { ...filterOf(words), tag, ...(passing ? { passing: "" } : {}) },
  };
}

const STATES = ["any", "passing", "warning", "critical"];

function ofChecks(words: Words): Watch {
  const { service } = given(words, "service");
  const { state } = given(words, "state");
  if (service !== undefined && state !== undefined) throw new UsageError("Cannot specify service and state");
  if (state !== undefined && !STATES.includes(state)) throw new UsageError(`Unsupported state: ${state}`);
  return {
    path: service === undefined ? `health/state/${state ?? "any"}` : `health/checks/${encodeURIComponent(service)}`,
    query: filterOf(words),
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
export function watchOf(words: Words): Watch {
  const ask = TYPES.get(words.one("type") ?? "");
  if (ask === undefined) throw new UsageError(`Watch type must be specified: -type=${[...TYPES.keys()].join("|")}`);
  const watch = ask(words);
  const others = words.unasked.filter((name) => name in WATCH_FLAGS);
  if (others.length > 0) throw new UsageError(`Invalid parameters: ${others.join(", ")}`);
  return watch;
}

/** The input of a watch handler. */
export interface News {
  /** JSON. */
  readonly data: string;
  readonly index: string;
}

/** Yields the current data, then each change. `ask` may block, and is retried if it returns undefined. */
export async function* newsOf(
  { path, query = {}, shape = (value: unknown) => value }: Watch,
  ask: (path: string, query: Query) => Promise<ConsulResponse | undefined>,
): AsyncGenerator<News> {
  let [index, seen, before]: [string | undefined, string | undefined, unknown] = [undefined, undefined, undefined];
  for (;;) {
    const answer = await ask(path, { ...query, ...(index === undefined ? {} : { index, wait: "60s" }) });
    if (answer === undefined) continue;
    index = answer.headers.get("x-consul-index") ?? "0";
    const old = answer.headers.get("x-konsul-last-old-event");
    const data = JSON.stringify(shape(answer.value, before ?? (old === null ? undefined : [{ ID: old }])));
    before = answer.value;
    // After the first update, a list without new events is skipped.
    if (data === seen || (path === "event/list" && seen !== undefined && data === "[]")) continue;
    seen = data;
    yield { data, index };
  }
}

/** Runs a handler with the data on standard input, and returns its exit code. `end` aborts it. @throws CommandFailed */
export async function runHandler(line: readonly string[], { data, index }: News, end?: AbortSignal): Promise<number> {
  try {
    const child = Bun.spawn([...line], {
      env: { ...process.env, CONSUL_INDEX: index },
      stdio: [new Blob([`${data}\n`]), "inherit", "inherit"],
      ...(end === undefined ? {} : { signal: end }),
    });
    return await child.exited;
  } catch (cause) {
    throw new CommandFailed(`Error executing handler: ${messageOf(cause)}`);
  }
}

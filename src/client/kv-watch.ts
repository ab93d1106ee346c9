import { checkName, checkOptions, checkText } from "./arguments.ts";
import { distinct, follow, isAborted, type Reading } from "./blocking-query.ts";
import type { Context } from "./context.ts";
import { digestOf, toEntry, type Entry } from "./entry.ts";
import { followEvents, type EventQuery } from "./event-stream.ts";
import { followPrefix, prefixPath, readPrefix } from "./key-pages.ts";
import type { Change, ChangesOptions, KeyWatchOptions, PrefixWatchOptions, StateOrChange } from "./kv-types.ts";
import { asDeclared, bodyOf, withQuery, type Reply } from "./reply.ts";
import type { KeyEntry } from "./api-types.ts";

type Options = Partial<KeyWatchOptions & PrefixWatchOptions & ChangesOptions & { readonly withState: boolean }>;
type Start = "consistent" | "stale";

/** By blocking queries. Events would not do: nothing in their stream marks the end of a transaction. */
export function watchKeys(
  context: Context,
  options: Options,
): AsyncGenerator<Map<string, Entry> | Entry | undefined, void> {
  checkOptions(options, ["key", "prefix", "stale", "signal"]);
  const scope = scopeOf(options);
  const { transport, onError } = context;
  return context.watch(options.signal, async function* (signal) {
    const settings = { signal, onError, from: startOf(options) };
    if ("prefix" in scope) {
      for await (const entries of distinct(followPrefix(transport, scope.prefix, settings), digestOf))
        yield toMap(entries);
      return;
    }
    const states = follow(transport, { ...settings, path: withQuery("/kv", scope), read: readKey });
    for await (const [wire] of distinct(states, digestOf)) yield wire && toEntry(wire);
  });
}

export function watchChanges(context: Context, options: Options): AsyncGenerator<Change | StateOrChange, void> {
  checkOptions(options, ["key", "prefix", "after", "withState", "stale", "signal"]);
  const beginsWithState = options.withState === true && options.after === undefined;
  if (options.stale === true && !beginsWithState)
    throw new TypeError("stale needs withState, and does not go with after");
  const scope = scopeOf(options);
  const after = options.after === undefined ? undefined : checkName("after", options.after);
  return context.watch<Change | StateOrChange>(options.signal, (signal) =>
    options.withState === true
      ? statesAndChanges(context, { scope, after, signal }, startOf(options))
      : changes(context, { scope, after, signal }),
  );
}

async function* changes({ transport, onError }: Context, query: EventQuery): AsyncGenerator<Change> {
  for await (const { name, id, data } of followEvents(transport, { ...query, onError })) {
    const wire = asDeclared<KeyEntry>(data);
    if (name === "put") yield { type: name, id, key: wire.key, entry: toEntry(wire) };
    else if (name === "delete") yield { type: name, id, key: wire.key, modifyIndex: wire.modify_index };
    else if (name === "reset") yield { type: name, id };
  }
}

async function* statesAndChanges(context: Context, query: EventQuery, first: Start): AsyncGenerator<StateOrChange> {
  let from = first;
  for (let { after } = query; !isAborted(query.signal); after = undefined) {
    if (after === undefined) {
      const state = await readState(context, query, from);
      // A stale state after a reset could be older than the changes before it.
      from = "consistent";
      if (state === undefined) return;
      after = state.id;
      yield state;
    }
    for await (const change of changes(context, { ...query, after })) {
      if (change.type === "reset") break;
      yield change;
    }
  }
}

/** Its ID is the position of the stream that follows it. Undefined: the signal aborted. */
async function readState(
  { transport, onError }: Context,
  { scope, signal }: EventQuery,
  from: Start,
): Promise<StateOrChange | undefined> {
  const read = async (reply: Reply): Promise<Reading<StateOrChange>> => {
    const found: Reading<readonly KeyEntry[]> =
      "key" in scope ? readKey(reply) : await readPrefix(transport, scope.prefix, reply, signal);
    const [index, cluster] = [
      found.index ?? reply.headers.get("x-konsul-index"),
      reply.headers.get("x-konsul-cluster"),
    ];
    const id = cluster === null || cluster === "" ? `${index}` : `${index}@${cluster}`;
    return { state: { type: "state", id, entries: toMap(found.state) } };
  };
  const path = "key" in scope ? withQuery("/kv", scope) : prefixPath(scope.prefix);
  for await (const state of follow(transport, { path, read, from, signal, onError })) return state;
  return undefined;
}

function startOf({ stale }: Options): Start {
  return stale === true ? "stale" : "consistent";
}

function toMap(entries: readonly KeyEntry[]): Map<string, Entry> {
  return new Map(entries.map((wire) => [wire.key, toEntry(wire)]));
}

function readKey(reply: Reply): { readonly state: readonly KeyEntry[] } {
  return { state: reply.status === 404 ? [] : [bodyOf<KeyEntry>(reply)] };
}

function scopeOf({ key, prefix }: Options): EventQuery["scope"] {
  if ((key === undefined) === (prefix === undefined)) throw new TypeError("options must have either key or prefix");
  return key === undefined ? { prefix: checkText("prefix", prefix) } : { key: checkName("key", key) };
}

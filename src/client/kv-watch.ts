import { checkName, checkOptions, checkText } from "./arguments.ts";
import { distinct, follow } from "./blocking-query.ts";
import type { Context } from "./context.ts";
import { digestOf, toEntry, type Entry } from "./entry.ts";
import { followEvents, type EventQuery } from "./event-stream.ts";
import { followPrefix } from "./key-pages.ts";
import type { Change, ChangesOptions, KeyWatchOptions, PrefixWatchOptions } from "./kv-types.ts";
import { asDeclared, bodyOf, withQuery, type Reply } from "./reply.ts";
import type { KeyEntry } from "./api-types.ts";

type Options = Partial<KeyWatchOptions & PrefixWatchOptions & ChangesOptions>;

/** By blocking queries. Events would not do: nothing in their stream marks the end of a transaction. */
export function watchKeys(
  context: Context,
  options: Options,
): AsyncGenerator<Map<string, Entry> | Entry | undefined, void> {
  checkOptions(options, ["key", "prefix", "signal"]);
  const scope = scopeOf(options);
  const { transport, onError } = context;
  return context.watch(options.signal, async function* (signal) {
    const settings = { signal, onError, from: "consistent" } as const;
    if ("prefix" in scope) {
      for await (const entries of distinct(followPrefix(transport, scope.prefix, settings), digestOf))
        yield new Map(entries.map((wire) => [wire.key, toEntry(wire)]));
      return;
    }
    const states = follow(transport, { ...settings, path: withQuery("/kv", scope), read: readKey });
    for await (const [wire] of distinct(states, digestOf)) yield wire && toEntry(wire);
  });
}

export function watchChanges(context: Context, options: Options): AsyncGenerator<Change, void> {
  checkOptions(options, ["key", "prefix", "after", "signal"]);
  const scope = scopeOf(options);
  const after = options.after === undefined ? undefined : checkName("after", options.after);
  const { transport, onError } = context;
  return context.watch<Change>(options.signal, async function* (signal) {
    for await (const { name, id, data } of followEvents(transport, { scope, after, signal, onError })) {
      const wire = asDeclared<KeyEntry>(data);
      if (name === "put") yield { type: name, id, key: wire.key, entry: toEntry(wire) };
      else if (name === "delete") yield { type: name, id, key: wire.key, modifyIndex: wire.modify_index };
      else if (name === "reset") yield { type: name, id };
    }
  });
}

function readKey(reply: Reply): { readonly state: readonly KeyEntry[] } {
  return { state: reply.status === 404 ? [] : [bodyOf<KeyEntry>(reply)] };
}

function scopeOf({ key, prefix }: Options): EventQuery["scope"] {
  if ((key === undefined) === (prefix === undefined)) throw new TypeError("options must have either key or prefix");
  return key === undefined ? { prefix: checkText("prefix", prefix) } : { key: checkName("key", key) };
}

import {
  historyOf,
  isExcluded,
  knownSince,
  untilReadable,
  type Caller,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import type { LogIndex } from "../../../base/index.ts";
import { KEYS_TABLE, RECORDED_TABLES } from "../../../fsm/index.ts";
import type { CHANGE_COUNTS } from "../schemas/changes.ts";

type Counts = ValueOf<typeof CHANGE_COUNTS>;

const KIND_OF: ReadonlyMap<number, string> = new Map([
  [KEYS_TABLE, "keys"],
  [RECORDED_TABLES.instances, "services"],
  [RECORDED_TABLES.checks, "services"],
  [RECORDED_TABLES.nodes, "machines"],
  [RECORDED_TABLES.policies, "access"],
  [RECORDED_TABLES.tokens, "access"],
  [RECORDED_TABLES.settings, "cluster"],
]);

const BOTH = ["kv", "service"] as const;
const RESOURCES_OF = new Map<string | undefined, readonly (typeof BOTH)[number][]>([
  ["keys", ["kv"]],
  ["services", ["service"]],
]);

/**
 * The number of changes by kind and ten-minute period, since a time in ms. Keys and services are counted for a client
 * that can read all of them, and the other kinds for one that can read both.
 */
export async function countFields(context: ServerContext, caller: Caller, since: number): Promise<Counts> {
  await caller.demand([]);
  const { begun } = await historyOf(context).state();
  const mayCount = (kind: string | undefined): boolean =>
    (RESOURCES_OF.get(kind) ?? BOTH).every((resource) =>
      caller.may({ resource, capability: "read", scope: { prefix: "" } }),
    );
  const counted = new Set([...KIND_OF.values(), undefined].filter(mayCount));
  const counts = new Map<string, number>();
  for (const { at, table, count } of counted.size > 0 ? await historyOf(context).changeCounts(since) : []) {
    if (!counted.has(KIND_OF.get(table))) continue;
    const key = `${at} ${KIND_OF.get(table) ?? ""}`;
    counts.set(key, (counts.get(key) ?? 0) + count);
  }
  return {
    counts: [...counts].map(([key, count]) => {
      const [at, kind = ""] = key.split(" ");
      return [Number(at), kind, count];
    }),
    begun: begun === undefined ? null : new Date(begun).toISOString(),
  };
}

/** What would keep a revert from undoing the writes to a prefix up to an index. It needs no search, and names no key. */
export async function lossFields(
  context: ServerContext,
  { prefix, until }: { readonly prefix: Uint8Array; readonly until: LogIndex },
  signal: AbortSignal,
): Promise<Counts["losses"]> {
  const history = historyOf(context);
  if (context.replica.fsm.stateIndex < until) await untilReadable(context.replica, { isConsistent: true, signal });
  const state = await history.state();
  return { known_since: knownSince(state), oversized: history.oversized, excluded: isExcluded(context, prefix) };
}

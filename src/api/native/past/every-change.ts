import {
  describeChange,
  diffValues,
  entriesNewestFirst,
  historyOf,
  permissionToSee,
  rowAfter,
  rowOf,
  type Caller,
  type ServerContext,
} from "../../../app/index.ts";
import { fromUtf8, type LogIndex } from "../../../base/index.ts";
import { KEYS_TABLE, RECORDED_TABLES } from "../../../fsm/index.ts";
import type { ChangeFilter, RowChange } from "../../../history/index.ts";
import type { KeyFields } from "../keys/key-fields.ts";
import { authorOf, kindOf } from "./versions.ts";

/** Kinds of things that change, with the tables that hold them. */
export const KINDS: ReadonlyMap<string, readonly number[] | undefined> = new Map([
  ["all", undefined],
  ["keys", [KEYS_TABLE]],
  ["services", [RECORDED_TABLES.instances, RECORDED_TABLES.checks]],
  ["machines", [RECORDED_TABLES.nodes, RECORDED_TABLES.checks]],
  ["access", [RECORDED_TABLES.policies, RECORDED_TABLES.tokens]],
  ["cluster", [RECORDED_TABLES.settings]],
]);

export interface EveryChangeQuery extends ChangeFilter {
  readonly afterIndex: LogIndex;
  readonly until: LogIndex;
  /** One of `KINDS`. */
  readonly kind: string;
  /** In small letters: a part of the name, of who did it, or of the text. */
  readonly text: string;
  readonly limit: number;
}

/** Changes that are looked at before an answer leaves. */
const LOOKED_AT_MAX = 20_000;

/**
 * The changes of all kinds that a client may know of, newest first. `next`: there may be more, up to this index. The
 * changes of one entry stay together.
 */
export async function everyChange(
  context: ServerContext,
  caller: Caller,
  { kind, text, limit, until, ...filter }: EveryChangeQuery,
): Promise<{ readonly changes: readonly KeyFields[]; readonly next?: LogIndex }> {
  const tables = KINDS.get(kind);
  const changes: KeyFields[] = [];
  let count = 0;
  const way = { ...filter, ...(tables === undefined ? {} : { tables }), until };
  for await (const entry of entriesNewestFirst(historyOf(context), way)) {
    for (const change of entry) {
      const told = await tellAny(context, caller, change);
      if (told !== undefined && (kind === "all" || told["of"] === kind) && holds(told, text)) changes.push(told);
    }
    count += entry.length;
    if (changes.length >= limit || count >= LOOKED_AT_MAX) return { changes, next: (entry[0]?.index ?? 1) - 1 };
  }
  return { changes };
}

function holds(told: KeyFields, text: string): boolean {
  return (
    text === "" ||
    ["name", "instance", "by_name", "text", "was", "now"].some((field) => {
      const value = told[field];
      return typeof value === "string" && value.toLowerCase().includes(text);
    })
  );
}

async function tellAny(context: ServerContext, caller: Caller, change: RowChange): Promise<KeyFields | undefined> {
  const { gate } = caller;
  const about = { modify_index: change.index, ...authorOf(context, change) };
  if (change.table === KEYS_TABLE) {
    const name = fromUtf8(change.key);
    if (!caller.may({ resource: "kv", capability: "read", scope: { exact: name } })) return undefined;
    const [before, after] = [rowOf(change.before), await rowAfter(context, change)];
    return { of: "keys", name: gate.key(name), kind: kindOf(before, after), ...diffValues(before, after), ...about };
  }
  const told = describeChange(change);
  if (told === undefined || !caller.may(permissionToSee(told))) return undefined;
  if (told.of === "services") gate.service(told.name);
  return { ...told, ...about };
}

import {
  describeChange,
  diffValues,
  entriesNewestFirst,
  historyOf,
  isWholeDiff,
  pacer,
  permissionToSee,
  rowOf,
  withoutLoginTokens,
  writtenRows,
  type Caller,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { keyText, type LogIndex } from "../../../base/index.ts";
import { KEYS_TABLE, RECORDED_TABLES } from "../../../fsm/index.ts";
import type { ChangeFilter, RowChange } from "../../../history/index.ts";
import type { CHANGE_PAGE } from "../schemas/changes.ts";
import { authorOf, kindOf } from "./versions.ts";

type ListedChange = ValueOf<typeof CHANGE_PAGE>["changes"][number];

const ACCESS_TABLES = (["policies", "tokens", "tokenLinks", "roles", "authMethods", "bindingRules"] as const).map(
  (name) => RECORDED_TABLES[name],
);

/** The values of `?kind=`, with their tables. */
export const KINDS: ReadonlyMap<string, readonly number[] | undefined> = new Map([
  ["all", undefined],
  ["keys", [KEYS_TABLE]],
  ["services", [RECORDED_TABLES.instances, RECORDED_TABLES.checks]],
  ["machines", [RECORDED_TABLES.nodes, RECORDED_TABLES.checks]],
  ["access", ACCESS_TABLES],
  ["cluster", [RECORDED_TABLES.settings]],
]);

export interface ChangeListQuery extends ChangeFilter {
  readonly afterIndex: LogIndex;
  readonly until: LogIndex;
  /** One of `KINDS`. */
  readonly kind: string;
  /** In lower case: a part of the name, the author or the text. */
  readonly text: string;
  readonly limit: number;
}

/** The number of changes that one request scans. */
const SCANNED_MAX = 20_000;

/**
 * The changes of all kinds that a client can read, newest first. `next`: there may be more, up to this index. The
 * changes of one entry stay together.
 */
export async function listChanges(
  context: ServerContext,
  caller: Caller,
  { kind, text, limit, until, ...filter }: ChangeListQuery,
): Promise<{ readonly changes: readonly ListedChange[]; readonly next?: LogIndex }> {
  const tables = KINDS.get(kind);
  const changes: ListedChange[] = [];
  let count = 0;
  const [pause, written] = [pacer(context.clock), writtenRows(context)];
  const range = { ...filter, ...(tables === undefined ? {} : { tables }), until };
  for await (const entry of entriesNewestFirst(historyOf(context), range)) {
    for (const change of withoutLoginTokens(entry)) {
      await pause();
      const described = await changeFields(context, caller, change, written);
      if (described !== undefined && (kind === "all" || described.of === kind) && matches(described, change, text))
        changes.push(described);
    }
    count += entry.length;
    if (changes.length >= limit || count >= SCANNED_MAX) return { changes, next: (entry[0]?.index ?? 1) - 1 };
  }
  return { changes };
}

function matches(described: ListedChange, { subject }: RowChange, text: string): boolean {
  return (
    text === "" ||
    subject?.name.toLowerCase().includes(text) === true ||
    (["name", "instance", "by_name", "text", "was", "now"] as const).some((field) => {
      const value = described[field];
      return typeof value === "string" && value.toLowerCase().includes(text);
    })
  );
}

async function changeFields(
  context: ServerContext,
  caller: Caller,
  change: RowChange,
  written: ReturnType<typeof writtenRows>,
): Promise<ListedChange | undefined> {
  const { gate } = caller;
  const about = { modify_index: change.index, ...authorOf(context, change) };
  if (change.table === KEYS_TABLE) {
    const name = keyText(change.key);
    if (!caller.may({ resource: "kv", capability: "read", scope: { exact: name } })) return undefined;
    const before = rowOf(change.before);
    const after = await written(change, before);
    const diff = diffValues(before, after);
    const whole = isWholeDiff(diff, before, after) && { whole: true };
    return { of: "keys", name: gate.key(name), kind: kindOf(before, after), ...diff, ...whole, ...about };
  }
  const described = describeChange(change);
  if (described === undefined || !caller.may(permissionToSee(described))) return undefined;
  if (described.of === "services") gate.service(described.name);
  return { ...described, ...about };
}

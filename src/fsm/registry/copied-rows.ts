import { ByteReader, ByteWriter, firstBytes, utf8 } from "../../base/index.ts";
import type { CopiedRow } from "../state/copied-row.ts";
import type { StateTable } from "../state/state-table.ts";
import { checkRowFormat, type CheckRow } from "./check-row.ts";
import { GONE } from "./marks.ts";
import type { RegistryTables } from "./registry-tables.ts";

/** Keys of rows, and names of marks. */
export type ChangedKeys = Readonly<Record<"nodes" | "instances" | "checks" | "marks", Iterable<string>>>;

/** The registry as other machines copy it. `isPublic`: there are no ACLs, so a catalog check's definition stays whole. */
export interface RowSource {
  /** Nodes, instances and checks. */
  count(): number;
  /** As they are at the first step. */
  all(isPublic?: boolean): Generator<CopiedRow>;
  changed(changed: ChangedKeys, isPublic?: boolean): Generator<CopiedRow>;
}

type Tables = Pick<RegistryTables, "nodes" | "instances" | "checks" | "marks">;

/** More of a check's output is for those who ask a server. */
export const OUTPUT_BYTES_MAX = 256;

/** The present rows of all that changed, by their keys and marks. */
export function* changedRows(
  { nodes, instances, checks, marks }: Tables,
  changed: ChangedKeys,
  isPublic = false,
): Generator<CopiedRow> {
  for (const key of changed.nodes) yield rowOf(nodes, key);
  for (const key of changed.instances) yield rowOf(instances, key);
  for (const key of changed.checks) yield copiedCheck(rowOf(checks, key), isPublic);
  for (const name of [...changed.marks, GONE]) yield rowOf(marks.table, name);
}

/** All rows, as they are at the first step. */
export function* allRows({ nodes, instances, checks, marks }: Tables, isPublic = false): Generator<CopiedRow> {
  const all = [nodes, instances, checks, marks.table].map((table) => [table.number, table.moment().stored()] as const);
  for (const [section, rows] of all)
    for (const [key, row] of rows) {
      const copied = { section, key, row };
      yield section === checks.number ? copiedCheck(copied, isPublic) : copied;
    }
}

function rowOf(table: Pick<StateTable<unknown>, "number" | "getPart">, name: string): CopiedRow {
  const key = utf8(name);
  return { section: table.number, key, row: table.getPart(key, (row) => row.rest()) };
}

/** The same fields in the definition of a catalog check, which is stored as its client spelled it. */
const SECRET_NAMES = "(?:headers?|body|args|script_?args|script|token)";
const SECRET_FIELDS = new RegExp(`^${SECRET_NAMES}$`, "i");

/** Headers, bodies and commands of checks may hold secrets, and a join token is enough to get the cache. */
export function withoutSecrets<Check extends Pick<CheckRow, "definition" | "extra">>(check: Check): Check {
  const definition = { ...check.definition, headers: [], body: "", args: [] };
  return { ...check, definition, extra: check.extra === "" ? "" : extraWithoutSecrets(check.extra) };
}

/** Never throws, and never grows: a client agent may have written any text. */
function extraWithoutSecrets(extra: string): string {
  try {
    const shown = JSON.stringify(JSON.parse(extra), (name, value: unknown) =>
      SECRET_FIELDS.test(name) ? undefined : value,
    );
    return Buffer.byteLength(shown) <= Buffer.byteLength(extra) ? shown : "";
  } catch {
    return "";
  }
}

/**
 * Ends the `extra` of a cached catalog check that had secrets. Its name is one of `SECRET_FIELDS`, so that client agents
 * of every release ignore it when they compare checks.
 */
const REDACTED = ',"Args":1}';

/** The check of a row, if the servers have more of its definition. @throws MalformedBytes */
export function redactedCheckOf({ section, row }: CopiedRow): CheckRow | undefined {
  if (section !== checkRowFormat.section || row === undefined) return undefined;
  if (!Buffer.from(row.buffer, row.byteOffset, row.length).includes(REDACTED)) return undefined;
  const check = checkRowFormat.read(new ByteReader(row));
  return check.extra.endsWith(REDACTED) ? check : undefined;
}

/** Go's clients send every field, so most of `SECRET_FIELDS` are empty. */
const SET_SECRET = new RegExp(String.raw`"${SECRET_NAMES}":(?!""|\{\}|\[\]|null)`, "i");

function cachedExtra(extra: string): string {
  const shown = extra === "" ? "" : extraWithoutSecrets(extra);
  const marked = shown.slice(0, -1) + REDACTED;
  const isMarked =
    shown.endsWith("}}") && SET_SECRET.test(extra) && Buffer.byteLength(marked) <= Buffer.byteLength(extra);
  return isMarked ? marked : shown;
}

function copiedCheck({ section, key, row }: CopiedRow, isPublic: boolean): CopiedRow {
  if (row === undefined) return { section, key, row };
  const whole = checkRowFormat.read(new ByteReader(row));
  const check = {
    ...withoutSecrets({ ...whole, extra: "" }),
    extra: isPublic ? whole.extra : cachedExtra(whole.extra),
  };
  const writer = new ByteWriter(row.length);
  checkRowFormat.write(writer, { ...check, output: firstBytes(check.output, OUTPUT_BYTES_MAX) });
  return { section, key, row: writer.finish() };
}

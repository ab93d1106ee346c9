import { checkPermission, type ConsulPermission } from "../../../acl/index.ts";
import { keyText } from "../../../base/index.ts";
import type { OutputGate, TxnOperation, TxnRow } from "../../../fsm/index.ts";
import { keyFields } from "../key-fields.ts";
import { checkFields, nodeFields, serviceFields } from "../registry/rows.ts";
import type { Call } from "../route.ts";

const ROWS_IN_STEP = 20;
const INDENT = " ".repeat(8);

/** The body of a transaction's response, filtered by ACLs. With few rows, it ends in its first step. */
export function* resultBody(
  call: Call,
  operations: readonly TxnOperation[],
  rows: readonly TxnRow[],
): Generator<undefined, Uint8Array> {
  const { access, caller, context, query } = call;
  const isPretty = query.has("pretty");
  const textOf = (row: TxnRow): string => {
    const fields = fieldsOf(row, operations[row.operation], context.datacenter, caller.gate);
    return isPretty ? `\n${JSON.stringify(fields, null, 4)}`.replaceAll("\n", `\n${INDENT}`) : JSON.stringify(fields);
  };
  const chunks: Buffer[] = [];
  for (let at = 0; at === 0 || at < rows.length; at += ROWS_IN_STEP) {
    if (at > 0) yield;
    const texts = access.visible(rows.slice(at, at + ROWS_IN_STEP), permissionOf).map(textOf);
    if (texts.length > 0) chunks.push(Buffer.from((chunks.length > 0 ? "," : "") + texts.join(",")));
  }
  const [start, end] = isPretty
    ? ['{\n    "Results": [', `${chunks.length > 0 ? "\n    " : ""}],\n    "Errors": null\n}\n`]
    : ['{"Results":[', '],"Errors":null}'];
  return Buffer.concat([Buffer.from(start), ...chunks, Buffer.from(end)]);
}

function permissionOf(row: TxnRow): ConsulPermission {
  if ("key" in row) return { resource: "key", level: "read", name: keyText(row.key) };
  if ("node" in row) return { resource: "node", level: "read", name: row.node.name };
  if ("check" in row) return checkPermission(row.check, "read");
  return { resource: "service", level: "read", name: row.instance.service };
}

/** Empty lists and maps are `null` or omitted here: a test of the Go client compares them exactly. */
function fieldsOf(row: TxnRow, operation: TxnOperation | undefined, datacenter: string, gate: OutputGate): unknown {
  if ("node" in row) return { Node: nodeFields(row.node, datacenter) };
  if ("check" in row) return { Check: { ...checkFields(row.check, row.tags, gate), ServiceTags: orNull(row.tags) } };
  if ("instance" in row) {
    const { tags, meta } = row.instance;
    const fields = serviceFields(row.instance, gate);
    return { Service: { ...fields, Tags: orNull(tags), Meta: meta.length === 0 ? null : fields["Meta"] } };
  }
  const name = keyText(row.key);
  if (row.row === undefined) {
    return { KV: { LockIndex: 0, Key: name, Flags: 0, Value: null, CreateIndex: 0, ModifyIndex: 0 } };
  }
  const fields = keyFields(name, row.row, gate);
  // Only read verbs return the value.
  return { KV: operation?.verb.startsWith("get") === true ? fields : { ...fields, Value: null } };
}

function orNull(list: readonly string[]): readonly string[] | null {
  return list.length === 0 ? null : list;
}

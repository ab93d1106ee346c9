import { isUtf8 } from "node:buffer";
import { fromUtf8, printable, urlKey } from "../../base/index.ts";
import type { Entry, PlannedStep } from "../../bulk/index.ts";
import type { Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { print } from "../terminal/output.ts";
import { columnsOf } from "./history.ts";
import { printKeyDiff } from "./key-diff.ts";
import { pathOf } from "./keys.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The last change of each key takes a request. */
const LAST_CHANGES_MAX = 200;

/** Prints a plan as `kv diff` would, and returns its JSON. `--check` adds each key's last change. @throws CommandFailed */
export async function showDifferences(
  args: ParsedArgs,
  client: Client,
  steps: readonly PlannedStep[],
  keys: ReadonlyMap<string, Fields>,
): Promise<readonly Fields[]> {
  const differences: Fields[] = [];
  for (const { key, effect, wanted } of steps.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    const before = keys.get(key) ?? null;
    const flags = args.has("from-keys") && wanted !== undefined ? JSON.rawJSON(wanted.flags) : undefined;
    const after = wanted === undefined ? null : { value: wanted.value, value_base64: wanted.value_base64, flags };
    const last = args.has("check") && differences.length < LAST_CHANGES_MAX ? await lastChange(client, key) : undefined;
    differences.push({ key, effect, before, after, last_change: last });
    if (args.has("json")) continue;
    printKeyDiff(key, before, wanted === undefined ? null : { ...wanted });
    if (last === undefined) continue;
    const [time, index, kind, author] = columnsOf(last);
    print(printable(`  last change: ${kind}${author === "-" ? "" : ` by ${author}`}, ${time}, index ${index}`));
  }
  return differences;
}

/** Text if the value is UTF-8, else base64. */
export function valueFields(value: Uint8Array): Pick<Entry, "value" | "value_base64"> {
  return isUtf8(value) ? { value: fromUtf8(value) } : { value_base64: Buffer.from(value).toString("base64") };
}

/** Undefined: the history is off, or knows no change of the key. */
async function lastChange(client: Client, key: string): Promise<Fields | undefined> {
  const path = pathOf(urlKey(key), { versions: "true", brief: "true", limit: "1", consistent: "true" });
  return listIn(toRecord((await client.request("GET", path)).bytes), "versions")[0];
}

import { messageOf } from "../../base/index.ts";
import { isNativeLine, jsonObjects, readEntry, type Entry } from "../../bulk/index.ts";
import {
  CommandFailed,
  failedResponseOf,
  keyPath,
  streamInput,
  withErrorContext,
  type ConsulClient,
} from "../index.ts";
import { apiCommand } from "./api-command.ts";
import { string, type Command } from "./declaration.ts";
import { normalizeKey, validateNewKey } from "./key.ts";
import { fetchPairs } from "./kv.ts";
import { out } from "./output.ts";
import type { Args } from "./args.ts";

export const KV_FILE_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "kv export",
    summary: "Prints the keys below a prefix as JSON, for kv import",
    usage: "[KEY_OR_PREFIX]",
    flags: { prefix: string("the same as the argument") },
    run: exportKeys,
  }),
  apiCommand({
    name: "kv import",
    summary: "Writes the keys of an export; DATA may be @FILE, or - for standard input",
    usage: "[DATA]",
    flags: { prefix: string("prepended to each key") },
    run: importKeys,
  }),
];

async function exportKeys(client: ConsulClient, args: Args): Promise<void> {
  const prefix = args.positionals[0] ?? args.one("prefix") ?? "";
  const pairs = await fetchPairs(client, normalizeKey(prefix), true);
  const rows = pairs.map(
    ({ Key, Flags, Value }) =>
      `\t{\n\t\t"key": ${JSON.stringify(Key)},\n\t\t"flags": ${Flags},\n\t\t"value": ${JSON.stringify(Value ?? "")}\n\t}`,
  );
  out(rows.length === 0 ? "[]" : `[\n${rows.join(",\n")}\n]`);
}

/**
 * The keys of an export. All of them are checked before the first is written. @throws CommandFailed that names the line
 * and the key
 */
async function exportedIn(data: string): Promise<readonly Entry[]> {
  const file = data === "-" ? "standard input" : data.startsWith("@") ? data.slice(1) : "the data";
  const entries: Entry[] = [];
  const input = data === "-" || data.startsWith("@") ? streamInput(data) : new Blob([data]).stream();
  for await (const object of jsonObjects(input, file)) {
    if (isNativeLine(object))
      throw new CommandFailed(
        `Line ${object.line} of ${file} has the format of konsul kv export: use konsul kv import`,
      );
    entries.push(readEntry(object, { file, isConsul: true }).entry);
  }
  return entries;
}

async function importKeys(client: ConsulClient, args: Args): Promise<void> {
  const prefix = args.one("prefix") ?? "";
  const entries = (await exportedIn(args.positionals[0] ?? "-")).map((entry) => ({
    ...entry,
    key: validateNewKey(joined(prefix, entry.key)),
  }));
  for (const { key, flags, value_base64: value = "" } of entries) {
    const request = { body: new Blob([Buffer.from(value, "base64")]), query: { flags } };
    const written = client.done(keyPath(key), request).catch((cause: unknown) => {
      if (failedResponseOf(cause)?.status !== 413) throw cause;
      throw new CommandFailed(`${messageOf(cause)}. For a large value from etcd's API, use konsul kv import`);
    });
    await withErrorContext(`Error! Failed writing data for key ${key}`, written);
    out(`Imported: ${key}`);
  }
}

/** Joins prefix and key with exactly one slash. */
function joined(prefix: string, key: string): string {
  return prefix === "" ? key : `${prefix.replace(/\/+$/, "")}/${key.replace(/^\/+/, "")}`;
}

import { jsonObjects, keyPath, readEntry, withErrorContext, type ConsulClient, type Entry } from "../index.ts";
import { asking } from "./asking.ts";
import { text, type Command } from "./declaration.ts";
import { givenText } from "./given.ts";
import { keyNamed, newKeyNamed } from "./key.ts";
import { pairsAt } from "./kv.ts";
import { out } from "./output.ts";
import type { Words } from "./words.ts";

export const KV_FILE_COMMANDS: readonly Command[] = [
  asking({
    name: "kv export",
    summary: "Prints the keys below a prefix as JSON, for kv import",
    takes: "[KEY_OR_PREFIX]",
    flags: { prefix: text("the same as the argument") },
    run: exportKeys,
  }),
  asking({
    name: "kv import",
    summary: "Writes the keys of an export; DATA may be @FILE, or - for standard input",
    takes: "[DATA]",
    flags: { prefix: text("prepended to each key") },
    run: importKeys,
  }),
];

async function exportKeys(client: ConsulClient, words: Words): Promise<void> {
  const prefix = words.positions[0] ?? words.one("prefix") ?? "";
  const pairs = await pairsAt(client, keyNamed(prefix), true);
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
  for await (const object of jsonObjects(new Blob([givenText(data)]).stream(), file))
    entries.push(readEntry(object, { file, isConsul: true }));
  return entries;
}

async function importKeys(client: ConsulClient, words: Words): Promise<void> {
  const prefix = words.one("prefix") ?? "";
  const entries = (await exportedIn(words.positions[0] ?? "-")).map((entry) => ({
    ...entry,
    key: newKeyNamed(joined(prefix, entry.key)),
  }));
  for (const { key, flags, value_base64: value = "" } of entries) {
    const asked = { body: new Blob([Buffer.from(value, "base64")]), query: { flags } };
    await withErrorContext(`Error! Failed writing data for key ${key}`, client.done(keyPath(key), asked));
    out(`Imported: ${key}`);
  }
}

/** Joins prefix and key with exactly one slash. */
function joined(prefix: string, key: string): string {
  return prefix === "" ? key : `${prefix.replace(/\/+$/, "")}/${key.replace(/^\/+/, "")}`;
}

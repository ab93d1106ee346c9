import type { BackupKey } from "../../app/index.ts";
import { formatDuration, plural, printable } from "../../base/index.ts";
import { compare, foundOf, toStored, type Comparison, type Found, type Stored } from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { keysText, type BulkChange } from "./bulk-change.ts";
import { currentKeys } from "./key-pages.ts";
import { PlannedChange } from "./planned-change.ts";
import { surveyIfAllowed } from "./prefix-survey.ts";
import { showDifferences, valueFields } from "./sync-differences.ts";

type Fields = Readonly<Record<string, unknown>>;

const EFFECTS = { created: "create", changed: "change", deleted: "delete" } as const;

interface PrefixBackup {
  readonly prefix: string;
  readonly keys: readonly BackupKey[];
}

/**
 * Makes the keys under a prefix those of a backup, by ordinary writes. The agent checks all of them before the first, so
 * that a missing permission or a large value changes nothing. `more`: further fields of the JSON.
 */
export async function restoreKeys(args: ParsedArgs, { prefix, keys }: PrefixBackup, more: Fields): Promise<number> {
  const client = new Client(args);
  const showsDiff = args.has("dry-run") && !args.has("json");
  const current = new Map<string, Fields>();
  const read = async function* (): AsyncGenerator<Stored> {
    for await (const fields of currentKeys(client, prefix)) {
      if (showsDiff) current.set(String(fields["key"]), fields);
      yield toStored(fields);
    }
  };
  const plan = await withProgress(
    () => "Comparing the keys",
    async () => compare(read(), keys.map(foundInBackup)),
  );
  const writer = new PlannedChange(args, client, { verb: "restore", prefix, plan });
  const report = async (change: BulkChange, notes: readonly string[]): Promise<number> =>
    change.report(client, { ...more, prefix, restored: change.run.keyCount }, notes);
  await writer.check();
  const empty = keys.length === 0 ? [printable(`The backup has no key under ${JSON.stringify(prefix)}`)] : [];
  if (args.has("yes") && !args.has("dry-run")) return report(await writer.write(), empty);
  const matches = prefix.endsWith("/") ? [] : ((await surveyIfAllowed(client, prefix))?.notes ?? []);
  const notes = [...empty, ...matches, ...planLines(plan)];
  if (showsDiff) await showDifferences(args, client, plan.steps, current);
  if (args.has("dry-run")) return report(writer.preview(), notes);
  throw new CommandFailed(
    [writer.preview().summary(), ...notes, "Nothing was changed. Add --yes to confirm"].join(". "),
  );
}

function foundInBackup({ key, value, flags, ttlMs, ...holder }: BackupKey): Found {
  const ttl = ttlMs === undefined ? {} : { ttl: formatDuration(ttlMs) };
  return foundOf({ key, ...valueFields(value), flags: String(flags), ...ttl }, holder);
}

function planLines({ steps }: Comparison): readonly string[] {
  const lines = Object.entries(EFFECTS).flatMap(([effect, verb]) => {
    const names = steps.filter((step) => step.effect === effect).map(({ key }) => key);
    return names.length === 0 ? [] : [`Would ${verb}: ${keysText(names)}`];
  });
  const expiring = steps.filter(({ wanted }) => wanted?.ttl !== undefined).length;
  return expiring === 0 ? lines : [...lines, `The TTL of ${plural(expiring, "key")} would start again`];
}

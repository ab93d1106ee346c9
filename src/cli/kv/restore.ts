import type { BackupKey } from "../../app/index.ts";
import { batches, printable, urlKey } from "../../base/index.ts";
import { Client, failure, isUnknownParameter } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { namesText, plural } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { BulkChange } from "./bulk-change.ts";
import { operationsOf } from "./key-writer.ts";
import { pathOf } from "./keys.ts";
import { surveyIfAllowed } from "./prefix-survey.ts";
import { entryOf, planRestore, type KeyStep, type RestorePlan } from "./restore-plan.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Each key takes two operations, and a transaction has room for 128. */
const BATCH = {
  countMax: 64,
  sizeMax: 256 * 1024,
  sizeOf: ({ key, wanted }: KeyStep): number => key.length + (wanted?.value.length ?? 0),
};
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
  const plan = await withProgress(
    () => "Comparing the keys",
    async () => planRestore(client, prefix, keys),
  );
  const pass = async (isDryRun: boolean): Promise<BulkChange> => {
    const change = new BulkChange(args, "restore", isDryRun);
    change.undo.covers({ prefix });
    change.counts.unchanged = plan.unchanged;
    for (const one of plan.skipped) change.skipped.push(one);
    await change.run(async () => {
      for await (const batch of batches(plan.steps, BATCH)) await (isDryRun ? check : write)(client, change, batch);
    }, plan.steps.length);
    return change;
  };
  const report = async (change: BulkChange, notes: readonly string[]): Promise<number> =>
    change.report(client, { ...more, prefix, restored: change.keyCount }, notes);
  const checked = await pass(true);
  const empty = keys.length === 0 ? [printable(`The backup has no key under ${JSON.stringify(prefix)}`)] : [];
  if (args.has("yes") && !args.has("dry-run")) return report(await pass(false), empty);
  const matches = prefix.endsWith("/") ? [] : ((await surveyIfAllowed(client, prefix))?.notes ?? []);
  const notes = [...empty, ...matches, ...planLines(plan)];
  if (args.has("dry-run")) return report(checked, notes);
  throw new CommandFailed([checked.summary(), ...notes, "Nothing was changed. Add --yes to confirm"].join(". "));
}

function planLines({ steps }: RestorePlan): readonly string[] {
  const lines = Object.entries(EFFECTS).flatMap(([effect, verb]) => {
    const names = steps.filter((step) => step.effect === effect).map(({ key }) => key);
    return names.length === 0 ? [] : [`Would ${verb}: ${namesText(names)}`];
  });
  const expiring = steps.filter(hasTtl).length;
  return expiring === 0 ? lines : [...lines, `The TTL of ${plural(expiring, "key")} would start again`];
}

/** @throws CommandFailed that names the first key that the agent would reject */
async function check(client: Client, change: BulkChange, batch: readonly KeyStep[]): Promise<void> {
  const response = await client.request("POST", "/kv/txn?dry_run=true", { operations: batch.flatMap(writeOf) });
  // The agent checks the size of the transaction last, and `write` splits one that is too large.
  const isOnlyTooLarge = String(toRecord(response.bytes)["message"]).startsWith("The transaction has");
  if (response.status < 300 || isOnlyTooLarge) return batch.forEach((step) => count(change, step));
  if (isUnknownParameter(response)) throw new CommandFailed("--prefix needs servers of 0.4.0 or later");
  const [first, ...others] = batch;
  if (others.length === 0 || response.status >= 500) {
    const why = failure(response).message;
    throw new CommandFailed(printable(`Nothing was changed, as ${first?.key} cannot be restored: ${why}`));
  }
  for (const step of batch) await check(client, change, [step]);
}

/** A transaction has no TTLs, so those keys go one by one. @throws CommandFailed */
async function write(client: Client, change: BulkChange, batch: readonly KeyStep[]): Promise<void> {
  let plain = batch.filter((step) => !hasTtl(step));
  while (plain.length > 0) plain = await writeTogether(client, change, plain);
  change.stopIfInterrupted();
  const outcomes = await Promise.allSettled(batch.filter(hasTtl).map(async (one) => writeAlone(client, change, one)));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

/** If keys have changed since the plan, it writes nothing, skips them, and returns the others. */
async function writeTogether(client: Client, change: BulkChange, steps: readonly KeyStep[]): Promise<KeyStep[]> {
  change.stopIfInterrupted();
  const conditions = steps.map(({ key, index }) => ({ op: "check-index", key, index }));
  const response = await client.write("POST", "/kv/txn", { operations: [...conditions, ...steps.flatMap(writeOf)] });
  const body = toRecord(response.bytes);
  const stale = new Set(listIn(body, "errors").flatMap(({ operation }) => steps[Number(operation)] ?? []));
  for (const { key } of stale) change.skipped.push({ key, reason: "changed" });
  if (stale.size > 0) return steps.filter((step) => !stale.has(step));
  const [first] = steps;
  if (response.status === 413 && steps.length > 1)
    for (const step of steps) await writeTogether(client, change, [step]);
  else if (response.status === 413 && first?.wanted !== undefined)
    await writeAlone(client, change, { ...first, wanted: first.wanted });
  else if (response.status >= 300) throw failure(response);
  else {
    change.undo.wrote(Number(body["modify_index"]));
    for (const step of steps) count(change, step);
  }
  return [];
}

async function writeAlone(client: Client, change: BulkChange, step: Required<KeyStep>): Promise<void> {
  const { key, index, wanted } = step;
  const { flags, ttl } = entryOf(wanted);
  const response = await client.write("PUT", pathOf(urlKey(key), { flags, ttl, cas: String(index) }), wanted.value);
  const body = toRecord(response.bytes);
  if (body["error"] === "cas_conflict") return void change.skipped.push({ key, reason: "changed" });
  if (response.status >= 300) throw failure(response);
  change.undo.wrote(Number(body["modify_index"]));
  count(change, step);
}

function writeOf({ key, wanted }: KeyStep): readonly Fields[] {
  return wanted === undefined ? [{ op: "delete", key }] : operationsOf({ entry: entryOf(wanted) });
}

function hasTtl(step: KeyStep): step is Required<KeyStep> {
  return step.wanted?.ttlMs !== undefined;
}

function count(change: BulkChange, { effect }: KeyStep): void {
  change.counts[effect] += 1;
  change.keyCount += 1;
}

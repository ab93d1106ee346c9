import { join } from "node:path";
import { printable, SEMAPHORE_FLAGS } from "../../base/index.ts";
import {
  compare,
  foundOf,
  isSameEntry,
  toEntry,
  toStored,
  valueBytes,
  type Comparison,
  type PlannedStep,
} from "../../bulk/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { confirmOrCancel, shouldPrompt } from "../terminal/prompt.ts";
import { keysText, type BulkChange, type Skipped } from "./bulk-change.ts";
import { directoriesOf, directoryPrefix, readFileKeys, type FileKeys } from "./file-keys.ts";
import { PlannedChange } from "./planned-change.ts";
import type { Directory } from "./read-directory.ts";
import { showDifferences } from "./sync-differences.ts";
import { syncSourceOf, type SourceContent } from "./sync-source.ts";
import { checkSyntax } from "./sync-syntax.ts";
import { syncWarnings } from "./sync-warnings.ts";
import { hasHistory, NO_UNDO } from "./undo.ts";

const EMPTY = "empty_directory";
const LARGE = "This sync does not fit one transaction (64 keys, and limits.max_txn_bytes)";

/** Makes the keys under a prefix equal to the files of a directory, or to the keys under another prefix. */
export async function sync(args: ParsedArgs): Promise<number> {
  const [client, prefix] = [new Client(args), directoryPrefix(args.positionals[1] ?? "")];
  // An unset shell variable must not empty the store.
  if (prefix === "" && args.has("prune")) throw new UsageError("--prune needs a PREFIX that is not empty");
  const source = syncSourceOf(args, prefix);
  const areFiles = !args.has("from-keys");
  // The target is read first, so that a sync with an older source gets a conflict instead of undoing a newer one.
  const current = await readFileKeys(client, prefix, {
    areFiles,
    ...(args.has("exclude") && { isExcluded: source.isExcluded }),
  });
  const found = await source.read(client);
  const { plan, unwritable, notes } = await planSync(args, prefix, found, current);
  if (found.values.size === 0 && (plan.steps.length > 0 || plan.skipped.some(({ reason }) => reason === EMPTY)))
    throw new CommandFailed(
      printable(
        `Nothing was changed, as ${source.name} has no ${areFiles ? "files" : "keys to sync"}. To delete all keys, use konsul kv delete --recurse`,
      ),
    );
  for (const warning of syncWarnings(args, { prefix, plan, files: found.values, keys: current.keys }))
    say.warn(printable(warning));
  await checkSyntax(plan.steps, {
    isStrict: args.has("strict"),
    nameOf: (key) => (areFiles ? `The file of ${key}` : `The value of ${source.name}${key.slice(prefix.length)}`),
  });
  const origin = originOf(source.name, found);
  const writer = new PlannedChange(args, client, { verb: "sync", prefix, plan, isNewInput: areFiles });
  const report = async (change: BulkChange, fields: object, more: readonly string[] = []): Promise<number> =>
    change.report(client, { prefix, ...origin.fields, synced: change.run.keyCount, ...fields }, [
      ...origin.notes,
      ...notes,
      ...more,
    ]);
  const show = async (): Promise<unknown> => showDifferences(args, client, plan.steps, current.keys);
  if (args.has("check")) {
    const [drift, keys] = [[...plan.steps, ...unwritable], new Map([...current.keys, ...current.leftAlone])];
    await report(writer.preview(), { differences: await showDifferences(args, client, drift, keys) });
    return drift.length === 0 ? 0 : 1;
  }
  const isAtomic = await checkPlan(args, writer);
  if (args.has("dry-run")) return report(writer.preview(), { atomic: isAtomic, differences: await show() });
  const canUndo = plan.steps.length === 0 || (await hasHistory(client));
  if (plan.steps.length > 0 && !args.has("yes")) {
    await show();
    const summary = [writer.preview().summary(), ...origin.notes, ...(canUndo ? [] : [NO_UNDO])].join(". ");
    if (!shouldPrompt(args)) throw new CommandFailed(`${summary}. Nothing was changed. Add --yes to confirm`);
    await confirmOrCancel(`${summary}. Continue?`);
  }
  const change = await writer.write({ isAtomic, canUndo });
  await change.checkUndo(client);
  const needs =
    change.run.noUndo === undefined && change.run.keyCount > 0
      ? ["With ACLs, the undo also needs kv:delete on the prefix"]
      : [];
  const conflicts = change.run.skipped.filter(({ reason }) => reason === "changed").map(({ key }) => key);
  const unwritten = new Set(conflicts);
  const applied = change.run.keyCount === 0 ? [] : plan.steps.filter(({ key }) => !unwritten.has(key));
  const code = await report(
    change,
    { atomic: isAtomic, applied: applied.map(({ key, effect }) => ({ key, effect })) },
    needs,
  );
  if (conflicts.length === 0) return code;
  const outcome = isAtomic ? "Nothing was changed" : "The other keys are synced";
  throw new CommandFailed(
    `Conflict: ${keysText(conflicts)} changed after the plan was made. ${outcome}. --check shows who changed what`,
  );
}

/** What the output says about a source that is a prefix, so that a later sync can promote the same state. */
function originOf(
  source: string,
  { index }: SourceContent,
): { readonly fields: object; readonly notes: readonly string[] } {
  if (index === undefined) return { fields: {}, notes: [] };
  return { fields: { source, source_index: index }, notes: [printable(`Source: ${source} at index ${index}`)] };
}

/** The source is restored like a backup, and then the deletions are narrowed. `unwritable`: drift of skipped keys. */
async function planSync(
  args: ParsedArgs,
  prefix: string,
  { values, empty, skipped: ofSource }: SourceContent,
  { keys, parents, skipped, leftAlone }: FileKeys,
): Promise<{
  readonly plan: Comparison;
  readonly unwritable: readonly PlannedStep[];
  readonly notes: readonly string[];
}> {
  const all = Array.from(values, ([path, value]) => {
    const key = prefix + path;
    const existing = keys.get(key) ?? leftAlone.get(key);
    return { ...value, key, flags: value.flags ?? (existing === undefined ? "0" : toEntry(existing).flags) };
  });
  const wanted = all.filter(({ key }) => !leftAlone.has(key));
  const blocked = all.flatMap((file): PlannedStep[] => {
    const found = leftAlone.get(file.key);
    if (found === undefined || isSameEntry(toEntry(found), file)) return [];
    return [{ key: file.key, effect: "changed", index: Number(found["modify_index"]), wanted: file }];
  });
  const { steps, unchanged } = await compare(
    keys.entries().flatMap(([key, fields]) => (ofSource.has(key.slice(prefix.length)) ? [] : [toStored(fields)])),
    wanted.map((entry) => foundOf(entry, {})),
  );
  const differing = new Set(blocked.map(({ key }) => key));
  const isRecord = ({ key, reason }: Skipped): boolean =>
    reason === "lock_record" || toEntry(leftAlone.get(key)).flags === SEMAPHORE_FLAGS;
  const leftOut = skipped.map((one) => ({ ...one, isFailure: differing.has(one.key) && !isRecord(one) }));
  const writes = steps.filter(({ effect }) => effect !== "deleted");
  const directories = new Set(wanted.flatMap(({ key }) => directoriesOf(key)));
  // Of `a` and `a/b`, only one can be a file. `a/b` counts as removed only while `a` is a directory with other files.
  const clashes = ({ key }: PlannedStep): boolean =>
    parents.has(key) || directoriesOf(key).some((one) => parents.has(one) && !directories.has(one));
  const deletions = steps.filter(({ effect }) => effect === "deleted");
  const kept = deletions.filter(clashes).map(({ key }) => ({ key, reason: "file_and_directory" }));
  const extra = deletions.filter((step) => !clashes(step));
  const spared = extra.flatMap(({ key }) => sparedKey(args, key, key.slice(prefix.length), empty) ?? []);
  const sparedKeys = new Set(spared.map(({ key }) => key));
  const pruned = extra.filter(({ key }) => !sparedKeys.has(key));
  const emptied = extra.filter(({ key }) =>
    directoriesOf(key.slice(prefix.length)).some((one) => empty.get(one) === "emptied"),
  );
  const [origins, without] = args.has("from-keys")
    ? ["the source", "that the source lacks"]
    : ["their files", "without a file"];
  const notes = [
    ...namedNote(`Skipped keys that differ from ${origins}`, blocked),
    ...namedNote(`Only --prune deletes the keys ${without}`, args.has("prune") ? [] : pruned),
    ...namedNote("A byte order mark is part of the value of", writes.filter(hasByteOrderMark)),
  ];
  return {
    plan: {
      steps: args.has("prune") ? inRepeatableOrder(writes, pruned) : writes,
      skipped: [...ofSource.values(), ...leftOut, ...kept, ...(args.has("prune") ? spared : [])],
      unchanged,
    },
    unwritable: [...blocked, ...(args.has("prune") ? emptied : [])],
    notes,
  };
}

/** Git stores no empty directory, so one that exists was not removed: its content may only be missing. */
function sparedKey(args: ParsedArgs, key: string, path: string, empty: Directory["empty"]): Skipped | undefined {
  const found = directoriesOf(path).find((one) => empty.has(one));
  if (found === undefined) return undefined;
  const directory = join(args.positionals[0] ?? "", found);
  const remedy = "check it out if it is a submodule, or remove it to prune its keys";
  return { key, reason: EMPTY, sharedWarning: `of the empty directory ${directory} (${remedy})` };
}

/**
 * Deletions follow the writes, unless a file becomes a directory or the reverse: an interruption would leave both `a`
 * and `a/b`, which no later sync prunes.
 */
function inRepeatableOrder(writes: readonly PlannedStep[], deletions: readonly PlannedStep[]): readonly PlannedStep[] {
  const files = new Set(deletions.map(({ key }) => key));
  const directories = new Set([...files].flatMap(directoriesOf));
  const replaces = ({ key }: PlannedStep): boolean =>
    directories.has(key) || directoriesOf(key).some((one) => files.has(one));
  return [...writes.filter((step) => !replaces(step)), ...deletions, ...writes.filter(replaces)];
}

/** Returns whether the plan fits one transaction. @throws CommandFailed if it cannot be applied */
async function checkPlan(args: ParsedArgs, writer: PlannedChange): Promise<boolean> {
  // The plan for a pull request is made with a token that can only read.
  const denials: string[] = [];
  await writer.check(args.has("dry-run") ? (reason) => void denials.push(reason) : undefined);
  if (denials.length > 0) say.warn(printable(`This token could not apply the plan: ${denials[0]}`));
  if (await writer.fitsOneTransaction()) return true;
  if (args.has("atomic"))
    throw new CommandFailed(`${LARGE}. Nothing was changed. Split the change, or leave out --atomic`);
  say.warn(`${LARGE}, so readers may see a part of it`);
  return false;
}

/** Some editors add one, and few readers of a value expect it. */
function hasByteOrderMark({ wanted }: PlannedStep): boolean {
  return (
    wanted !== undefined && /^(efbbbf|fffe|feff)/.test(Buffer.from(valueBytes(wanted).subarray(0, 3)).toString("hex"))
  );
}

function namedNote(text: string, steps: readonly PlannedStep[]): readonly string[] {
  return steps.length === 0 ? [] : [`${text}: ${keysText(steps.map(({ key }) => key))}`];
}

import { isUtf8 } from "node:buffer";
import { join } from "node:path";
import { printable, SEMAPHORE_FLAGS } from "../../base/index.ts";
import {
  compare,
  foundOf,
  isSameValue,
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
import { directoriesOf, directoryPrefix, exclusionOf, readFileKeys, type FileKeys } from "./file-keys.ts";
import { PlannedChange } from "./planned-change.ts";
import { directoryNames, readDirectory, type Directory } from "./read-directory.ts";
import { showDifferences, valueFields } from "./sync-differences.ts";
import { syncWarnings } from "./sync-warnings.ts";
import { hasHistory, NO_UNDO } from "./undo.ts";

const EMPTY = "empty_directory";
const LARGE = "This sync does not fit one transaction (64 keys, and limits.max_txn_bytes)";

/** Makes the keys under a prefix equal to the files of a directory. */
export async function sync(args: ParsedArgs): Promise<number> {
  const [directory = "", given = ""] = args.positionals;
  const [client, prefix] = [new Client(args), directoryPrefix(given)];
  // An unset shell variable must not empty the store.
  if (prefix === "" && args.has("prune")) throw new UsageError("--prune needs a PREFIX that is not empty");
  const isExcluded = exclusionOf(args.all("exclude"), [prefix, ...directoryNames(directory, args.all("exclude"))]);
  const current = await readFileKeys(client, prefix, args.has("exclude") ? { isExcluded } : {});
  const found = await readDirectory(directory, isExcluded);
  const { plan, unwritable, notes } = await planSync(args, prefix, found, current);
  if (found.files.size === 0 && (plan.steps.length > 0 || plan.skipped.some(({ reason }) => reason === EMPTY)))
    throw new CommandFailed(
      `Nothing was changed, as ${directory} has no files. To delete all keys, use konsul kv delete --recurse`,
    );
  for (const warning of await syncWarnings(args, { prefix, plan, files: found.files, keys: current.keys }))
    say.warn(printable(warning));
  const writer = new PlannedChange(args, client, { verb: "sync", prefix, plan });
  const report = async (change: BulkChange, fields: object, more: readonly string[] = []): Promise<number> =>
    change.report(client, { prefix, synced: change.run.keyCount, ...fields }, [...notes, ...more]);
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
    const summary = [writer.preview().summary(), ...(canUndo ? [] : [NO_UNDO])].join(". ");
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

/** The files are restored like a backup, and then the deletions are narrowed. `unwritable`: drift of skipped keys. */
async function planSync(
  args: ParsedArgs,
  prefix: string,
  { files, empty }: Directory,
  { keys, parents, skipped, leftAlone }: FileKeys,
): Promise<{
  readonly plan: Comparison;
  readonly unwritable: readonly PlannedStep[];
  readonly notes: readonly string[];
}> {
  const all = Array.from(files, ([path, content]) => {
    const key = prefix + path;
    const value = args.has("trim-newline") ? withoutFinalNewline(content) : content;
    return { key, ...valueFields(value), flags: keys.has(key) ? toEntry(keys.get(key)).flags : "0" };
  });
  const wanted = all.filter(({ key }) => !leftAlone.has(key));
  const blocked = all.flatMap((file): PlannedStep[] => {
    const found = leftAlone.get(file.key);
    if (found === undefined || isSameValue(toEntry(found), file)) return [];
    return [{ key: file.key, effect: "changed", index: Number(found["modify_index"]), wanted: file }];
  });
  const { steps, unchanged } = await compare(
    Array.from(keys.values(), toStored),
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
  const notes = [
    ...namedNote("Skipped keys that differ from their files", blocked),
    ...namedNote("Only --prune deletes the keys without a file", args.has("prune") ? [] : pruned),
    ...namedNote("A byte order mark is part of the value of", writes.filter(hasByteOrderMark)),
  ];
  return {
    plan: {
      steps: args.has("prune") ? inRepeatableOrder(writes, pruned) : writes,
      skipped: [...leftOut, ...kept, ...(args.has("prune") ? spared : [])],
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

/** The last byte of a binary file is no newline. */
function withoutFinalNewline(content: Buffer): Buffer {
  if (content.at(-1) !== 0x0a || content.includes(0) || !isUtf8(content)) return content;
  return content.subarray(0, content.at(-2) === 0x0d ? -2 : -1);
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

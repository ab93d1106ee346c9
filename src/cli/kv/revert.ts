import {
  formatIndexRuns,
  indexRunsOf,
  isInRuns,
  parseIndexRuns,
  plural,
  printable,
  type IndexRun,
} from "../../base/index.ts";
import { addReverted, bodyOf, revertPages, writeOnce, type Sender, type SenderReply } from "../../bulk/index.ts";
import {
  asDeclared,
  type KeyReverted,
  type KeyVersion,
  type KeyVersions,
  type PrefixReverted,
} from "../../client/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { confirmOrCancel, shouldPrompt } from "../terminal/prompt.ts";
import { BulkChange } from "./bulk-change.ts";
import { differencePages, lossOf, prefixHint, sideOf } from "./history.ts";
import { printKeyDiff, type Side } from "./key-diff.ts";
import { pathOf, scopeOf } from "./keys.ts";
import { surveyIfAllowed } from "./prefix-survey.ts";
import { timeFlag, type TimeFlag } from "./time-flag.ts";

/** What `--json` prints of a revert: the fields of the API's response, summed over all pages. */
type Summary = Pick<PrefixReverted, "message" | "reverted" | "left" | "undo"> & { readonly to?: number };

/** Values may be large, so more versions are read only when needed. */
const VERSION_LIMITS = ["2", "30", "1000"];

interface Times {
  readonly to: TimeFlag | undefined;
  readonly until: TimeFlag | undefined;
  readonly only: readonly IndexRun[] | undefined;
}

interface Range extends Times {
  readonly prefix: string;
  readonly to: TimeFlag;
}

/** Reverts a key, or with --prefix all keys under it. */
export async function revert(args: ParsedArgs): Promise<number> {
  const scope = scopeOf(args);
  const [to, until] = [timeFlag(args, "to"), timeFlag(args, "keep-since")];
  const only = args.has("only") ? parseIndexRuns(args.all("only").join(",")) : undefined;
  if (args.has("only") && (only === undefined || to === undefined))
    throw new UsageError("--only needs --to, and ascending indexes such as 12-15,17");
  if ("key" in scope) return revertKey(args, scope.key, { to, until, only });
  if (to === undefined) throw new UsageError(`--prefix needs --to.${prefixHint(args, scope.prefix)}`);
  return revertPrefix(args, { prefix: scope.prefix, to, until, only });
}

async function revertKey(args: ParsedArgs, key: string, times: Times): Promise<number> {
  const [client, change] = [new Client(args), new BulkChange(args, "revert")];
  const { only } = times;
  let parameters = await (only === undefined
    ? revertParameters(args, client, key, times)
    : undoParameters(client, key, only));
  if (parameters === undefined || parameters === "untouched") {
    if (parameters === undefined) change.run.skip({ key, reason: "changed" });
    return change.report(client, { key, ...fieldsOf(change) });
  }
  const dryRun = pathOf(key, { ...parameters, dry_run: "true" });
  const preview = async (): Promise<Readonly<KeyReverted>> =>
    revertedOf(args, key, await client.request("PUT", dryRun));
  if (shouldPrompt(args)) {
    const plan = await preview();
    if (plan.deleted === 1) {
      await showPlan(args, async () => printKeyPlan(client, key, plan));
      await confirmOrCancel(`${printable(key)} did not exist then. Delete it?`);
    }
    parameters = { ...parameters, revert: String(plan.to) };
  }
  const path = pathOf(key, parameters);
  change.undo.covers({ key });
  const body = change.isDryRun ? await preview() : revertedOf(args, key, await writeKey(client, change, path));
  if (change.isDryRun) {
    addReverted(change.run, body);
    await showPlan(args, async () => printKeyPlan(client, key, body));
  }
  const isGone = body.deleted === 1;
  return change.report(client, body, [
    ...(isGone ? [`${printable(key)} did not exist then, so it ${change.isDryRun ? "would be" : "is"} deleted`] : []),
    ...(body.ttl === undefined ? [] : [`Its TTL of ${body.ttl} starts again`]),
  ]);
}

async function writeKey(client: Client, change: BulkChange, path: string): Promise<SenderReply> {
  const record = (reply: SenderReply): void => addReverted(change.run, bodyOf<KeyReverted>(reply));
  return change.perform(client, async (sender) => writeOnce(sender, { method: "PUT", path }, change.run, record));
}

/** @throws CommandFailed */
function revertedOf(args: ParsedArgs, key: string, reply: SenderReply): Readonly<KeyReverted> {
  if (reply.status < 300) return asDeclared(toRecord(reply.bytes));
  const hint = key.endsWith("/") && reply.status === 404 ? `.${prefixHint(args, key)}` : "";
  throw new CommandFailed(`${failure({ headers: new Headers(), ...reply }).message}${hint}`);
}

/** A revert does not depend on its diff, so a failure to read that is only a warning. */
async function showPlan(args: ParsedArgs, printPlan: () => Promise<void>): Promise<void> {
  try {
    if (!args.has("json")) await printPlan();
  } catch (cause) {
    if (!(cause instanceof CommandFailed)) throw cause;
    say.warn(`The differences cannot be shown: ${cause.message}`);
  }
}

/** It reads only the key, as the token may have no permission on any prefix. @throws CommandFailed */
async function printKeyPlan(client: Client, key: string, { to, ttl }: KeyReverted): Promise<void> {
  const read = async (parameters: Record<string, string>): Promise<Side> => {
    const response = await client.request("GET", pathOf(key, parameters));
    if (response.status >= 300 && response.status !== 404) throw failure(response);
    return response.status === 404 ? null : toRecord(response.bytes);
  };
  const current = await read({ consistent: "true" });
  const old = await read({ at: String(to) });
  // A server of 2.0.0 returns a past version without its TTL.
  printKeyDiff(key, current, old && { ...old, ttl });
}

/** The changes since `to` in reverse, without the skipped keys. @throws CommandFailed */
async function printPrefixPlan(client: Client, prefix: string, to: string, plan: BulkChange): Promise<void> {
  const skipped = new Set(plan.run.skipped.map(({ key }) => key));
  for await (const page of differencePages(client, { prefix, since: to }))
    for (const { key, before, after } of page.differences)
      if (!skipped.has(key)) printKeyDiff(key, sideOf(after), sideOf(before));
}

/** The parameters of a key's revert. Undefined: the key changed after `until`. @throws CommandFailed */
async function revertParameters(
  args: ParsedArgs,
  client: Client,
  key: string,
  { to, until }: Times,
): Promise<Record<string, string> | undefined> {
  if (to !== undefined && until === undefined) return { revert: to.parameter() };
  const body = await newestVersions(client, key, to === undefined);
  const { versions } = body;
  const [newest] = versions;
  const previous = previousIn(versions);
  if (to === undefined && previous === -1) {
    const hint = key.endsWith("/") ? `.${prefixHint(args, key)}` : "";
    const same = versions.length > 1 ? `: its last ${versions.length} versions are identical` : "";
    throw new CommandFailed(`No earlier version of ${printable(key)} is known${lossOf(body)}${same}${hint}`);
  }
  const revertTo = to?.parameter() ?? String(Number(versions[previous - 1]?.modify_index) - 1);
  if (newest === undefined) return { revert: revertTo };
  const index = newest.modify_index;
  // A version whose time is not even bounded may be of any time.
  const timeMs = Date.parse(newest.time ?? newest.before ?? "");
  if (until?.includes({ index, timeMs }) === false) return undefined;
  return { revert: revertTo, cas: String(newest.kind === "delete" ? 0 : index) };
}

/** The parameters that undo the writes of `only` to a key. Undefined: it changed after them. @throws CommandFailed */
async function undoParameters(
  client: Client,
  key: string,
  only: readonly IndexRun[],
): Promise<Record<string, string> | "untouched" | undefined> {
  const path = pathOf(key, { versions: "true", brief: "true", limit: VERSION_LIMITS.at(-1), consistent: "true" });
  const { versions, more } = asDeclared<KeyVersions>(await client.json("GET", path));
  const isListed = ({ modify_index: index }: KeyVersion): boolean => isInRuns(only, index);
  const end = versions.findIndex((version) => !isListed(version));
  const [newest, oldest] = [versions[0], versions.slice(0, end === -1 ? undefined : end).at(-1)];
  if (newest === undefined || oldest === undefined) return more || versions.some(isListed) ? undefined : "untouched";
  return { revert: String(oldest.modify_index - 1), cas: String(newest.kind === "delete" ? 0 : newest.modify_index) };
}

/** Newest first. `wantsOther`: up to one that differs from the newest and is not locked, if the API lists that many. */
async function newestVersions(
  client: Client,
  key: string,
  wantsOther: boolean,
  [limit, ...higher] = VERSION_LIMITS,
): Promise<Readonly<KeyVersions>> {
  const body = asDeclared<KeyVersions>(
    await client.json("GET", pathOf(key, { versions: "true", limit, consistent: "true" })),
  );
  const previous = body.versions[previousIn(body.versions)];
  const isEnough = !wantsOther || !body.more || (previous !== undefined && previous.session === undefined);
  return isEnough || higher.length === 0 ? body : newestVersions(client, key, wantsOther, higher);
}

/**
 * The position of the last version that differs from the newest; -1: there is none. A version under a lock cannot be
 * restored after its release, so the same value from before that lock stands in for it.
 */
function previousIn(versions: readonly KeyVersion[]): number {
  const other = versions.findIndex((version) => !isSameVersion(version, versions[0]));
  const isSame = (version: KeyVersion | undefined): boolean =>
    version !== undefined && isSameVersion(version, versions[other]);
  const end = versions.findIndex((version, at) => at >= other && !(isSame(version) && version.session !== undefined));
  return other !== -1 && isSame(versions[end]) ? end : other;
}

/** A deletion has none of these fields. */
function isSameVersion(one: KeyVersion, other: KeyVersion | undefined): boolean {
  return (["value", "value_base64", "erased", "flags", "ttl"] as const).every((field) => one[field] === other?.[field]);
}

async function revertPrefix(args: ParsedArgs, range: Range): Promise<number> {
  const [client, { prefix }] = [new Client(args), range];
  const pass = async (change: BulkChange, { to, total }: { to: string; total?: number }): Promise<Summary> => {
    change.undo.covers({ prefix });
    return change.perform(client, async (sender) => revertAll(sender, change, range, to), total);
  };
  let start: { to: string; total?: number } = { to: range.to.parameter() };
  if (args.has("dry-run") || shouldPrompt(args)) {
    const plan = new BulkChange(args, "revert", true);
    const fields = await pass(plan, start);
    start = { to: String(fields.to), total: plan.run.keyCount };
    const notes = prefix.endsWith("/") ? [] : ((await surveyIfAllowed(client, prefix))?.notes ?? []);
    // The diff would also have the changes that `only` spares.
    if (range.only === undefined && (args.has("dry-run") ? plan.run.keyCount > 0 : plan.run.counts.deleted > 0))
      await showPlan(args, async () => printPrefixPlan(client, prefix, start.to, plan));
    if (args.has("dry-run")) return plan.report(client, fields, notes);
    const question = `Delete ${plural(plan.run.counts.deleted, "key")} that did not exist then?`;
    if (plan.run.counts.deleted > 0) await confirmOrCancel([...notes, plan.summary(), question].join("\n"));
  }
  const change = new BulkChange(args, "revert");
  return change.report(client, await pass(change, start));
}

/** @throws CommandFailed */
async function revertAll(sender: Sender, change: BulkChange, range: Range, start: string): Promise<Summary> {
  const wanted = { ...range, to: start, until: range.until?.parameter(), isDryRun: change.isDryRun };
  const to = await revertPages(sender, wanted, change.run);
  const runs = indexRunsOf(change.run.indexes);
  const [first, only] = [runs[0], runs.length > 1 ? { only: formatIndexRuns(runs) } : {}];
  const undo = first && { to: first[0] - 1, until: runs.at(-1)?.[1] ?? 0, writes: change.run.indexes.length, ...only };
  return { ...fieldsOf(change), to, ...(undo && !change.run.hasUnknown && { undo }) };
}

function fieldsOf({ run: { keyCount, skipped } }: BulkChange): Summary {
  return { message: "Reverted", reverted: keyCount, left: skipped.map(({ key }) => key) };
}

import { resolve } from "node:path";
import { plural } from "../../base/index.ts";
import { failureMessage, inspectDirectory, recoverDirectory, type DirectorySummary } from "../../agent/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { parseJson, readText } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { printResult, table } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";

function fieldsOf(found: DirectorySummary): Readonly<Record<string, unknown>> {
  const { folder, identity, term, lastTerm, lastIndex, commitHint, snapshotIndex, voters, keys, stateHash } = found;
  return {
    folder,
    node_id: identity.nodeId,
    incarnation: identity.incarnation,
    cluster_id: identity.clusterId,
    epoch: identity.epoch.counter,
    term,
    last_term: lastTerm,
    last_index: lastIndex,
    commit_hint: commitHint,
    snapshot_index: snapshotIndex,
    voters,
    voter_names: found.voterNames,
    keys,
    state_hash: stateHash,
    mark: found.mark ?? "none",
    ...(found.failing === undefined ? {} : { failing_index: found.failing.index }),
  };
}

/** The most recent log need not have all acknowledged writes then. */
function markWarnings({ folder, mark }: DirectorySummary): readonly string[] {
  if (mark === undefined) return [];
  const found = {
    diverged: "has diverged from another server's",
    "rolled-back": "is an older copy",
    "second-cluster": "is that of a second cluster",
  }[mark];
  return [
    `The data in ${folder} ${found}. Each side may hold acknowledged writes that the other lacks: see "Diverged histories" in docs/reference/recovery.md`,
  ];
}

function trustOf(args: ParsedArgs): { readonly acceptLoss: boolean } {
  return { acceptLoss: args.has("accept-loss") };
}

/**
 * A later epoch comes first. Terms are compared within an epoch only: before a recovery there may have been more
 * elections.
 */
function byProgress(a: DirectorySummary, b: DirectorySummary): number {
  return b.identity.epoch.counter - a.identity.epoch.counter || b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
}

/** Shows the content of each data directory, and recommends the one with the most recent log. */
export async function inspect(args: ParsedArgs): Promise<number> {
  const [good, bad]: [DirectorySummary[], string[]] = [[], []];
  for (const folder of args.positionals) {
    const found = await inspectDirectory(resolve(folder), trustOf(args));
    if (found.ok) good.push(found.value);
    else bad.push(found.error);
    if (found.ok && found.value.failing !== undefined)
      bad.push(failureMessage(found.value.folder, found.value.failing));
  }
  const [best] = good.toSorted(byProgress);
  const tables = good.map((found) => {
    const rows = Object.entries(fieldsOf(found)).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(", ") : String(value),
    ]);
    return `${table(["FIELD", "VALUE"], rows)}\n`;
  });
  const json = { folders: good.map(fieldsOf), problems: bad, best: best?.folder ?? null };
  printResult(args, json, tables.length === 0 ? {} : { text: tables.join("\n") });
  if (!args.has("json")) {
    if (best !== undefined && args.positionals.length > 1)
      say.info(`The log in ${best.folder} is the most recent: recover from that directory`);
    for (const warning of good.flatMap(markWarnings)) say.warn(warning);
    for (const problem of bad) say.error(problem);
  }
  if (new Set(good.map(({ identity }) => identity.clusterId)).size > 1) {
    throw new CommandFailed("These data directories belong to different clusters: inspect each cluster separately");
  }
  return bad.length === 0 ? 0 : 1;
}

export async function recover(args: ParsedArgs): Promise<number> {
  const from = args.one("from");
  if (from === undefined)
    throw new UsageError("--from is missing: set it to the data directory that konsul recover inspect recommends");
  const to = resolve(args.one("to") ?? `${resolve(from)}.recovered`);
  const peersFile = args.one("peers");
  const peers = peersFile === undefined ? [] : readPeers(peersFile);
  const stopBefore = stopBeforeOf(args);
  const done = await withProgress(
    () => `Recovering ${from}`,
    async () => recoverDirectory(resolve(from), to, { ...trustOf(args), stopBefore }),
  );
  if (!done.ok) throw new CommandFailed(done.error);
  const { identity, epoch, newIndex, keys, historyProblem } = done.value;
  const json = { ...fieldsOf(done.value), to, new_epoch: epoch.counter, new_index: newIndex };
  const note = [
    `Created a single-server cluster: node ${identity.nodeId}, in epoch ${epoch.counter}, with ${plural(keys, "key")}.`,
    keptEntries(done.value),
    "Writes that only the lost nodes had are lost. If continuous backup has some of them, konsul backup status will report a fork.",
    ...markWarnings(done.value),
    ...(historyProblem === undefined ? [] : [`The history was not recovered: ${historyProblem}`]),
    `Put ${to} in place of the data directory, with the same owner, or pass it as --data-dir. Start this node with its previous configuration. The other servers must join with EMPTY data directories.`,
    ...peers.map((peer) => `May join: ${peer}`),
  ];
  return printResult(args, json, { text: to, note });
}

function stopBeforeOf(args: ParsedArgs): number | undefined {
  const text = args.one("stop-before");
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new UsageError("--stop-before must be the failing_index that konsul recover inspect shows");
}

function keptEntries({ commitHint, lastIndex, failing }: DirectorySummary): string {
  const known = `Entries up to ${commitHint} were known to be committed.`;
  if (failing === undefined) return `${known} Entries up to ${lastIndex} count as committed now.`;
  const count = lastIndex - failing.index + 1;
  return `${known} Dropped ${count === 1 ? "1 entry" : `${count} entries`}, from ${failing.index} to ${lastIndex}: their writes are lost.`;
}

/** HashiCorp's file lists the next voters. Here it is a list of nodes that may join. */
function readPeers(file: string): readonly string[] {
  const list = parseJson(readText(file), file);
  if (!Array.isArray(list)) throw new CommandFailed(`${file} must be a list of peers`);
  return list.map((one: unknown) => {
    const { id, address } = toFields(one);
    if (typeof id === "string" && typeof address === "string") return `${id} at ${address}`;
    throw new CommandFailed(`${file} must have an id and an address for each peer`);
  });
}

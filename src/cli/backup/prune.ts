import {
  checkSnapshot,
  latestTimeline,
  pointText,
  prunePlan,
  StoreError,
  timelineNamed,
  type ObjectStore,
  type PrunePlan,
} from "../../backup/index.ts";
import { printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { timeFlag } from "../kv/time-flag.ts";
import { say } from "../terminal/messages.ts";
import { plural, printResult } from "../terminal/output.ts";
import { sizeText, withProgress } from "../terminal/progress.ts";
import { pointFields, sizeOf } from "./list.ts";
import { withArchive } from "./with-archive.ts";

/** A week of segments would take hours one by one. */
const DELETES_MAX = 16;

export async function prune(args: ParsedArgs): Promise<number> {
  const before = timeFlag(args, "before")?.point;
  if (before === undefined) throw new UsageError("konsul backup prune needs --before: an index or a time");
  const id = args.one("timeline");
  return withArchive(args, async (store, catalog) => {
    const plan = prunePlan(catalog, id === undefined ? latestTimeline(catalog) : timelineNamed(catalog, id), before);
    const { kept, objects, spared } = plan;
    // It may be all that is left.
    await withProgress(
      () => "Checking the snapshot that stays",
      async () => checkSnapshot(store, kept),
    );
    for (const { name } of spared)
      say.warn(
        `Timeline ${name} keeps its older states, as another copy of the cluster wrote it: prune it with --timeline`,
      );
    const timelines = [...new Set(objects.map(({ timeline }) => timeline))];
    const what = `${plural(objects.length, "object")} (${sizeText(sizeOf(objects))}) of ${plural(timelines.length, "timeline")}`;
    const start = pointText(kept);
    const isDryRun = args.has("dry-run");
    if (!isDryRun && !args.has("yes") && objects.length > 0)
      throw new CommandFailed(
        `This deletes ${what}, so that nothing before ${start} can be restored. Add --yes to confirm`,
      );
    if (!isDryRun) await deleteAll(store, plan);
    const json = {
      dry_run: isDryRun,
      objects: objects.length,
      size_bytes: sizeOf(objects),
      timelines,
      oldest: { timeline: kept.timeline, ...pointFields(kept) },
    };
    return printResult(
      args,
      json,
      isDryRun
        ? { text: `${what} would be deleted, and the backup would begin at ${start}. Nothing was changed` }
        : { note: `Deleted ${what}. The backup begins at ${start}` },
    );
  });
}

/** Snapshots go one by one and before their segments, so that an interruption leaves no gap. */
async function deleteAll(store: ObjectStore, { objects }: PrunePlan): Promise<void> {
  const batches = objects.filter(({ kind }) => kind === "snapshot").map((snapshot) => [snapshot]);
  const segments = objects.filter(({ kind }) => kind === "segment");
  for (let at = 0; at < segments.length; at += DELETES_MAX) batches.push(segments.slice(at, at + DELETES_MAX));
  let count = 0;
  const run = async (): Promise<void> => {
    for (const batch of batches) {
      await Promise.all(batch.map(async ({ name }) => store.delete(name)));
      count += batch.length;
    }
  };
  await withProgress(() => `Deleted ${count} of ${objects.length} objects`, run).catch((cause: unknown) => {
    if (!(cause instanceof StoreError)) throw cause;
    const done = `At least ${count} of ${objects.length} objects were deleted: run the command again for the rest`;
    throw new CommandFailed(printable(`${cause.message}. ${done}`));
  });
}

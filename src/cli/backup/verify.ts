import { archiveErrorOf, latestTimeline, timelineNamed, verifyTimeline, ArchiveError } from "../../backup/index.ts";
import { plural, printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { say } from "../terminal/messages.ts";
import { printResult } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { pointFields } from "./list.ts";
import { withArchive } from "./with-archive.ts";

/** With a wrong key, every object has a problem. */
const PROBLEMS_SHOWN = 10;

export async function verify(args: ParsedArgs): Promise<number> {
  const id = args.one("timeline");
  const problems: ArchiveError[] = [];
  const verified = await withArchive(args, async (reader, catalog) => {
    const timelines = id === undefined ? catalog.timelines : [timelineNamed(catalog, id)];
    for (const timeline of timelines) {
      const found = await withProgress(
        () => `Verifying ${timeline.name}`,
        async () => verifyTimeline(reader, catalog, timeline),
      );
      for (const problem of found) problems.push(problem);
    }
    const ignored = catalog.ignored.filter((problem) => id === undefined || problem.includes(timelines[0]?.name ?? ""));
    for (const problem of ignored) problems.push(new ArchiveError("damaged", problem));
    try {
      // New servers could not restore this store by themselves.
      if (id === undefined) latestTimeline(catalog);
    } catch (cause) {
      problems.push(archiveErrorOf(cause));
    }
    return timelines;
  });
  const objects = verified.reduce((count, timeline) => count + timeline.snapshots.length + timeline.segmentCount, 0);
  const valid = problems.length === 0;
  const json = {
    valid,
    timelines: verified.length,
    objects,
    problems: problems.map(({ kind, problem, lastGood }) => ({
      kind,
      message: problem,
      last_good: lastGood === undefined ? null : { timeline: lastGood.timeline, ...pointFields(lastGood) },
    })),
  };
  const text = `Verified ${plural(objects, "object")} in ${plural(verified.length, "timeline")}`;
  printResult(args, json, valid ? { text } : {});
  if (args.has("json")) return valid ? 0 : 1;
  for (const { message } of problems.slice(0, PROBLEMS_SHOWN)) say.error(printable(message));
  if (problems.length > PROBLEMS_SHOWN) say.error(`--json lists all ${problems.length} problems`);
  return valid ? 0 : 1;
}

import type { LogIndex, PointInTime } from "../../base/index.ts";
import type { ServerContext } from "../context.ts";
import { OUTAGE_MS_MIN, type Leaderless } from "./leaderless.ts";

/** The outages that ended after an index or still last, and began before `until`. Nothing is logged during one, so a time is more exact than its index. */
export async function leaderlessIn(
  context: Pick<ServerContext, "history" | "insight" | "clock">,
  afterIndex: LogIndex,
  until: PointInTime | undefined,
): Promise<readonly Leaderless[]> {
  const found = await context.insight.unlogged.leaderlessSince(afterIndex);
  const all = found.filter(({ from, to }) => to !== Infinity || context.clock.wall() - from >= OUTAGE_MS_MIN);
  if (until === undefined) return all;
  if (until.kind === "time") return all.filter(({ from }) => from <= until.timeMs);
  const starts = await Promise.all(all.map(async ({ from }) => context.history?.indexAt(from)));
  return all.filter((_, at) => (starts[at]?.index ?? 0) < until.index);
}

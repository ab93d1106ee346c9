import type { ClusterId } from "../../base/index.ts";
import { ArchiveError } from "./archive-error.ts";
import type { Catalog } from "./catalog.ts";
import { CLOCK_TOLERANCE_MS } from "./dating.ts";
import type { Timeline } from "./timeline.ts";

/** The most timelines that a message names. */
const NAMES_MAX = 5;

/** The timeline that continues all others. @throws ArchiveError if there is none, or if that is not certain */
export function latestTimeline(catalog: Catalog): Timeline {
  const latest = catalog.timelines.at(-1);
  if (latest === undefined) throw noBackups(catalog);
  const related = new Set(lineageOf(catalog, latest));
  const unrelated = catalog.timelines.filter((other) => !related.has(other) && other.snapshots.length > 0);
  if (unrelated.length > 0) throw ambiguous("The store has backups of unrelated clusters", [...unrelated, latest]);
  const rivals = rivalsOf(catalog, latest);
  if (rivals.length > 0) throw ambiguous("Several timelines were written at the same time", [...rivals, latest]);
  const ahead = catalog.timelines.filter((other) => isAhead(other, latest));
  if (ahead.length > 0) throw ambiguous("The newest timeline ends before an older one begins", [...ahead, latest]);
  return latest;
}

/** The timeline with this name, or with this part of a name, such as its last eight digits. @throws ArchiveError */
export function timelineNamed({ timelines }: Catalog, typed: string): Timeline {
  const id = typed.trim().replace(/\/$/, "");
  const found = timelines.filter(({ name }) => name === id || name.split("-").includes(id));
  const [only] = found;
  if (only === undefined)
    throw new ArchiveError("no-such-point", `The store has no timeline "${id}". konsul backup list shows them`);
  if (found.length > 1) throw ambiguous(`"${id}" is part of several names`, found);
  return only;
}

/** The timelines of the same cluster, and of those that it was restored from, in turn. The oldest first. */
export function lineageOf({ timelines }: Catalog, timeline: Timeline): readonly Timeline[] {
  const clusters = new Set<ClusterId>([timeline.clusterId]);
  // The loop also visits what it adds.
  for (const id of clusters)
    for (const { parents } of timelines.filter(({ clusterId }) => clusterId === id))
      for (const parent of parents) clusters.add(parent);
  return timelines.filter(({ clusterId }) => clusters.has(clusterId));
}

/** The other timelines that were written after this one began. */
export function rivalsOf({ timelines }: Catalog, { name, startedAt }: Timeline): readonly Timeline[] {
  return timelines.filter(
    (other) => other.name !== name && (other.name > name || other.end.time > startedAt + CLOCK_TOLERANCE_MS),
  );
}

/** Other objects suggest that the URL is a level too high or too low. */
function noBackups({ foreign }: Catalog): ArchiveError {
  const other = foreign.find((name) => !name.startsWith("probe-"));
  const hint = other === undefined ? "" : `, but other objects, such as ${other}`;
  return new ArchiveError("empty", `The store has no backups at this URL${hint}`);
}

export function ambiguous(why: string, timelines: readonly Timeline[]): ArchiveError {
  const names = timelines.slice(-NAMES_MAX).map(({ name }) => name);
  const more = timelines.length > NAMES_MAX ? ["…"] : [];
  return new ArchiveError("ambiguous", `${why}. Choose one with --timeline: ${[...more, ...names].join(", ")}`);
}

/** The order of their starts is then that of a clock which was set back, or `latest` has lost writes. */
function isAhead(other: Timeline, latest: Timeline): boolean {
  if (other.clusterId !== latest.clusterId) return false;
  if (other.epoch !== latest.epoch) return other.epoch > latest.epoch;
  return (other.snapshots[0]?.index ?? 0) > latest.end.index;
}

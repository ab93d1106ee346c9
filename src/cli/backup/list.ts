import {
  archiveErrorOf,
  foreignObjects,
  isAbandoned,
  latestTimeline,
  type ArchiveError,
  type ArchiveReader,
  type Catalog,
  type Range,
  type RestorePoint,
  type Timeline,
} from "../../backup/index.ts";
import { plural, printable, sizeText } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { printResult, table } from "../terminal/output.ts";
import { withArchive } from "./with-archive.ts";

const HEAD = ["TIMELINE", "STATE", "FROM", "TO", "FROM INDEX", "TO INDEX", "SIZE", "SERVERS"];

/** Why the first or last object of a range cannot be read, as with another key. */
interface Fault {
  readonly problem: string;
  /** The snapshot at which the rest of the range begins, if that can be read. */
  readonly readableFrom: RestorePoint | undefined;
}

type Faults = ReadonlyMap<Range, Fault>;

export async function list(args: ParsedArgs): Promise<number> {
  const [catalog, foreign, faults] = await withArchive(
    args,
    async (reader, listed) => [listed, await foreignObjects(reader), await faultsOf(reader, listed)] as const,
  );
  const { timelines, ignored } = catalog;
  const latest = latestOf(catalog);
  const json = {
    latest: latest instanceof Error ? null : latest.name,
    timelines: timelines.map((timeline) => timelineFields(catalog, timeline, faults)),
    foreign_objects: foreign.count,
    ignored,
  };
  const note = [latest instanceof Error ? printable(latest.message) : `The latest timeline is ${latest.name}`];
  const [unreadable] = [
    ...ignored,
    ...timelines.flatMap(({ endFault }) => endFault?.problem ?? []),
    ...Array.from(faults.values(), ({ problem }) => problem),
  ];
  if (unreadable !== undefined)
    note.push(printable(`${unreadable}. konsul backup verify lists all that cannot be read`));
  else if (timelines.length > 0) note.push("Only the ends of each range were read. konsul backup verify reads all");
  const example = foreign.first;
  if (example !== undefined)
    note.push(printable(`Ignored ${plural(foreign.count, "object")} of no backup at this URL, such as ${example}`));
  return printResult(args, json, {
    text: table(
      HEAD,
      timelines.flatMap((timeline) => rowsOf(catalog, timeline, faults)),
      { optional: ["SERVERS", "SIZE", "FROM INDEX", "TO INDEX"] },
    ),
    note,
  });
}

export function pointFields({ stateIndex, time }: RestorePoint): { readonly index: number; readonly time: string } {
  return { index: stateIndex, time: new Date(time).toISOString() };
}

async function faultsOf(reader: ArchiveReader, { timelines }: Catalog): Promise<Faults> {
  const faults = new Map<Range, Fault>();
  for (const range of timelines.flatMap(({ ranges }) => ranges)) {
    const ofEnd = await reader.faultOf(range.to);
    const fault = ofEnd ?? (await reader.faultOf(range.from));
    if (fault === undefined) continue;
    let readableFrom: RestorePoint | undefined;
    for (const snapshot of ofEnd === undefined ? range.snapshots : [])
      readableFrom ??= (await reader.faultOf(snapshot)) === undefined ? snapshot : undefined;
    faults.set(range, { problem: fault.problem, readableFrom });
  }
  return faults;
}

function latestOf(catalog: Catalog): Timeline | ArchiveError {
  try {
    return latestTimeline(catalog);
  } catch (cause) {
    return archiveErrorOf(cause);
  }
}

function timelineFields(catalog: Catalog, timeline: Timeline, faults: Faults): Readonly<Record<string, unknown>> {
  return {
    id: timeline.name,
    cluster_id: timeline.clusterId,
    parents: timeline.parents,
    started_at: new Date(timeline.startedAt).toISOString(),
    ranges: timeline.ranges.map((range) => ({
      from: pointFields(range.from),
      to: pointFields(range.to),
      problem: faults.get(range)?.problem ?? null,
    })),
    gaps: timeline.gaps.map(({ after, before }) => ({
      after: after === undefined ? null : pointFields(after),
      before: pointFields(before),
    })),
    forked: timeline.forkAt !== undefined,
    snapshots: timeline.snapshots.length,
    segments: timeline.segmentCount,
    size_bytes: timeline.snapshots.reduce((sum, { sizeBytes }) => sum + sizeBytes, timeline.segmentBytes),
    abandoned: isAbandoned(catalog, timeline),
    servers: timeline.record.servers.map(({ id, name, address }) => ({ id, name, address })),
  };
}

/** Each range, followed by what interrupts it. */
function rowsOf(catalog: Catalog, timeline: Timeline, faults: Faults): readonly string[][] {
  const { name, ranges, gaps, forkAt, end, record } = timeline;
  const servers = record.servers.length === 0 ? "-" : printable(record.servers.map((server) => server.name).join(","));
  const row = (state: string, from: RestorePoint | undefined, to: RestorePoint, size = "-"): string[] => {
    const first = from === undefined ? { index: "-", time: "-" } : pointFields(from);
    const last = pointFields(to);
    return [name, state, first.time, last.time, String(first.index), String(last.index), size, servers];
  };
  const gapsAfter = (point: RestorePoint | undefined): string[][] =>
    gaps.filter(({ after }) => after === point).map(({ after, before }) => row("gap", after, before));
  const rowsOfRange = (range: Range): string[][] => {
    const { from, to, sizeBytes } = range;
    const fault = faults.get(range);
    const size = sizeText(sizeBytes);
    if (isAbandoned(catalog, timeline)) return [row("abandoned", from, to, size)];
    if (fault?.readableFrom === undefined)
      return [row(fault === undefined ? "restorable" : "unreadable", from, to, size)];
    return [row("unreadable", from, fault.readableFrom), row("restorable", fault.readableFrom, to, size)];
  };
  return [
    ...gapsAfter(undefined),
    ...ranges.flatMap((range) => [...rowsOfRange(range), ...gapsAfter(range.to)]),
    ...(forkAt === undefined ? [] : [row("fork", ranges.at(-1)?.to, end)]),
  ];
}

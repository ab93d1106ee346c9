import {
  archiveErrorOf,
  latestTimeline,
  type ArchiveError,
  type Catalog,
  type RestorePoint,
  type Timeline,
} from "../../backup/index.ts";
import { printable } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { plural, printResult, table } from "../terminal/output.ts";
import { sizeText } from "../terminal/progress.ts";
import { withArchive } from "./with-archive.ts";

const HEAD = ["TIMELINE", "STATE", "FROM", "TO", "FROM INDEX", "TO INDEX", "SIZE"];

export async function list(args: ParsedArgs): Promise<number> {
  const catalog = await withArchive(args, (_, listed) => listed);
  const { timelines, foreign } = catalog;
  const latest = latestOf(catalog);
  const json = {
    latest: latest instanceof Error ? null : latest.name,
    timelines: timelines.map(timelineFields),
    foreign_objects: foreign.length,
  };
  const note = [latest instanceof Error ? latest.message : `The latest timeline is ${latest.name}`];
  const [example] = foreign;
  if (example !== undefined)
    note.push(printable(`Ignored ${plural(foreign.length, "object")} of no backup at this URL, such as ${example}`));
  return printResult(args, json, { text: table(HEAD, timelines.flatMap(rowsOf)), note });
}

export function pointFields({ stateIndex, time }: RestorePoint): { readonly index: number; readonly time: string } {
  return { index: stateIndex, time: new Date(time).toISOString() };
}

export function sizeOf(objects: readonly { readonly sizeBytes: number }[]): number {
  return objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function latestOf(catalog: Catalog): Timeline | ArchiveError {
  try {
    return latestTimeline(catalog);
  } catch (cause) {
    return archiveErrorOf(cause);
  }
}

function timelineFields(timeline: Timeline): Readonly<Record<string, unknown>> {
  return {
    id: timeline.name,
    cluster_id: timeline.clusterId,
    parents: timeline.parents,
    started_at: new Date(timeline.startedAt).toISOString(),
    ranges: timeline.ranges.map(({ from, to }) => ({ from: pointFields(from), to: pointFields(to) })),
    gaps: timeline.gaps.map(({ after, before }) => ({
      after: after === undefined ? null : pointFields(after),
      before: pointFields(before),
    })),
    forked: timeline.forkAt !== undefined,
    snapshots: timeline.snapshots.length,
    segments: timeline.segments.length,
    size_bytes: sizeOf(timeline.objects),
  };
}

/** Each range, followed by what interrupts it. */
function rowsOf({ name, ranges, gaps, forkAt, end }: Timeline): readonly string[][] {
  const row = (state: string, from: RestorePoint | undefined, to: RestorePoint, size = "-"): string[] => {
    const first = from === undefined ? { index: "-", time: "-" } : pointFields(from);
    const last = pointFields(to);
    return [name, state, first.time, last.time, String(first.index), String(last.index), size];
  };
  const gapsAfter = (point: RestorePoint | undefined): string[][] =>
    gaps.filter(({ after }) => after === point).map(({ after, before }) => row("gap", after, before));
  return [
    ...gapsAfter(undefined),
    ...ranges.flatMap(({ from, to, snapshots, segments }) => [
      row("restorable", from, to, sizeText(sizeOf(snapshots) + sizeOf(segments))),
      ...gapsAfter(to),
    ]),
    ...(forkAt === undefined ? [] : [row("fork", ranges.at(-1)?.to, end)]),
  ];
}

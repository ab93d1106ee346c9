import { flag, list, nullable, object, text } from "./decode.ts";
import type { TimeRange } from "./history.ts";
import { requestJson, withQuery } from "./request.ts";

const OUTAGE = object({
  service: text,
  /** `down`: clients got no instance. `hurt`: only some. */
  state: text,
  /** Null: before the oldest change that is known. */
  from: nullable(text),
  /** Null: it still lasts. */
  to: nullable(text),
  cause: object({ kind: text, name: text }),
  output: text,
});
/** `is_complete`: none is left out. */
const OUTAGES = object({ outages: list(OUTAGE), is_complete: flag });
export type Outage = ReturnType<typeof OUTAGE>;

/** Times in which services were down or hurt, newest first. @throws Problem `forgotten` */
export async function readOutages({ since, until }: TimeRange, signal: AbortSignal): Promise<ReturnType<typeof OUTAGES>> {
  return requestJson(withQuery("/changes", { outages: true, since, until, limit: 1000 }), OUTAGES, { signal });
}

/** Services that failed for one reason at one time. */
export interface OutageGroup {
  readonly cause: Outage["cause"];
  readonly output: string;
  /** In ms since 1970; -Infinity: before the oldest change. */
  readonly from: number;
  /** Infinity: it still lasts. */
  readonly to: number;
  readonly down: readonly string[];
  /** Without those that were also down. */
  readonly hurt: readonly string[];
}

/** A cause may come back later: then it is another group. */
const TOGETHER_MS = 120_000;

/** `outages`: newest first. */
export function groupOutages(outages: readonly Outage[]): readonly OutageGroup[] {
  const groups: { key: string; from: number; to: number; rows: Outage[] }[] = [];
  for (const row of outages) {
    const key = `${row.cause.kind} ${row.cause.name}`;
    const from = row.from === null ? -Infinity : Date.parse(row.from);
    const to = row.to === null ? Infinity : Date.parse(row.to);
    const group = groups.find((one) => one.key === key && to >= one.from - TOGETHER_MS);
    if (group === undefined) {
      groups.push({ key, from, to, rows: [row] });
      continue;
    }
    group.rows.push(row);
    [group.from, group.to] = [Math.min(group.from, from), Math.max(group.to, to)];
  }
  return groups.map(({ from, to, rows }) => {
    const namesOf = (state: string): ReadonlySet<string> =>
      new Set(rows.filter((row) => row.state === state).map(({ service }) => service));
    const down = namesOf("down");
    const { cause = { kind: "text", name: "" } } = rows[0] ?? {};
    const output = rows.find((row) => row.output !== "")?.output ?? "";
    return { cause, output, from, to, down: [...down], hurt: [...namesOf("hurt").difference(down)] };
  });
}

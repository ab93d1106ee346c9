import type { JSX } from "preact";
import type { Interval } from "../api/cluster.ts";
import { serverTime } from "../state/server-time.ts";
import { clock, isUtc } from "../text/times.tsx";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const SPAN = 1440;
/** The label "now" covers this many minutes in the narrowest column that has all labels. */
const NOW_MINUTES = 330;
/** A shorter interval would be invisible. */
const MINUTES_MIN = 7;

/** The hours 0, 6, 12 and 18 of the last day, as positions from 0 to 1440. */
function hours(until: number): readonly { readonly at: number; readonly text: string }[] {
  const offset = isUtc.value ? 0 : -new Date(until).getTimezoneOffset() * MINUTE_MS;
  const last = Math.floor((until + offset) / (6 * HOUR_MS)) * 6 * HOUR_MS - offset;
  return [0, 1, 2, 3]
    .map((back) => last - back * 6 * HOUR_MS)
    .map((ms) => ({ at: SPAN - (until - ms) / MINUTE_MS, text: clock(ms) }));
}

interface TimelineOptions {
  readonly intervals: readonly Interval[];
  /** The text alternative. */
  readonly summary: string;
  readonly class?: string;
}

/** A table cell with the last 24 hours. Times without data stay blank. */
export function Timeline({ intervals, summary, class: more = "" }: TimelineOptions): JSX.Element {
  if (intervals.length === 0) return <td class={more} />;
  const today = serverTime();
  const xOf = (ms: number): number => Math.min(SPAN, Math.max(0, Math.round(SPAN - (today - ms) / MINUTE_MS)));
  return (
    <td class={`timeline ${more}`}>
      <svg viewBox={`0 0 ${SPAN} 20`} preserveAspectRatio="none" role="img" aria-label={`Last 24 hours: ${summary}`}>
        <path class="grid" d={[...hours(today).map(({ at }) => at), SPAN].map((x) => `M${x} -8V999`).join("")} />
        {intervals.map(([kind, from, until], index) => {
          const end = xOf(until ?? today);
          return end === 0 ? null : (
            <path key={index} class={kind} d={`M${Math.max(0, Math.min(xOf(from), end - MINUTES_MIN))} 10H${end}`} />
          );
        })}
      </svg>
    </td>
  );
}

export interface TimelineHeaderOptions {
  readonly class?: string;
  /** Whether any row has something to draw. */
  readonly hasData: boolean;
}

/** The header of a timeline column. */
export function TimelineHeader({ class: more = "", hasData }: TimelineHeaderOptions): JSX.Element {
  if (!hasData) return <td class={more} />;
  const marks = hours(serverTime()).filter(({ at }) => at > 70 && at < SPAN - NOW_MINUTES);
  return (
    <th class={`timeline ${more}`}>
      <span class="sr-only">Last 24 hours</span>
      <div class="axis">
        <svg aria-hidden="true">
          {marks.map(({ at, text }) => (
            <text
              key={text}
              class={at < SPAN / 2 && at >= SPAN / 4 ? "middle" : "hour"}
              x={`${(100 * at) / SPAN}%`}
              y="14.4"
              text-anchor="middle"
            >
              {text}
            </text>
          ))}
          <text x="100%" y="14.4" text-anchor="end">
            now
          </text>
        </svg>
      </div>
    </th>
  );
}

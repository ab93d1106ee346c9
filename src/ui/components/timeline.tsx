import type { JSX } from "preact";
import type { Interval } from "../api/cluster.ts";
import { serverTime } from "../state/server-time.ts";
import { clock, isUtc } from "../text/times.tsx";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const SPAN = 1440;
/** The word "now" takes the place of so many minutes in the narrowest column. */
const NOW_MINUTES = 330;
/** A shorter event would not be seen. */
const MINUTES_MIN = 7;

/** The full hours 0, 6, 12 and 18 of the last day as places between 0 and 1440. */
function hours(until: number): readonly { readonly at: number; readonly text: string }[] {
  const offset = isUtc.value ? 0 : -new Date(until).getTimezoneOffset() * MINUTE_MS;
  const last = Math.floor((until + offset) / (6 * HOUR_MS)) * 6 * HOUR_MS - offset;
  return [0, 1, 2, 3]
    .map((back) => last - back * 6 * HOUR_MS)
    .map((ms) => ({ at: SPAN - (until - ms) / MINUTE_MS, text: clock(ms).slice(0, 2) }));
}

interface TimelineOptions {
  readonly intervals: readonly Interval[];
  /** The same in words. */
  readonly summary: string;
  readonly class?: string;
}

/** The last 24 hours as a line. Where nothing was seen, nothing is drawn. */
export function Timeline({ intervals, summary, class: more = "" }: TimelineOptions): JSX.Element {
  if (intervals.length === 0) return <td class={more} />;
  const today = serverTime();
  const place = (ms: number): number => Math.min(SPAN, Math.max(0, Math.round(SPAN - (today - ms) / MINUTE_MS)));
  return (
    <td class={`timeline ${more}`}>
      <svg viewBox={`0 0 ${SPAN} 20`} preserveAspectRatio="none" role="img" aria-label={`Last 24 hours: ${summary}`}>
        <path class="grid" d={[...hours(today).map(({ at }) => at), SPAN].map((x) => `M${x} -8V999`).join("")} />
        {intervals.map(([kind, from, until], index) => {
          const end = place(until ?? today);
          return end === 0 ? null : (
            <path key={index} class={kind} d={`M${Math.max(0, Math.min(place(from), end - MINUTES_MIN))} 10H${end}`} />
          );
        })}
      </svg>
    </td>
  );
}

export interface TimelineHeaderOptions {
  readonly class?: string;
  /** Whether any row has something to draw. */
  readonly isSeen: boolean;
}

/** The head of a column of days. */
export function TimelineHeader({ class: more = "", isSeen }: TimelineHeaderOptions): JSX.Element {
  if (!isSeen) return <td class={more} />;
  const marks = hours(serverTime()).filter(({ at }) => at > 40 && at < SPAN - NOW_MINUTES);
  return (
    <th class={`timeline ${more}`}>
      <span class="sr-only">Last 24 hours</span>
      <svg aria-hidden="true">
        {marks.map(({ at, text }) => (
          <text
            key={text}
            class={at > SPAN - 480 ? "medium" : ""}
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
    </th>
  );
}

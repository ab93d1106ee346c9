import type { JSX } from "preact";
import type { Interval } from "../api/cluster.ts";
import { oldDataAt } from "../state/data-age.ts";
import { lastResponseAt, pollError } from "../state/poll.ts";
import { serverTime } from "../state/server-time.ts";
import { barsOf, knownPart, positionOf, spanOf, WIDTH, type Span } from "../text/timeline-span.ts";
import { clock, isUtc } from "../text/times.tsx";

const MINUTE_MS = 60_000;
/** Outside these positions, a time would overlap the label at an end of the axis. */
const LABEL_POSITION_MIN = 0.36 * WIDTH;
const LABEL_POSITION_MAX = 0.8 * WIDTH;

interface TimelineHeaderOptions {
  /** Undefined if no row has anything to draw. */
  readonly span: Span | undefined;
  readonly class?: string;
}

interface TimelineOptions extends TimelineHeaderOptions {
  readonly intervals: readonly Interval[];
  /** The text alternative. */
  readonly summary: string;
}

/** The span of a table's timelines. It ends at the agent's last response, so it advances while the agent responds. */
export function currentSpan(rows: readonly { readonly day: readonly Interval[] }[]): Span | undefined {
  return spanOf(rows, lastResponseAt.value || serverTime());
}

/** A table cell with the intervals of one row. Times without data stay blank. */
export function Timeline({ span, intervals, summary, class: more = "" }: TimelineOptions): JSX.Element {
  if (span === undefined || intervals.length === 0) return <td class={more} />;
  const grid = [0, ...gridOf(span).map(({ at }) => at), WIDTH];
  return (
    <td class={`timeline ${more}`}>
      <svg viewBox={`0 0 ${WIDTH} 20`} preserveAspectRatio="none" role="img" aria-label={`${span.name}: ${summary}`}>
        <path class="grid" d={grid.map((x) => `M${x} -8V999`).join("")} />
        {barsOf(knownPart(intervals, oldDataAt.value), span).map(({ kind, start, end }, index) => (
          <path key={index} class={kind} d={`M${start} 10H${end}`} />
        ))}
      </svg>
    </td>
  );
}

/** The header of a timeline column. */
export function TimelineHeader({ span, class: more = "" }: TimelineHeaderOptions): JSX.Element {
  if (span === undefined) return <td class={more} />;
  const labels = gridOf(span).filter(({ at }) => at > LABEL_POSITION_MIN && at < LABEL_POSITION_MAX);
  return (
    <th class={`timeline ${more}`}>
      <span class="sr-only">{span.name}</span>
      <div class="axis">
        <svg aria-hidden="true">
          <text y="14.4">{span.startLabel}</text>
          {labels.map(({ at, text }) => (
            <text key={text} class="hour" x={`${(100 * at) / WIDTH}%`} y="14.4" text-anchor="middle">
              {text}
            </text>
          ))}
          <text class="end" x="100%" y="14.4" text-anchor="end">
            {pollError.value === undefined ? "now" : clock(span.until)}
          </text>
        </svg>
      </div>
    </th>
  );
}

/** The grid lines, which are at round times of the selected zone. */
function gridOf(span: Span): readonly { readonly at: number; readonly text: string }[] {
  const { until, lengthMs, stepMs } = span;
  const offset = isUtc.value ? 0 : -new Date(until).getTimezoneOffset() * MINUTE_MS;
  const last = Math.floor((until + offset) / stepMs) * stepMs - offset;
  const times = Array.from({ length: lengthMs / stepMs }, (_, back) => last - back * stepMs);
  return times.map((ms) => ({ at: positionOf(ms, span), text: clock(ms) }));
}

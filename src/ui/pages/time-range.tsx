import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { parsePointInTime } from "../../base/point-in-time.ts";
import { err, ok, type Result } from "../../base/result.ts";
import { readCounts, type TimeRange } from "../api/history.ts";
import { readOutages } from "../api/outages.ts";
import { query, updateQuery } from "../router.ts";
import { lastVisit } from "../state/last-visit.ts";
import { useLive } from "../state/live.ts";

import { serverTime } from "../state/server-time.ts";
import { clock, dateTime, inputValueOf, isUtc, when } from "../text/times.tsx";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** The server counts the changes in periods of this length. */
const BUCKET_MS = 600_000;
const WIDTH = 1440;
const HEIGHT = 48;
/** The space between two bars. In the chart of a day or a week, it leaves each bar a line. */
const GAP = 12;

/** The time range in the URL. Default: the last 24 hours. */
export function timeRangeOf(): TimeRange & { readonly from: number; readonly to: number } {
  const [since, until] = [query.value.get("since"), query.value.get("until")];
  const from = timestampIn(since) ?? Math.floor(serverTime() / HOUR_MS) * HOUR_MS - DAY_MS;
  const end = timestampIn(until);
  const endText = end === undefined ? undefined : new Date(end).toISOString();
  return { since: new Date(from).toISOString(), until: endText, from, to: end ?? serverTime() };
}

/** Undefined if the parameter is missing or invalid. */
function timestampIn(text: string | null): number | undefined {
  const time = timeIn(text ?? "", false);
  return time.ok ? time.value : undefined;
}

/** A text without a zone is in the browser's, unless `isInUtc`. The error is a sentence. */
function timeIn(text: string, isInUtc: boolean): Result<number, string> {
  const point = parsePointInTime(text, {
    // Rounded, because each new value causes a request.
    now: Math.floor(serverTime() / 60_000) * 60_000,
    // Slow at the first use, and most texts have a zone.
    get timeZone() {
      return isInUtc ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone;
    },
  });
  if (point.ok && point.value.kind === "time") return ok(point.value.timeMs);
  const cause = point.ok ? "a number is an index, and this page takes a time, such as 2h or 22:00" : point.error;
  return err(`“${text}” is not a valid time: ${cause}.`);
}

function set(from: number, to: number | undefined): void {
  updateQuery({ since: new Date(from).toISOString(), until: to === undefined ? "" : new Date(to).toISOString() });
}

/** From 22:00 to 06:00 in the selected zone. */
function lastNight(): readonly [from: number, to: number] {
  const now = serverTime();
  const hour = Number(clock(now).slice(0, 2));
  const sinceSix = ((hour - 6 + 24) % 24) * HOUR_MS + (now % HOUR_MS);
  return [now - sinceSix - 8 * HOUR_MS, now - sinceSix];
}

const PRESETS: readonly (readonly [label: string, span: () => readonly [from: number, to?: number] | undefined])[] = [
  ["Last hour", () => [serverTime() - HOUR_MS]],
  ["Last night", lastNight],
  ["Since your last visit", () => (lastVisit() === 0 ? undefined : [lastVisit()])],
  ["Last 7 days", () => [serverTime() - 7 * DAY_MS]],
];

/**
 * A chart of up to a day, or of a week, with changes as bars and outages in red. Two handles, fields and presets select
 * the range.
 */
export function TimeRangePicker(): JSX.Element {
  const { from, to, until } = timeRangeOf();
  const wrong = ["since", "until"]
    .flatMap((name) => query.value.get(name) ?? [])
    .map((text) => timeIn(text, false))
    .find((time) => !time.ok);
  const days = serverTime() - from > DAY_MS + HOUR_MS ? 7 : 1;
  const { data } = useLive({
    name: `counts ${days}`,
    kind: "slow kv",
    load: async (abort) => readCounts(`${days * 24}h`, abort),
  });
  const end = serverTime();
  const lengthMs = days === 1 ? lengthHolding(data?.begun ?? null, end) : days * DAY_MS;
  const scale = WIDTH / lengthMs;
  const xOf = (ms: number): number => Math.min(WIDTH, Math.max(0, Math.round(WIDTH - (end - ms) * scale)));
  const bars = new Map<number, number>();
  for (const [at, , count] of data?.counts ?? []) bars.set(at, (bars.get(at) ?? 0) + count);
  const most = Math.max(1, ...bars.values());
  const barOf = ([at, count]: readonly [number, number]): string => {
    const height = Math.max(2, (count / most) * (HEIGHT - 6));
    const width = Math.max(0, xOf(at + BUCKET_MS) - xOf(at) - GAP);
    return `M${Math.min(xOf(at), WIDTH - 6)} ${HEIGHT}v-${height}h${width}V${HEIGHT}`;
  };
  const choose = (which: "from" | "to", x: number): void => {
    const ms = end - (WIDTH - x) / scale;
    if (which === "from") set(Math.min(ms, to - 60_000), until === undefined ? undefined : to);
    else set(from, x >= WIDTH ? undefined : Math.max(ms, from + 60_000));
  };
  return (
    <>
      <div class="range-chart">
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
          <rect class="chosen" x={xOf(from)} width={Math.max(2, xOf(to) - xOf(from))} height={HEIGHT} />
          <path d={[...bars].map(barOf).join("")} />
          <Down days={days} xOf={xOf} />
        </svg>
        {(["from", "to"] as const).map((which) => (
          <input
            key={which}
            type="range"
            min={0}
            max={WIDTH}
            step={days * 10}
            aria-label={which === "from" ? "From" : "Until"}
            aria-valuetext={when(which === "from" ? from : to)}
            value={xOf(which === "from" ? from : to)}
            onChange={(event) => choose(which, Number(event.currentTarget.value))}
          />
        ))}
      </div>
      <Axis lengthMs={lengthMs} most={Math.max(0, ...bars.values())} />
      {wrong !== undefined && (
        <p class="red" role="alert">
          {wrong.error}
        </p>
      )}
      <TimeRangeFields begun={data?.begun ?? null} />
    </>
  );
}

/** The shortest of 1, 6 and 24 hours that holds a history with this start. */
function lengthHolding(begun: string | null, now: number): number {
  const ageMs = begun === null ? Infinity : now - Date.parse(begun);
  return [HOUR_MS, 6 * HOUR_MS].find((lengthMs) => ageMs <= lengthMs) ?? DAY_MS;
}

/** The chart's time labels and legend. `most`: the number of changes in the tallest bar. */
function Axis({ lengthMs, most }: { readonly lengthMs: number; readonly most: number }): JSX.Element {
  const now = serverTime();
  return (
    <>
      <div class="chart-axis" aria-hidden="true">
        {[4, 3, 2, 1].map((quarters) => (
          <span key={quarters} class={quarters % 2 === 1 ? "medium" : ""}>
            {dateTime(now - (quarters * lengthMs) / 4)}
          </span>
        ))}
        <span>now</span>
      </div>
      <p class="chart-legend">
        <span class="bars">Changes per 10 minutes{most > 0 && `, at most ${most}`}</span>
        <span class="down">Service down</span>
        <span class="chosen">Selected range</span>
      </p>
    </>
  );
}

interface DownOptions {
  readonly days: number;
  readonly xOf: (ms: number) => number;
}

/** The times during which a service was down. */
function Down({ days, xOf }: DownOptions): JSX.Element {
  const { data } = useLive({
    name: `outages ${days}`,
    kind: "slow services",
    load: async (abort) => readOutages({ since: `${days * 24}h`, until: undefined }, abort),
  });
  const down = (data?.incidents ?? [])
    .filter((one) => one.down.length > 0)
    .map(({ from, to }) => ({
      from: from === null ? 0 : Date.parse(from),
      to: to === null ? Infinity : Date.parse(to),
    }));
  return (
    <>
      {down.map(({ from, to }, at) => (
        <rect
          key={at}
          class="down"
          x={Math.min(WIDTH - 16, xOf(from))}
          width={Math.max(16, xOf(to) - xOf(from))}
          height={4}
        />
      ))}
    </>
  );
}

/** `begun`: the time of the oldest retained change. */
function TimeRangeFields({ begun }: { readonly begun: string | null }): JSX.Element {
  const { from, to, until } = timeRangeOf();
  const [error, setError] = useState("");
  /** An empty field yields undefined. */
  const take = (text: string, use: (ms: number | undefined) => void): void => {
    const time = text === "" ? ok(undefined) : timeIn(text, isUtc.value);
    setError(time.ok ? "" : `${time.error} The fields take such a time in UTC.`);
    if (time.ok) use(time.value);
  };
  return (
    <form class="bar" onSubmit={(event) => event.preventDefault()}>
      <TimeField
        label="From"
        ms={from}
        onChange={(text) => take(text, (ms) => set(ms ?? from, until === undefined ? undefined : to))}
      />
      <span class="muted">to</span>
      <TimeField label="Until" ms={to} onChange={(text) => take(text, (ms) => set(from, ms))} />
      <div class="counts" role="group" aria-label="Time">
        {PRESETS.map(([label, span]) => {
          const ready = span();
          return ready === undefined ? null : (
            <button key={label} type="button" onClick={() => set(...([ready[0], ready[1]] as const))}>
              {label}
            </button>
          );
        })}
      </div>
      {error !== "" && (
        <span class="red" role="alert">
          {error}
        </span>
      )}
      {begun !== null && <span class="muted">History is retained since {when(Date.parse(begun))}</span>}
    </form>
  );
}

interface TimeFieldOptions {
  readonly label: string;
  readonly ms: number;
  readonly onChange: (text: string) => void;
}

/** Keeps its own value while it has the focus: setting one would restart the part that is being typed. */
function TimeField({ label, ms, onChange }: TimeFieldOptions): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const value = inputValueOf(ms);
  const show = (): void => {
    if (field.current !== null && field.current !== document.activeElement) field.current.value = value;
  };
  useLayoutEffect(show);
  return (
    <input
      ref={field}
      type="datetime-local"
      aria-label={label}
      max="9999-12-31T23:59"
      onBlur={show}
      onChange={({ currentTarget: { value: text, validity } }) => {
        // A year that begins with 0 is only partly typed.
        if (!validity.badInput && !text.startsWith("0")) onChange(text);
      }}
    />
  );
}

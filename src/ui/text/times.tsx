import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { serverTime } from "../state/server-time.ts";

const STORAGE_KEY = "konsul-zone";
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Whether times are shown in UTC, as in logs, or in the browser's zone. */
export const isUtc = signal(localStorage.getItem(STORAGE_KEY) !== "local");

export function toggleTimeZone(): void {
  isUtc.value = !isUtc.value;
  localStorage.setItem(STORAGE_KEY, isUtc.value ? "utc" : "local");
}

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"] as const;

/**
 * The time in the selected zone, as `2026-12-21T02:58:07.000Z`. All formats are cut from it: loading `Intl` formatters
 * would take longer than the rest of the first view.
 */
function iso(ms: number): string {
  return new Date(isUtc.value ? ms : ms - new Date(ms).getTimezoneOffset() * MINUTE_MS).toISOString();
}

/** For a `datetime-local` input. */
export function inputValueOf(ms: number): string {
  return iso(ms).slice(0, 16);
}

export function clock(ms: number, hasSeconds = false): string {
  return iso(ms).slice(11, hasSeconds ? 19 : 16);
}

function day(ms: number, hasYear = false): string {
  const [year = "", month, date] = iso(ms).split(/[-T]/);
  return `${Number(date)} ${MONTHS[Number(month) - 1] ?? ""}${hasYear ? ` ${year}` : ""}`;
}

export function dateTime(ms: number): string {
  return `${day(ms)} ${clock(ms)}`;
}

/** `UTC`, or the name of the browser's zone. */
export function zone(): string {
  if (isUtc.value) return "UTC";
  const parts = new Intl.DateTimeFormat("en-GB", { timeZoneName: "short" }).formatToParts(serverTime());
  return parts.find(({ type }) => type === "timeZoneName")?.value ?? "local";
}

/** The time of day within the last 24 hours, otherwise the date. */
export function when(ms: number): string {
  const today = serverTime();
  if (Math.abs(today - ms) < DAY_MS && (today >= ms || day(ms) === day(today))) return clock(ms);
  return day(ms, Math.abs(today - ms) > 300 * DAY_MS);
}

/** With seconds within the last 24 hours, otherwise with the date. */
export function timeOfDay(ms: number): string {
  const text = when(ms);
  return text.includes(":") ? clock(ms, true) : `${text} ${clock(ms)}`;
}

export { roughDuration as duration } from "../../base/rough-duration.ts";

/** With a preposition: "at 02:58", "on 21 Dec". */
export function at(ms: number): string {
  const text = when(ms);
  return `${text.includes(":") ? "at" : "on"} ${text}`;
}

/** The time of a change in the given form; if that is not known, `before 22:00` or `unknown time`. */
export function changeTime(
  { time, before = null }: { readonly time: string | null; readonly before?: string | null },
  form: (ms: number) => string = when,
): string {
  if (time !== null) return form(Date.parse(time));
  return before === null ? "unknown time" : `before ${when(Date.parse(before))}`;
}

/** For a tooltip: with milliseconds and offset, so that the CLI reads it as the same point in time. */
export function exactTime(ms: number): string {
  const minutes = isUtc.value ? 0 : -new Date(ms).getTimezoneOffset();
  const offset = `${minutes < 0 ? "-" : "+"}${new Date(Math.abs(minutes) * MINUTE_MS).toISOString().slice(11, 16)}`;
  return `${iso(ms).slice(0, -1).replace("T", " ")} ${minutes === 0 ? "UTC" : offset}`;
}

/** `ms` undefined: the time is unknown. */
export function Time({
  of: ms,
  before = "",
  hasSeconds = false,
}: {
  readonly of: number | undefined;
  readonly before?: string;
  readonly hasSeconds?: boolean;
}): JSX.Element {
  if (ms === undefined || Number.isNaN(ms)) return <span class="muted">unknown</span>;
  return (
    <time dateTime={new Date(ms).toISOString()} title={exactTime(ms)}>
      {before}
      {hasSeconds ? timeOfDay(ms) : when(ms)}
    </time>
  );
}

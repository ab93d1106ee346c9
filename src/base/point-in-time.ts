import { POINT_IN_TIME_FORMS, readDateFields, type DateFields } from "./date-fields.ts";
import { NANOSECONDS_PER_MS, readDuration } from "./duration.ts";
import { err, ok, type Result } from "./result.ts";
import { instantsOf, offsetText, wallTimeOf, zoneOf, type Zone } from "./time-zone.ts";

export type PointInTime =
  | { readonly kind: "index"; readonly index: number }
  /** `agoMs`: the text was relative to now, so a server can apply it to its own clock. */
  | { readonly kind: "time"; readonly timeMs: number; readonly agoMs?: number };

export interface TimeContext {
  readonly now: number;
  /** An IANA name. It applies to texts without a zone, and is not read for others. */
  readonly timeZone: string;
  /** Replaces `timeZone` for a date without a time of day. */
  readonly dateZone?: string;
  /** The newest index, if known. A higher number that looks like a date or a Unix time is rejected. */
  readonly lastIndex?: number;
}

export { POINT_IN_TIME_FORMS };

const DAY_MS = 86_400_000;
const YEAR_MS = 366 * DAY_MS;
const LENGTH_MAX = 128;
const WEEKDAYS = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/**
 * The one grammar for points in time. It never guesses. The error is a clause with the cause and the way out, for
 * `--to "TEXT" is not a point in time: CLAUSE`. A time in the future is no error here.
 */
export function parsePointInTime(typed: string, context: TimeContext): Result<PointInTime, string> {
  if (typed.length > LENGTH_MAX) return err(`it is longer than ${LENGTH_MAX} characters`);
  const text = typed
    .replaceAll(/\p{Cf}/gu, "")
    .replaceAll(/[\u2010-\u2013\u2212]/g, "-")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/^[ "'`‘’“”„[]+|[ "'`‘’“”,\]]+$/g, "");
  if (text === "") return err(`it is empty; use ${POINT_IN_TIME_FORMS}`);
  if (/^\d+$/.test(text)) return indexOf(text, context);
  if (/^@\d+([.,]\d+)?$/.test(text)) return unixTimeOf(text.slice(1));
  const ago = timeAgoOf(text);
  if (ago !== undefined) return ago.ok ? ok({ kind: "time", timeMs: context.now - ago.value, agoMs: ago.value }) : ago;
  const fields = readDateFields(text);
  if (!fields.ok) return fields;
  const time = timeOf(fields.value, context);
  return time.ok ? ok({ kind: "time", timeMs: time.value }) : time;
}

/** How to write a number that looks like a recent date or Unix time. Undefined: it looks like neither. */
export function timeLookalike(index: number, now: number): string | undefined {
  const isRecent = (ms: number): boolean => Math.abs(now - ms) < 2 * YEAR_MS;
  if (isRecent(index * 1000)) return `for the Unix time, write @${index}`;
  for (const perSecond of [1e3, 1e6])
    if (isRecent((index / perSecond) * 1000)) return `for the Unix time, write @${Math.floor(index / perSecond)}`;
  const [, year, month, day, hour, minute, second = "00"] =
    /^(\d{4})(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])(?:(\d\d)(\d\d)(\d\d)?)?$/.exec(String(index)) ?? [];
  if (!isRecent(Date.UTC(Number(year), Number(month) - 1, Number(day)))) return undefined;
  return `for the date, write ${year}-${month}-${day}${hour === undefined ? "" : `T${hour}:${minute}:${second}`}`;
}

/** `2026-05-01 22:00:00 +02:00`, which `parsePointInTime` reads back. */
export function formatPointInTime(timeMs: number, timeZone: string): string {
  const wall = wallTimeOf(timeMs, timeZone);
  const text = new Date(wall).toISOString().replace("T", " ");
  return `${text.replace(/(\.000)?Z$/, "")} ${wall === timeMs ? "UTC" : offsetText(wall - timeMs)}`;
}

/**
 * `2026-05-01 22:00:00.000`, for a table: always two words, which `parsePointInTime` reads back in the same zone. A time
 * that occurs twice there has its offset.
 */
export function formatLocalTime(timeMs: number, timeZone: string): string {
  const wall = wallTimeOf(timeMs, timeZone);
  const text = new Date(wall).toISOString().replace("T", " ").slice(0, -1);
  return instantsOf(wall, timeZone).length > 1 ? `${text}${offsetText(wall - timeMs)}` : text;
}

function indexOf(digits: string, { now, lastIndex }: TimeContext): Result<PointInTime, string> {
  const index = Number(digits);
  if (/^0\d{3}$/.test(digits))
    return err(`write ${digits.slice(0, 2)}:${digits.slice(2)} for the time of day, or ${index} for the index`);
  if (!Number.isSafeInteger(index)) return err("it is too large for an index; write a Unix time as @SECONDS");
  // A busy cluster does reach index 20261224, but none reaches 10^11.
  const advice = index > (lastIndex ?? 1e11) ? timeLookalike(index, now) : undefined;
  if (advice !== undefined) return err(`a number is an index, and there is no such index yet; ${advice}`);
  return ok({ kind: "index", index });
}

function unixTimeOf(text: string): Result<PointInTime, string> {
  const [seconds = "", fraction = ""] = text.split(/[.,]/);
  if (seconds.length > 10) return err("a Unix time after @ is in seconds, and has at most 10 digits");
  return ok({ kind: "time", timeMs: Number(seconds) * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3)) });
}

/** In ms. Undefined: the text is no duration. */
function timeAgoOf(text: string): Result<number, string> | undefined {
  if (/^now$/i.test(text)) return ok(0);
  const [, lead = "", amounts = ""] = /^(now ?- ?|-|\+|in )?(.*?)(?: ?ago)?$/i.exec(text) ?? [];
  const read = readDuration(amounts);
  if (read?.ok !== true) return read;
  if (/^(\+|in )$/i.test(lead)) return err("it is in the future; a duration such as 2h means so long ago");
  return ok(Math.ceil(read.value / NANOSECONDS_PER_MS));
}

// Below, a "wall time" is what a clock on the wall shows, held as the ms at which UTC shows the same.

function timeOf(fields: DateFields, context: TimeContext): Result<number, string> {
  const dateZone = fields.timeOfDayMs === undefined ? context.dateZone : undefined;
  const zone = zoneOf(fields.zone, dateZone === undefined ? context : { timeZone: dateZone });
  if (!zone.ok) return zone;
  const day = dayOf(fields, zone.value, context.now);
  if (!day.ok) return day;
  const [weekday, wall] = [new Date(day.value).getUTCDay(), day.value + (fields.timeOfDayMs ?? 0)];
  const shown = new Date(wall).toISOString().slice(0, 19).replace("T", " ");
  if (fields.weekdays?.includes(weekday) === false)
    return err(`${dateText(day.value)} is a ${WEEKDAYS[weekday]}; correct the date or leave out the weekday`);
  const [first, second] = instantsOf(wall, zone.value);
  // Where the clocks change at midnight, a day begins with its first instant.
  const start = fields.timeOfDayMs === undefined ? (first ?? instantsOf(wall + 3_600_000, zone.value)[0]) : undefined;
  if (start !== undefined) return ok(start);
  if (first === undefined)
    return err(`the clocks in ${zone.value} skipped ${shown}; use a time before or after the change`);
  if (second === undefined) return ok(first);
  const [earlier, later] = [first, second].map((instant) => offsetText(wall - instant));
  return err(`${shown} occurs twice in ${zone.value}; add ${earlier} for the first or ${later} for the second`);
}

/** The wall time at which the day begins. What the text leaves out is the most recent that fits. */
function dayOf({ date, daysAgo, timeOfDayMs = 0 }: DateFields, zone: Zone, now: number): Result<number, string> {
  if (date === undefined) {
    const wallNow = wallTimeOf(now, zone);
    const today = Math.floor(wallNow / DAY_MS) * DAY_MS;
    if (daysAgo !== undefined) return ok(today - daysAgo * DAY_MS);
    const [first] = instantsOf(today + timeOfDayMs, zone);
    const isToCome = first === undefined ? today + timeOfDayMs > wallNow : first > now;
    return ok(isToCome ? today - DAY_MS : today);
  }
  const { month, day } = date;
  // A date that is a little ahead is a mistake or another clock, and not the one of last year.
  const soon = now + 2 * DAY_MS;
  const thisYear = new Date(soon).getUTCFullYear();
  const year = date.year ?? (Date.UTC(thisYear, month - 1, day) > soon ? thisYear - 1 : thisYear);
  if (month < 1 || month > 12) return err(`there is no month ${month}; the order is year-month-day`);
  const wall = new Date(0).setUTCFullYear(year, month - 1, day);
  if (new Date(wall).getUTCDate() === day) return ok(wall);
  return err(`there is no day ${day} in ${year}-${String(month).padStart(2, "0")}`);
}

function dateText(wall: number): string {
  return new Date(wall).toISOString().slice(0, 10);
}

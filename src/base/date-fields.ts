import { monthAndWeekdayOf } from "./date-names.ts";
import { err, ok, type Result } from "./result.ts";
import { ZONE_ABBREVIATIONS, type ZoneText } from "./time-zone.ts";

/** What a text says about a date and a time. It has a date, a time of day, or both. */
export interface DateFields {
  readonly date?: CalendarDate | undefined;
  /** 0 for "today", 1 for "yesterday". */
  readonly daysAgo?: number | undefined;
  /** The days that the weekday in the text may mean; Sunday is 0. */
  readonly weekdays?: readonly number[] | undefined;
  readonly timeOfDayMs?: number | undefined;
  readonly zone: ZoneText;
}

interface CalendarDate {
  readonly year?: number | undefined;
  readonly month: number;
  readonly day: number;
}

type Groups = readonly (string | undefined)[];

export const POINT_IN_TIME_FORMS = "an index, 2h, 22:00, yesterday 22:00, 2026-05-01 22:00 or 2026-05-01T22:00:00Z";
const CLOCK = /(?<![\d+-])(\d{1,2})(?=:\d\d| ?[ap]\.?m\b)(?::(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)?(?!\d)/;
const MERIDIEM = /(?: ?([ap])\.?m\b\.?)?/;
const OFFSET = /(?: ?(?:gmt|utc)? ?([+-])(\d{1,2})(?::?(\d\d))?(?![\d:-]))?/;
const TIME = new RegExp(CLOCK.source + MERIDIEM.source + OFFSET.source);
const ABBREVIATION = new RegExp(`(?<!\\p{L})(${ZONE_ABBREVIATIONS.join("|")})(?!\\p{L})`, "iu");

/** Takes the parts out of the text one by one, in any order. Whatever remains is an error. */
export function readDateFields(text: string): Result<DateFields, string> {
  let rest = text;
  const take = (pattern: RegExp): Groups | undefined => {
    const match = pattern.exec(rest);
    if (match !== null) rest = rest.replace(pattern, " ");
    return match?.slice(1);
  };
  const [name] = take(/\[?\b([A-Z][A-Za-z]{3,}(?:\/[A-Z][\w+-]+)+)\]?/) ?? [];
  rest = withSeparators(rest.toLowerCase());
  const clock = take(TIME);
  const time = clock === undefined ? ok(undefined) : timeOfDayOf(clock);
  if (!time.ok) return time;
  const offset = offsetOf(clock?.slice(5) ?? []);
  if (!offset.ok) return offset;
  // JavaScript and e-mail add the name of the zone in brackets.
  if (offset.value !== undefined) take(/\([\p{L} -]+\)/u);
  if (take(/ \d\d:\d\d/) !== undefined) return err("it has two times; in a URL, write the + of an offset as %2B");
  const zone = { name, offsetMs: offset.value, abbreviation: take(ABBREVIATION)?.[0]?.toUpperCase() };
  const [relative] = take(/\b(today|yesterday)\b/) ?? [];
  if (relative !== undefined && clock === undefined)
    return err(`it has no time of day; write "${relative} 00:00" or "${relative} 22:00"`);
  const numeric = take(/(?<!\d)(\d{1,4})([-./])(\d{1,2})\2(\d{1,4})(?!\d)/);
  const parts = rest.split(/[ ,./()-]+/).filter((part) => !["", "at", "de", "of"].includes(part));
  const known = { timeOfDayMs: time.value, zone };
  if (parts.length === 0 && numeric === undefined && clock !== undefined)
    return ok({ ...known, daysAgo: relative === undefined ? undefined : Number(relative === "yesterday") });
  if (relative !== undefined) return err(`"${relative}" takes only a time of day, as in "${relative} 22:00"`);
  const date = dateOf(numeric, parts);
  return date.ok ? ok({ ...known, ...date.value }) : date;
}

/** Rewrites the compact forms: those of ISO 8601, of access logs, and of Chinese, Japanese and Korean. */
function withSeparators(text: string): string {
  return text
    .replace(/^(\d{4})(\d\d)(\d\d)(?=[t ]\d)/, "$1-$2-$3")
    .replace(/(?<=-\d\dt)(\d\d)(\d\d)?(\d\d)?(?![\d:])/, (_, h, m = "00", s = "00") => `${h}:${m}:${s}`)
    .replace(/(?<=\d)[t_](?=\d)/, " ")
    .replace(/(?<=\/\d{4}):/, " ")
    .replace(/(\d{4})(?:[年년] ?|\. )(\d{1,2})(?:[月월] ?|\. ) ?(\d{1,2})[日일.]/, "$1-$2-$3 ")
    .replace(/\bnoon\b/, "12:00");
}

function timeOfDayOf([hours, minutes = "0", seconds = "0", fraction = "", meridiem]: Groups): Result<number, string> {
  const [hour, minute, second] = [Number(hours), Number(minutes), Number(seconds)];
  if (meridiem !== undefined && (hour < 1 || hour > 12)) return err("with AM or PM, the hour is 1 to 12");
  const hour24 = meridiem === undefined ? hour : (hour % 12) + (meridiem === "p" ? 12 : 0);
  const ms = ((hour24 * 60 + minute) * 60 + second) * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3));
  if (minute > 59 || second > 59 || ms > 86_400_000) return err("a time of day is 00:00:00 to 23:59:59");
  return ok(ms);
}

function offsetOf([sign, hours, minutes = "0"]: Groups): Result<number | undefined, string> {
  if (sign === undefined) return ok(undefined);
  if (Number(hours) > 14 || Number(minutes) > 59) return err("an offset from UTC is -14:00 to +14:00");
  return ok((sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000);
}

/** `parts`: the words and numbers that are no time, zone or numeric date. */
function dateOf(numeric: Groups | undefined, parts: string[]): Result<Pick<DateFields, "date" | "weekdays">, string> {
  const numbers = parts.flatMap((part) => /^(\d+)(?:st|nd|rd|th)?$/.exec(part)?.[1] ?? []);
  const words = parts.filter((part) => !/^\d+(?:st|nd|rd|th)?$/.test(part));
  const names = monthAndWeekdayOf(words, numeric === undefined);
  if (!names.ok) return err(`${names.error}; use ${POINT_IN_TIME_FORMS}`);
  const { month, weekdays } = names.value;
  if (numeric !== undefined) {
    if (numbers.length > 0) return err(`${numbers[0]} is no time of day; write one as 22:00`);
    const date = numericDateOf(numeric);
    return date.ok ? ok({ date: date.value, weekdays }) : date;
  }
  const [days, years] = [numbers.filter(({ length }) => length <= 2), numbers.filter(({ length }) => length === 4)];
  if (month === undefined || days.length !== 1 || years.length > 1 || numbers.length > 1 + years.length)
    return err(`a date needs one day, one month and at most one year, of four digits; use ${POINT_IN_TIME_FORMS}`);
  return ok({ date: { year: years.map(Number)[0], month, day: Number(days[0]) }, weekdays });
}

function numericDateOf([first = "", , second = "", third = ""]: Groups): Result<CalendarDate, string> {
  const [a, b, c] = [Number(first), Number(second), Number(third)];
  if (first.length === 4 && third.length <= 2) return ok({ year: a, month: b, day: c });
  if (first.length > 2 || third.length !== 4) return err("the year needs four digits; write the date as 2026-05-01");
  if (a > 12 || a === b) return ok({ year: c, month: b, day: a });
  if (b > 12) return ok({ year: c, month: a, day: b });
  const [x, y] = [first.padStart(2, "0"), second.padStart(2, "0")];
  return err(`the order of day and month is ambiguous; write ${c}-${y}-${x} or ${c}-${x}-${y} (year-month-day)`);
}

import { err, ok, type Result } from "./result.ts";

/** An IANA name, or a fixed offset from UTC in ms. */
export type Zone = string | number;

/** What a text says about its zone. */
export interface ZoneText {
  readonly name: string | undefined;
  readonly offsetMs: number | undefined;
  readonly abbreviation: string | undefined;
}

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** Hours east of UTC, for the abbreviations of the tz database that mean one thing, or one above all. */
const HOURS = new Map(
  Object.entries({
    "Z UT UTC GMT WET": 0,
    "CET MET MEZ BST WEST WAT": 1,
    "CEST MEST MESZ EET CAT SAST": 2,
    "EEST MSK EAT IDT": 3,
    PKT: 5,
    WIB: 7,
    "HKT AWST WITA SGT": 8,
    "JST KST WIT": 9,
    ACST: 9.5,
    "AEST CHST": 10,
    ACDT: 10.5,
    AEDT: 11,
    NZST: 12,
    NZDT: 13,
    NDT: -2.5,
    ADT: -3,
    NST: -3.5,
    "AST EDT": -4,
    "EST CDT": -5,
    MDT: -6,
    "MST PDT": -7,
    "PST AKDT": -8,
    "AKST HDT": -9,
    HST: -10,
  }).flatMap(([names, hours]) => names.split(" ").map((name) => [name, hours] as const)),
);

/** The meanings that hold only for somebody whose own zone matches. */
const LOCAL_HOURS: readonly (readonly [abbreviation: string, zones: RegExp, hours: number])[] = [
  ["CST", /Shanghai|Taipei|Macau|Chongqing|Harbin|^PRC|^ROC/, 8],
  ["CST", /Havana|Cuba/, -5],
  ["CST", /^(America|US|Canada|Mexico)\/|CST6CDT/, -6],
  ["CDT", /Havana|Cuba/, -4],
  ["IST", /Kolkata|Calcutta/, 5.5],
  ["IST", /Jerusalem|Tel_Aviv|Israel/, 2],
  ["IST", /Dublin|Eire/, 1],
  ["PST", /Manila/, 8],
];

export const ZONE_ABBREVIATIONS: readonly string[] = [...HOURS.keys(), "CST", "IST"];

/** The zone that a text means for somebody in `local.timeZone`. */
export function zoneOf(text: ZoneText, local: { readonly timeZone: string }): Result<Zone, string> {
  const { name, offsetMs, abbreviation } = text;
  if (abbreviation === undefined) return offsetMs === undefined ? namedZone(name ?? local.timeZone) : ok(offsetMs);
  const meanings = LOCAL_HOURS.filter(([one]) => one === abbreviation);
  const usual = HOURS.get(abbreviation);
  if (offsetMs !== undefined) {
    const agrees = [usual, ...meanings.map(([, , hours]) => hours)].includes(offsetMs / HOUR_MS);
    return agrees ? ok(offsetMs) : err(`${abbreviation} is not ${offsetText(offsetMs)}; give only one of them`);
  }
  const hours = meanings.find(([, zones]) => zones.test(name ?? local.timeZone))?.[2] ?? usual;
  if (hours !== undefined) return ok(hours * HOUR_MS);
  const offsets = meanings.map((meaning) => offsetText(meaning[2] * HOUR_MS)).join(" or ");
  return err(`${abbreviation} is the name of several time zones; replace it with ${offsets}`);
}

/** What the clocks of the zone show at an instant, as the ms at which UTC shows the same. */
export function wallTimeOf(instant: number, zone: Zone): number {
  if (typeof zone === "number") return instant + zone;
  if (zone === "UTC") return instant;
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(offsetFormat(zone).format(instant)) ?? [];
  return instant + (sign === "-" ? -1000 : 1000) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

/** The instants at which the clocks show this, in order: none if they skipped it, two if they were set back. */
export function instantsOf(wall: number, zone: Zone): number[] {
  const offsets = new Set([wall - DAY_MS, wall + DAY_MS].map((near) => wallTimeOf(near, zone) - near));
  return [...offsets].map((offset) => wall - offset).filter((instant) => wallTimeOf(instant, zone) === wall);
}

/** `+02:00` */
export function offsetText(offsetMs: number): string {
  return `${offsetMs < 0 ? "-" : "+"}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}

function namedZone(name: string): Result<Zone, string> {
  try {
    wallTimeOf(0, name);
    return ok(name);
  } catch {
    return err(`the time zone "${name}" is unknown; give an offset such as +01:00`);
  }
}

/** Creating a formatter is slow, and callers stay with one zone. */
let last: { readonly zone: string; readonly format: Intl.DateTimeFormat } | undefined;

function offsetFormat(zone: string): Intl.DateTimeFormat {
  if (last?.zone !== zone)
    last = { zone, format: new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" }) };
  return last.format;
}

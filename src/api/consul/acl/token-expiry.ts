import { formatGoDuration, NANOSECONDS_PER_MS } from "../../../base/index.ts";
import { badRequest, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";

/** A shorter TTL is a number of seconds that was sent as nanoseconds. */
const TTL_MS_MIN = 100;
/** The limit of Go's durations. */
const TTL_MS_MAX = 2 ** 63 / NANOSECONDS_PER_MS;
/** Some clients drop the fraction of a second, and the clocks of servers differ. */
const TOLERANCE_MS = 1000;

const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;
const OFFSET = /[+-](?:[01]\d|2[0-3]):[0-5]\d$/;
/** Begins with the year and month, or names the month. `Date` also takes "3600" for a year, and guesses at "01.02.2030". */
const UNAMBIGUOUS = /^\s*\d{4}(?:-\d\d$|[-/.]\d\d?[-/.]\d)|\b(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i;
/** How Go and .NET write a time that is not set. */
const ZERO_TIME = "0001-01-01";

/** The earliest of `latest` and the times that the body asks for. 0: never, also in `latest`. @throws ConsulError */
export function newExpiry(fields: Fields, now: number, latest = 0): number {
  const asked = askedExpiry(fields, now);
  if (asked <= now) throw serverError("ExpirationTime cannot be before CreateTime");
  const expiresAt = Math.min(asked, latest || Infinity);
  return expiresAt === Infinity ? 0 : expiresAt;
}

/** An update cannot move the expiry, so it must not ask for an earlier one. @throws ConsulError */
export function checkKeptExpiry(fields: Fields, now: number, accessor: string, expiresAt: number): void {
  if ((expiresAt || Infinity) > askedExpiry(fields, now) + TOLERANCE_MS)
    throw serverError(`Cannot change expiration time of ${accessor}: omit ExpirationTTL and ExpirationTime`);
}

/** Where the token's expiry may not be what the caller expects. */
export function* expiryWarnings(fields: Fields, now: number, expiresAt: number): Generator<string> {
  const asked = askedExpiry(fields, now);
  if (asked === Infinity) return;
  const time = new Date(expiresAt).toISOString();
  if (asked > expiresAt + TOLERANCE_MS) yield `The token keeps its expiry, ${time}, which is earlier than requested`;
  else if (expirationTimeOf(fields) < Infinity && !RFC_3339.test(fields.text("ExpirationTime")))
    yield `ExpirationTime is not in RFC 3339 format with a time zone. The token expires at ${time}`;
}

/** The offset from UTC in the body's `ExpirationTime`; undefined: it has none. */
export function expiryOffsetOf(fields: Fields): string | undefined {
  if (expirationTimeOf(fields) === Infinity) return undefined;
  return OFFSET.exec(fields.text("ExpirationTime"))?.[0];
}

/** A time with the offset that its client wrote. Terraform compares the text, and replaces a token if it differs. */
export function expiryText(expiresAt: number, offset: string | undefined): string {
  if (offset === undefined) return new Date(expiresAt).toISOString();
  const offsetMs = -Date.parse(`1970-01-01T00:00:00${offset}`);
  return new Date(expiresAt + offsetMs).toISOString().replace(/(?:\.000)?Z$/, offset);
}

/** Infinity: the body asks for none. */
function askedExpiry(fields: Fields, now: number): number {
  return Math.min(Math.floor(now + ttlMsOf(fields)), expirationTimeOf(fields));
}

function ttlMsOf(fields: Fields): number {
  const nanoseconds = fields.duration("ExpirationTTL") ?? 0;
  if (nanoseconds === 0) return Infinity;
  const ttlMs = nanoseconds / NANOSECONDS_PER_MS;
  if (ttlMs >= TTL_MS_MIN && ttlMs < TTL_MS_MAX) return ttlMs;
  const wanted = `should be > 0, from ${TTL_MS_MIN}ms to 292 years; a number is nanoseconds`;
  throw serverError(`Token ExpirationTTL '${formatGoDuration(nanoseconds)}' ${wanted}`);
}

/** A date is midnight UTC, and a time without a zone is in the server's. */
function expirationTimeOf(fields: Fields): number {
  const text = fields.text("ExpirationTime");
  if (text === "" || text.startsWith(ZERO_TIME)) return Infinity;
  const [day, time] = [/^\d{4}-\d\d-\d\d/.exec(text)?.[0], Date.parse(text)];
  // `Date` turns 30 February into a day of March.
  if (
    Number.isNaN(time) ||
    !UNAMBIGUOUS.test(text) ||
    (day !== undefined && new Date(day).getUTCDate() !== Number(day.slice(-2)))
  )
    throw badRequest(
      `Request decode failed: ExpirationTime must be a time such as 2030-01-31T12:00:00Z, not ${JSON.stringify(text)}`,
    );
  return time;
}

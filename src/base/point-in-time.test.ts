import { expect, test } from "bun:test";
import { SEED } from "../../test/fuzz.ts";
import { parsePointInTime } from "./point-in-time.ts";
import { createPrng } from "./prng.ts";

const NOW = Date.UTC(2026, 11, 26, 7, 30);

function read(text: string, timeZone = "Europe/Berlin", now = NOW): string | number {
  const point = parsePointInTime(text, { now, timeZone });
  if (!point.ok) return point.error;
  return point.value.kind === "index" ? point.value.index : new Date(point.value.timeMs).toISOString();
}

test.each([
  ["2026-12-26T07:30:00.000Z", ["now", " NOW\r\n", "0s", "08:30", "today 8:30", "7:30 UTC", "8:30am"]],
  ["2026-12-26T06:00:00.000Z", ["1h30m", "90m", "1.5h", "1,5h", "1 hour and 30 minutes ago", "-90min", "now-90m"]],
  ["2026-12-26T06:30:00.000Z", ["an hour ago", "1H", "3600s", "@1798266600"]],
  ["2026-12-24T07:30:00.000Z", ["2d", "2 days ago", "'48h'", "1d 24h"]],
  ["2026-12-25T21:00:00.000Z", ["22:00", "yesterday 22:00", "Yesterday at 10 PM", "22:00 yesterday", "“10pm”"]],
  ["2026-12-23T23:00:00.000Z", ["2026-12-24", "24.12.2026", "12/24/2026", "Dec 24", "2026-12-23T24:00", "2026/12/24"]],
  ["2025-12-31T09:00:00.000Z", ["Dec 31 10:00:00"]],
  ["2026-10-25T00:30:00.000Z", ["2026-10-25 02:30 +02:00", "2026-10-25 02:30 CEST"]],
  ["2026-12-24T09:00:00.123Z", ["2026-12-24T10:00:00,123456789+01:00", "2026-12-24 10:00:00.123 +0100 CET"]],
  [
    "2026-12-24T09:00:00.000Z",
    [
      "Dec 24 10:00:00",
      "20261224T090000Z",
      "2026-12-24t09z",
      "[24/Dec/2026:04:00:00 -0500]",
      "Thu Dec 24 2026 10:00:00 GMT+0100 (Central European Standard Time)",
      "Thu, 24 Dec 2026 09:00:00 GMT",
      "Thu 2026-12-24 10:00:00 CET",
      "December 24th, 2026 at 10:00\u202fAM",
      "12/24/2026, 10:00:00 AM",
      "2026-12-24 04:00 America/New_York",
      "\ufeff2026-12-24\u00a010:00\n",
    ],
  ],
])("%s is understood in all its forms", (time, texts) => {
  for (const text of texts) expect([text, read(text)]).toEqual([text, time]);
});

test.each([
  ["05.12.2026 22:00", "2026-12-05 or 2026-05-12"],
  ["05/12/2026", "ambiguous"],
  ["24.12.26", "four digits"],
  ["Dec 24 26", "four digits"],
  ["2026-02-30 10:00", "no day 30 in 2026-02"],
  ["2026-24-12", "no month 24"],
  ["2026-12", "one day"],
  ["2026-10-25 02:30", "+02:00 for the first or +01:00 for the second"],
  ["2026-03-29 02:30", "skipped"],
  ["Thu Dec 24 10:00:00 CST 2026", "several time zones"],
  ["Thu Dec 24 10:00:00 IST 2026", "several time zones"],
  ["Thu Dec 24 10:00:00 XYZ 2026", '"xyz"'],
  ["Fri Dec 24 10:00:00 CET 2026", "is a Thursday"],
  ["2026-12-24 10:00 +0300 CET", "only one"],
  ["2026-12-24T10:00:00 01:00", "%2B"],
  ["2026-12-24 10:00 Europe/Nowhere", "unknown"],
  ["2026-12-24 10", "no time of day"],
  ["yesterday", "no time of day"],
  ["yesterday 2026-12-24 10:00", "only a time of day"],
  ["25:00", "23:59:59"],
  ["10:60", "23:59:59"],
  ["13:00 pm", "1 to 12"],
  ["1M", "minutes or months"],
  ["2 months ago", "use days"],
  ["+2h", "future"],
  ["0800", "08:00"],
  ["1798266600000", "@1798266600"],
  ["20261224100000", "2026-12-24T10:00:00"],
  ["@1798266600000", "seconds"],
  ["v 1", '"v"'],
  ["1.5", "one day"],
  ["-5", "one day"],
  ["", "empty"],
  ["1".repeat(200), "longer"],
])("%s is rejected with its cause", (text, cause) => {
  expect(read(text)).toContain(cause);
});

test("a number is an index, unless it looks like a time and the log has not reached it", () => {
  expect(["0", "42", " 20261224 ", "1798266600"].map((text) => read(text))).toEqual([0, 42, 20261224, 1798266600]);
  const at = (text: string, lastIndex: number) => parsePointInTime(text, { now: NOW, timeZone: "UTC", lastIndex });
  expect(at("20261224", 9)).toEqual({ ok: false, error: expect.stringContaining("2026-12-24") });
  expect(at("1798266600", 9)).toEqual({ ok: false, error: expect.stringContaining("@1798266600") });
  expect([at("20261224", 30e6).ok, at("999999999", 9).ok]).toEqual([true, true]);
});

test("a day whose midnight is skipped begins with its first instant", () => {
  expect(read("2026-09-06", "America/Santiago")).toBe("2026-09-06T04:00:00.000Z");
});

test("no mutation of a valid text throws or gives an invalid time", () => {
  const random = createPrng(SEED);
  const texts = ["Thu Dec 24 10:00:00 CET 2026", "2026-12-24T10:00:00.5+01:00", "1h30m ago", "24.12.2026 9pm", "@17"];
  for (let round = 0; round < 5000; round++) {
    const [text, other] = [random.pick(texts), random.pick(texts)];
    const mutated = text.slice(0, random.between(0, 30)) + other.slice(random.between(0, 30));
    expect(() => read(mutated), `seed ${SEED}: ${mutated}`).not.toThrow();
  }
});

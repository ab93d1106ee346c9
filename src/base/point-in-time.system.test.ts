import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { SEED } from "../../test/fuzz.ts";
import { requires } from "../../test/requires.ts";
import { formatPointInTime, parsePointInTime } from "./point-in-time.ts";
import { createPrng } from "./prng.ts";

const NOW = Date.UTC(2026, 11, 26, 7, 30);

function read(text: string, timeZone = "Europe/Berlin"): string | number {
  const point = parsePointInTime(text, { now: NOW, timeZone });
  if (!point.ok) return point.error;
  return point.value.kind === "index" ? point.value.index : new Date(point.value.timeMs).toISOString();
}

const hasGnuDate =
  Bun.spawnSync(["date", "--version"]).stdout.includes("GNU") && (await Bun.file("/usr/share/zoneinfo/UTC").exists());
const ZONES = [
  ..."UTC Europe/Berlin Europe/London Europe/Dublin Europe/Moscow America/Chicago America/Los_Angeles".split(" "),
  ..."America/Sao_Paulo America/St_Johns Asia/Kolkata Asia/Shanghai Asia/Kathmandu Asia/Manila".split(" "),
  ..."Asia/Jerusalem Australia/Lord_Howe Australia/Adelaide Pacific/Auckland".split(" "),
];

function gnuDate(times: readonly number[], flags: readonly string[], env: Record<string, string>): string[] {
  const stdin = Buffer.from(times.map((ms) => `@${ms / 1000}\n`).join(""));
  const { stdout } = Bun.spawnSync(["date", "-f", "-", ...flags], { stdin, env: { ...process.env, ...env } });
  const lines = stdout.toString().trimEnd().split("\n");
  expect(lines).toHaveLength(times.length);
  return lines;
}

function randomTimes(count: number): number[] {
  const random = createPrng(SEED);
  return Array.from({ length: count }, () => NOW - random.between(0, 360 * 86_400) * 1000);
}

test.if(requires(["GNU date and tzdata", hasGnuDate])).each(ZONES)(
  `what GNU date prints in %s is read back (seed ${SEED})`,
  (zone) => {
    const times = randomTimes(40);
    const expected = times.map((ms) => new Date(ms).toISOString());
    for (const flags of [[], ["-u"], ["-R"], ["-Iseconds"], ["-Ins"], ["--rfc-3339=seconds"], ["+%b %e %r %Z"]])
      expect(gnuDate(times, flags, { TZ: zone, LC_ALL: "C" }).map((text) => read(text, zone))).toEqual(expected);
    expect(times.map((ms) => read(formatPointInTime(ms, zone), "Asia/Tokyo"))).toEqual(expected);
  },
);

test.if(requires(["GNU date and tzdata", hasGnuDate])).each(ZONES)(
  "a local time in %s is accepted exactly if the clocks showed it once",
  (zone) => {
    const step = 1_800_000;
    const year = Array.from({ length: 360 * 48 }, (_, at) => NOW - at * step);
    const shown = gnuDate(year, ["+%F %R"], { TZ: zone, LC_ALL: "C" });
    const counts = Map.groupBy(year.keys(), (at) => shown[at]);
    const random = createPrng(SEED);
    for (const [text = "", [at = 0, again]] of counts) {
      if (again !== undefined) expect(read(text, zone)).toContain("occurs twice");
      else if (random.chance(0.005)) expect(read(text, zone)).toBe(new Date(NOW - at * step).toISOString());
      const before = new Date(Date.parse(`${text}Z`) - step).toISOString().slice(0, 16).replace("T", " ");
      if (!counts.has(before) && at < year.length - 1) expect(read(before, zone)).toContain("skipped");
    }
  },
);

// Compiling a locale takes a second or more: LOCALES="de_DE fr_FR ja_JP" checks others.
const hasLocales = hasGnuDate && (await Bun.file("/usr/share/i18n/locales/de_DE").exists());
test.if(requires(["GNU date and locales", hasLocales])).each((process.env["LOCALES"] ?? "de_DE").split(" "))(
  "date is read back in %s",
  (locale) => {
    const directory = mkdtempSync(`${tmpdir()}/konsul-locale-`);
    try {
      Bun.spawnSync(["localedef", "-i", locale, "-f", "UTF-8", `${directory}/${locale}.UTF-8`]);
      const times = randomTimes(100);
      const texts = gnuDate(times, [], { TZ: "Europe/Berlin", LOCPATH: directory, LC_ALL: `${locale}.UTF-8` });
      expect(texts).not.toEqual(gnuDate(times, [], { TZ: "Europe/Berlin", LC_ALL: "C" }));
      expect(texts.map((text) => [text, read(text)])).toEqual(
        texts.map((text, at) => [text, new Date(times[at] ?? 0).toISOString()]),
      );
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);

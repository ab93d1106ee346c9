import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import {
  DURATION,
  durationProblem,
  formatGoDuration,
  inGoSyntax,
  parseDuration,
  parseNanoseconds,
} from "./duration.ts";

const PAIRS = [
  ["0s", 0],
  ["1ns", 1],
  ["1.5µs", 1500],
  ["200ms", 200e6],
  ["1.5s", 1.5e9],
  ["1m20s", 80e9],
  ["1h30m0s", 5400e9],
  ["24h0m0s", 86_400e9],
  ["-1.5s", -1.5e9],
] as const;

test("durations are read and written as Go does", () => {
  for (const [text, nanoseconds] of PAIRS) {
    expect([text, parseNanoseconds(text)]).toEqual([text, nanoseconds]);
    expect(formatGoDuration(nanoseconds)).toBe(text);
  }
});

test("what clients send is understood, and anything else is none", () => {
  expect(parseNanoseconds("1.9613783359527588s")).toBe(1_961_378_336);
  expect(["0", "0.001s", "5m30s", ".5s", "1.s", "10us", "10μs"].map(parseNanoseconds)).toEqual([
    0, 1e6, 330e9, 5e8, 1e9, 10_000, 10_000,
  ]);
  for (const text of ["", "5", "s", "1x", "1s2", "--1s", "1e3s", "300000000h"]) {
    expect([text, parseNanoseconds(text)]).toEqual([text, undefined]);
  }
});

test("parseDuration() takes every way to write a duration, in whole milliseconds", () => {
  const ways = [
    "36h",
    "1d12h",
    "1.5d",
    "1,5d",
    "1d 12h",
    " 36 h ",
    "+2160m",
    "1 day and 12 hours",
    "1D12H",
    "a day, 12 hrs",
  ];
  expect(ways.map(parseDuration)).toEqual(ways.map(() => 129_600_000));
  expect(["0", "0s", "1ns", "1.5ms", "2w"].map(parseDuration)).toEqual([0, 0, 1, 2, 1_209_600_000]);
  for (const text of ["", "5", "-1s", "soon", "1s30", "1,000s", "5M", "1mo", "1y", "2h ago", "1h,30m"]) {
    expect([text, parseDuration(text)]).toEqual([text, undefined]);
  }
});

test("a rejected duration is explained", () => {
  expect(durationProblem("30")).toEndWith("(a number needs a unit)");
  expect(durationProblem("1y")).toContain("use days");
  expect(durationProblem("5M")).toContain("minutes or months");
  expect(durationProblem("soon")).toBe(`must be ${DURATION}`);
});

test("Go clients get their own text back, and never a unit that Go lacks", () => {
  expect(["90s", "", "1d", "10 min"].map(inGoSyntax)).toEqual(["90s", "", "24h0m0s", "10m0s"]);
});

/** What a parser of durations needs: a pattern of units, a table of their lengths, or a test for one of them. */
const PARSER_PARTS = [
  /[(|:](?:ms|s|m|h|d)\|(?:ms|s|m|h|d)[|)]/,
  /\[[smhdw]{3,}\]/,
  /\/\^\(\\d[^/\n]*\)(?:ms|[smh])\$\//,
  /\b(?:h|H): [\d_]*3_?600|\["h", [\d_]*3_?600/,
  /endsWith\("(?:ms|h|m|d)"\)/,
];

test("no other source file parses durations", () => {
  for (const planted of [String.raw`/^(\d+)(ms|s|m)$/`, "/[smhd]/", "{ m: 60, h: 3600 }", 'text.endsWith("ms")'])
    expect([planted, PARSER_PARTS.some((part) => part.test(planted))]).toEqual([planted, true]);
  const source = join(import.meta.dir, "..");
  const found = [...new Bun.Glob("**/*.{ts,tsx}").scanSync(source)]
    .filter((path) => !path.includes(".test."))
    .filter((path) => {
      const text = readFileSync(join(source, path), "utf8");
      return PARSER_PARTS.some((part) => part.test(text));
    });
  expect(found.toSorted((a, b) => a.localeCompare(b))).toEqual([
    // The header `grpc-timeout`, whose syntax is gRPC's.
    "api/etcd/grpc.ts",
    "base/duration.ts",
    // Sprig's `durationRound` only writes these units.
    "cli/template/functions/sprig/numbers.ts",
  ]);
});

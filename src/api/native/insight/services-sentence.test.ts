import { expect, test } from "bun:test";
import { servicesVerdict } from "./services-sentence.ts";

const service = (level, ...names) => names.map((name) => [name, level]);
const many = (level, count) => service(level, ...Array.from({ length: count }, (_, at) => `${level}-${at}`));
const told = (levels, count = 60, outages = []) => {
  const { title, short, text, level } =
    servicesVerdict({ count, levels: new Map(levels), outages, states: [] }, "S.") ?? {};
  return [level, title, short, text];
};

test("one or two services are named, more are counted, and what is down comes first", () => {
  expect(
    told([...service("down", "a"), ...service("hurt", "b"), ...many("warning", 2), ...many("maintenance", 1)]),
  ).toEqual(["critical", "a is down, b is hurt", "1 down, 1 hurt", "55 others work, 2 warn, 1 is in maintenance. S."]);
  expect(told(service("down", "a", "b"), 2).slice(1)).toEqual(["a and b are down", "2 down", "S."]);
  expect(told([...many("down", 4), ...many("hurt", 38)])[1]).toBe("4 services are down, 38 are hurt");
  expect(told([...many("down", 1), ...many("hurt", 2)])[1]).toBe("1 service is down, 2 are hurt");
  expect(told(service("hurt", "a"))).toEqual(["warning", "a is hurt", "1 hurt", "59 others work. S."]);
});

test("a warning is told if nothing is worse, and maintenance alone is no problem", () => {
  expect(told([...service("warning", "a"), ...service("maintenance", "b")])).toEqual([
    "warning",
    "a warns",
    "1 warns",
    "58 others work, 1 is in maintenance. S.",
  ]);
  expect(told(service("maintenance", "b"))).toEqual([undefined, undefined, undefined, undefined]);
});

test("an outage that all share is the reason, and tells how many work again", () => {
  const cause = { kind: "address", name: "10.0.4.155:5432" };
  const outage = (count) => ({ cause, names: new Set(many("hurt", count).map(([name]) => name)) });
  expect(told(many("hurt", 12), 60, [outage(12)])[3]).toBe("Since {since}. All of them wait for 10.0.4.155:5432. S.");
  expect(told(many("hurt", 12), 60, [outage(42)]).slice(1)).toEqual([
    "12 services are still hurt",
    "12 hurt",
    "30 of 42 work again. All of them wait for 10.0.4.155:5432. S.",
  ]);
  expect(told([...many("hurt", 12), ...service("down", "a")], 60, [outage(12)])[3]).toBe("47 others work. S.");
});

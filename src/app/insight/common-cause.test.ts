import { expect, test } from "bun:test";
import { causeOf, groupByCause } from "./common-cause.ts";

const failure = (service, output, from = 0, more = {}) => ({
  service,
  instance: `${service}-1`,
  node: `m-${service}`,
  check: "http",
  output,
  from,
  to: Infinity,
  ...more,
});

function grouped(failures, options = {}) {
  const steps = groupByCause(failures, { instanceAt: () => undefined, ...options });
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  const { groups, others } = step.value;
  const names = (some) => some.map(({ service }) => service).join("");
  return {
    groups: groups.map((group) => [group.kind, causeOf(group).cause.name, names(group.failures)]),
    others: names(others),
  };
}

test("services whose checks name one address share it as their cause, whatever else the outputs say", () => {
  const failures = [
    failure("a", "GET http://10.0.0.1:80/health: 503\ndial tcp 10.0.4.155:5432: connect: connection refused"),
    failure("b", 'could not connect to "10.0.4.155:5432"', 90_000),
    failure("c", "tcp 10.0.4.155:5432: timeout", 60_000),
    failure("d", "tcp 10.0.4.155:54321: timeout"),
    failure("e", "late: 10.0.4.155:5432.", 900_000),
  ];
  expect(grouped(failures)).toEqual({ groups: [["address", "10.0.4.155:5432", "acbe"]], others: "d" });
});

test("host names with a port and IPv6 addresses count, times and versions do not", () => {
  for (const address of ["db.example:5432", "[fd00::1]:5432"]) {
    const failures = ["a", "b", "c"].map((name, at) =>
      failure(name, `${name} at 02:58:0${at}, v1.2.3: ${address} is away`),
    );
    expect(grouped(failures).groups).toEqual([["address", address, "abc"]]);
  }
  expect(grouped(["a", "b", "c"].map((name) => failure(name, `${name} at 02:58:03, release 1.2.3`))).groups).toEqual(
    [],
  );
});

test("an unreachable node is a cause even for one service, and a common text keeps its numbers", () => {
  const failures = [
    failure("a", "Agent not live: 10.0.0.9:1", 0, { check: "serfHealth", node: "db-1" }),
    ...["d", "e", "f"].map((name, at) => failure(name, `queue of ${70 + at} requests is full`)),
  ];
  expect(grouped(failures).groups).toEqual([
    ["machine", "db-1", "a"],
    ["text", "queue of 70 requests is full", "def"],
  ]);
});

test("two services, three slow ones, one that flaps, and checks that have not run share no cause", () => {
  const text = "connection refused";
  for (const failures of [
    [failure("a", text), failure("b", text)],
    [failure("a", text), failure("b", text, 100_000), failure("c", text, 200_000)],
    [0, 10, 20].map((from) => failure("a", text, from, { to: from + 5 })),
    ["a", "b", "c"].map((name) => failure(name, "not checked yet")),
  ])
    expect(grouped(failures).groups).toEqual([]);
});

test("an earlier failure with the same output stays separate, also once the incident is known", () => {
  const failures = [failure("x", "refused", 0), ...["a", "b", "c"].map((name) => failure(name, "refused", 600_000))];
  const known = new Map([["text refused", 600_000]]);
  for (const options of [{}, { known }])
    expect(grouped(failures, options)).toEqual({ groups: [["text", "refused", "abc"]], others: "x" });
  expect(grouped(failures.slice(0, 2), { known })).toEqual({ groups: [["text", "refused", "a"]], others: "x" });
});

test("a cause that returns later is another incident", () => {
  const wave = (from, more) =>
    ["a", "b", "c"].map((name) => failure(name, "refused", from, { to: from + 5000, ...more }));
  for (const more of [{}, { check: "serfHealth", node: "m1" }])
    expect(grouped([...wave(0, more), ...wave(600_000, more)]).groups.map((group) => group[2])).toEqual(["abc", "abc"]);
});

test("the failure of the instance at the address joins its incident, unless it is much older", () => {
  const instanceAt = () => ({ service: "p", instance: "p-1" });
  const waiting = ["a", "b", "c"].map((name) => failure(name, "10.0.0.1:5432: refused", 7_200_000));
  expect(grouped([...waiting, failure("p", "out of memory", 7_000_000)], { instanceAt }).groups[0][2]).toBe("pabc");
  expect(grouped([...waiting, failure("p", "out of memory", 0)], { instanceAt }).others).toBe("p");
});

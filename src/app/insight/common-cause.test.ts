import { expect, test } from "bun:test";
import { groupByCause } from "./common-cause.ts";

const service = (name, output, statusAt = 0, { id = "http", machine = `m-${name}` } = {}) => ({
  name,
  failures: [{ instance: `${name}-1`, machine, check: { id, output, statusAt } }],
});

function told(failing, known = []) {
  const { groups, others } = groupByCause(failing, new Set(known));
  return {
    groups: groups.map(({ cause, services }) => [cause.kind, cause.name, services.map(({ name }) => name)]),
    others: others.map(({ name }) => name),
  };
}

test("services whose checks name one address wait for it, whatever else they say", () => {
  const failing = [
    service("a", "GET http://10.0.0.1:80/health: 503\ndial tcp 10.0.4.155:5432: connect: connection refused"),
    service("b", 'could not connect to "10.0.4.155:5432"', 90_000),
    service("c", "tcp 10.0.4.155:5432: timeout", 60_000),
    service("d", "tcp 10.0.4.155:54321: timeout"),
    service("e", "late: 10.0.4.155:5432.", 900_000),
  ];
  expect(told(failing)).toEqual({ groups: [["address", "10.0.4.155:5432", ["a", "c", "b", "e"]]], others: ["d"] });
});

test("names with a port and IPv6 addresses count, times and releases do not", () => {
  for (const address of ["db.example:5432", "[fd00::1]:5432"]) {
    const failing = ["a", "b", "c"].map((name, at) =>
      service(name, `${name} at 02:58:0${at}, v1.2.3: ${address} is away`),
    );
    expect(told(failing).groups).toEqual([["address", address, ["a", "b", "c"]]]);
  }
  const failing = ["a", "b", "c"].map((name) => service(name, `${name} at 02:58:03, release 1.2.3`));
  expect(told(failing).groups).toEqual([]);
});

test("a silent machine comes before what the checks say, and that before equal texts", () => {
  const failing = [
    ...["a", "b", "c"].map((name) =>
      service(name, "Agent not live: 10.0.0.9:1", 0, { id: "serfHealth", machine: "db-1" }),
    ),
    ...["d", "e", "f"].map((name, at) => service(name, `queue of ${at} requests is full`)),
  ];
  expect(told(failing).groups).toEqual([
    ["machine", "db-1", ["a", "b", "c"]],
    ["text", "queue of 0 requests is full", ["d", "e", "f"]],
  ]);
});

test("two services, or three that failed one after the other, have no common cause", () => {
  const text = "connection refused";
  expect(told([service("a", text), service("b", text)]).others).toEqual(["a", "b"]);
  const slow = [service("a", text), service("b", text, 100_000), service("c", text, 200_000)];
  expect(told(slow).groups).toEqual([]);
  // The last services of an outage still belong to it.
  expect(told(slow.slice(1, 2), ["text connection refused"]).groups).toEqual([["text", text, ["b"]]]);
});

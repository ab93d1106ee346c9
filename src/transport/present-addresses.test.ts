import { expect, spyOn, test } from "bun:test";
import { PresentAddresses } from "./present-addresses.ts";

const FOREVER = 1e9;

test("the system corrects cached addresses, and its failure ends none of them", async () => {
  let system;
  const present = new PresentAddresses(async () => system);
  const after = async (response, cached = ["old"]) => {
    system = response;
    return present.of("web", cached, FOREVER);
  };
  expect(await after(undefined)).toEqual(["old"]);
  expect(await after(["new"])).toEqual(["new"]);
  // A failure brings no old address back, and hides no newer one.
  expect(await after(undefined)).toEqual(["new"]);
  expect(await after(undefined, ["newer"])).toEqual(["newer"]);
});

test("a name without cached addresses waits for the system, and outlasts its failure only briefly", async () => {
  let system = ["a"];
  const present = new PresentAddresses(async () => Bun.sleep(1).then(() => system));
  expect(await present.of("web", [], 0)).toEqual(["a"]);
  system = undefined;
  expect(await present.of("web", [], FOREVER)).toEqual(["a"]);
  using later = spyOn(performance, "now");
  later.mockReturnValue(1e12);
  expect(await present.of("web", [], FOREVER)).toEqual([]);
});

test("one lookup runs at a time, a name is queued once, and a late result serves the next caller", async () => {
  const lookups = [];
  const present = new PresentAddresses(async (host) => new Promise((resolve) => void lookups.push({ host, resolve })));
  const hosts = Array.from({ length: 1000 }, (_, at) => `host-${at % 500}`);
  const all = await Promise.all(hosts.map(async (host) => present.of(host, [host], 1)));
  expect([all.flat(), lookups.length]).toEqual([hosts, 1]);
  for (let at = 0; at < 500; at += 1) {
    lookups[at].resolve(["new"]);
    await new Promise(setImmediate);
  }
  expect(lookups.map(({ host }) => host)).toEqual(hosts.slice(0, 500));
  expect(await present.of("host-7", ["host-7"], 1)).toEqual(["new"]);
});

test("nobody waits behind a lookup that hangs", async () => {
  const present = new PresentAddresses(async () => new Promise(() => undefined));
  await present.of("silent", ["a"], 20);
  const nextTurn = new Promise(setImmediate).then(() => "waits");
  expect(await Promise.race([present.of("web", ["b"], 10), nextTurn])).toEqual(["b"]);
});

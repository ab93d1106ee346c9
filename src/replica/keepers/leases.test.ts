import { describe, expect, test } from "bun:test";
import { AwakeClock } from "./awake-clock.ts";
import { Leases } from "./leases.ts";
import type { WriteOutcome } from "../outcome.ts";

const UNKNOWN = { kind: "unknown" } as WriteOutcome;

function world() {
  let now = 0;
  const clock = { now: () => now, wall: () => now, at: () => ({ cancel: () => undefined }), defer: () => undefined };
  const awake = new AwakeClock(clock);
  const pass = (ms: number): void => {
    for (const end = now + ms; now < end;) {
      now = Math.min(end, now + 200);
      awake.tick();
    }
  };
  return { leases: new Leases<string>(awake), pass, stall: (ms: number) => (now += ms) };
}

describe("a lease", () => {
  test("expires a TTL after its last renewal, and an update is no renewal", () => {
    const { leases, pass } = world();
    leases.set("a", 1000, "first");
    pass(800);
    leases.set("a", 1000, "second");
    pass(200);
    expect(leases.expired(9)).toEqual([["a", "second"]]);
    leases.renew("a");
    pass(999);
    expect(leases.expired(9)).toEqual([]);
  });

  test("expires in time after a search has found only later ones, and stays expired until it is deleted", () => {
    const { leases, pass } = world();
    leases.set("long", 9000, "");
    leases.set("shortened", 9000, "");
    expect(leases.expired(9)).toEqual([]);
    leases.set("shortened", 1000, "");
    leases.learn("learned", 2000, "");
    pass(1000);
    expect(leases.expired(9).map(([key]) => key)).toEqual(["shortened"]);
    expect(leases.expired(1).map(([key]) => key)).toEqual(["shortened"]);
    leases.delete("shortened");
    expect(leases.expired(9)).toEqual([]);
    pass(1000);
    expect(leases.expired(9).map(([key]) => key)).toEqual(["learned"]);
  });

  test("that is not open causes no further search, and expires once it is set as an open one", () => {
    const { leases, pass } = world();
    const examined = [];
    const isOpen = (of) => (examined.push(of), of !== "closed");
    leases.set("a", 1000, "closed");
    pass(1000);
    for (let search = 0; search < 3; search += 1) expect(leases.expired(9, isOpen)).toEqual([]);
    expect(examined).toEqual(["closed"]);
    leases.set("a", 1000, "open");
    expect(leases.expired(9, isOpen)).toEqual([["a", "open"]]);
  });

  test("that is new does not make a long turn of the event loop count for the others", () => {
    const { leases, stall } = world();
    leases.set("old", 1000, "");
    for (let at = 0; at < 10; at += 1) {
      stall(200);
      leases.set(`new ${at}`, 1000, "");
    }
    expect(leases.expired(9)).toEqual([]);
  });

  test("gets its full TTL in each term, also if an earlier renewal arrives late", () => {
    const { leases, pass } = world();
    leases.set("a", 1000, "");
    pass(900);
    leases.begin();
    leases.learn("a", 1000, "");
    leases.renew("a", 100);
    pass(900);
    expect(leases.expired(9)).toEqual([]);
  });

  test("has one expiry in flight at a time, and an unknown outcome lasts until a later write", async () => {
    const { leases, pass } = world();
    leases.set("a", 1000, "");
    pass(1000);
    const write = Promise.withResolvers<WriteOutcome>();
    const ended = leases.end(["a"], async () => write.promise);
    expect([leases.expired(9), leases.isEnding("a")]).toEqual([[], true]);
    const decided = leases.isDecided("a");
    write.resolve(UNKNOWN);
    expect([await ended, await decided]).toEqual([UNKNOWN, false]);
    expect([leases.isEnding("a"), leases.expired(9).length]).toEqual([true, 1]);
    leases.supersede("a");
    expect(await leases.isDecided("a")).toBe(true);
  });

  test("is not affected by the unknown outcome of a write in an earlier term", async () => {
    const { leases } = world();
    const write = Promise.withResolvers<WriteOutcome>();
    const ended = leases.end(["a"], async () => write.promise);
    leases.begin();
    write.resolve(UNKNOWN);
    await ended;
    expect(leases.isEnding("a")).toBe(false);
  });
});

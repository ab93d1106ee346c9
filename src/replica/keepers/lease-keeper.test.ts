import { describe, expect, spyOn, test } from "bun:test";
import { utf8, type Clock } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, type Command, type KonsulFsm } from "../../fsm/index.ts";
import type { WriteOutcome } from "../outcome.ts";
import { LeaseKeeper, type LeaseKeeperOptions } from "./lease-keeper.ts";

/** A cluster of one whose clock, leadership and writes the test moves. */
class World {
  readonly fsm: KonsulFsm = createKonsulFsm();
  readonly keeper: LeaseKeeper;
  now = 1000;
  isLeading = true;
  term = 1;
  /** Set: writes wait until the test lets them go. */
  held: (() => void)[] | undefined;

  constructor(toEnd: (fsm: KonsulFsm) => Partial<LeaseKeeperOptions> = () => ({})) {
    const clock: Clock = {
      now: () => this.now,
      wall: () => this.now,
      at: () => ({ cancel: () => undefined }),
      defer: () => undefined,
    };
    this.keeper = new LeaseKeeper({
      rows: this.fsm.sessions,
      toEnd: ([id = ""]) => ({ kind: "session-destroy", id }),
      endedMax: 1,
      clock,
      leadingTerm: () => (this.isLeading ? this.term : undefined),
      confirm: async () => Promise.resolve(undefined),
      write: async (command) => {
        const { held } = this;
        if (held !== undefined) await new Promise<void>((resolve) => held.push(resolve));
        return this.write(command);
      },
      ...toEnd(this.fsm),
    });
  }

  write(command: Command): WriteOutcome {
    const index = this.fsm.appliedIndex + 1;
    const result = this.fsm.apply({ index, kind: "command", time: index, data: encodeCommand(command) });
    return { kind: "done", index, result };
  }

  create(ttlMs: number): void {
    const terms = { name: "", ttlMs, behavior: "release", lockDelayMs: 0 } as const;
    this.write({ kind: "session-create", id: "s", terms });
    void this.keeper.leading.poll();
  }

  /** Time passes as it does for a live process: a sweep every 200 ms. */
  async pass(ms: number): Promise<void> {
    for (const end = this.now + ms; this.now < end;) {
      this.now = Math.min(end, this.now + 200);
      void this.keeper.leading.poll();
      await Promise.resolve();
    }
  }

  get isAlive(): boolean {
    return this.fsm.sessions.get("s") !== undefined;
  }
}

describe("a session", () => {
  test("ends between one and two TTLs after its last renewal", async () => {
    const world = new World();
    world.create(5000);
    await world.pass(4800);
    expect(await world.keeper.renew("s")).toEqual({ kind: "renewed", ttlMs: 5000 });
    await world.pass(4900);
    expect(world.isAlive).toBe(true);
    await world.pass(5000);
    expect(world.isAlive).toBe(false);
    expect(await world.keeper.renew("s")).toEqual({ kind: "not-found" });
  });

  test("without a TTL never ends by itself", async () => {
    const world = new World();
    world.create(0);
    await world.pass(1_000_000);
    expect(world.isAlive).toBe(true);
  });

  test("has its full TTL again under a new leader, and is renewed by nobody else", async () => {
    const world = new World();
    world.create(5000);
    await world.pass(4000);
    world.isLeading = false;
    await world.pass(4000);
    expect(await world.keeper.renew("s")).toEqual({ kind: "not-leading" });
    world.isLeading = true;
    await world.pass(4900);
    expect(world.isAlive).toBe(true);
    await world.pass(600);
    expect(world.isAlive).toBe(false);
  });

  test("is not charged for a pause of the leader's own process", async () => {
    const world = new World();
    world.create(5000);
    for (let pause = 0; pause < 10; pause += 1) {
      world.now += 60_000;
      void world.keeper.leading.poll();
    }
    expect(world.isAlive).toBe(true);
  });

  test("is never both renewed and ended: a renewal waits while its end is decided", async () => {
    const world = new World();
    world.create(5000);
    world.held = [];
    await world.pass(5400);
    expect(world.held).toHaveLength(1);
    const renewing = world.keeper.renew("s");
    await Promise.resolve();
    for (const go of world.held) go();
    expect(await renewing).toEqual({ kind: "not-found" });
  });

  test("is not proposed to end again and again when a backup took the place of the state", async () => {
    const world = new World();
    world.create(5000);
    const empty = createKonsulFsm();
    empty.apply({ index: 1, kind: "noop", time: 0, data: new Uint8Array(0) });
    const frozen = empty.freeze();
    world.fsm.restoreStart();
    for (let part = frozen.next(1000); part !== undefined; part = frozen.next(1000)) world.fsm.restorePart(part);
    world.fsm.restoreEnd({ ...frozen.moment, stateHash: empty.stateHash(), hashVersion: frozen.hashVersion });
    await world.pass(20_000);
    expect(world.fsm.appliedIndex).toBe(1);
  });
});

test("a sweep reads none of the sessions that it knows: it would hold up everything else with many of them", async () => {
  const world = new World();
  world.create(5000);
  const reads = spyOn(world.fsm.sessions, "list");
  world.write({
    kind: "session-create",
    id: "later",
    terms: { name: "", ttlMs: 3000, behavior: "release", lockDelayMs: 0 },
  });
  await world.pass(4000);
  expect([world.isAlive, world.fsm.sessions.get("later"), reads.mock.calls.length]).toEqual([true, undefined, 0]);
});

test("leases that end together go in commands that end a limited number of keys each", async () => {
  const ended: number[] = [];
  const world = new World((fsm) => ({
    rows: fsm.leases,
    toEnd: (ids) => {
      ended.push(ids.reduce((sum, id) => sum + 1 + fsm.leases.keyCountOf(id), 0));
      return { kind: "lease-revoke", ids };
    },
    endedMax: 10,
    keyCountOf: (id) => fsm.leases.keyCountOf(id),
  }));
  for (let id = 1; id <= 60; id += 1) {
    world.write({ kind: "lease-grant", id: String(id), ttlMs: 1000 });
    const keys = id % 20 === 0 ? 30 : id % 5;
    const success = Array.from({ length: keys }, (_, at) => {
      const put = { key: utf8(`${id}/${at}`), value: utf8("v"), lease: String(id), wantsBefore: false };
      return { kind: "put", put } as const;
    });
    world.write({ kind: "etcd-txn", comparisons: [], success, failure: [] });
  }
  await world.pass(2000);
  expect(world.fsm.leases.count).toBe(0);
  // A lease with more goes alone.
  expect(ended.filter((count) => count > 10)).toEqual([31, 31, 31]);
  expect(ended.length).toBeLessThan(60);
});

// A model of what the keeper promises while it loads its rows. The keeper, its loop and the state machine are real.
import { expect, spyOn, test } from "bun:test";
import { forSeeds, HAS_USUAL_SEEDS } from "../fuzz.ts";
import { ChangeSignal } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyAt, switchCommands } from "../../src/fsm/testing/switched-restore.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { LeaseKeeper } from "../../src/replica/index.ts";

const IDS = Array.from({ length: 16 }, (_, at) => String(10 + at));
/** Reading a row uses up the time of a turn, and the next turn begins much later. */
const [ROW_MS, TURN_MS] = [5, 45];
const LOAD_MS = IDS.length * (ROW_MS + TURN_MS);
/** A sweep begins the term, a second one may drop ended sessions, and a third one finds the expiry. */
const SWEEPS_MS = 3 * 200 + IDS.length * ROW_MS;

const KINDS = {
  leases: {
    ttls: [300, 1000, 3000],
    create: (id, ttlMs) => ({ kind: "lease-grant", id, ttlMs }),
    end: (id) => ({ kind: "lease-revoke", ids: [id] }),
  },
  sessions: {
    ttls: [0, 0, 0, 300, 3000],
    create: (id, ttlMs) => ({
      kind: "session-create",
      id,
      terms: { name: "", ttlMs, behavior: "release", lockDelayMs: 0 },
    }),
    end: (id) => ({ kind: "session-destroy", id }),
  },
};

class World {
  manual = createManualClock();
  fsm = createKonsulFsm();
  changes = new ChangeSignal();
  spentMs = 0;
  term = 0;
  isLeading = false;
  /** The time of the last election or restore. */
  since = 0;
  loadCount = 0;
  /** By ID: the time before which the row must not expire. */
  promised = new Map();
  /** The rows that a restore has ended. The keeper of sessions is not told. */
  dropped = new Set();
  faults = [];

  constructor(name) {
    this.kind = KINDS[name];
    const rows = (this.rows = this.fsm[name]);
    const clock = {
      now: () => this.now,
      wall: () => this.now,
      at: (at, task) => this.manual.at(at - this.spentMs, task),
      defer: (task) => void this.manual.at(this.manual.now() + TURN_MS, task),
    };
    this.keeper = new LeaseKeeper({
      rows: {
        get count() {
          return rows.count;
        },
        get: (id) => rows.get(id),
        list: () => this.slowly(rows.list()),
        onChange: (listener) => rows.onChange(listener),
      },
      toEnd: ([id]) => this.expire(id),
      endedMax: 1,
      clock,
      changes: this.changes,
      leadingTerm: () => (this.isLeading ? this.term : undefined),
      confirm: async () => undefined,
      write: async (command) => this.apply(command),
    });
    if (name === "leases") this.fsm.onRestored(() => this.keeper.restart());
  }

  get now() {
    return this.manual.now() + this.spentMs;
  }

  *slowly(rows) {
    this.loadCount += 1;
    try {
      for (const row of rows) {
        this.spentMs += ROW_MS;
        yield row;
      }
    } finally {
      this.loadCount -= 1;
    }
  }

  apply(command) {
    const result = applyAt(this.fsm, command);
    this.changes.notify();
    return { kind: "done", index: this.fsm.appliedIndex, result };
  }

  expire(id) {
    const isThere = this.rows.get(id) !== undefined;
    if (!isThere && !this.dropped.has(id)) this.faults.push(`${id} expires, but has ended`);
    if (isThere && this.now < this.promised.get(id)) this.faults.push(`${id} expires early`);
    return this.kind.end(id);
  }

  promise(id, until) {
    this.promised.set(id, Math.max(until, this.promised.get(id)));
  }

  create(id, ttlMs) {
    // The ID of a session is never used again.
    if (this.rows.get(id) !== undefined || this.dropped.has(id)) return;
    this.apply(this.kind.create(id, ttlMs));
    this.promised.set(id, this.now + ttlMs);
  }

  async renew(id) {
    const [row, at] = [this.rows.get(id), this.now];
    const { kind } = await this.keeper.renew(id);
    const expected = row === undefined ? "not-found" : "renewed";
    expect(kind).toBe(this.isLeading ? expected : "not-leading");
    if (kind === "renewed") this.promise(id, at + row.ttlMs);
  }

  ask(id) {
    if (!this.isLeading) return;
    const leftMs = this.keeper.leftMs(id);
    expect(leftMs === undefined).toBe(this.rows.get(id) === undefined);
    if (leftMs === undefined || this.rows.get(id).ttlMs === 0) return;
    const minMs = this.promised.get(id) - this.now - SWEEPS_MS;
    if (leftMs < minMs) this.faults.push(`${id} is reported with too little time`);
    this.promise(id, this.now + leftMs);
  }

  elect(isLeading) {
    this.term += 1;
    this.isLeading = isLeading;
    this.since = this.now;
    for (const { id, row } of this.rows.list()) this.promise(id, this.now + row.ttlMs);
    this.changes.notify();
  }

  /** The backup has as many leases as the present state, of which some have the same IDs. */
  restore(random) {
    const source = createKonsulFsm();
    applyAt(source, { kind: "lease-revoke", ids: [] });
    const from = random.between(0, IDS.length - this.rows.count + 1);
    for (const id of IDS.slice(from, from + this.rows.count))
      applyAt(source, KINDS.leases.create(id, random.pick(KINDS.leases.ttls)));
    for (const { id } of this.fsm.sessions.list()) this.dropped.add(id);
    for (const command of switchCommands(this.fsm, source, true)) this.apply(command);
    this.since = this.now;
    for (const { id, row } of this.rows.list()) this.promised.set(id, this.now + row.ttlMs);
  }

  pass(ms) {
    this.manual.advance(ms);
    if (!this.isLeading) return;
    for (const { id, row } of this.rows.list()) {
      const latest = Math.max(this.promised.get(id), this.since + LOAD_MS + row.ttlMs) + SWEEPS_MS;
      if (row.ttlMs > 0 && this.now > latest) this.faults.push(`${id} has not expired`);
    }
  }
}

test.each(Object.keys(KINDS))(
  "%s expire neither early nor much too late, whatever happens during the load",
  async (name) => {
    const duringLoad = new Set();
    await forSeeds(60, async (random) => {
      const world = new World(name);
      const create = (id) => world.create(id, random.pick(world.kind.ttls));
      const steps = {
        create,
        renew: async (id) => world.renew(id),
        ask: (id) => world.ask(id),
        revoke: (id) => world.apply(world.kind.end(id)),
        elect: () => world.elect(random.chance(0.8)),
        restore: () => world.restore(random),
      };
      for (let round = 0; round < 3; round += 1) {
        for (const id of IDS) if (random.chance(0.8)) create(id);
        world.elect(true);
        for (let step = 0; step < 12; step += 1) {
          const picked = random.pick(random.chance(0.8) ? ["create", "renew", "ask", "revoke"] : ["elect", "restore"]);
          if (world.loadCount > 0) duringLoad.add(picked);
          await steps[picked](random.pick(IDS));
          world.pass(random.between(0, 150));
        }
        if (random.chance(0.5)) for (let step = 0; step < 12; step += 1) world.pass(500);
      }
      if (!world.isLeading) world.elect(true);
      world.pass(6000);
      world.dropped.clear();
      world.pass(20_000);
      expect(world.faults).toEqual([]);
    });
    if (HAS_USUAL_SEEDS) expect(duringLoad.size).toBe(6);
  },
);

test("a new leader reads only as many rows in a turn as its time allows, and stops when it loses its leadership", () => {
  const world = new World("leases");
  for (const id of IDS) world.create(id, 3000);
  world.elect(true);
  world.pass(200);
  expect([world.spentMs, world.loadCount]).toEqual([ROW_MS, 1]);
  world.elect(false);
  world.pass(LOAD_MS);
  expect(world.spentMs).toBeLessThan((IDS.length * ROW_MS) / 2);
});

test("a second election during the load begins one new load, which runs to its end", () => {
  const world = new World("leases");
  for (const id of IDS) world.create(id, 9000);
  const lists = spyOn(world.rows, "list");
  for (const ms of [300, 2 * LOAD_MS]) {
    world.term += 1;
    world.isLeading = true;
    world.manual.advance(ms);
  }
  expect([lists.mock.calls.length, world.loadCount]).toEqual([2, 0]);
});

test("a new leader reports the full TTL before its first sweep, however long it was a follower", () => {
  const world = new World("leases");
  world.create("10", 3000);
  world.elect(true);
  world.pass(2000);
  world.elect(false);
  world.pass(5000);
  world.elect(true);
  expect(world.keeper.leftMs("10")).toBe(3000);
});

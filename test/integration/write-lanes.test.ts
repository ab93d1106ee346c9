// The bounds of the write lanes. All times are those of the manual clock, and the reference is the node without lanes.
import { describe, expect, test } from "bun:test";
import { format } from "../../src/base/index.ts";
import { encodeCommand } from "../../src/fsm/index.ts";
import { batchFormat } from "../../src/replica/writes/forward-wire.ts";
import { modelledServers, put, scan, TIMEOUT_MS, TREES } from "./modelled-servers.ts";

const SMALL = put(1);
/** The number of clients, and their command. */
const LOADS = {
  "24 writers of 20 KB": [24, put(20_000)],
  "64 writers of 100 KB": [64, put(100_000)],
  "16 writers of 400 KB": [16, put(400_000)],
  "one loop of small scans": [1, scan("few/")],
  "16 loops of small scans": [16, scan("few/")],
  "200 loops of small scans": [200, scan("few/")],
};

/** Runs the application `orders` in loops, and `shop` writes once in `gapMs`. Returns the rate and `shop`'s median. */
function run(servers, [clientCount, command], { at = "leader", gapMs = 0, forMs = 3000 }) {
  const { clock, write } = servers;
  const end = clock.now() + forMs;
  const kinds = [];
  const times = [];
  const loop = async (by) => {
    while (clock.now() < end) kinds.push((await write(at, by, command)).kind);
  };
  const writeSmall = async (startedAt) => {
    await write("leader", "shop", SMALL);
    times.push(clock.now() - startedAt);
  };
  if (gapMs > 0) {
    void write("leader", "shop", SMALL);
    clock.advance(100);
    for (let time = clock.now() + gapMs; time < end; time += gapMs) clock.at(time, () => void writeSmall(time));
  }
  const startedAt = clock.now();
  const loops = Array.from({ length: clientCount }, async (_, client) => loop(`orders-${client}`));
  while (loops.some((one) => Bun.peek.status(one) === "pending")) clock.advance(10);
  expect(new Set(kinds)).toEqual(new Set(["done"]));
  return {
    rate: kinds.length / (clock.now() - startedAt),
    medianMs: times.toSorted((a, b) => a - b)[times.length >> 1],
  };
}

const controlMsOf = (disk) => run(modelledServers(disk), [16, SMALL], { gapMs: 101, forMs: 1000 }).medianMs;

/** Half of the rate without lanes. For scans, the neighbour's half of the event loop comes first. */
const rateMinOf = (reference, [, { kind }], applyShare = 0.4) =>
  Math.min(reference / 2, kind === "txn" ? applyShare / TREES["few/"].applyMs : Infinity);

describe.each([0, 2, 20])("with syncs of %d ms", (syncMs) => {
  const boundMs = 5 * controlMsOf({ syncMs });

  test.each(Object.entries(LOADS))("%s keep their rate alone, and half of it beside a neighbour", (_, load) => {
    const reference = run(modelledServers({ syncMs }), load, { at: "node", forMs: 1000 }).rate;
    for (const [at, hasAcls] of [
      ["leader", true],
      ["follower", false],
    ]) {
      const alone = run(modelledServers({ syncMs, hasAcls }), load, { at, forMs: 1000 });
      const beside = run(modelledServers({ syncMs, hasAcls }), load, { at, gapMs: 101 });
      expect(alone.rate / reference).toBeGreaterThan(0.9);
      expect(beside.rate).toBeGreaterThan(rateMinOf(reference, load));
      expect(beside.medianMs).toBeLessThan(boundMs);
    }
  });

  test.each([true, false])("a neighbour that writes once in 5 s is protected; ACLs: %p", (hasAcls) => {
    for (const load of [LOADS["64 writers of 100 KB"], [12, scan("many/")]]) {
      const { medianMs } = run(modelledServers({ syncMs, hasAcls }), load, { gapMs: 5003, forMs: 36_000 });
      expect(medianMs).toBeLessThan(boundMs);
    }
  });

  test.each(["leader", "follower"])(
    "a burst of scans that fits the timeout is served beside a neighbour at the %s",
    (at) => {
      const { clock, write } = modelledServers({ syncMs });
      const kinds = [];
      for (let time = 0; time < 4 * TIMEOUT_MS; time += 1000) clock.at(time, () => void write("leader", "shop", SMALL));
      clock.advance(100);
      for (let count = 0; count < 4950; count += 1)
        void write(at, "orders", scan("few/")).then(({ kind }) => kinds.push(kind));
      clock.advance(5 * TIMEOUT_MS);
      expect([kinds.length, new Set(kinds)]).toEqual([4950, new Set(["done"])]);
    },
  );
});

test.each(Object.entries(LOADS))("syncs that vary do not shrink the window of %s", (_, load) => {
  const disk = { syncMs: 10, varies: true };
  const reference = run(modelledServers(disk), load, { at: "node", forMs: 10_000 }).rate;
  const { rate, medianMs } = run(modelledServers(disk), load, { gapMs: 101, forMs: 10_000 });
  // A sync that outlasts the pause is not made up for.
  expect(rate).toBeGreaterThan(rateMinOf(reference, load, 0.25));
  expect(medianMs).toBeLessThan(5 * controlMsOf(disk));
});

test("large writes and scans of two applications do not widen each other's window", () => {
  const servers = modelledServers({ syncMs: 2 });
  const { clock, write } = servers;
  const loop = async () => {
    while (clock.now() < 20_000) await write("leader", "pay", scan("few/"));
  };
  for (let client = 0; client < 64; client += 1) void loop();
  const { medianMs } = run(servers, LOADS["64 writers of 100 KB"], { gapMs: 101, forMs: 20_000 });
  expect(medianMs).toBeLessThan(5 * controlMsOf({ syncMs: 2 }));
});

test("the window follows a disk that becomes slow, and one that recovers", () => {
  const load = LOADS["64 writers of 100 KB"];
  const servers = modelledServers();
  const { clock, disk } = servers;
  clock.at(1000, () => (disk.syncMs = 20));
  const reference = run(modelledServers({ syncMs: 20 }), load, { at: "node" }).rate;
  expect(run(servers, load, { gapMs: 101, forMs: 15_000 }).rate / reference).toBeGreaterThan(0.5);
  clock.at(clock.now() + 1000, () => (disk.syncMs = 0));
  expect(run(servers, load, { gapMs: 101, forMs: 15_000 }).medianMs).toBeLessThan(5 * controlMsOf({}));
});

test.each([
  ["few/", 0.51],
  ["many/", 0.36],
])("scans of %s leave the event loop to a neighbour that only reads at a follower", (prefix, shareMax) => {
  const servers = modelledServers();
  const { clock, node, follower, calls } = servers;
  for (let time = 0; time < 30_000; time += 50) clock.at(time, () => follower.neighbours.noteAndReport("shop"));
  clock.advance(1);
  run(servers, [12, scan(prefix)], { forMs: 20_000 });
  expect(node.busyMs / clock.now()).toBeLessThan(shareMax);
  expect(calls.length).toBeLessThanOrEqual(15);
});

test("the largest scans run one at a time even alone, and one that has waited for four timeouts is rejected", () => {
  const { clock, node, write } = modelledServers();
  const outcomes = Array.from({ length: 250 }, async () => write("leader", "orders", scan("many/")));
  let mostPending = 0;
  while (clock.now() < 5 * TIMEOUT_MS) {
    clock.advance(1);
    mostPending = Math.max(mostPending, node.pendingCount);
  }
  expect([mostPending, Bun.peek(outcomes[190]).kind, Bun.peek(outcomes[249])]).toEqual([
    1,
    "done",
    { kind: "refused", refusal: { kind: "overloaded" } },
  ]);
});

test("a forwarded large write goes ahead after a third of the timeout, and one of the leader does not", () => {
  const { clock, node, leader, write } = modelledServers({ syncMs: 2000 });
  leader.neighbours.note("shop");
  for (const at of ["leader", "leader", "follower", "follower"]) void write(at, "orders", put(400_000));
  clock.advance(TIMEOUT_MS / 3 - 1);
  expect(node.pendingCount).toBe(1);
  clock.advance(2);
  expect(node.pendingCount).toBe(3);
});

test("a large write that has waited for four timeouts goes ahead", () => {
  const { clock, node, leader, write } = modelledServers({ syncMs: 5 * TIMEOUT_MS });
  leader.neighbours.note("shop");
  for (const by of ["orders-1", "orders-2"]) void write("leader", by, put(400_000));
  clock.advance(4 * TIMEOUT_MS - 1);
  expect(node.pendingCount).toBe(1);
  clock.advance(2);
  expect(node.pendingCount).toBe(2);
});

test("only the application with twice the limit of pending writes waiting is rejected", () => {
  const { clock, leader, write } = modelledServers();
  leader.neighbours.note("");
  const command = put(2 ** 20);
  const outcomes = Array.from({ length: 140 }, async () => write("leader", "orders", command));
  outcomes.push(write("leader", "shop", command));
  clock.advance(TIMEOUT_MS);
  const kinds = outcomes.map((one) => Bun.peek(one).refusal?.kind ?? Bun.peek(one).kind);
  expect(kinds).toEqual([...Array(129).fill("done"), ...Array(11).fill("overloaded"), "done"]);
});

test("a follower's scan that has waited too long at the leader is forwarded again", () => {
  const { clock, leader, calls, write } = modelledServers();
  leader.neighbours.note("shop");
  for (let at = 0; at < 20; at += 1) void write("leader", `team${at}`, scan("many/"));
  // Each of them has a turn before it.
  clock.advance(1);
  const outcome = write("follower", "orders", scan("many/"));
  clock.advance(4 * TIMEOUT_MS);
  expect([Bun.peek(outcome).kind, calls.length > 1]).toEqual(["done", true]);
});

test("applications take turns, and a write whose client has left meanwhile is not proposed", () => {
  const { clock, leader, write } = modelledServers();
  leader.neighbours.note("");
  const ended = [];
  const confirm = (hasWaited) => {
    if (hasWaited) throw new Error("gone");
  };
  for (const by of ["orders-1", "orders-2", "orders-3", "orders-4", "shop-1", "shop-gone", "shop-2"])
    write("leader", by, scan("many/"), by.endsWith("gone") ? { confirm } : {}).then(
      () => ended.push(by),
      ({ message }) => ended.push(message),
    );
  clock.advance(TIMEOUT_MS);
  expect(ended).toEqual(["orders-1", "orders-2", "shop-1", "orders-3", "gone", "orders-4", "shop-2"]);
});

test("a follower's light write never waits for a heavy one at the leader, whatever its size", () => {
  for (let size = 16_350; size < 16_400; size += 5) {
    const { clock, leader, write } = modelledServers({ syncMs: 20 });
    leader.neighbours.note("shop");
    const flood = Array.from({ length: 8 }, async () => write("follower", "orders", put(400_000)));
    const [, light] = [put(size), SMALL].map(async (command) => write("follower", "orders", command));
    while (Bun.peek.status(light) === "pending") clock.advance(1);
    expect(Bun.peek.status(flood[1])).toBe("pending");
  }
});

test("an earlier release's batch of large and light writes does not wait in a lane", () => {
  const { clock, node, leader } = modelledServers({ syncMs: 20 });
  const proposals = [SMALL, put(400_000), put(400_000)].map((one) => ({
    needs: 1,
    isGrowing: true,
    trace: "",
    command: encodeCommand(one),
  }));
  leader.proposeForwarded(format.encode(batchFormat, { decidedAt: 1, proposals }), () => undefined);
  clock.advance(1);
  expect(node.pendingCount).toBe(3);
});

test("neither a time alone nor a trickle of writes widens the window for the next burst", () => {
  for (const gapMs of [0, 101]) {
    const servers = modelledServers();
    const { clock, node, leader, write } = servers;
    run(servers, [gapMs === 0 ? 64 : 1, put(20_000)], { gapMs, forMs: 1500 });
    leader.neighbours.note("shop");
    for (let count = 0; count < 200; count += 1) void write("leader", "orders", put(100_000));
    let mostPending = 0;
    for (let step = 0; step < 100; step += 1, clock.advance(1)) mostPending = Math.max(mostPending, node.pendingCount);
    expect(mostPending).toBeLessThan(10);
  }
});

test("beside a neighbour, most of a follower's burst waits where it can be cancelled, and not behind the leader's", () => {
  const { clock, leader, follower, write } = modelledServers();
  follower.neighbours.noteAndReport("shop");
  const own = Array.from({ length: 100 }, async () => write("leader", "orders", put(400_000)));
  let sentCount = 0;
  const confirm = (hasWaited) => void (sentCount += Number(hasWaited === true));
  const [first] = Array.from({ length: 100 }, async () => write("follower", "orders", put(400_000), { confirm }));
  clock.advance(1);
  expect([leader.neighbours.hasNeighbour("orders"), sentCount]).toEqual([true, 11]);
  while (Bun.peek.status(first) === "pending") clock.advance(1);
  expect(Bun.peek.status(own[10])).toBe("pending");
});

test("the window stays within the capacity of a lane without contention", () => {
  const servers = modelledServers({ syncMs: 200 });
  const { clock, node } = servers;
  let mostPending = 0;
  for (let time = 0; time < 15_000; time += 100)
    clock.at(time, () => (mostPending = Math.max(mostPending, node.pendingCount)));
  run(servers, [300, scan("few/")], { gapMs: 1000, forMs: 15_000 });
  expect(mostPending).toBeWithin(60, 90);
});

// The leader's side of the failures in docs/reference/machines.md, on a manual clock.
import { describe, expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, SERF_HEALTH, type Command } from "../../fsm/index.ts";
import { MachineKeeper, type FailureDetection } from "./machine-keeper.ts";
import type { WriteOutcome } from "../outcome.ts";
import { countLookups } from "../testing/count-lookups.ts";

const TERMS: FailureDetection = { ttlMs: 13_000, holdShare: 0.33, holdMs: 600_000, forgetAfterMs: 86_400_000 };

function world(count: number, terms: Partial<FailureDetection> = {}) {
  const fsm = createKonsulFsm();
  let [now, index] = [0, 0];
  const due: { at: number; task: () => void }[] = [];
  const clock = {
    now: () => now,
    wall: () => now,
    defer: (task: () => void) => task(),
    at: (at: number, task: () => void) => {
      const entry = { at, task };
      due.push(entry);
      return { cancel: () => void due.splice(due.indexOf(entry), 1) };
    },
  };
  const apply = (command: Command) => {
    index += 1;
    return fsm.apply({ index, kind: "command", time: now, data: encodeCommand(command) });
  };
  /** What writes wait for. */
  const disk = { ready: Promise.resolve(), isLost: false };
  const write = async (command: Command): Promise<WriteOutcome> => {
    await disk.ready;
    if (disk.isLost) return { kind: "refused", refusal: { kind: "no-leader" } };
    return { kind: "done", index, result: apply(command) };
  };
  const names = Array.from({ length: count }, (_, at) => `m${at}`);
  for (const name of names)
    apply({ kind: "registry-machine", name, id: name, address: "a", taggedAddresses: [], meta: [] });
  /** Machines get no extra time after the server's start, unless a test lets it catch up. */
  const start = { hasCaughtUp: false, isSettled: undefined, term: 1 };
  const create = () =>
    new MachineKeeper({
      fsm,
      clock,
      leadingTerm: () => start.term,
      isSettled: () => start.isSettled,
      hasCaughtUp: () => start.hasCaughtUp,
      write,
      terms: () => ({ ...TERMS, ...terms }),
      note: () => undefined,
    });
  let keeper = create();
  const servers = new Map<string, Set<string>>();
  /** Machines with an overdue heartbeat that are still connected. */
  const quiet = new Set<string>();
  /** Each running server reports once a second. */
  const pass = async (ms: number) => {
    for (const end = now + ms; now < end;) {
      now += 200;
      for (const one of due.filter(({ at }) => at <= now)) {
        due.splice(due.indexOf(one), 1);
        one.task();
      }
      if (now % 1000 === 0) for (const server of servers.keys()) speak(server);
      for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
    }
  };
  const speak = (server: string, gone: readonly string[] = [], more = { silentMs: 0, awayMs: 0 }) => {
    for (const name of gone) servers.get(server)?.delete(name);
    const machines = servers.get(server) ?? new Set();
    const report = {
      here: [],
      troubles: [],
      gone: gone.map((name) => ({ name, ...more })),
      quiet: machines.intersection(quiet).size,
    };
    if (keeper.take(server, { isWhole: false, ...report }).isKnown) return;
    keeper.take(server, { ...report, isWhole: true, here: [...machines] });
  };
  const connect = (server: string, machines: readonly string[]) => {
    const known = servers.get(server) ?? new Set();
    servers.set(server, known);
    for (const name of machines) known.add(name);
    const { isKnown } = keeper.take(server, { isWhole: false, here: [...machines], gone: [], quiet: 0, troubles: [] });
    if (!isKnown) speak(server);
  };
  const critical = () => names.filter((name) => fsm.registry.checkOn(name, SERF_HEALTH)?.status === "critical");
  const elect = () => {
    start.term += 1;
    keeper.leading.stop();
    keeper = create();
  };
  return {
    fsm,
    names,
    servers,
    quiet,
    disk,
    start,
    pass,
    speak,
    connect,
    critical,
    elect,
    apply,
    keeper: () => keeper,
    states: () => keeper.states(),
    counts: () => Object.fromEntries(keeper.counts()),
  };
}

describe("the leader", () => {
  test("removes a machine that was forced to leave once it fails, and keeps one that stays connected", async () => {
    const { fsm, names, pass, connect, speak, keeper, critical } = world(2);
    connect("s1", names);
    await pass(1000);
    for (const name of names) keeper().forceLeave(name.toUpperCase());
    await pass(9000);
    expect(names.map((name) => keeper().isLeaving(name))).toEqual([true, true]);
    speak("s1", ["m0"], { silentMs: 9000, awayMs: 0 });
    await pass(12_000);
    expect([fsm.registry.nodeNames(), names.some((name) => keeper().isLeaving(name))]).toEqual([["m1"], false]);
    speak("s1", ["m1"]);
    await pass(30_000);
    expect(critical()).toEqual(["m1"]);
  });

  test("gives machines 30 s to return after its own start, and 13 s after a later election", async () => {
    const { start, pass, connect, servers, critical, keeper } = world(3);
    start.hasCaughtUp = true;
    await pass(29_000);
    connect("s1", ["m0", "m1"]);
    expect(critical()).toEqual([]);
    await pass(2000);
    expect(critical()).toEqual(["m2"]);
    servers.get("s1")?.delete("m1");
    start.term += 1;
    await pass(12_000);
    expect([keeper().leading.term, critical()]).toEqual([2, ["m2"]]);
    await pass(2000);
    expect(critical()).toEqual(["m1", "m2"]);
  });

  test("gives machines those 30 s also if writes have queued up behind its replay", async () => {
    const { start, pass, critical } = world(1);
    start.isSettled = false;
    await pass(20_000);
    start.isSettled = true;
    await pass(400);
    start.hasCaughtUp = true;
    await pass(29_000);
    expect(critical()).toEqual([]);
    await pass(2000);
    expect(critical()).toEqual(["m0"]);
  });

  test("marks a machine critical 13 s after its last heartbeat, and passing as soon as it reconnects", async () => {
    const { names, pass, connect, speak, critical, states } = world(20);
    connect("s1", names);
    await pass(60_000);
    expect(critical()).toEqual([]);
    // Its server noticed after 9 s of silence.
    speak("s1", ["m3"], { silentMs: 9000, awayMs: 0 });
    await pass(3000);
    expect([critical(), states()("m3")?.state]).toEqual([[], "absent"]);
    await pass(1400);
    expect([critical(), states()("m3")?.state]).toEqual([["m3"], "critical"]);
    connect("s2", ["m3"]);
    await pass(200);
    expect([critical(), states()("m3")]).toMatchObject([[], { state: "here", server: "s2" }]);
  });

  test("gives a machine its full TTL after an election, whatever silence its former server reports", async () => {
    const { names, servers, pass, connect, speak, critical, elect } = world(1);
    connect("s1", names);
    await pass(20_000);
    // Only the former leader learns that the machine has moved on.
    connect("s2", names);
    servers.delete("s2");
    elect();
    await pass(400);
    speak("s1", names, { silentMs: 9000, awayMs: 0 });
    await pass(12_400);
    expect(critical()).toEqual([]);
    await pass(1000);
    expect(critical()).toEqual(names);
  });

  test("counts a machine's TTL from its last heartbeat at any server", async () => {
    const { names, pass, connect, speak, critical } = world(1);
    connect("s1", names);
    await pass(20_000);
    connect("s2", names);
    speak("s2", names);
    await pass(1000);
    speak("s1", names, { silentMs: 9000, awayMs: 0 });
    await pass(11_600);
    expect(critical()).toEqual([]);
    await pass(1000);
    expect(critical()).toEqual(names);
  });

  test("marks no machine critical because a server died, or a new leader has no reports yet", async () => {
    const { names, servers, pass, connect, critical, elect } = world(30);
    connect("s1", names.slice(0, 15));
    connect("s2", names.slice(15));
    await pass(5000);
    servers.delete("s1");
    await pass(2000);
    connect("s2", names.slice(0, 15));
    await pass(60_000);
    expect(critical()).toEqual([]);
    elect();
    await pass(60_000);
    expect(critical()).toEqual([]);
    // This one dies together with the leader.
    servers.get("s2")?.delete("m0");
    elect();
    await pass(15_000);
    expect(critical()).toEqual(["m0"]);
  });

  test("suspects a partition for ten minutes when many machines disconnect, in whatever groups they are reported", async () => {
    const { names, pass, connect, speak, critical, states, counts } = world(100);
    connect("s1", names);
    await pass(5000);
    for (let at = 0; at < 50; at += 5) {
      speak("s1", names.slice(at, at + 5), { silentMs: 9000 - at * 100, awayMs: 0 });
      await pass(200);
    }
    await pass(500_000);
    expect([critical(), states()("m0")?.state]).toEqual([[], "held"]);
    expect(counts()).toEqual({ here: 50, absent: 0, away: 0, held: 50, critical: 0 });
    connect("s1", names.slice(0, 10));
    await pass(110_000);
    expect(critical()).toEqual(names.slice(10, 50));
    expect(counts()).toEqual({ here: 60, absent: 0, away: 0, held: 0, critical: 40 });
  });

  test("counts overdue heartbeats towards a partition before their server has disconnected those machines", async () => {
    const { names, quiet, pass, connect, speak, critical } = world(20);
    connect("s1", names);
    await pass(5000);
    for (const name of names.slice(0, 12)) quiet.add(name);
    for (let at = 0; at < 12; at += 4) {
      speak("s1", names.slice(at, at + 4), { silentMs: 12_000, awayMs: 0 });
      await pass(2000);
      expect(critical()).toEqual([]);
    }
  });

  test.each([
    ["long", 30_000],
    ["so short that nobody was late", 3_800],
  ])("takes nobody for dead who comes back after the others from a cut that was %s", async (_, cutMs) => {
    const { names, pass, connect, speak, critical } = world(20);
    connect("s1", names);
    await pass(5000);
    // Their server noticed after 9 s of silence.
    speak("s1", names.slice(0, 12), { silentMs: 9000, awayMs: 0 });
    await pass(cutMs);
    connect("s1", names.slice(0, 10));
    await pass(12_000);
    expect(critical()).toEqual([]);
    connect("s1", ["m10"]);
    await pass(2000);
    expect(critical()).toEqual(["m11"]);
  });

  test("compares machine names case-insensitively", async () => {
    const { names, pass, connect, speak, critical, states } = world(3);
    connect("s1", names);
    await pass(1000);
    // Its agent writes its name in another way than before.
    connect("s2", ["M1"]);
    speak("s1", ["m1"]);
    await pass(60_000);
    expect([critical(), states()("m1")?.server]).toEqual([[], "s2"]);
  });

  test("admits one process per machine, and another as soon as that has disconnected", async () => {
    const { names, keeper, pass, connect, states } = world(3);
    connect("s1", names.slice(2));
    await pass(1000);
    const say = (server: string, process: string) =>
      keeper().take(server, { isWhole: true, here: ["m1"], processes: [process], gone: [], quiet: 0, troubles: [] })
        .taken;
    expect([say("s2", "a"), say("s3", "b"), say("s3", "a")]).toEqual([[], ["m1"], []]);
    // Neither server reports any more, so it is unknown whether the first process has exited.
    await pass(4000);
    expect(say("s3", "b")).toEqual(["m1"]);
    await pass(14_000);
    expect([say("s3", "b"), states()("m1")?.server]).toEqual([[], "s3"]);
  });

  test("suspects no partition for a third or less, and never if the share is 0", async () => {
    const few = world(100);
    few.connect("s1", few.names);
    await few.pass(1000);
    few.speak("s1", few.names.slice(0, 33));
    await few.pass(14_000);
    expect(few.critical()).toHaveLength(33);
    const all = world(100, { holdShare: 0 });
    all.connect("s1", []);
    await all.pass(15_000);
    expect(all.critical()).toHaveLength(100);
  });

  test("detects a machine that registered and died before any server reported it", async () => {
    const { pass, connect, critical, apply, names } = world(20);
    connect("s1", names);
    await pass(20_000);
    apply({ kind: "registry-machine", name: "new", id: "new", address: "a", taggedAddresses: [], meta: [] });
    names.push("new");
    await pass(20_000);
    expect(critical()).toEqual(["new"]);
  });

  test("waits for a machine that announced a restart", async () => {
    const { names, pass, connect, speak, critical, states } = world(20);
    connect("s1", names);
    await pass(1000);
    speak("s1", ["m1"], { silentMs: 0, awayMs: 60_000 });
    await pass(59_000);
    expect([critical(), states()("m1")?.state]).toEqual([[], "away"]);
    await pass(2000);
    expect(critical()).toEqual(["m1"]);
  });

  test("waits for a restart that was announced to another server, after the machine's own had died", async () => {
    const { names, servers, pass, connect, speak, critical, states } = world(1);
    connect("s1", names);
    connect("s2", []);
    await pass(2000);
    servers.delete("s1");
    speak("s2", names, { silentMs: 0, awayMs: 60_000 });
    await pass(50_000);
    expect([critical(), states()("m0")?.state]).toEqual([[], "away"]);
    await pass(12_000);
    expect(critical()).toEqual(names);
  });

  test("corrects the catalog when a machine reconnects while its failure is being written", async () => {
    const { names, disk, pass, connect, speak, critical } = world(20);
    connect("s1", names);
    await pass(1000);
    speak("s1", ["m1"]);
    const written = Promise.withResolvers<void>();
    disk.ready = written.promise;
    await pass(14_000);
    connect("s1", ["m1"]);
    written.resolve();
    await pass(1000);
    expect(critical()).toEqual([]);
  });

  test("marks no machine critical while writes fail, and then those that are still disconnected", async () => {
    const { names, disk, pass, connect, speak, critical } = world(20);
    connect("s1", names);
    await pass(1000);
    disk.isLost = true;
    speak("s1", ["m1", "m2"]);
    await pass(30_000);
    expect(critical()).toEqual([]);
    connect("s1", ["m1"]);
    disk.isLost = false;
    await pass(1000);
    expect(critical()).toEqual(["m2"]);
  });

  test("deregisters a machine that was critical for a day, unless it has reconnected", async () => {
    const { fsm, names, pass, connect, speak } = world(20, { forgetAfterMs: 60_000 });
    connect("s1", names);
    await pass(1000);
    speak("s1", ["m1", "m2"]);
    await pass(50_000);
    connect("s1", ["m2"]);
    await pass(40_000);
    expect(names.filter((name) => fsm.registry.node(name) === undefined)).toEqual(["m1"]);
  });

  test("re-evaluates the machines of a restored backup, which have no health check", async () => {
    const { fsm, names, pass, connect, apply, critical } = world(20);
    connect("s1", names.slice(1));
    await pass(1000);
    for (const name of names) apply({ kind: "registry-deregister", node: name, checkId: SERF_HEALTH });
    await pass(20_000);
    expect(critical()).toEqual(["m0"]);
    expect(fsm.registry.checkOn("m1", SERF_HEALTH)?.status).toBe("passing");
  });

  test("looks up no machine while nothing changes, however many there are", async () => {
    const { fsm, names, pass, connect } = world(40);
    connect("s1", names);
    await pass(5000);
    const lookups = countLookups(fsm.registry);
    await pass(60_000);
    expect(lookups()).toBe(0);
  });
});

test("machines are rebalanced to an empty server, unless it has given them up", async () => {
  const { names, keeper, pass } = world(200);
  await pass(1000);
  const report = (server, here, isAvoided?) =>
    keeper().take(server, { isWhole: true, here, gone: [], quiet: 0, troubles: [], isAvoided }).moveTo;
  report("b", names.slice(100));
  const targets = [true, false, undefined].map(
    (isAvoided) => (report("c", [], isAvoided), report("a", names.slice(0, 100))),
  );
  expect(targets).toEqual(["", "c", "c"]);
});

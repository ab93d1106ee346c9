import { drainMicrotasks } from "bun:jsc";
import { expect } from "bun:test";
import { utf8 } from "../../../src/base/index.ts";
import { SERF_HEALTH } from "../../../src/fsm/index.ts";
import type { FullNode } from "../registry/full-node.ts";
import { MACHINE_TTL_MS } from "../registry/ledger.ts";
import { connectMachine } from "../registry/machine.ts";
import { calmOptions, type SceneSetup } from "./calm-options.ts";
import type { Scenario } from "./scenario.ts";
import type { Pending, Scene } from "./scene.ts";

const TTL_MS = 4000;
const FULL = { machine: "full" } as const;
const { workload, raftLimits } = calmOptions({ hosts: 3, voters: 3 });
/** Writes time out while their leader still leads. */
const IMPATIENT = { machine: "full", workload: { ...workload, deadlineMs: 300 } } as const;
/** A new process has few entries in memory, and must read the others. */
const SLOW_REPLAY = {
  ...FULL,
  hasMachines: true,
  raftLimits: { ...raftLimits, cacheBytesMax: 2048 },
} as const;
const REPLAYED_COUNT = 100;

function fullOf(scene: Scene, number: number): FullNode {
  const full = scene.host(number).process?.full;
  if (full === undefined) throw new RangeError(`The node ${number} must run, with the application`);
  return full;
}

/** Asks the application on a machine. */
function ask<T>(scene: Scene, number: number, run: (full: FullNode) => Promise<T>): Pending<T> {
  const pending: Pending<T> = { answer: undefined, at: Infinity };
  const full = fullOf(scene, number);
  const follow = async (): Promise<void> => {
    pending.answer = await run(full);
    pending.at = scene.now;
  };
  // An exception of the application leaves the question unanswered, which fails the scenario.
  scene.host(number).process?.enter(() => void follow());
  return pending;
}

function openSession(scene: Scene, number: number): string {
  const id = scene.world.mint();
  const terms = { name: "", ttlMs: TTL_MS, behavior: "release", lockDelayMs: 0 } as const;
  const made = ask(scene, number, async ({ replica }) => replica.write({ kind: "session-create", id, terms }));
  scene.until("there is a session", () => made.answer?.kind === "done");
  return id;
}

function register(scene: Scene): Pending<unknown> {
  const instance = { address: "a", port: 1, tags: [], meta: [], weight: 1, ttlMs: TTL_MS, deregisterAfterMs: 0 };
  return ask(scene, 0, async ({ replica }) =>
    replica.write({ kind: "service-register", name: "s", id: "1", instance: { ...instance, checks: [] } }),
  );
}

/** The answer to a renewal; undefined: there was none in time. */
function renew(scene: Scene, number: number, id: string, withinMs = 4000): string | undefined {
  const renewal = ask(scene, number, async ({ sessions }) => sessions.renew(id));
  scene.run(withinMs);
  return renewal.answer?.kind;
}

function untilItsEndIsProposed(scene: Scene): void {
  // By then an idle cluster has written all its other entries.
  scene.run(TTL_MS - 500);
  scene.until("the end of the session is proposed", () => scene.status(0).lastIndex > scene.status(0).commit);
}

/** Attack 3.3: the leader is replaced without noticing. */
function depose(scene: Scene): void {
  scene.isolate(0);
  const { process } = scene.host(0);
  if (process === undefined) throw new RangeError("The leader must run");
  for (const { process: other } of scene.others(0)) {
    other?.enter(() => other.transport.receiver?.onPeerGone({ key: process.key, boot: process.boot }));
  }
  scene.elect(scene.others(0), 300);
  expect(scene.status(0).role).toBe("leader");
}

function renewedByDeposed(scene: Scene): void {
  scene.lead(0);
  const id = openSession(scene, 0);
  depose(scene);
  expect(renew(scene, 0, id)).not.toBe("renewed");
}

function beatAtDeposed(scene: Scene): void {
  scene.lead(0);
  const first = register(scene);
  scene.until("it is registered", () => first.answer !== undefined);
  scene.run(500);
  depose(scene);
  const beat = ask(scene, 0, async ({ registry }) => registry.heartbeat("s", "1"));
  scene.run(4000);
  expect(beat.answer?.kind).not.toBe("renewed");
}

function renewedWhileItEnds(scene: Scene): void {
  scene.lead(0);
  const id = openSession(scene, 0);
  for (const { log } of scene.world.hosts) log.slowDown(300, 60_000);
  untilItsEndIsProposed(scene);
  expect(renew(scene, 0, id)).toBe("not-found");
}

/** The session's end has an unknown outcome: its write timed out, but its entry is still in the log. */
function renewedWhenDoomed(scene: Scene): void {
  scene.lead(0);
  const id = openSession(scene, 0);
  for (const { log } of scene.others(0)) log.slowDown(1500, 60_000);
  untilItsEndIsProposed(scene);
  scene.run(500);
  expect(scene.status(0).role).toBe("leader");
  expect(renew(scene, 0, id, 700)).toBe("failed");
}

/** The lead goes to another node and comes back between two checks. The session was renewed there. */
function leadsAgain(scene: Scene): void {
  const hand = (from: number, to: number): void => {
    const { process, clock } = scene.host(from);
    process?.enter(() => process.node?.transfer(scene.key(to), clock.now() + 1000, () => undefined));
    scene.until(`n${to} leads`, () => scene.host(to).process?.ledTerm !== undefined);
  };
  scene.lead(0);
  const id = openSession(scene, 0);
  const { leading } = fullOf(scene, 0).sessions;
  const look = leading.poll.bind(leading);
  let looks = 0;
  leading.poll = (lateMs) => {
    looks += 1;
    return look(lateMs);
  };
  scene.run(TTL_MS - 1000);
  looks = 0;
  scene.until("a look", () => looks > 0);
  hand(0, 1);
  expect(renew(scene, 1, id, 30)).toBe("renewed");
  hand(1, 0);
  expect(looks).toBe(1);
  scene.run(1500);
  expect(renew(scene, 0, id)).toBe("renewed");
}

/** The leader's wall clock is set forward again and again. */
function wallClockIsSet(scene: Scene): void {
  scene.lead(0);
  const id = openSession(scene, 0);
  for (let elapsed = 0; elapsed < TTL_MS - 300; elapsed += 50) {
    scene.host(0).clock.setWall(300);
    scene.run(50);
  }
  expect(renew(scene, 0, id, 100)).toBe("renewed");
}

/** An instance registers again just before it expires. Its end is decided before the new registration is applied. */
function registersAnew(scene: Scene): void {
  scene.lead(0);
  const first = register(scene);
  scene.until("it is registered", () => first.answer !== undefined);
  scene.run(TTL_MS - 100);
  for (const { log } of scene.others(0)) log.slowDown(1500, 60_000);
  const again = register(scene);
  // Meanwhile a sweep decides by the applied state.
  scene.run(1000);
  expect(again.answer).toBeUndefined();
  scene.until("everything is applied", () => scene.host(0).process?.applied === scene.status(0).lastIndex);
  expect(fullOf(scene, 0).fsm.services.get("s", "1")?.status).toBe("passing");
}

/** The next leader has heard of no machine yet. The server of this one may need a while to reach it. */
function machineOutlivesLeader(scene: Scene): void {
  scene.lead(0);
  const { process } = scene.host(1);
  if (process === undefined) throw new RangeError("The node 1 must run");
  const leave = connectMachine(process, "m1");
  const health = (): string | undefined => fullOf(scene, 1).fsm.registry.checkOn("m1", SERF_HEALTH)?.status;
  scene.until("the machine is in the registry", () => health() === "passing");
  scene.run(3000);
  scene.crash(0);
  scene.run(2 * MACHINE_TTL_MS);
  expect(health()).toBe("passing");
  leave();
  scene.until("the machine is taken for dead", () => health() === "critical");
}

/** All servers restart, and read their logs for longer than any TTL. The ledger judges when each of the three ends. */
function replaysSlowly(scene: Scene): void {
  const { ledger } = scene.world;
  scene.lead(0);
  const { process } = scene.host(0);
  if (process === undefined) throw new RangeError("The node 0 must run");
  connectMachine(process, "m1");
  const health = (): string | undefined => fullOf(scene, 0).fsm.registry.checkOn("m1", SERF_HEALTH)?.status;
  scene.until("the machine is in the registry", () => health() === "passing");
  const id = openSession(scene, 0);
  ledger.sessionCreated(id, TTL_MS, scene.now);
  ledger.beaten("s\u00001", TTL_MS, scene.now);
  register(scene);
  const write = { kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n } as const;
  const written = ask(scene, 0, async ({ replica }) =>
    Promise.all(Array.from({ length: REPLAYED_COUNT }, async () => replica.write(write))),
  );
  scene.until("the log is long", () => written.answer !== undefined);
  expect([fullOf(scene, 0).fsm.sessions.count, health()]).toEqual([1, "passing"]);
  for (const { log } of scene.others()) log.extraReadMs = 2000;
  for (const number of [0, 1, 2]) scene.crash(number);
  for (const number of [0, 1, 2]) scene.restart(number);
  const leader = fullOf(scene, scene.elect());
  const electedAt = scene.now;
  scene.until("the leader has replayed its log", () => leader.replica.isSettledLeader(), 300_000);
  expect(scene.now - electedAt).toBeGreaterThan(2 * MACHINE_TTL_MS);
  const isOver = (): boolean =>
    leader.fsm.sessions.count === 0 &&
    leader.fsm.services.get("s", "1")?.status === "critical" &&
    health() === "critical";
  scene.until("all three have ended", isOver, 60_000);
}

function above(claim: string, options: SceneSetup["options"] & object, play: Scenario["play"]): Scenario {
  return {
    claim,
    setup: { hosts: 3, voters: 3, options },
    play: (scene) => {
      scene.world.scheduler.afterEach = drainMicrotasks;
      play(scene);
    },
  };
}

/** Sessions and services, which run above the node. */
export const SESSIONS: readonly Scenario[] = [
  above("a session is renewed only by a leader that a quorum confirmed", FULL, renewedByDeposed),
  above("a heartbeat is answered only by a leader that a quorum confirmed", FULL, beatAtDeposed),
  above("a renewal waits while the end of its session is decided", FULL, renewedWhileItEnds),
  above("a session whose end may still come is not renewed", IMPATIENT, renewedWhenDoomed),
  above("a leader that leads again after another one gives sessions their full TTL", FULL, leadsAgain),
  above("the end of an instance that registered anew in between is void", FULL, registersAnew),
  above("a machine outlives the leader that knew of it", { ...FULL, hasMachines: true }, machineOutlivesLeader),
  above("no TTL runs while the leader replays its log", SLOW_REPLAY, replaysSlowly),
  above("a TTL is counted by a clock that nobody sets", FULL, wallClockIsSet),
];

import { createPrng, unreachable } from "../../../src/base/index.ts";
import type { RaftNode } from "../../../src/node/index.ts";
import type { MembershipChange } from "../../../src/raft/index.ts";
import type { Host } from "../host.ts";
import type { Process } from "../process.ts";
import { restoreBackup } from "../life/restore.ts";
import { strike } from "../nemesis/strike.ts";
import type { World } from "../world.ts";
import { forget } from "./amnesia.ts";
import { damageSnapshot, failSync, rot, wipe } from "./damage.ts";
import { later, type Fate } from "./fate.ts";
import type { FaultBody, Target } from "./fault.ts";
import { resumeMemorySnapshot } from "./memory-snapshot.ts";
import { partition } from "./partition.ts";
import { rollBackBehindLeader } from "./rollback.ts";
import type { Trap } from "./traps.ts";

type Body<Kind extends FaultBody["kind"]> = Extract<FaultBody, { kind: Kind }>;

const RENEWAL_JUMP_MS = 400;
const RENEWAL_WAIT_MS = 3000;
const TRAP_LOOK_MS = 200;

/** Begins one fault. */
export function inject(world: World, body: FaultBody): Fate {
  if (body.kind === "crash-all") return crashAll(world, body);
  if (body.kind === "cut-transfers") return cutTransfers(world);
  if (body.kind === "raw-change") return rawChange(world, body.salt);
  if (body.kind === "amnesia") return forget(world, body);
  if (body.kind === "nemesis") return strike(world, body.name, body.salt);
  if (body.kind === "restore") return restoreBackup(world, body.afterMs);
  const host = hostOf(world, body.target);
  return host === undefined ? "no target" : injectAt(world, host, body);
}

function hostOf(world: World, target: Target): Host | undefined {
  const number = target.kind === "leader" ? world.leader()?.host.number : target.number;
  return number === undefined ? undefined : world.hosts[number];
}

function injectAt(world: World, host: Host, body: Extract<FaultBody, { target: Target }>): Fate {
  switch (body.kind) {
    case "crash":
      return host.isRunning ? execute(() => host.kill(body.downMs, body.isPowerCut)) : "no target";
    case "crash-at-send":
    case "crash-at-sync":
    case "crash-at-snapshot":
      host.traps.set(body);
      return untilSnapped(host, body);
    case "stop":
      return inNode(host, (process, node) =>
        node.stop(host.clock.now() + 2000, () => host.onStopped(process, body.downMs)),
      );
    case "pause":
      return pause(world, host, body.forMs);
    case "clock-jump":
      return jumpClock(world, host, body.byMs);
    case "partition":
      return execute(() => partition(world, host.number, body));
    case "reset":
      return reset(body.isAll ? world.hosts : [host]);
    case "slow-link":
      return execute(() => world.network.links.slowDown(host.number, body.extraMs, body.forMs));
    case "slow-disk":
      return execute(() => host.log.slowDown(body.extraMs, body.forMs));
    case "disk-full":
      if (world.leader()?.host === host) world.marks.hit("disk full on leader");
      return execute(() => host.log.fillUp(body.forMs));
    case "sync-failure":
      return failSync(world, host, body.downMs);
    case "wipe":
      return wipe(world, host, body.downMs);
    case "damage-snapshot":
      return damageSnapshot(world, host);
    case "bit-rot":
      return rot(world, host, body);
    case "outrun":
      return execute(() => outrun(world, host, body));
    case "rollback":
      return rollBackBehindLeader(world, host, body);
    case "memory-snapshot":
      return resumeMemorySnapshot(world, host, body);
    case "transfer":
      return transfer(world, host, body.isCut);
    case "strand":
      return execute(() => strand(world, host, body));
    case "snapshot":
      return inNode(host, (_, node) => node.takeSnapshot(() => undefined));
    case "remove":
    case "demote":
      return changeWish(world, host, body);
    case "burst":
      return inNode(host, () => burst(host, world, body.count));
    default:
      return unreachable(body);
  }
}

/** For an action that always takes effect. */
function execute(action: () => void): Fate {
  action();
  return "executed";
}

function inNode({ process }: Host, action: (process: Process, node: RaftNode) => void): Fate {
  const node = process?.node;
  if (process === undefined || node === undefined) return "no target";
  return execute(() => process.enter(() => action(process, node)));
}

function untilSnapped(host: Host, trap: Trap): Fate {
  const state = host.traps.stateOf(trap);
  if (state === "set") return later(TRAP_LOOK_MS, () => untilSnapped(host, trap));
  return state === "snapped" ? "executed" : "its moment never came";
}

function pause(world: World, { process }: Host, forMs: number): Fate {
  if (process === undefined) return "no target";
  if (forMs > world.options.timing.electionTimeoutMs) world.marks.hit("pause longer than an election");
  if (isReadingFrom(world, process)) world.marks.hit("read pending at a pause");
  return execute(() => process.pause(forMs));
}

function reset(hosts: readonly Host[]): Fate {
  for (const { process } of hosts) process?.transport.reset();
  return hosts.some(({ isUp }) => isUp) ? "executed" : "no target";
}

function cutTransfers({ network }: World): Fate {
  return network.transfers.size === 0 ? "nothing to act on" : execute(() => network.cutTransfers());
}

/** A jump that is longer than a tick waits a while for a renewal that is on its way, if the run has sessions. */
function jumpClock(world: World, host: Host, byMs: number, until = world.scheduler.now + RENEWAL_WAIT_MS): Fate {
  const { options, ledger, marks, scheduler } = world;
  const isAimed = options.machine === "full" && byMs >= RENEWAL_JUMP_MS;
  if (isAimed && !ledger.isRenewing && scheduler.now < until)
    return later(1, () => jumpClock(world, host, byMs, until));
  marks.hit("clock jumped");
  if (ledger.isRenewing) marks.hit("clock jump while a renewal is on its way");
  ledger.onClockJump();
  return execute(() => host.clock.jump(byMs));
}

function isReadingFrom(world: World, process: Process): boolean {
  return world.clients.some((client) => client.isReadingFrom(process));
}

function crashAll(world: World, body: Body<"crash-all">): Fate {
  if (!world.hosts.some(({ isRunning }) => isRunning)) return "no target";
  if (body.isPowerCut) world.marks.hit("all nodes lose power");
  for (const host of world.hosts) host.kill(body.downMs[host.number] ?? 0, body.isPowerCut);
  return "executed";
}

function transfer(world: World, to: Host, isCut: boolean): Fate {
  const leader = world.leader();
  if (leader === undefined) return "no target";
  if (isCut)
    to.traps.set({ kind: "crash-at-send", target: { kind: "leader" }, message: "vote", isSent: false, downMs: 1 });
  leader.enter(() => {
    const deadline = leader.host.clock.now() + world.options.timing.electionTimeoutMs * 4;
    leader.node?.transfer(leader.host === to ? undefined : to.key, deadline, (outcome) => {
      if (outcome.kind === "ok") world.marks.hit("transfer done");
    });
  });
  return "executed";
}

/** Takes a machine out of the voters for a while. A removed machine returns empty, as a new incarnation. */
function changeWish(world: World, host: Host, body: Body<"remove"> | Body<"demote">): Fate {
  const voters = world.hosts.filter(({ wish }) => wish === "voter");
  if (host.wish !== "voter" || voters.length <= 1) return "nothing to act on";
  host.wish = body.kind === "remove" ? "absent" : "learner";
  world.scheduler.after(body.forMs, () => {
    if (!world.network.isCalm) host.wish = "voter";
  });
  return "executed";
}

/** A careless operator's request. */
function rawChange(world: World, salt: number): Fate {
  const random = createPrng(salt);
  const leader = world.leader();
  const membership = leader?.status()?.membership;
  if (leader === undefined || membership === undefined) return "no target";
  const keys = [...membership.members.keys()];
  const changes: MembershipChange[] = [];
  for (let count = random.between(1, 4); count > 0; count -= 1) {
    changes.push({ kind: random.pick(["promote", "demote"] as const), key: random.pick(keys) });
  }
  // Either one joint change, or single changes in a row: each of them must wait for the one before.
  const requests = random.chance(0.5) ? [changes] : changes.map((change) => [change]);
  leader.enter(() => {
    for (const request of requests) {
      leader.node?.change({ changes: request }, leader.host.clock.now() + 1000, () => undefined);
    }
  });
  return "executed";
}

/** Leaves this host with a log that is longer and older than the others' when an election begins. */
function strand(world: World, host: Host, body: Body<"strand">): void {
  const cut = {
    kind: "partition",
    shape: "isolate",
    target: body.target,
    salt: 1,
    forMs: body.forMs,
    isHeld: false,
  } as const;
  partition(world, host.number, cut);
  burst(host, world, body.count);
  world.scheduler.after(body.forMs, () => {
    const next = world.leader()?.host.number;
    if (next !== undefined && next !== host.number) world.hosts[next]?.kill(body.downMs, false);
  });
}

/**
 * A leader that is cut off goes on writing. The others write less, and compact their logs past the point where both
 * parted.
 */
function outrun(world: World, host: Host, { target, count, forMs }: Body<"outrun">): void {
  const cut = { kind: "partition", shape: "isolate", target, salt: 1, forMs, isHeld: false } as const;
  partition(world, host.number, cut);
  burst(host, world, count);
  const until = world.scheduler.now + forMs;
  const compact = (): void => {
    if (world.scheduler.now > until || world.network.isCalm) return;
    const next = world.hosts.find((other) => other !== host && other.process?.ledTerm !== undefined)?.process;
    next?.enter(() => next.node?.takeSnapshot(() => undefined));
    world.scheduler.after(100, compact);
  };
  compact();
}

/** Writes without a client that waits for them. */
function burst(host: Host, world: World, count: number): void {
  const { process } = host;
  process?.enter(() => {
    for (let left = count; left > 0; left -= 1) {
      const value = world.nextValue();
      const key = 200 + (value % 8);
      const command = process.machine.encode({ kind: "put", key, value });
      process.node?.propose(command, host.clock.now() + world.options.workload.deadlineMs, (outcome) => {
        if (outcome.kind === "refused") world.onRefused(value);
        if (outcome.kind !== "applied") return;
        world.onAcknowledged({ index: outcome.index, term: outcome.term, command, by: process.key });
      });
    }
  });
}

import type { MembershipChange } from "../../src/raft/index.ts";
import { resume, rollBack, wouldPassAsIntact } from "./copies.ts";
import { askForAdmission, flipOf } from "./membership.ts";
import type { Action, Round } from "./schedule.ts";
import type { Process, Server } from "./server.ts";
import { nextRestoreCommand, recover, writeCommand } from "./state.ts";
import type { World } from "./world.ts";

/** Returns why it was skipped; undefined: it was done. */
type Act = (world: World, server: Server, round: Round) => string | undefined | void;

const DOWN = "the server is down";
const NO_LEADER = "there is no leader";
const PASSES = "cannot be noticed: a copy has written past the recorded number";

export const ACTS: Readonly<Record<Action, Act>> = {
  /** Longer than any election timeout, and only this server notices. */
  timeout: (world, server) => {
    world.now += 2001;
    world.step(server, { kind: "tick" });
  },
  wait: (world, _, { choice, hops }) => {
    for (let step = 0; step <= 2 * (choice % 8); step += 1) world.pass(400, hops);
  },
  write: atLeader((world, leader) => propose(world, leader, writeCommand(world.mint()))),
  restore: atLeader((world, leader) => propose(world, leader, nextRestoreCommand(leader.directory!.history))),
  read: running((world, server) => world.read(server)),
  flip: changing((_, leader, server) => [flipOf(leader, server)]),
  joint: changing(({ servers }, leader, server, { choice }) => {
    const other = servers[(servers.indexOf(server) + 1 + (choice % (servers.length - 1))) % servers.length];
    return [flipOf(leader, server), flipOf(leader, other!)];
  }),
  remove: changing((_, __, { key }) => [{ kind: "remove", key }]),
  admit: atLeader((world, leader, server) => {
    const { directory } = server;
    if (server === leader) return;
    if (directory?.isRemoved === true || (directory !== undefined && directory.history !== world.history))
      world.wipe(server);
    if (server.directory === undefined && !world.isCut(server, leader) && exchangeHeartbeats(world, leader))
      askForAdmission(world, server, leader);
  }),
  transfer: atLeader((world, leader, { key }) => world.request(leader, { kind: "transfer", to: key })),
  compact: running(compact),
  recover,
  crash: ending(() => undefined),
  restart: (world, server) => {
    if (wouldPassAsIntact(server)) return PASSES;
    world.crash(server);
    return start(world, server);
  },
  stop: ending((world, server) => {
    world.step(server, { kind: "stop" });
    world.settle();
  }),
  /** The server takes the leader for dead, rightly or not. */
  gone: atLeader((world, { key, process }, server) =>
    world.step(server, { kind: "leader-gone", key, boot: process!.boot }),
  ),
  slow: running((_, __, process) => void (process.isSlow = !process.isSlow)),
  deaf: running((_, __, process) => void (process.isDeaf = !process.isDeaf)),
  full: running((world, server, process) => setFull(world, server, !process.isFull)),
  wipe: (world, server) => world.wipe(server),
  /** A failed sync. The directory has lost nothing that was acknowledged, and a later process may use it. */
  confess: ending((world, server, { boot }) => {
    for (const other of world.servers)
      if (other.process?.greeted.has(server)) world.step(other, { kind: "peer-disk-failed", key: server.key, boot });
  }),
  rollback: (world, server, { choice }) => rollBack(world, server, choice),
  resume: (world, server, { choice }) => resume(world, server, choice),
};

export function propose(world: World, leader: Server, command: Uint8Array): void {
  world.step(leader, { kind: "propose", request: -1, commands: [command] });
}

export function start(world: World, server: Server): string | undefined {
  if (server.directory === undefined) return "the server is empty";
  if (wouldPassAsIntact(server)) return PASSES;
  world.start(server);
  return undefined;
}

export function setFull(world: World, server: Server, full: boolean): void {
  Object.assign(server.process!, { isFull: full, isSlow: full });
  world.step(server, { kind: "disk-full", full });
}

function running(act: (world: World, server: Server, process: Process) => void): Act {
  return (world, server) => (server.process === undefined ? DOWN : act(world, server, server.process));
}

/** Ends the process after its last words. A server that is down is started instead. */
function ending(act: (world: World, server: Server, process: Process) => void): Act {
  return (world, server) => {
    if (server.process === undefined) return start(world, server);
    act(world, server, server.process);
    return world.crash(server);
  };
}

function atLeader(act: (world: World, leader: Server, server: Server, round: Round) => void): Act {
  return (world, server, round) => {
    const leader = world.leader(round.choice);
    return leader === undefined ? NO_LEADER : act(world, leader, server, round);
  };
}

function changing(changesOf: (world: World, leader: Server, server: Server, round: Round) => MembershipChange[]): Act {
  return atLeader((world, leader, server, round) => {
    if (exchangeHeartbeats(world, leader))
      world.request(leader, { kind: "change", changes: changesOf(world, leader, server, round) });
  });
}

/** A leader changes the membership only after recent contact. False: its process has ended meanwhile. */
function exchangeHeartbeats(world: World, leader: Server): boolean {
  world.now += 100;
  world.step(leader, { kind: "tick" });
  world.settle();
  return leader.process !== undefined;
}

function compact(world: World, server: Server, process: Process): void {
  const { core } = process;
  const { disk, history } = server.directory!;
  const { commit, durableIndex, snapshotIndex } = core.status();
  const index = Math.min(commit, durableIndex);
  if (index <= snapshotIndex || process.applied < snapshotIndex) return;
  process.applied = index;
  world.step(server, { kind: "applied", index });
  const { membership, index: membershipIndex } = core.membershipAt(index);
  const stored = {
    id: "",
    sizeBytes: 1,
    sha256: "",
    stateHash: "",
    hashVersion: 1,
    format: 1,
    origin: "local" as const,
  };
  const seqs = core.memberSeqs();
  disk.snapshot = { ...stored, ...history.cluster, ...core.entryId(index)!, membership, membershipIndex, seqs };
  world.step(server, { kind: "snapshot-taken", meta: disk.snapshot, compactTo: index });
}

import { hasQuorum } from "../../src/raft/index.ts";
import { propose, setFull, start } from "./actions.ts";
import { Violation } from "./history.ts";
import { askForAdmission, flipOf } from "./membership.ts";
import type { Server } from "./server.ts";
import { recover, writeCommand } from "./state.ts";
import type { World } from "./world.ts";

const STEP_MS = 100;
const PROGRESS_MS = 30_000;
const REPAIR_MS = 90_000;
/** How long the operator waits for a leader before `konsul recover`. */
const PATIENCE_MS = 8000;

/** Heals only these servers, and the others stay down. True: they are a quorum, and have made progress. */
export function checkProgress(world: World, ids: string): boolean {
  const healed = world.servers.filter(({ id }) => ids.includes(id));
  for (const server of world.servers) if (!healed.includes(server)) world.crash(server);
  heal(world, healed);
  if (!areQuorum(world, healed)) return false;
  const before = world.history.commit;
  for (const end = world.now + PROGRESS_MS; world.now < end; world.pass(STEP_MS)) {
    const leader = currentLeader(world);
    if (leader === undefined) continue;
    propose(world, leader, writeCommand(world.mint()));
    // Autopilot or the core may promote a copy before it is recognised.
    if (!areQuorum(world, healed)) return false;
    world.settle();
    const { commit, lastIndex, isForming } = leader.process?.core.status() ?? {};
    if (isForming ? commit === lastIndex : world.history.commit > before) return true;
  }
  throw new Violation("a quorum of intact servers makes progress", `${ids} commit nothing`);
}

/**
 * Does what the manual says until all servers are voters: empties removed servers, lets empty ones join, and recovers
 * from the newest directory if there is no quorum. False: no directory is left to recover from.
 */
export function checkRepair(world: World): boolean {
  let ledAt = world.now;
  heal(world, world.servers);
  for (const end = world.now + REPAIR_MS; world.now < end; world.pass(STEP_MS)) {
    const leader = currentLeader(world);
    if (leader !== undefined) ledAt = world.now;
    if (leader !== undefined && bringBack(world, leader)) return true;
    if (world.now - ledAt < PATIENCE_MS || areQuorum(world, world.servers)) continue;
    if (!newestFirst(world).some((server) => recover(world, server) === undefined)) return false;
    ledAt = world.now;
  }
  throw new Violation("the manual's repair brings all servers back", "some are no voters, or lag");
}

/** One step of the repair. True: all servers are voters, and have the leader's log. */
function bringBack(world: World, leader: Server): boolean {
  const { membership, committedMembership, commit, lastIndex } = leader.process!.core.status();
  const missing = world.servers.filter(({ key }) => !membership.voters.includes(key));
  for (const server of world.servers) {
    const { directory, key } = server;
    const isMember = membership.members.has(key) || committedMembership.members.has(key);
    const isLeftOut = directory !== undefined && (directory.history !== world.history || !isMember);
    if (server !== leader && (isLeftOut || server.process === undefined) && directory !== undefined) world.wipe(server);
    if (server.directory === undefined) askForAdmission(world, server, leader);
    else if (missing.includes(server)) world.request(leader, { kind: "change", changes: [flipOf(leader, server)] });
  }
  const isEqual = ({ process, directory }: Server): boolean =>
    directory?.proof === undefined && process?.core.status().commit === commit;
  return missing.length === 0 && commit === lastIndex && world.servers.every(isEqual) && world.history.isFormed;
}

function heal(world: World, servers: readonly Server[]): void {
  world.setCut([]);
  for (const server of servers) {
    if (server.process === undefined) start(world, server);
    if (server.process === undefined) continue;
    server.process.isDeaf = false;
    setFull(world, server, false);
  }
}

function currentLeader(world: World): Server | undefined {
  return world.servers.find(
    ({ process, directory }) => process?.core.leadingTerm !== undefined && directory!.history === world.history,
  );
}

/** Whether the intact ones are a quorum of the committed membership, and of each later one that any of them has. */
function areQuorum({ history }: World, servers: readonly Server[]): boolean {
  const intact = servers.filter((server) => server.isIntactIn(history) && server.process !== undefined);
  const committed = history.membership ?? history.memberships[0]!;
  const later = intact
    .map(({ process }) => process!.core.status())
    .filter(({ membershipIndex }) => membershipIndex > committed.index);
  return [committed, ...later].every(({ membership }) =>
    hasQuorum(membership, (voter) => intact.some(({ key }) => key === voter)),
  );
}

function newestFirst({ servers, history }: World): readonly Server[] {
  const lastOf = ({ directory }: Server) => directory!.disk.entries.at(-1) ?? directory!.disk.base;
  return servers
    .filter(({ directory }) => directory?.history === history)
    .toSorted((a, b) => lastOf(b).term - lastOf(a).term || lastOf(b).index - lastOf(a).index);
}

import { createCluster, joinCluster } from "../../src/agent/identity.ts";
import { CLUSTER_VERSION_MAX, type Clock } from "../../src/base/index.ts";
import { admit } from "../../src/cluster/admission.ts";
import { Autopilot, type AutopilotSettings } from "../../src/cluster/index.ts";
import { WAS_REMOVED } from "../../src/cluster/join-wire.ts";
import type { RaftNode, StoredState } from "../../src/node/index.ts";
import { EMPTY_MEMBERSHIP, type MembershipChange, type RequestOutcome } from "../../src/raft/index.ts";
import { bootstrappedDisk, CLUSTER_ID, EPOCH, type Disk } from "../../src/raft/testing/fixtures.ts";
import { History } from "./history.ts";
import { IDS, type Schedule } from "./schedule.ts";
import type { Server } from "./server.ts";
import { World } from "./world.ts";

/** Short times, so that a schedule of seconds reaches promotions and the cleanup of dead servers. */
const AUTOPILOT: AutopilotSettings = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 500,
  trailingLogsMax: 1000,
  minQuorum: 0,
  deadServerAfterMs: 5000,
  stabilizationMs: 500,
  hasRedundancyZones: false,
  hasUpgradeMigration: true,
};

/** The world before the first round. `a` is its leader. */
export function createWorld(schedule: Schedule, trace?: World["trace"]): World {
  const { size, voters, start, promoter } = schedule;
  const world = new World(IDS.slice(0, size).split(""));
  world.trace = trace;
  world.onStart = (server) => {
    if (promoter === "operator") world.step(server, { kind: "hold-promotions", until: Infinity });
    if (promoter === "autopilot") startAutopilot(world, server, voters);
  };
  if (start === "bootstrap") bootstrap(world, voters);
  else form(world, voters);
  for (const server of world.servers) world.start(server);
  world.settle();
  // An election, and then a `check` entry, by which the servers recognise copies from before it.
  for (const _ of ["election", "check"]) {
    world.copyDirectories();
    world.now += 2001;
    world.step(world.servers[0]!, { kind: "tick" });
    world.settle();
  }
  return world;
}

function bootstrap(world: World, voters: number): void {
  const [founder] = world.servers;
  const { identity, first } = createCluster(founder!.member, "", [], voters);
  world.history = new History({ clusterId: identity.clusterId, epoch: identity.epoch }, voters);
  founder!.directory = { history: world.history, disk: diskOf(first), copies: [] };
}

function form(world: World, voters: number): void {
  const keys = world.servers.map(({ key }) => key);
  const membership = {
    ...EMPTY_MEMBERSHIP,
    voters: keys.slice(0, voters),
    learners: keys.slice(voters),
    members: new Map(world.servers.map(({ key, member }) => [key, member])),
    clusterVersion: CLUSTER_VERSION_MAX,
  };
  world.history = new History({ clusterId: CLUSTER_ID, epoch: EPOCH }, voters);
  for (const server of world.servers)
    server.directory = { history: world.history, disk: bootstrappedDisk(membership), copies: [] };
}

function diskOf({ hard, base, entries, seq }: StoredState): Disk {
  return { hard, base, entries: [...entries], seq, snapshot: undefined };
}

/** An empty server asks the leader for admission, which also replaces its former member. It starts once admitted. */
export function askForAdmission(world: World, server: Server, leader: Server): void {
  const { member } = server;
  const { history } = leader.directory!;
  const node: Pick<RaftNode, "status" | "change"> = {
    status: () => leader.status(world.now),
    change: (request, _deadline, done) =>
      world.request(leader, { kind: "change", ...request }, done as (outcome: RequestOutcome) => void),
  };
  const options = { node, identity: history.cluster, clock: { now: () => world.now } } as Parameters<typeof admit>[0];
  admit(options, { member, formerCluster: "" }, (answer) => {
    const isWaiting = server.directory === undefined && server.incarnation === member.incarnation;
    if (!isWaiting || world.isCut(server, leader)) return;
    // The agent exits, and has a new incarnation after its restart.
    if (answer.kind === "refused" && answer.code === WAS_REMOVED) world.wipe(server);
    if (answer.kind !== "admitted") return;
    server.directory = { history, disk: diskOf(joinCluster(member, answer, "").first), copies: [] };
    world.start(server);
  });
}

/** Promotes a learner, or demotes a voter. */
export function flipOf(leader: Server, { key }: Server): MembershipChange {
  return { kind: leader.process!.core.status().membership.voters.includes(key) ? "demote" : "promote", key };
}

function startAutopilot(world: World, server: Server, voters: number): Autopilot {
  const { process } = server;
  const clock: Clock = {
    now: () => world.now,
    wall: () => world.now,
    at: (at, task) => {
      process!.timers.push({ at, task });
      return { cancel: () => undefined };
    },
    defer: (task) => process!.timers.push({ at: world.now, task }),
  };
  const ask = async (event: object) => {
    const { kind } = await new Promise<RequestOutcome>((resolve) => world.request(server, event, resolve));
    return kind === "ok" ? { kind: "done" as const } : { kind: "unknown" as const, reason: kind };
  };
  return new Autopilot({
    clock,
    status: () => server.status(world.now),
    settings: () => AUTOPILOT,
    hasFullDisk: (key) => world.servers.some((other) => other.key === key && other.process?.isFull === true),
    clusterAgeMs: () => Infinity,
    expectedVoters: () => voters,
    change: async (changes) => ask({ kind: "change", changes }),
    transfer: async (to) => ask({ kind: "transfer", to }),
    hold: (until) => world.step(server, { kind: "hold-promotions", until }),
    note: () => undefined,
  });
}

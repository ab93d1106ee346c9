// What the product's probes and commands would say of a model cluster. This file only translates the model's state.
import { awaitFirstVote } from "../../../src/agent/server/membership/first-vote.ts";
import { ownStatus } from "../../../src/api/native/routes/cluster.ts";
import { voterShortage, withShortage } from "../../../src/api/native/voter-shortage.ts";
import { notReady } from "../../../src/app/index.ts";
import { judgeStop } from "../../../src/cli/cluster/can-stop.ts";
import { passesHealthCheck } from "../../../src/cli/cluster/cluster.ts";
import { conditionsOf } from "../../../src/cli/cluster/wait-conditions.ts";
import { ParsedArgs } from "../../../src/cli/command.ts";
import { createManualClock } from "../../../src/node/testing/manual-clock.ts";

/** The default of `health.max_last_contact`. */
export const LAST_CONTACT_MS_MAX = 2000;

/** Starts the readiness probe of a process. `log` is what the server has stored. */
export function startProbe(cluster, server, log: { isEmpty: boolean; listsAsVoter: boolean }): () => boolean {
  const core = { lastIndex: log.isEmpty ? 0 : 1, membership: { voters: log.listsAsVoter ? [server.id] : [] } };
  const node = { status: () => ({ self: server.id, core }) };
  const context = contextOf(cluster, server);
  // The model calls the probe at each of its steps, so the timer of the wait need not run.
  const { isAwaited } = awaitFirstVote({ isDev: true, clock: createManualClock() }, node, () => context);
  const facts = { ...context, awaitsFirstVote: isAwaited };
  return () => notReady(facts) === undefined;
}

/** The commands, when they ask the leader. */
export async function askLeader(cluster) {
  const context = contextOf(cluster, cluster.leader);
  const now = context.replica.status();
  context.replica.status = () => now;
  const status = withShortage(ownStatus(context), await voterShortage(context, {}));
  return {
    health: passesHealthCheck(status),
    canStop: (server) => judgeStop(status, server.id).canStop,
    wait: (flag?: string, value?: number) => {
      const args = new ParsedArgs([], new Map(flag === undefined ? [] : [[flag, [String(value)]]]));
      return conditionsOf(args)
        .at(-1)
        .judge({ bytes: Buffer.from(JSON.stringify(status)) }).isMet;
    },
  };
}

function contextOf(cluster, server) {
  return {
    clock: { now: () => cluster.now },
    replica: {
      status: () => statusOf(cluster, server),
      leader: () => cluster.leader,
      hasCaughtUp: () => true,
      clusterVersion: () => 8,
      isBehind: () => false,
      mayAwaitRestore: () => false,
      pendingRestore: () => undefined,
      freshness: () => ({ ageMs: 0 }),
      logSizeBytes: () => 0,
      fsm: {},
    },
    autopilot: {
      settings: () => cluster.settings,
      view: () => ({ waiting: cluster.waiting }),
      health: () => ({ servers: new Map(cluster.servers.map((one) => [one.id, healthOf(one)])) }),
    },
    size: { expectedVoters: () => cluster.expected },
    health: { lastContactMsMax: LAST_CONTACT_MS_MAX },
    comparison: { differences: () => [] },
    stalls: { of: () => undefined },
    links: { areLinked: () => true },
    hasFullDisk: () => false,
    clocks: { isDisputed: false },
    access: {},
  };
}

function healthOf({ id, isHealthy }) {
  return { id, isHealthy, stableSince: 0, reasons: [], stats: {} };
}

function statusOf(cluster, server) {
  const { servers, leader, now, term } = cluster;
  const members = new Map(servers.map((one) => [one.id, { id: one.id, name: one.id, address: "", httpAddress: "" }]));
  const membership = { voters: cluster.voters.map(({ id }) => id), outgoing: [], members };
  const core = {
    role: server === leader ? "leader" : "follower",
    leader: leader?.id,
    term,
    applied: 0,
    isForming: cluster.founderCount > 0,
    membership,
    committedMembership: membership,
    distrusted: [],
    duplicates: [],
    peers: servers.map(({ id, isRunning, heardAt }) => ({ key: id, isConnected: isRunning, lastContact: heardAt })),
  };
  return { self: server.id, now, condition: { kind: "running" }, core, leaderCommit: 0 };
}

import { expect, test } from "bun:test";
import { clusterStatus } from "./cluster.ts";

const [A, B, C] = ["a~0", "b~0", "c~0"];
const NOW = 10_000;
const MEMBER = { name: "", address: "", httpAddress: "", zone: "", version: "" };

/**
 * The response of a leader of `voters`, in joint consensus with `outgoing`. `dead` is unreachable, and `full` has a
 * full disk.
 */
async function statusOf(
  voters: readonly string[],
  outgoing: readonly string[],
  { dead = "", full = "", cut = [] } = {},
): Promise<unknown> {
  const membership = { voters, outgoing, members: new Map(voters.map((key) => [key, { ...MEMBER, id: key }])) };
  const peers = voters
    .slice(1)
    .map((key) => ({ key, match: 5, isConnected: true, lastContact: key === dead ? 0 : NOW }));
  const core = {
    role: "leader",
    leader: A,
    peers,
    distrusted: [],
    duplicates: [],
    membership,
    committedMembership: membership,
  };
  const context = {
    health: { lastContactMsMax: 2_000 },
    security: () => ({ settings: {}, findings: [] }),
    clocks: { isDisputed: false },
    hasFullDisk: (key: string) => key === full,
    comparison: { differences: () => [] },
    stalls: { of: () => undefined },
    links: { areLinked: (one: string, other: string) => !cut.includes(one) || !cut.includes(other) },
    size: { expectedVoters: () => voters.length },
    autopilot: { health: () => ({ isHealthy: true, servers: new Map() }) },
    replica: {
      fsm: { stateIndex: 5, datacenters: { list: () => [] } },
      pendingRestore: () => undefined,
      status: () => ({ now: NOW, self: A, core }),
      leader: () => ({ ...MEMBER, id: A }),
      hasCaughtUp: () => true,
      logSizeBytes: () => 0,
    },
  };
  const call = { respond: { json: (body: unknown) => Response.json(body) } };
  return (await clusterStatus(context, call)).json();
}

test("the leader reports a failure tolerance of 0 while one voter grows to three", async () => {
  const healthy = { state: "healthy", voters: 3, quorum: 2, healthy_voters: 3 };
  expect(await statusOf([A, B, C], [])).toMatchObject({ ...healthy, failure_tolerance: 1 });
  expect(await statusOf([A, B, C], [A])).toMatchObject({ ...healthy, failure_tolerance: 0 });
  const less = { state: "degraded", voters: 3, quorum: 2, healthy_voters: 2, failure_tolerance: 0 };
  expect(await statusOf([A, B, C], [], { dead: C })).toMatchObject(less);
});

test("a voter with a full disk is not healthy, whether or not it responds to the leader", async () => {
  const less = { state: "degraded", voters: 3, healthy_voters: 2, failure_tolerance: 0 };
  const nodes = [{ disk_full: false }, { disk_full: false }, { disk_full: true, state: "follower" }];
  expect(await statusOf([A, B, C], [], { full: C })).toMatchObject({ ...less, nodes });
  expect(await statusOf([A, B, C], [], { full: C, dead: C })).toMatchObject({ ...less, nodes });
  expect(await statusOf([A], [], { full: A })).toMatchObject({ state: "degraded", healthy_voters: 0 });
});

test("followers that cannot reach each other are named, and cost the failure tolerance", async () => {
  const less = { state: "degraded", healthy_voters: 2, failure_tolerance: 0, broken_links: [["b", "c"]] };
  expect(await statusOf([A, B, C], [], { cut: [B, C] })).toMatchObject(less);
  expect(await statusOf([A, B, C], [], { cut: [B, C], dead: C })).toMatchObject({ ...less, broken_links: [] });
});

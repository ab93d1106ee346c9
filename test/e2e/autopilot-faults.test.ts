import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, KONSUL } from "./agent-process.ts";
import { AutopilotNodes, stateOf, THRESHOLDS, type ClusterState } from "./autopilot-nodes.ts";
import { injectIntoSyncs } from "./disk-faults/tracer.ts";
import { buildReleased, RELEASE_HISTORY } from "./released-build.ts";
import { startWriters } from "./steady-writers.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

const FLAGS = ["--heartbeat-timeout=2s", "--election-timeout=2s", "--leader-lease-timeout=1500ms", ...THRESHOLDS];
const isLong = process.env["KONSUL_LONG"] === "1";
if (!isLong) console.log("note: autopilot with a partition in the middle of each action runs with --long");

const named = (count: number): readonly { readonly id: string }[] =>
  Array.from({ length: count }, (_, at) => ({ id: `v${at}` }));

test("followers stay healthy while the leader writes as much as it can", async () => {
  const nodes = new AutopilotNodes(named(3), [...FLAGS, "--autopilot-max-trailing-logs=100"]);
  await nodes.startAll();
  const { leader = "" } = await nodes.until(({ voters, healthy }) => voters.length === 3 && healthy.length === 3);
  const url = nodes.urlOf(leader);
  const stop = startWriters([url], 64);
  const committed = async (): Promise<number> =>
    Number(Object(await (await fetch(`${url}/cluster/status`)).json()).stats.commit_index);
  const from = await committed();
  const seen: (readonly string[])[] = [];
  // Long enough for many judgements, and far more writes than a follower may lag.
  await until(
    "the cluster was observed under load",
    async () => {
      const state = await stateOf(url);
      if (state !== undefined) seen.push(state.healthy);
      return seen.length >= 40 && (await committed()) >= from + 500;
    },
    { everyMs: 100 },
  );
  const { strange } = await stop();
  expect(strange).toEqual([]);
  expect(seen.filter((healthy) => healthy.length < 3)).toEqual([]);
}, 300_000);

test.if(requires("prlimit"))(
  "a leader that takes no new connections, as it may open no more files, lets another one lead",
  async () => {
    const { leader, followers } = await startThreeNodes();
    expect(Bun.spawnSync(["prlimit", `--pid=${leader.child.pid}`, "--nofile=1:"]).success).toBe(true);
    await untilLogged(leader, "reached its open file limit");
    const write = async (): Promise<boolean> => {
      const answers = followers.map(async ({ url }) =>
        fetch(`${url}/kv/a`, { method: "PUT", body: "1", redirect: "manual" }),
      );
      return (await Promise.all(answers)).some(({ status }) => status === 200);
    };
    await until("a write succeeds", write);
  },
  300_000,
);

const isFormed = ({ voters, healthy }: ClusterState): boolean => voters.length === 3 && healthy.length === 3;

/** The election timeout is far above the time of a slow write, so that only autopilot reacts. */
const FOR_AUTOPILOT = FLAGS.map((flag) => flag.replace(/^--election-timeout=.*/, "--election-timeout=20s"));

/** From now on every sync of the node's disk takes this much longer. */
async function slowDown(nodes: AutopilotNodes, id: string, ms: number): Promise<() => Promise<void>> {
  const agent = nodes.agents.get(id);
  if (agent === undefined) throw new Error(`${id} does not run`);
  return injectIntoSyncs(agent, `delay_enter=${ms * 1000}`);
}

/** Autopilot judges the last ten seconds, so writes must go on. */
async function writeUntil(nodes: AutopilotNodes, isReached: () => boolean): Promise<void> {
  const stop = startWriters(
    [...nodes.agents.values()].map(({ url }) => url),
    4,
  );
  await until("the condition holds", isReached);
  await stop();
}

describe.if(requires("root", "strace"))("a leader whose disk", () => {
  test("answers nothing any more loses the lead within an election timeout, and writes go on", async () => {
    const nodes = new AutopilotNodes(named(3), FLAGS);
    await nodes.startAll();
    const { leader: sick = "" } = await nodes.until(isFormed);
    const undo = await slowDown(nodes, sick, 30_000);
    void fetch(`${nodes.urlOf(sick)}/kv/stalled`, { method: "PUT", body: "x" }).catch(() => undefined);
    await nodes.until(({ leader }) => leader !== undefined && leader !== sick);
    await nodes.untilWritable("meanwhile");
    expect(nodes.logOf(sick)).toMatch(/This node is follower/);
    await undo();
    await nodes.until(isFormed);
    expect((await fetch(`${nodes.urlOf(sick)}/kv/meanwhile?consistent&raw`)).status).toBe(200);
  }, 600_000);

  test("is slow with every write hands over by itself, and says why", async () => {
    const nodes = new AutopilotNodes(named(3), FOR_AUTOPILOT);
    await nodes.startAll();
    const { leader: sick = "" } = await nodes.until(isFormed);
    const undo = await slowDown(nodes, sick, 600);
    await writeUntil(nodes, () => nodes.logOf(sick).includes("transfers leadership to"));
    expect(nodes.logOf(sick)).toMatch(/its disk takes \d+ ms for a write/);
    await nodes.until(({ leader }) => leader !== undefined && leader !== sick);
    await undo();
    await nodes.until(isFormed);
  }, 600_000);
});

test("a leader whose event loop chokes hands over by itself", async () => {
  // No pause costs it the lead by an election, however busy the machine is.
  const timeouts = [
    "heartbeat-timeout",
    "election-timeout",
    "leader-lease-timeout",
    "autopilot-last-contact-threshold",
  ];
  const flags = [...timeouts.map((name) => `--${name}=20s`), "--autopilot-server-stabilization-time=3s"];
  const nodes = new AutopilotNodes(named(3), flags);
  await nodes.startAll();
  const { leader: sick = "" } = await nodes.until(isFormed);
  // It chokes until another one leads, as a hand-over may fail, and is tried again only while the trouble lasts.
  let isReplaced = false;
  const replaced = nodes.until(({ leader }) => leader !== sick).finally(() => (isReplaced = true));
  const choke = async () => {
    if (isReplaced) return true;
    nodes.pause(sick);
    await Bun.sleep(1200);
    nodes.resume(sick);
    return false;
  };
  await until("another server leads", choke, { everyMs: 200 });
  await replaced;
  await untilLogged({ log: () => nodes.logOf(sick) }, "transfers leadership to");
  expect(nodes.logOf(sick)).toMatch(/its event loop is \d+ ms late/);
}, 600_000);

describe.if(requires("--long"))("with a partition in the middle", () => {
  test("a dead voter is removed, but none that was cut off for a while, and none below the minimum", async () => {
    const flags = ["--autopilot-dead-server-after=6s", "--autopilot-min-quorum=4"];
    const nodes = new AutopilotNodes(named(5), [...FLAGS, ...flags]);
    await nodes.startAll();
    const { leader: first = "", voters } = await nodes.until((state) => state.voters.length === 5);
    const [dead = "", next = ""] = voters.filter((id) => id !== first);
    await nodes.kill(dead);
    nodes.pause(first);
    await nodes.until(({ leader }) => leader !== undefined && leader !== first);
    nodes.resume(first);
    const removed = await nodes.until((state) => !state.members.includes(dead));
    expect(removed.voters).toEqual(voters.filter((id) => id !== dead));
    // Four nodes are left, the minimum: the next dead one is not removed.
    await nodes.kill(next);
    const end = performance.now() + 15_000;
    while (performance.now() < end) {
      for (const { url } of nodes.agents.values()) expect((await stateOf(url))?.voters.length ?? 4).toBe(4);
      await Bun.sleep(500);
    }
  }, 600_000);

  test("a standby takes over although the leader was cut off just then", async () => {
    const zones = ["a", "b", "c", "a", "b"];
    const nodes = new AutopilotNodes(
      zones.map((zone, at) => ({ id: `${zone}${at}`, zone })),
      [...FLAGS, "--autopilot-redundancy-zones"],
    );
    await nodes.startAll();
    const formed = await nodes.until(({ voters, members }) => voters.length === 3 && members.length === 5);
    const { leader = "" } = formed;
    const victim = formed.voters.find((id) => id !== leader && !id.startsWith("c")) ?? "";
    const standby = formed.members.find((id) => id[0] === victim[0] && id !== victim) ?? "";
    await nodes.kill(victim);
    nodes.pause(leader);
    const other = formed.voters.find((id) => id !== leader && id !== victim) ?? "";
    const sees = async (): Promise<unknown> =>
      Object(await (await fetch(`${nodes.urlOf(other)}/cluster/status`)).json()).leader;
    await until("the follower knows no leader", sees, { equals: null });
    nodes.resume(leader);
    const after = await nodes.until(({ voters }) => voters.includes(standby) && !voters.includes(victim));
    expect(after.voters.map((id) => id[0])).toEqual(["a", "b", "c"]);
  }, 600_000);

  test.if(requires(RELEASE_HISTORY))(
    "new nodes take over although the old leader was cut off just then",
    async () => {
      const older = buildReleased();
      const ids = ["o1", "o2", "o3", "n1", "n2", "n3"];
      const nodes = new AutopilotNodes(
        ids.map((id) => ({ id, executable: id.startsWith("n") ? KONSUL : older })),
        FLAGS,
      );
      for (const id of ids.slice(0, 3)) await nodes.start(id);
      await nodes.until(({ voters }) => voters.length === 3);
      for (const id of ["n1", "n2", "n3"]) await nodes.start(id);
      const { leader = "" } = await nodes.until(({ members }) => members.length === 6);
      nodes.pause(leader);
      const after = await nodes.until(
        ({ voters, leader: now }) => voters.includes("n3") && now?.startsWith("n") === true,
      );
      expect(after.voters).toEqual(["n1", "n2", "n3"]);
      nodes.resume(leader);
      const whole = await nodes.until(({ healthy }) => healthy.length === 6);
      expect([whole.voters, whole.members]).toEqual([["n1", "n2", "n3"], ids.toSorted()]);
    },
    600_000,
  );

  test.if(requires("root", "strace"))(
    "a leader whose disk is slow finds somebody although a voter was cut off just then",
    async () => {
      const nodes = new AutopilotNodes(named(3), FOR_AUTOPILOT);
      await nodes.startAll();
      const { leader: sick = "", voters } = await nodes.until(isFormed);
      const [cut = "", left = ""] = voters.filter((id) => id !== sick);
      const undo = await slowDown(nodes, sick, 600);
      nodes.pause(cut);
      // Requests avoid the isolated node, as they would wait for it.
      const stop = startWriters([nodes.urlOf(sick), nodes.urlOf(left)], 4);
      await untilLogged({ log: () => nodes.logOf(sick) }, `transfers leadership to ${left}`);
      await stop();
      await nodes.until(({ leader }) => leader === left);
      nodes.resume(cut);
      await undo();
      expect((await nodes.until(isFormed)).voters).toEqual(voters);
    },
    600_000,
  );
});

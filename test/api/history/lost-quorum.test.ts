// Nothing is committed without a quorum, yet the history must show that time, and keep the dates before it.
import { afterEach, expect, test } from "bun:test";
import { leaderRecord } from "../../../src/app/insight/server-timelines.ts";
import { LEADERLESS } from "../../../src/fsm/index.ts";
import { until } from "../../until.ts";
import { openAgent, startAgent, startCluster, stopAgents, temporaryFolder, untilBody, untilReady } from "../agent.ts";

afterEach(stopAgents);

const idOf = (agent) => agent.replica().status().self.split("~")[0];
const outagesAt = async (agent) => (await agent.call("GET /changes?outages&since=1h")).body;

const kindsAt = (servers, time) =>
  servers.flatMap(({ id, day }) =>
    day.filter(([, from, to]) => from < time && time < (to ?? Infinity)).map(([kind]) => [id, kind]),
  );
const SHORT = { "raft.heartbeat_timeout": "1s", "raft.election_timeout": "1s", "raft.leader_lease_timeout": "1s" };
const goneItemAt = async (agent, id) => {
  const itemIn = ({ items }) => items?.find(({ kind, subject }) => kind === "server_gone" && subject.server === id);
  await untilBody(agent, "GET /v1/health/state/critical", (checks) => checks?.length === 1);
  return itemIn(await untilBody(agent, "GET /cluster/attention", (body) => !body.partial && itemIn(body)));
};

test("a server that stays dead after a lost quorum keeps the time of its failure", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder(), ...SHORT });
  const id = idOf(leader);
  await Promise.all([leader.stop(), followers[0].stop()]);
  await untilBody(followers[1], "GET /changes?outages&since=1h", (body) => body.no_leader?.length > 0);
  const returnedAt = Date.now();
  await followers[0].again();
  await until("the failure has a time", async () => (await goneItemAt(followers[1], id)).since);
  expect(Date.parse((await goneItemAt(followers[1], id)).since)).toBeLessThan(returnedAt);
  const { servers } = await untilBody(followers[1], "GET /cluster/servers", (body) => !body.partial);
  expect(servers.find((row) => row.id === id).day.at(-1)[2]).toBeLessThan(returnedAt);
});

test("a time in which all servers were down is a gap, and a failure in it has no time", async () => {
  const { nodes } = await startCluster({ data_dir: temporaryFolder(), ...SHORT });
  await Promise.all(nodes.map(async (node) => node.stop()));
  await Bun.sleep(6000);
  const inOutage = Date.now() - 2000;
  const alone = await nodes[0].again();
  const meanwhile = await untilBody(alone, "GET /cluster/servers", (body) => body?.servers?.length === 3);
  expect(kindsAt(meanwhile.servers, inOutage)).toEqual([]);
  await nodes[1].again();
  expect((await goneItemAt(alone, "node-2")).since).toBeNull();
  const { servers } = await untilBody(alone, "GET /cluster/servers", (body) => !body.partial);
  expect(kindsAt(servers, inOutage)).toEqual([]);
  expect(kindsAt(servers, Date.now()).map(([id]) => id)).toEqual(["node-0", "node-1"]);
  expect(servers.map(({ day }) => day[0][1] < inOutage)).toEqual([true, true, true]);
  expect((await outagesAt(alone)).servers).toContainEqual({ server: "node-2", from: null, to: null });
  const { gaps, is_complete: isComplete } = await untilBody(
    alone,
    "GET /changes?outages&since=1h",
    (body) => body.gaps,
  );
  expect(gaps.map(({ from, to }) => Date.parse(from) < inOutage && inOutage < Date.parse(to))).toEqual([true]);
  expect(isComplete).toBe(false);
  const after = new Date(Date.parse(gaps[0].to) + 1).toISOString();
  expect((await alone.call(`GET /changes?outages&since=${after}`)).body.gaps).toBeUndefined();
});

test("an ordinary election after a time without writes leaves no gap", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder() });
  await Bun.sleep(6000);
  const quiet = Date.now() - 2000;
  const id = idOf(leader);
  await leader.stop();
  await goneItemAt(followers[0], id);
  const { servers } = await untilBody(followers[0], "GET /cluster/servers", (body) => !body.partial);
  expect(kindsAt(servers, quiet)).toHaveLength(3);
  expect((await outagesAt(followers[0])).gaps).toBeUndefined();
});

test("a rolling restart after a time without writes leaves no gap", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder() });
  await Bun.sleep(6000);
  const quiet = Date.now() - 2000;
  const restarted = [];
  const restart = async (node) => {
    const again = await node.again();
    restarted.push(again);
    await untilReady(again);
    // A server that has not noticed its first leader yet draws a gap up to now.
    await untilBody(again, "GET /cluster/servers?own", (body) => kindsAt(body.servers, Date.now()).length === 3);
  };
  const untilDone = async (request, body) =>
    until(request, async () => (await restarted[0].call(request, body)).status, { equals: 200 });
  await followers[0].stop();
  await restart(followers[0]);
  // This election ends the quiet time. The other follower misses the next one.
  const offset = () => followers[1].replica().fsm.settings("time-of-day");
  const quietOffset = offset();
  await leader.stop();
  await until("the new leader has dated its election", () => offset() !== quietOffset);
  await restart(leader);
  await followers[1].stop();
  await untilDone("POST /cluster/transfer");
  await untilDone("PUT /kv/a", "1");
  await restart(followers[1]);
  for (const node of restarted) {
    const { servers } = (await node.call("GET /cluster/servers?own")).body;
    expect(kindsAt(servers, quiet)).toHaveLength(3);
  }
});

test("a single server's time without running stays a gap after another restart", async () => {
  const first = await startAgent({ data_dir: temporaryFolder() });
  await first.stop();
  await Bun.sleep(6000);
  const inOutage = Date.now() - 2000;
  const hasGap = (body) => body?.servers?.length === 1 && !body.partial && kindsAt(body.servers, inOutage).length === 0;
  const second = await first.again();
  await untilBody(second, "GET /cluster/servers", hasGap);
  await second.stop();
  await untilBody(await second.again(), "GET /cluster/servers", hasGap);
});

test("a lost quorum and its dead leader are outages, and the first server's time stays", async () => {
  const { leader: first, followers } = await startCluster({ data_dir: temporaryFolder(), ...SHORT });
  const firstId = idOf(first);
  await first.stop();
  const isFirstOut = ({ servers }) => servers.some(({ server, to }) => server === firstId && to === null);
  for (const agent of followers) await untilBody(agent, "GET /changes?outages&since=1h", isFirstOut);
  const second = followers.find((one) => one.replica().leadingTerm() !== undefined);
  const survivor = followers.find((one) => one !== second);
  const sinceOf = async () => Date.parse((await survivor.call("GET /cluster/attention")).body.verdict.since);
  const since = await until("the first server has a time", sinceOf);
  // An ordinary election is no outage.
  expect((await outagesAt(survivor)).no_leader).toEqual([]);

  const id = idOf(second);
  // A timeline shows only the terms that their leader has recorded.
  await until("the election is recorded", () => leaderRecord(survivor.replica())?.server === id);
  await second.stop();
  await until("the survivor stands for election", () => survivor.replica().status().core.role !== "follower");
  await Bun.sleep(6000);
  const inOutage = Date.now() - 2000;
  // The survivor tells what it sees, before anything can be recorded.
  const meanwhile = await untilBody(survivor, "GET /changes?outages&since=1h", (body) => body.no_leader.length > 0);
  expect(meanwhile.no_leader).toEqual([{ from: expect.any(String), to: null }]);
  expect(meanwhile.servers.filter(({ to }) => to === null).map(({ server }) => server)).toEqual([id, firstId]);
  const rows = (await survivor.call("GET /cluster/servers")).body.servers;
  expect(kindsAt(rows, inOutage)).toEqual([[idOf(survivor), "follows"]]);
  // A leader that stops hands over first, so it may follow for a moment.
  const { day: lastDay } = rows.find((row) => row.id === id);
  expect(lastDay.map(([kind]) => kind).join(" ")).toMatch(/leads( follows)?$/);
  await second.again();
  // The survivor may have logged its failure without a quorum. That commits first, and its return a moment later.
  const isBack = (body) => typeof body.servers.find(({ server }) => server === id)?.to === "string";
  const { no_leader: gaps, servers } = await untilBody(
    survivor,
    "GET /changes?outages&since=1h",
    (body) => typeof body.no_leader[0]?.to === "string" && isBack(body),
  );
  const covers = ({ from, to }) => Date.parse(from) < inOutage && inOutage < Date.parse(to);
  expect(gaps.map(covers)).toEqual([true]);
  expect(
    servers
      .filter(({ server }) => server === id)
      .slice(0, 1)
      .map(covers),
  ).toEqual([true]);
  expect(servers.filter(({ server }) => server === firstId)[0].to).toBeNull();

  // If the restarted server leads, it knows of the outage only once the survivor has recorded it.
  const kindsInOutage = async () => {
    const overview = await untilBody(survivor, "GET /cluster/servers", (body) => !body.partial);
    return kindsAt(overview.servers, inOutage);
  };
  await until("only the survivor has a state in the outage", kindsInOutage, { equals: [[idOf(survivor), "follows"]] });
  // The cluster's own clock stood still meanwhile, which must not move earlier dates by the outage's length.
  await until("the first server has its time again", sinceOf, { is: (time) => Math.abs(time - since) < 3000 });
});

test("a lost quorum is listed although no health has changed, and only in the ranges that it overlaps", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder(), ...SHORT }, 2);
  const put = async () => until("a write", async () => (await leader.call("PUT /kv/a", "1")).body.modify_index);
  const before = await put();
  const quiet = new Date().toISOString();
  await Bun.sleep(2000);
  await followers[0].stop();
  await until("the leader has stepped down", () => leader.replica().leadingTerm() === undefined);
  await Bun.sleep(6000);
  const during = new Date(Date.now() - 2000).toISOString();
  await followers[0].again();
  await untilBody(
    leader,
    `GET /changes?outages&since=${before}`,
    (body) => typeof body.no_leader?.[0]?.to === "string",
  );
  // In a range of indexes, an outage ends with its record, which can follow the first write.
  await until("the outage is recorded", () => leader.replica().fsm.settings(LEADERLESS));
  const after = await put();
  const isListed = async (range: string) =>
    (await leader.call(`GET /changes?outages&${range}`)).body.no_leader.some(
      ({ from, to }) => from < during && during < to,
    );
  const ends = [before, quiet, during, after].map(async (end) => isListed(`since=1h&until=${end}`));
  expect(await Promise.all([...ends, isListed(`since=${after}`)])).toEqual([false, false, true, true, false]);
});

test("the backup of an older cluster does not move dates into its past", async () => {
  const old = await openAgent({}, { aheadMs: -30 * 86_400_000 });
  await untilReady(old);
  await old.untilSettled();
  await old.call("PUT /v1/agent/service/register", { Name: "web", Check: { TTL: "1h" } });
  const backup = await (await fetch(`${old.url}/snapshot`)).bytes();
  const startedAt = Date.now();
  const agent = await startAgent();
  const { fsm } = agent.replica();
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  await until("the leader has corrected the clock", () => fsm.dateOf(fsm.appliedTime) >= startedAt);
  // The earlier offsets are read in the background.
  await Bun.sleep(1000);
  const { items } = (await agent.call("GET /cluster/attention")).body;
  expect(Date.parse(items.find(({ kind }) => kind === "service").since)).toBeGreaterThan(startedAt - 60_000);
});

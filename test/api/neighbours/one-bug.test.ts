// One team's application has a bug, while another team does its work.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { run as runCommand } from "../../../src/cli/run.ts";
import { captured } from "../../cli/in-process.ts";
import { TEAM_NAMES } from "../../company/company.ts";
import { seedsOf } from "../../fuzz.ts";
import { until } from "../../until.ts";
import { ignoreStalls, stopAgents } from "../agent.ts";
import { BUGS } from "./bugs.ts";
import { HEAVY_USES, MANY_WATCHES, WATCH_COUNT } from "./heavy-uses.ts";
import { doDailyWork, senderOf, startSharedCluster, STATE_BYTES_MAX } from "./shared-cluster.ts";

const CASES = Object.entries(BUGS).flatMap(([bug, apis]) =>
  Object.entries(apis).map(([api, run]) => ({ bug, api, run })),
);
const WATCH_LEAKS = CASES.filter(({ bug }) => bug.includes("watches"));
/** Each heavy use meets any bug, and the many watches also meet each leak of watches. */
const HEAVY_CASES = [
  ...WATCH_LEAKS.map((one) => ({ use: MANY_WATCHES, bugs: [one] })),
  ...Object.keys(HEAVY_USES).map((use) => ({ use, bugs: CASES })),
];
const PLACES = ["leader", "follower", "client agent"];

let watches = new AbortController();

// A client agent ends its watches if its server is silent for a second, and these tests do not open them again.
beforeEach(ignoreStalls);

afterEach(async () => {
  watches.abort();
  watches = new AbortController();
  await stopAgents();
});

// Consecutive seeds go through all bugs and APIs.
for (const seed of seedsOf(CASES.length)) {
  const random = createPrng(seed);
  const { bug, api, run } = CASES[seed % CASES.length];
  const place = random.pick(PLACES);
  const team = random.pick(TEAM_NAMES);
  const neighbour = random.pick(TEAM_NAMES.filter((name) => name !== team));

  test(`seed ${seed}: ${team} has ${bug} in the ${api} API at the ${place}, and ${neighbour} works on`, async () => {
    const cluster = await startSharedCluster();
    const agent = cluster.places[place];
    const send = senderOf(agent, cluster.tokens[neighbour]);
    const earlier = (await send(`PUT /kv/${neighbour}/earlier`, { value: "right" })).body.modify_index;
    await send(`PUT /kv/${neighbour}/earlier`, { value: "wrong" });

    await run({ agent, token: cluster.tokens[team], team, signal: watches.signal });
    await doDailyWork(agent, cluster.tokens[neighbour], neighbour);

    expect((await send(`PUT /kv/${neighbour}/earlier?revert=${earlier}`)).body).toMatchObject({ changed: 1 });

    // The column that the manual names for this kind of bug.
    const column = bug.includes("watches") ? "watches" : bug.includes("rewritten") ? "written" : "added";
    const words = ["top", "--json", "--sort", column, "--http-addr", agent.url, "--token", cluster.token];
    const [, out] = await captured(async () => runCommand(words));
    expect(JSON.parse(out).applications[0].name).toBe(`team-${team}`);

    const operator = senderOf(cluster.leader, cluster.token);
    const rules = [{ resource: "kv", prefix: `${team}/`, capabilities: ["read"] }];
    expect((await operator("PUT /acl/policies/narrowed", { rules })).status).toBe(200);

    const to = `node-${cluster.nodes.indexOf(cluster.followers[1])}`;
    await until("leadership is transferred", async () => (await operator("POST /cluster/transfer", { to })).status, {
      equals: 200,
    });
    await until("the new leader has settled", () => cluster.followers[1].replica().isSettledLeader());
    await cluster.untilApplied();
    await doDailyWork(agent, cluster.tokens[neighbour], neighbour);
  });
}

for (const seed of seedsOf(HEAVY_CASES.length)) {
  const random = createPrng(seed);
  const { use, bugs } = HEAVY_CASES[seed % HEAVY_CASES.length];
  const { bug, api, run } = random.pick(bugs);
  const place = random.pick(PLACES);
  const team = random.pick(TEAM_NAMES);
  const heavy = random.pick(TEAM_NAMES.filter((name) => name !== team));
  const light = TEAM_NAMES.find((name) => name !== team && name !== heavy);

  test(`seed ${seed}: ${team} has ${bug} in the ${api} API at the ${place}, and ${heavy}, with ${use}, is neither rejected nor blamed`, async () => {
    const cluster = await startSharedCluster();
    const agent = cluster.places[place];
    const runOf = (name: string) => ({ agent, token: cluster.tokens[name], team: name, signal: watches.signal });
    const operator = senderOf(cluster.leader, cluster.token);
    const proceed = await HEAVY_USES[use](runOf(heavy), cluster.token);
    const work = async () => proceed(cluster.leader.replica().fsm.stateBytes() >= STATE_BYTES_MAX);
    await work();
    const heldCount = async () =>
      (await operator("GET /cluster/usage")).body.applications.find(({ name }) => name === `team-${heavy}`)?.watches;
    if (use === MANY_WATCHES) await until("all its watches wait", heldCount, { equals: 2 * WATCH_COUNT });

    await run(runOf(team));
    await work();
    await doDailyWork(agent, cluster.tokens[light], light);
    await work();

    const status = async () => JSON.stringify((await operator("GET /cluster/attention")).body.items);
    if (bug.includes("watches"))
      await until("the status names the leak", status, { is: (text) => text.includes(`team-${team}`) });
    const logs = [...cluster.nodes, cluster.machine].map((one) => one.log());
    expect([await status(), ...logs].join("\n")).not.toContain(`team-${heavy}`);
  });
}

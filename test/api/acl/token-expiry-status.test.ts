import { afterEach, expect, test } from "bun:test";
import { ExpiringTokens } from "../../../src/app/insight/expiring-tokens.ts";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { openAgent, startAgent, stopAgents, temporaryFolder, untilReady } from "../agent.ts";

afterEach(stopAgents);

const HOUR_MS = 3_600_000;
const as = (token) => ({ "x-konsul-token": token });

test("after a restart, the status warns of a long-lived token, and names it only to those who may list tokens", async () => {
  const root = crypto.randomUUID();
  const settings = { data_dir: temporaryFolder(), "acl.enabled": true, "acl.initial_management_token": root };
  const first = await startAgent(settings);
  const rules = [{ resource: "cluster", capabilities: ["read"] }];
  await first.call("PUT /acl/policies/monitor", { rules }, as(root));
  const create = async (agent, description, ttl, policies = []) =>
    (await agent.call("POST /acl/tokens", { description, ttl, policies }, as(root))).body;
  const team = await create(first, "team-pay", "240h");
  const monitor = await create(first, "monitor", "2000h", ["monitor"]);
  await first.stop();

  const agent = await openAgent(settings, { aheadMs: 150 * HOUR_MS });
  await untilReady(agent);
  const short = await create(agent, "deploy", "1h");
  const items = async (token) => (await agent.call("GET /cluster/attention", undefined, as(token))).body.items;
  const metrics = async () => (await fetch(`${agent.url}/metrics`, { headers: as(root) })).text();
  await until("the metric", async () => /konsul_problems\{kind="token_expiring"/.test(await metrics()));
  const command = async (token, line) =>
    konsul(line.split(" "), { url: agent.url, environment: { KONSUL_TOKEN: token } });
  expect(await command(root, "cluster status")).toMatchObject({
    code: 0,
    out: expect.stringContaining(
      `1 token expires soon. "team-pay" (${team.accessor_id}) expires at ${team.expires_at}`,
    ),
  });
  const unnamed = (await command(monitor.secret, "cluster status --json")).out;
  expect(JSON.parse(unnamed)).toMatchObject({
    state: "healthy",
    verdict: { level: "ok" },
    attention: [{ kind: "token_expiring" }],
  });
  expect(unnamed + (await metrics())).not.toMatch(new RegExp(`team-pay|${team.accessor_id}`));
  expect(await items(team.secret)).toMatchObject([{ title: `Your token expires at ${team.expires_at}` }]);
  expect(await items(short.secret)).toEqual([]);
  expect((await agent.call("GET /health", undefined, as(root))).body.status).toBe("healthy");
  expect((await command(root, "cluster wait")).code).toBe(0);

  await agent.call(`DELETE /acl/tokens/${team.accessor_id}`, undefined, as(root));
  expect(await items(root)).toEqual([]);
});

/** Tokens that are created at hour 0, on a server without a history. */
function withTokens(hoursByName) {
  const rows = new Map(
    Object.entries(hoursByName).map(([name, hours]) => [
      name,
      { description: "", expiresAt: hours * HOUR_MS, createIndex: 1 },
    ]),
  );
  const seen = { hour: 0, reads: 0, steps: 0, hasCaughtUp: true };
  const acl = {
    token: (name) => ((seen.reads += 1), rows.get(name)),
    tokens: () => rows,
    links: (name) => ({ login: name.startsWith("login") ? {} : undefined }),
    moment: () => acl,
  };
  const lists = { run: async (steps) => void (seen.steps += [...steps].length) };
  const clock = { wall: () => seen.hour * HOUR_MS };
  const replica = { fsm: { acl, stateIndex: 1 }, lists, hasCaughtUp: () => seen.hasCaughtUp };
  const tokens = new ExpiringTokens({ replica, clock });
  const at = async (hour) => {
    seen.hour = hour;
    await tokens.poll();
    return tokens.current();
  };
  return { at, rows, seen };
}

test("the notice depends on a token's age, and logins and tokens of a day get none", async () => {
  const { at } = withTokens({ never: 0, hour: 1, day: 24, days: 48, week: 168, month: 720, login: 720 });
  const firstHours = {};
  const lastHours = {};
  for (let hour = 0; hour < 800; hour += 1) {
    for (const { accessor } of (await at(hour)).soonest) {
      firstHours[accessor] ??= hour;
      lastHours[accessor] = hour;
    }
  }
  expect(firstHours).toEqual({ days: 36, week: 145, month: 552 });
  expect(lastHours).toEqual({ days: 47, week: 167, month: 719 });
});

test("100,000 tokens are scanned in steps and seldom, and a status reads only the first to expire", async () => {
  const hours = Array.from({ length: 100_000 }, (_, at) => [`t${at}`, 720 - at / 10_000]);
  const { at, rows, seen } = withTokens(Object.fromEntries(hours));
  await at(0);
  const { soonest, count } = await at(700);
  expect([soonest[0].accessor, count, seen.steps]).toEqual(["t99999", 100_000, 200_000]);
  seen.reads = 0;
  await at(700.1);
  expect([seen.steps, seen.reads]).toEqual([200_000, 200]);
  for (const { accessor } of soonest) rows.delete(accessor);
  expect((await at(700.1)).soonest[0].accessor).toBe("t99899");
});

test("a server that starts slowly scans its tokens as soon as it has caught up", async () => {
  const { at, seen } = withTokens({ month: 720 });
  seen.hasCaughtUp = false;
  await at(0);
  expect(seen.steps).toBe(0);
  seen.hasCaughtUp = true;
  await at(0.001);
  expect(seen.steps).toBe(1);
});

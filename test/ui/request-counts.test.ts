import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { call, startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, openTab } from "./browser.ts";
import { PATHS } from "./every-page.ts";

const VIEWS = [
  ...PATHS,
  ...[
    "history?every=1",
    "kv?q=item",
    "kv?prefix=config/shop/",
    "kv?status=locked",
    "kv?status=ending",
    "services?q=10.",
  ].map((path) => `/ui/${path}`),
  ...["roles", "policies", "methods"].map((view) => `/ui/access?view=${view}`),
];
const POLL = "/cluster/attention";
/** The parameters that select a page of a list, or follow the clock. */
const IGNORED = ["from", "offset", "after", "max_age", "since"];
const PAGES_MAX = 4;

/** An agent with so many rows in each of its lists. */
async function agentWith(count) {
  const node = await startAgent({ "acl.enabled": true });
  const token = (await node.call("POST /acl/bootstrap")).body.secret;
  const send = async (request, body?) => {
    const response = await call(node.url, request, body, { "x-konsul-token": token });
    if (response.status !== 200) throw new Error(`${request}: ${response.text}`);
    return response.body;
  };
  const register = async (Node, Service, ID, Status) =>
    send("PUT /v1/catalog/register", {
      Node,
      Address: "10.0.0.1",
      Service: { Service, ID, Port: 80 },
      Check: { Name: ID, ServiceID: ID, Status },
    });
  const addRow = async (at) => {
    const name = `item-${at}`;
    await send(`PUT /kv/config/shop/${name}?ttl=1h`, "1");
    const session = await send("PUT /v1/session/create", { Name: name });
    await send(`PUT /v1/kv/locks/${name}?acquire=${session.ID}`, "");
    await send(`PUT /acl/policies/${name}`, { rules: [{ resource: "kv", prefix: name, capabilities: ["read"] }] });
    await send(`PUT /acl/roles/${name}`, { policies: [name] });
    await send("POST /acl/tokens", { roles: [name] });
    await register("app-21", name, name, at % 2 === 0 ? "passing" : "critical");
    await register(name, "shop", `shop-${at}`, "passing");
  };
  await send("PUT /kv/config/shop/db", "good");
  for (let from = 0; from < count; from += 100)
    await Promise.all(Array.from({ length: Math.min(100, count - from) }, async (_, at) => addRow(from + at)));
  await register("item-0", "shop", "shop-0", "critical");
  return { node, token };
}

/** The different requests of a view until it has loaded everything. A reload, or another page of a list, is the same one. */
async function requestsOf({ node, token }, path) {
  const page = await openTab();
  await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), token);
  // The search around 1,000 outages takes seconds of CPU time, so on a busy machine a page would give up too soon.
  await page.addInitScript(() => {
    const timeout = AbortSignal.timeout.bind(AbortSignal);
    AbortSignal.timeout = (ms) => timeout(8 * ms);
  });
  const counts = new Map<string, number>();
  const open = new Set();
  const polls = { all: 0, quiet: 0 };
  page.on("request", (request) => {
    const url = new URL(request.url());
    if (url.pathname === POLL) return;
    for (const name of IGNORED) url.searchParams.delete(name);
    const key = url.pathname + url.search;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    if (counts.get(key) === 1) open.add(request);
  });
  const onEnd = (request) => {
    if (open.delete(request)) polls.quiet = 0;
    if (!request.url().endsWith(POLL)) return;
    polls.all += 1;
    if (open.size === 0) polls.quiet += 1;
  };
  page.on("requestfinished", onEnd).on("requestfailed", onEnd);
  await page.goto(`${node.url}${path}`);
  await page.locator("main h1").waitFor();
  await until(`${path} has loaded everything`, () => polls.quiet >= 2 && open.size === 0);
  expect(await page.getByText(/failed to load/i).allTextContents()).toEqual([]);
  // Only a poll causes a reload, so rows cannot hide behind one URL either.
  expect([...counts].filter(([, count]) => count > PAGES_MAX * (polls.all + 1))).toEqual([]);
  return [...counts.keys()].filter((key) => !key.startsWith("/ui/"));
}

describe.if(requires(BROWSER))("the cost of a page", () => {
  let agents;
  beforeAll(async () => {
    agents = [await agentWith(20), await agentWith(2000)];
    // Two first tabs at once would each start a browser.
    await openTab();
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test.each(VIEWS)("%s sends no more requests for 2,000 rows than for 20", async (path) => {
    const [few, many] = await Promise.all(agents.map(async (agent) => requestsOf(agent, path)));
    expect(many.length, many.slice(0, 20).join("\n")).toBeLessThanOrEqual(few.length);
    // A list that shows at most 20 rows would not grow either.
    expect(few.length).toBeLessThan(20);
  });
});

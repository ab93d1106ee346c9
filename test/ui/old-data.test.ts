// The servers are processes here, so that they can also be frozen: then they are silent, and close no connection.
import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { call, startAgent as startInProcess, stopAgents } from "../api/agent.ts";
import { cleanUp, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { joinFlag, site, startServers } from "../e2e/site.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, openTab, sees } from "./browser.ts";
import { navigate, PATHS } from "./every-page.ts";

const HEALTHY = /servers healthy|failure tolerance [1-9]|is healthy|services? (?:are )?healthy/i;
const bannerOf = (page) => page.getByRole("complementary", { name: "Cluster status" });

async function startSite() {
  const one = site(3);
  const servers = await startServers(one);
  const joining = ["--client", joinFlag(...one.peer), "--join-token=secret"];
  const client = await startAgent([...joining, "--node-name=app-21", `--data-dir=${temporaryFolder()}`]);
  expect((await call(client.url, "PUT /register", { name: "shop", port: 80 })).status).toBe(200);
  expect((await call(client.url, "PUT /kv/config/shop/db", "good")).status).toBe(200);
  return { servers, client };
}

async function expectCurrent(page) {
  await navigate(page, "/ui/");
  await sees(page, /3 of 3 servers healthy/);
  for (const path of PATHS) {
    await navigate(page, path);
    await page.locator("main h1").waitFor();
    await bannerOf(page).waitFor({ state: "detached" });
    await until(`the title of ${path} has no mark`, async () => !(await page.title()).includes("As of"));
  }
}

/** Every page gives a time that is not after `lostAt`, and claims nothing about the cluster's health. */
async function expectMarked(page, lostAt) {
  for (const path of PATHS) {
    await navigate(page, path);
    const time = /The data shown is from (\d\d:\d\d:\d\d)/.exec(await bannerOf(page).innerText())?.[1];
    const lost = new Date(lostAt);
    const earlier = Array.from({ length: 600 }, (_, back) => new Date(lost - back * 1000).toISOString().slice(11, 19));
    const claim = HEALTHY.exec(await page.locator("body").innerText())?.[0];
    const title = /As of \d\d:\d\d/.test(await page.title());
    expect({ path, isDated: earlier.includes(time), title, claim }).toEqual({
      path,
      isDated: true,
      title: true,
      claim: undefined,
    });
  }
}

describe.if(requires(BROWSER))("old data in the browser", () => {
  afterEach(async () => {
    const complaints = await closeTabs();
    await Promise.all([cleanUp(), stopAgents()]);
    expect(complaints).toEqual([]);
  });
  afterAll(closeBrowser);

  test.each(["SIGKILL", "SIGSTOP"])(
    "after %s of the servers, every page is marked, at a server and at a client agent",
    async (signal) => {
      const { servers, client } = await startSite();
      const [atServer, atClient] = [await openTab(), await openTab({ width: 390, isDark: true })];
      await Promise.all([atServer.goto(`${servers[2].url}/ui/`), atClient.goto(`${client.url}/ui/`)]);
      await Promise.all([atServer, atClient].map(expectCurrent));
      const shoot = async (page, name) => {
        const directory = process.env["SCREENSHOTS"];
        if (directory !== undefined) await page.screenshot({ path: `${directory}/${signal}-${name}.png` });
      };

      for (const server of servers.slice(0, 2)) server.child.kill(signal);
      // The last server may still read what the leader has sent.
      await until(
        "the last server has no leader",
        async () => (await call(servers[2].url, "GET /cluster/leader")).status,
        { equals: 404 },
      );
      const lostAt = Date.now();
      await navigate(atServer, "/ui/history");
      await sees(atServer, "The cluster has no leader, and rejects writes");
      for (const id of ["node-0", "node-1"]) await sees(atServer, new RegExp(`Server .*${id}.* is unreachable`));
      await shoot(atServer, "history");
      await Promise.all([atServer, atClient].map(async (page) => expectMarked(page, lostAt)));
      await navigate(atServer, "/ui/");
      await shoot(atServer, "no-quorum");

      servers[2].child.kill(signal);
      await Promise.all([sees(atServer, "The agent is not responding"), sees(atClient, "No server can be reached")]);
      await Promise.all([atServer, atClient].map(async (page) => expectMarked(page, lostAt)));
      await navigate(atClient, "/ui/");
      await sees(atClient, /^Last update/);
      await shoot(atClient, "client");
      expect(await atClient.locator(".axis .end").textContent()).toMatch(/^\d\d:\d\d$/);

      // A new tab has no time to give.
      const late = await openTab({ width: 390, isDark: true });
      await late.goto(`${client.url}/ui/services`);
      await sees(late, "The data shown may be outdated");
      expect(await late.title()).toContain("Outdated");
      await shoot(late, "late");
      if (signal === "SIGKILL") return;

      for (const server of servers) server.child.kill("SIGCONT");
      await Promise.all([atServer, atClient].map(expectCurrent));
    },
  );

  test("data is not marked while the leader has only just been missed, as in an ordinary election", async () => {
    const node = await startInProcess();
    const page = await openTab();
    let ageMs = 300;
    await page.route("**/cluster/attention", async (route) => {
      const { body } = await node.call("GET /cluster/attention");
      const json = { ...body, partial: true, cluster: `age-${ageMs}` };
      await route.fulfill({ json, headers: { "X-Konsul-Last-Contact": String(ageMs) } });
    });
    await page.goto(`${node.url}/ui/kv`);
    await until("the title names the cluster", async () => (await page.title()).includes("age-300"));
    expect(await bannerOf(page).count()).toBe(0);
    expect(await page.title()).not.toContain("As of");
    ageMs = 10_000;
    await sees(page, /The data shown is from/);
  });

  test("a list that fails to reload is marked, although the status is current", async () => {
    const node = await startInProcess();
    await node.call("PUT /kv/a", "before");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, "before");
    await page.route("**/kv/?*", async (route) => route.fulfill({ status: 503, json: { error: "overloaded" } }));
    await node.call("PUT /kv/a", "after");
    await sees(page, /The data shown is from \d\d:\d\d/);
    await navigate(page, "/ui/services");
    await bannerOf(page).waitFor({ state: "detached" });
    await navigate(page, "/ui/kv");
    await bannerOf(page).waitFor();
    await page.unrouteAll();
    await sees(page, "after");
    await bannerOf(page).waitFor({ state: "detached" });
  });
});

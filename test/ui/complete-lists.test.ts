import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";

const numbers = (from, to) => Array.from({ length: to - from }, (_, at) => from + at);

async function open(node, path, look = {}) {
  const page = await openTab(look);
  await page.goto(`${node.url}/ui/${path}`);
  return page;
}

/** A time after all earlier writes, and before all later ones. */
async function pointInTime() {
  await Bun.sleep(1100);
  const time = new Date().toISOString();
  await Bun.sleep(1100);
  return time;
}

describe.if(requires(BROWSER))("complete lists in the browser", () => {
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    await stopAgents();
  });
  afterAll(closeBrowser);

  test("the list of all changes has no hole after older ones were loaded, however many new ones arrive", async () => {
    const node = await startAgent();
    const write = async (from, to) => {
      for (const at of numbers(from, to)) await node.call(`PUT /kv/k${at}`, "1");
    };
    await write(0, 450);
    const page = await open(node, "history?every=1&status=keys");
    const expectRows = async (from, to) =>
      until(`the rows are k${from} to k${to - 1}`, async () => page.locator("tbody a").allTextContents(), {
        equals: numbers(from, to)
          .map((at) => `k${at}`)
          .toReversed(),
      });
    await page.getByRole("button", { name: "Load older changes" }).dblclick();
    await sees(page, /^k50$/);
    const oldest = Number((await page.locator("tbody a").last().textContent()).slice(1));
    for (const end of [480, 630, 780]) {
      await write(end === 480 ? 450 : end - 150, end);
      await expectRows(oldest, end);
    }
    // More than a page arrives between two reloads.
    const written = Promise.withResolvers<void>();
    await page.route("**/changes?*", async (route) => written.promise.then(async () => route.continue()));
    await write(780, 1000);
    written.resolve();
    await expectRows(800, 1000);
  });

  test("the tree beside a key says how many of its neighbours it omits", async () => {
    const node = await startAgent();
    await Promise.all(["sub/a", ...numbers(0, 203)].map(async (name) => node.call(`PUT /kv/flat/${name}`, "1")));
    await sees(await open(node, "key?name=flat/0"), /^3 more…$/);
  });

  test("a search finds a full name, and a key that is written while it finds nothing", async () => {
    const node = await startAgent();
    for (const name of ["item-1", "item-2"]) await node.call(`PUT /kv/flat/${name}`, "1");
    const page = await open(node, "kv?prefix=flat/&q=flat/item-2");
    await sees(page, "1 by name");
    for (const name of ["new-1", "new-2"]) {
      await page.getByRole("searchbox").fill(name);
      await sees(page, `No name or value contains “${name}”`);
      await node.call(`PUT /kv/flat/${name}`, "1");
      await page.getByText("1 by name").waitFor({ timeout: 45_000 });
    }
    await page.getByRole("searchbox").fill("flat");
    await sees(page, "apart from the prefix itself");
  });

  test("a comparison retries, follows writes, and says that its filter is a prefix", async () => {
    const node = await startAgent();
    const page = await openTab();
    await page.route("**/changes?*brief*", async (route) => route.abort());
    await page.goto(`${node.url}/ui/history?q=config/`);
    await sees(page, "Failed to load");
    await page.unrouteAll();
    await sees(page, "No differences in keys that begin with “config/”");
    for (const [key, text] of [
      ["port", "1 key differs"],
      ["host", "2 keys differ"],
    ]) {
      await node.call(`PUT /kv/config/${key}`, "1");
      await page.getByText(text).waitFor({ timeout: 45_000 });
    }
    const topOf = async (locator) => (await locator.boundingBox()).y;
    expect(await topOf(page.getByRole("button", { name: /all 2/ }))).toBeLessThan(await topOf(page.locator("table")));
    await page.getByRole("searchbox").fill("port");
    await page.getByRole("button", { name: "Search all changes for this text" }).click();
    await page.getByRole("link", { name: "config/port" }).waitFor();
  });

  test("a comparison has diffs and authors at every width, and offers to revert only what the token may write", async () => {
    const node = await startAgent({ "acl.enabled": true });
    const root = { "x-konsul-token": (await node.call("POST /acl/bootstrap")).body.secret };
    const rules = [
      { resource: "kv", prefix: "", capabilities: ["read", "list"] },
      { resource: "kv", prefix: "own/", capabilities: ["read", "list", "write"] },
    ];
    await node.call("PUT /acl/policies/team", { rules }, root);
    const { secret } = (await node.call("POST /acl/tokens", { policies: ["team"], description: "deployer" }, root))
      .body;
    await node.call("PUT /kv/own/app.yaml", "a: 1\nb: 2\nc: 3\nd: 4", root);
    const since = await pointInTime();
    await node.call("PUT /kv/own/app.yaml", "a: 1\nb: 20\nc: 3\nd: 40", { "x-konsul-token": secret });
    await node.call("PUT /kv/other/login", "user: a\npassword: hunter2", root);
    for (const width of [390, 800, 1280]) {
      const page = await openTab({ width, isDark: true });
      await page.addInitScript((token) => sessionStorage.setItem("konsul-token", token), secret);
      await page.goto(`${node.url}/ui/history?since=${since}`);
      await sees(page, /deployer/);
      await page.getByRole("button", { name: "Diff of own/app.yaml" }).click();
      await sees(page, "d: 40");
      await page.getByRole("button", { name: "Diff of other/login" }).click();
      await page.locator(".attached").getByText("Show secret").waitFor();
      expect(await page.locator("main").innerText()).not.toContain("hunter2");
      const reverts = await page.getByRole("button", { name: /^(?:Revert|Delete) o/ }).all();
      expect(await Promise.all(reverts.map(async (one) => one.getAttribute("aria-label")))).toEqual([
        "Revert own/app.yaml",
      ]);
      expect(await faultsOf(page)).toEqual([]);
      const directory = process.env["SCREENSHOTS"];
      if (directory !== undefined) await page.screenshot({ path: `${directory}/diff-${width}.png`, fullPage: true });
    }
  });

  test("the search opens one instance, and services are found by address and status", async () => {
    const node = await startAgent();
    for (const host of [1, 10, 11, 12, 13, 14])
      await node.call("PUT /register", { name: "web", id: `10.0.0.${host}`, address: `10.0.0.${host}`, port: 80 });
    await node.call("PUT /v1/agent/service/register", { Name: "mail", Address: "10.0.7.7", Check: { TTL: "1h" } });
    const page = await open(node, "services");
    const names = async () =>
      (await page.locator("main a[href*='service?']").allTextContents()).map((text) => text.split(" ")[0]);
    for (const [filter, name] of [
      ["10.0.0.12", "web"],
      ["status:critical", "mail"],
      ["w 10.0", "web"],
    ]) {
      await page.getByRole("searchbox").fill(filter);
      await until(`${filter} finds ${name}`, names, { equals: [name] });
    }
    await page.getByRole("searchbox").fill("10.9");
    await sees(page, "No service matches 10.9");
    await page.getByRole("button", { name: /^Search/ }).click();
    await page.getByRole("combobox").fill("10.0.0.1");
    await sees(page, "Instances: 5 of 6");
    await page.getByRole("option", { name: /^10.0.0.1, / }).click();
    await sees(page, "Instances: 1 of 6");
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";

async function search(page, text: string) {
  await page.keyboard.press("Control+k");
  await page.getByRole("combobox", { name: "Search" }).fill(text);
  await page.keyboard.press("Enter");
}

describe.if(requires(BROWSER))("finding things in the browser", () => {
  let node: TestAgent;
  const register = async (Service: string, ID: string, more = {}) =>
    node.call("PUT /v1/catalog/register", {
      Node: "host-1",
      Address: "10.0.0.1",
      Service: { Service, ID, Port: 8080, ...more },
    });
  beforeAll(async () => {
    node = await startAgent();
    await register("web", "web-old", { Tags: ["v=1"] });
    await register("web", "web-new", { Tags: ["v=2"], Address: "10.9.9.9" });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("an Enter that precedes the palette's script or its results opens the found instance", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/services`);
    await sees(page, "web");
    for (const [pattern, id] of [
      ["**/ui/*.js", "web-new"],
      ["**/find?*", "web-old"],
    ] as const) {
      const isEntered = Promise.withResolvers<void>();
      await page.route(pattern, async (route) => isEntered.promise.then(async () => route.continue()));
      const isAsked = page.waitForRequest("**/find?*");
      await page.keyboard.press("Control+k");
      await page.keyboard.type(id);
      if (id === "web-old") await isAsked;
      await page.keyboard.press("Enter");
      isEntered.resolve();
      await page.waitForURL(`**/ui/service?name=web&q=id%3A${id}`);
      await sees(page, "Instances: 1 of 2");
    }
  });

  test("a search for a key that was just saved opens it, and changes nothing", async () => {
    await node.call("PUT /kv/cfg/db", "old");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=cfg/db`);
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    await page.locator("textarea").fill("new");
    await page.keyboard.press("Control+s");
    await sees(page, "Saved");
    await page.getByRole("link", { name: "Services", exact: true }).click();
    const writes: string[] = [];
    page.on("request", (request) => {
      if (request.method() !== "GET") writes.push(request.url());
    });
    await search(page, "cfg/db");
    await page.waitForURL("**/ui/key?name=cfg/db");
    expect([writes, (await node.call("GET /kv/cfg/db")).body.value]).toEqual([[], "new"]);
  });

  test("the exact name is the first hit, and a space around a text does not count", async () => {
    const keys = ["web/port", "we", ...Array.from({ length: 600 }, (_, at) => `env-${at}/web/port`)];
    for (let at = 0; at < keys.length; at += 100) {
      const operations = keys.slice(at, at + 100).map((key) => ({ op: "set", key, value: "80" }));
      await node.call("POST /kv/txn", { operations });
    }
    await register("a-web", "a-1");
    await node.call("PUT /register", { name: "mail", id: "mail-1", address: "10.7.0.1", port: 25 });
    const page = await openTab();
    await page.goto(`${node.url}/ui/sessions`);
    await sees(page, "No sessions");
    for (const [text, target] of [
      ["web/port ", "key?name=web/port"],
      ["web", "service?name=web"],
      ["we", "key?name=we"],
      ["10.7.0.1", "machine?name=10.7.0.1"],
    ]) {
      await search(page, text);
      await page.waitForURL(`**/ui/${target}`);
    }
    await page.goto(`${node.url}/ui/kv?q=env-17/web/port%20`);
    await page.locator("main a[href$='name=env-17/web/port']").waitFor();
  });

  test("a tag may contain an equals sign, and the name of a service a slash", async () => {
    await register("team/api", "team/api-1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=web&q=tag:v=2`);
    await sees(page, "Instances: 1 of 2");
    await sees(page, "web-new");
    await page.goto(`${node.url}/ui/service?name=team/api`);
    await page.getByRole("button", { name: "Maintenance of team/api-1" }).click();
    await page.getByRole("button", { name: "Start maintenance" }).click();
    await sees(page, "1 in maintenance");
  });

  test("a date is typed digit by digit", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/history?since=2026-11-20T10:30:00Z`);
    const from = page.locator("input[type=datetime-local][aria-label=From]");
    await from.focus();
    await page.keyboard.type("01042025", { delay: 50 });
    await page.waitForURL(/since=2025-01-04T10/);
    expect(await from.inputValue()).toStartWith("2025-01-04T10:30");
  });

  test("a long table of instances fits a phone with whole addresses, and a laptop with its timelines", async () => {
    for (let at = 0; at < 260; at += 1)
      await register("fleet", `fleet-with-a-rather-long-instance-id-${at}`, {
        Address: `10.200.${at >> 8}.${at % 256}`,
      });
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=fleet`);
    expect((await page.locator("thead th").nth(3).boundingBox())?.width).toBeGreaterThan(150);
    await page.setViewportSize({ width: 390, height: 800 });
    await page.locator("tr[aria-rowindex='101']").scrollIntoViewIfNeeded();
    const row = page.locator("tr.one-line").first();
    const [line, address] = [
      await row.locator(".narrow-detail").boundingBox(),
      await row.locator(".narrow-detail .code").boundingBox(),
    ];
    expect(address?.y).toBe(Number(line?.y));
    expect(address?.height).toBeLessThanOrEqual(Number(line?.height));
    expect(await faultsOf(page)).toEqual([]);
  });
});

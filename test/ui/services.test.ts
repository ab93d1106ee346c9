import { afterAll, afterEach, beforeEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("services in the browser", () => {
  let node: TestAgent;
  beforeEach(async () => {
    node = await startAgent();
    for (const [name, tags, zone] of [
      ["web", ["http", "v2"], "a"],
      ["web-admin", ["http"], "b"],
      ["mail", ["smtp"], "a"],
    ] as const) {
      await node.call("PUT /register", { name, address: "127.10.0.1", port: 80, tags, meta: { zone } });
    }
    await node.call("PUT /health/check/service:mail", { status: "critical", output: "no disk\nline 2" });
  });
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    await stopAgents();
  });
  afterAll(closeBrowser);

  test("each instance shows its own tags", async () => {
    await node.call("PUT /register", { name: "web", id: "web-2", address: "127.10.0.2", port: 80, tags: ["canary"] });
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=web`);
    const tagsAt = async (address) =>
      (await page.locator("tr", { hasText: address }).getByTitle("Tags").textContent())?.trim();
    expect([await tagsAt("127.10.0.1"), await tagsAt("127.10.0.2")]).toEqual(["http, v2", "canary"]);
  });

  test("a filter by name, tag, metadata and status is part of the address", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/services`);
    await sees(page, "All 3");
    const filter = page.getByRole("searchbox");
    const names = page.locator("main [data-row]");
    for (const [words, count] of [
      ["web", 2],
      ["tag:v2", 1],
      ["zone=a", 2],
      ["zone=a tag:http", 1],
    ] as const) {
      await filter.fill(words);
      await sees(page, `All ${count}`);
      expect(await names.count()).toBe(count);
    }
    await filter.fill("");
    await page.getByRole("button", { name: "Down 1" }).click();
    await sees(page, "no disk");
    expect(page.url()).toEndWith("?status=down");
    const other = await openTab();
    await other.goto(page.url());
    await sees(other, "no disk");
    expect(await other.locator("main [data-row]").allTextContents()).toEqual(["mail"]);
  });

  test("the keyboard leads to a service, and back to the place where one was", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/`);
    await sees(page, "mail is down: its instance is critical");
    await page.keyboard.press("g");
    await page.keyboard.press("s");
    await sees(page, "All 3");
    await page.keyboard.press("j");
    await page.keyboard.press("Enter");
    await sees(page, "line 2");
    await page.keyboard.press("u");
    await sees(page, "All 3");
    await page.keyboard.press("/");
    await page.keyboard.type("web");
    await sees(page, "All 2");
  });

  test("a service without any passing instance comes before one that has some", async () => {
    for (const [name, id] of [
      ["order-a", "1"],
      ["order-a", "2"],
      ["order-b", "3"],
    ])
      await node.call("PUT /register", { name, id, address: "127.10.0.4", port: 80 });
    for (const id of ["order-a:2", "order-b:3"])
      await node.call(`PUT /health/check/service:${id}`, { status: "critical", output: "no disk" });
    const page = await openTab();
    await page.goto(`${node.url}/ui/services?q=order`);
    await sees(page, "Degraded 1");
    expect(await page.locator("main [data-row]").allTextContents()).toEqual(["order-b", "order-a"]);
  });

  test("a dialog takes the focus at once, and returns it to its button", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=web`);
    const button = page.getByRole("button", { name: "Maintenance of web" });
    await button.focus();
    // The page is drawn within the task of the click. A key that is pressed next comes later.
    const focused = await button.evaluate(async (element: HTMLElement) => {
      element.click();
      for (let turn = 0; turn < 9; turn += 1) await Promise.resolve();
      return document.activeElement?.getAttribute("aria-label");
    });
    expect(focused).toBe("Reason");
    await sees(page, "web will have no usable instance.");
    await page.keyboard.press("Escape");
    await button.waitFor();
    expect(await button.evaluate((element) => element === document.activeElement)).toBe(true);
  });

  test("an instance's maintenance starts with a reason, and ends", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=web`);
    await page.getByRole("button", { name: "Maintenance of web" }).click();
    await page.getByLabel("Reason").fill("new disk");
    await page.keyboard.press("Enter");
    await sees(page, "Unavailable: no usable instance");
    await sees(page, "new disk");
    await page.getByRole("button", { name: "End maintenance of web" }).click();
    await page.getByRole("button", { name: "End maintenance", exact: true }).click();
    await sees(page, "Healthy. 1 instance: 1 passing.");
  });

  test("the maintenance of a whole service starts and ends", async () => {
    for (const id of ["search-1", "search-2"])
      await node.call("PUT /register", { name: "search", id, address: "127.10.0.3", port: 80 });
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=search`);
    await page.getByRole("button", { name: "Start maintenance…" }).click();
    await page.keyboard.press("Enter");
    await sees(page, "2 instances: 2 in maintenance");
    await page.getByRole("button", { name: "End maintenance…" }).click();
    await page.getByRole("button", { name: "End maintenance", exact: true }).click();
    await sees(page, "2 instances: 2 passing");
  });

  test("a service that fails and one that registers show without reloading", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/services?q=late`);
    await sees(page, "No service matches late");
    await node.call("PUT /register", { name: "latecomer", address: "127.10.0.2", port: 80 });
    await sees(page, "latecomer");
    await node.call("PUT /health/check/service:latecomer", { status: "warning", output: "queue is full" });
    await sees(page, "queue is full");
  });

  test("Ctrl K and a name lead to a service, also when Enter comes before the results", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/`);
    await sees(page, "no disk");
    await page.keyboard.press("Control+k");
    const field = page.getByRole("combobox", { name: "Search" });
    await field.waitFor();
    await sees(page, "New key…");
    await page.keyboard.type("mail");
    await page.keyboard.press("Enter");
    await page.waitForURL("**/ui/service?name=mail");
    await sees(page, "no disk");
    await page.keyboard.press("Control+k");
    for (const [word, action] of [
      ["rollback", "Revert keys"],
      ["drain", "Show machines"],
      ["acl", "New token"],
      ["snapshot", "backup"],
      ["nodes", "Show machines"],
      ["help", "Keyboard shortcuts"],
    ]) {
      await field.fill(word);
      await page.getByRole("option", { name: "New key…" }).waitFor({ state: "detached" });
      await page.getByRole("option", { name: action }).waitFor();
    }
    await page.keyboard.press("Escape");
    await field.waitFor({ state: "detached" });
  });
});

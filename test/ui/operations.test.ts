import { afterAll, afterEach, beforeEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("an operator in the browser", () => {
  let node: TestAgent;
  beforeEach(async () => {
    node = await startAgent();
  });
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    await stopAgents();
  });
  afterAll(closeBrowser);

  test("changes appear as they happen, and a filter finds the older ones", async () => {
    for (const [key, value] of [
      ["a/old", "1"],
      ["b/new", "2"],
    ])
      await node.call(`PUT /kv/${key}`, value);
    const page = await openTab();
    await page.goto(`${node.url}/ui/history?every=1`);
    await sees(page, "b/new");
    await page.getByRole("searchbox").fill("OLD");
    await page.getByText("b/new").waitFor({ state: "detached" });
    await sees(page, "a/old");
    expect(await page.locator("tbody [data-row]").allTextContents()).toEqual(["a/old"]);
    await node.call("DELETE /kv/a/old");
    await page.getByRole("cell", { name: "delete", exact: true }).waitFor();
    await page.getByRole("searchbox").fill("");
    await sees(page, "b/new");
  });
});

import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, untilRegistered } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("past outages in the browser", () => {
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("an outage that is over stands in History, red on its line, and among what happened since the last visit", async () => {
    const node = await startAgent();
    await untilRegistered(node);
    const report = async (service, status, output) =>
      node.call(`PUT /health/check/service:${service}:${service}`, { status, output });
    for (const name of ["web", "mail", "pay"])
      await node.call("PUT /register", { name, address: "10.0.0.1", port: 80 });
    for (const name of ["web", "mail", "pay"]) await report(name, "critical", "10.0.4.155:5432: connection refused");
    for (const name of ["web", "mail", "pay"]) await report(name, "passing", "");
    const page = await openTab();
    await page.addInitScript(() => localStorage.setItem("konsul-visits", `1 ${Date.now() - 3_600_000}`));
    await page.goto(`${node.url}/ui/`);
    await sees(page, /^Since you last looked/);
    const outage = page.getByRole("listitem").filter({ hasText: "connection refused" });
    await outage.waitFor();
    // One row for one cause.
    expect([await outage.count(), await outage.locator("b").textContent()]).toEqual([
      1,
      expect.stringMatching(/^\w+, \w+ and \w+ were down$/),
    ]);
    await page.goto(`${node.url}/ui/history`);
    await page.getByRole("button", { name: "Last hour" }).click();
    await outage.waitFor();
    // It is one, or this fails.
    await page.locator(".range-chart .down").waitFor({ state: "attached" });
  });
});

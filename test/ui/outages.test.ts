import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("past outages in the browser", () => {
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("a past outage is in History with the changes around it, in its chart, and on the overview since the last visit", async () => {
    const node = await startAgent();
    const report = async (service, status, output) =>
      node.call(`PUT /health/check/service:${service}:${service}`, { status, output });
    for (const name of ["web", "mail", "pay"])
      await node.call("PUT /register", { name, address: "10.0.0.1", port: 80 });
    for (const timeout of ["5s", "50ms"])
      await node.call("PUT /kv/config/web/app.yaml", `port: 80\ntimeout: ${timeout}`);
    for (const name of ["web", "mail", "pay"]) await report(name, "critical", "10.0.4.155:5432: connection refused");
    await node.call("PUT /kv/config/web/app.yaml", "port: 80\ntimeout: 5s");
    for (const name of ["web", "mail", "pay"]) await report(name, "passing", "");
    const page = await openTab();
    await page.addInitScript(() => localStorage.setItem("konsul-visits", `1 ${Date.now() - 3_600_000}`));
    await page.goto(`${node.url}/ui/`);
    await sees(page, /^Since your last visit/);
    const outage = page.getByRole("listitem").filter({ hasText: "connection refused" });
    await outage.waitFor();
    // One row for one cause.
    expect([await outage.count(), await outage.locator(".names").textContent()]).toEqual([
      1,
      "3 services down: mail, pay, web",
    ]);
    await page.goto(`${node.url}/ui/history`);
    await page.getByRole("button", { name: "Last hour" }).click();
    await outage.waitFor();
    const diffs = async () => outage.locator(".hunks > div").allTextContents();
    const timeouts = ["−timeout: 5s", "+timeout: 50ms", "−timeout: 50ms", "+timeout: 5s"];
    // The changes are loaded after the outage.
    const untilDiffsAreShown = async () =>
      until("the diffs are shown", diffs, { is: (shown) => timeouts.every((line) => shown.includes(line)) });
    await untilDiffsAreShown();
    expect(await outage.locator(".now mark").allTextContents()).toContain("50ms");
    // Fails unless there is exactly one.
    await page.locator(".range-chart .down").waitFor({ state: "attached" });
    await page.goto(`${node.url}/ui/service?name=web`);
    // The page's status changes name the same cause.
    await outage.filter({ hasText: "Checks failed" }).waitFor();
    await untilDiffsAreShown();
  });
});

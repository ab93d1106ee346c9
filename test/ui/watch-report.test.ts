import { writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder, untilBody } from "../api/agent.ts";
import { startCommand } from "../cli/command.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, openTab, sees } from "./browser.ts";

afterAll(async () => {
  await closeBrowser();
  await stopAgents();
});

test.if(requires(BROWSER))("the overview names a host that lacks its configuration, and offers the undo", async () => {
  const agent = await startAgent();
  for (const name of ["shop", "shop-web"]) await agent.call("PUT /register", { name, port: 80 });
  await agent.call("PUT /kv/shop/prod/limit", "100");
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "in"), '{{ key "shop/prod/limit" | parseInt }}');
  await using _ = startCommand(["watch", "--report-as", "shop-prod", "--template", "in:out"], { url: agent.url, cwd });
  const untilStatus = async (status: string) =>
    untilBody(agent, "GET /services/shop-prod", ({ instances }) => instances?.[0].status === status);
  await untilStatus("passing");
  await agent.call("PUT /kv/shop/prod/limit", "1o0");
  await untilStatus("critical");
  const page = await openTab();
  await page.goto(`${agent.url}/ui/`);
  await sees(page, `${hostname()}: out: a value is malformed (in, line 1)`);
  await page
    .getByRole("button", { name: /^Revert/ })
    .first()
    .click();
  await sees(page, "Revert shop/prod/limit to 100?");
  await page.getByRole("button", { name: "Revert", exact: true }).click();
  await untilStatus("passing");
  expect(await closeTabs()).toEqual([]);
});

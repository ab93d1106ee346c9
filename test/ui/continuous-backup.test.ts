import { afterAll, expect, test } from "bun:test";
import { renameSync } from "node:fs";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

afterAll(async () => {
  await closeBrowser();
  await stopAgents();
});

test.if(requires(BROWSER))("a failing backup is the headline, and a token that may not see it is told so", async () => {
  const [root, store] = [{ "x-konsul-token": "root" }, temporaryFolder()];
  const { call, url } = await startAgent({
    "acl.enabled": true,
    "acl.initial_management_token": "root",
    "backup.url": `file://${store}`,
    "backup.encrypt": false,
    "backup.interval": "100ms",
  });
  await call("PUT /acl/policies/services", { rules: [{ resource: "service", capabilities: ["read"] }] }, root);
  const { secret } = (await call("POST /acl/tokens", { policies: ["services"] }, root)).body;
  const open = async (token, path) => {
    const page = await openTab();
    await page.addInitScript((own) => sessionStorage.setItem("konsul-token", own), token);
    await page.goto(`${url}/ui/${path}`);
    return page;
  };
  const [overview, backups] = [await open("root", ""), await open("root", "backups")];
  for (const page of [overview, backups]) await sees(page, /Backed up to index \d+, \d+ s ago/);

  renameSync(store, `${store}-away`);
  await call("PUT /kv/a", "1", root);
  await overview.getByRole("heading", { name: "Continuous backup is failing" }).waitFor();
  for (const page of [overview, backups]) await sees(page, "New writes are not being backed up");
  const restricted = await open(secret, "");
  await sees(restricted, "their backups needs cluster:read");
  expect(await restricted.locator("body").innerText()).not.toMatch(/Backed up|failing|is healthy|file:/);
  await sees(await open(secret, "backups"), "may not view backups");

  renameSync(`${store}-away`, store);
  await overview.getByRole("heading", { name: "is healthy" }).waitFor();
  expect(await closeTabs()).toEqual([]);
});

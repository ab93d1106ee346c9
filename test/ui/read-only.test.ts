import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

afterAll(async () => {
  await closeBrowser();
  await stopAgents();
});

test.if(requires(BROWSER))("the policy that the login page names shows every page but that of the ACLs", async () => {
  const root = { "x-konsul-token": "root" };
  const { call, url } = await startAgent({
    "acl.enabled": true,
    "acl.initial_management_token": "root",
    "acl.initial_policies": true,
    "raft.node_id": "first-server",
  });
  await call("PUT /kv/c/colour", "purple", root);
  await call("PUT /register", { name: "shop", address: "127.10.0.1", port: 80 }, root);
  await call("POST /sessions", { name: "deploy", ttl: "1h" }, root);
  const page = await openTab();
  await page.goto(`${url}/ui/`);
  const policy = /--policy (\S+)/.exec((await page.getByText("--policy").textContent()) ?? "")?.[1];
  await page.getByLabel("Token").fill((await call("POST /acl/tokens", { policies: [policy] }, root)).body.secret);
  await page.keyboard.press("Enter");
  await sees(page, "Servers");
  const denied: string[] = [];
  page.on("response", (response) => void (response.status() === 403 && denied.push(response.url())));
  for (const [path, text] of [
    ["", "first-server"],
    ["services", "shop"],
    ["service?name=shop", "127.10.0.1"],
    ["kv?prefix=c/", "colour"],
    ["key?name=c/colour", "purple"],
    ["history", "c/colour"],
    ["machines", "client agent"],
    ["sessions", "deploy"],
    ["backups", "has read-only access"],
  ]) {
    await page.goto(`${url}/ui/${path}`);
    await sees(page, text);
  }
  expect([denied, await closeTabs()]).toEqual([[], []]);
});

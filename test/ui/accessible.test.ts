import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, BROWSER, faultsOf, openTab, sees } from "./browser.ts";

/** Each page, with a text that is there once it has its data. */
const PAGES = [
  ["", "Needs attention"],
  ["services", "no disk"],
  ["service?name=web", "no disk"],
  ["kv", "2 keys in total"],
  ["kv?q=port", "1 by name"],
  ["key?name=config/web.yaml", "YAML"],
  ["new-key", "Not saved yet"],
  ["history?since=2026-01-01T00:00:00Z", "keys differ"],
  ["history?every=1", "config/web.yaml"],
  ["machines", "No client agents yet"],
  ["machine?name=127.10.0.1", "no disk"],
  ["key?name=gone", "This was its last value"],
  ["replace?id=nobody", "Server nobody not found"],
  ["sessions", "deploy"],
  ["access", "your token"],
  ["access?view=policies", "reader"],
  ["backups", "Download backup"],
] as const;

describe.if(requires(BROWSER))("accessibility", () => {
  let node: TestAgent;
  let secret = "";
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true });
    secret = (await node.call("POST /acl/bootstrap")).body.secret;
    const admin = { "x-konsul-token": secret };
    await node.call("PUT /register", { name: "web", id: "web-1", address: "127.10.0.1", port: 80 }, admin);
    await node.call("PUT /register", { name: "mail", address: "127.10.0.1", port: 25 }, admin);
    await node.call("PUT /health/check/service:web:web-1", { status: "critical", output: "no disk" }, admin);
    await node.call("PUT /kv/config/web.yaml", { value: "a: 1\nb: text\n" }, admin);
    await node.call("PUT /kv/port", { value: "80" }, admin);
    await node.call("PUT /kv/gone", { value: "1" }, admin);
    await node.call("DELETE /kv/gone", undefined, admin);
    await node.call("POST /sessions", { name: "deploy", ttl: "1h" }, admin);
    const rules = [{ resource: "kv", prefix: "", capabilities: ["read"] }];
    await node.call("PUT /acl/policies/reader", { rules }, admin);
  });
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  for (const look of [
    { width: 1440, isDark: false },
    { width: 320, isDark: true },
  ]) {
    test(`axe finds nothing, and all fits, at ${look.width} pixels, ${look.isDark ? "dark" : "light"}`, async () => {
      const page = await openTab(look);
      await page.goto(`${node.url}/ui/`);
      await sees(page, "Log in to");
      const found = [["login", await faultsOf(page)]];
      await page.getByLabel("Token").fill(secret);
      await page.keyboard.press("Enter");
      for (const [path, text] of PAGES) {
        await page.goto(`${node.url}/ui/${path}`);
        await sees(page, text);
        found.push([path, await faultsOf(page)]);
      }
      expect(found.filter(([, all]) => all.length > 0)).toEqual([]);
    });
  }
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("ACLs in the browser", () => {
  let node: TestAgent;
  let root = "";
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true });
    root = (await node.call("POST /acl/bootstrap")).body.secret;
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("the UI asks for a token, keeps it in its tab, and then opens the requested page", async () => {
    await node.call("PUT /kv/a", "1", { "x-konsul-token": root });
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=a`);
    await page.getByLabel("Token").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").waitFor();
    await page.getByLabel("Token").fill(root);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Edit" }).waitFor();
    await page.reload();
    await page.getByRole("button", { name: "Edit" }).waitFor();
    await page.getByRole("link", { name: "Access" }).click();
    await sees(page, "your token");
    const other = await page.context().newPage();
    await other.goto(`${node.url}/ui/`);
    // Open tabs of one browser hand it on.
    await sees(other, "Servers");
  });

  test("a new token shows its secret once, and works", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/access`);
    await page.getByLabel("Token").fill(root);
    await page.keyboard.press("Enter");
    const open = page.getByRole("button", { name: "Token from roles or policies…" });
    await open.click();
    await page.getByRole("button", { name: "Cancel" }).click();
    await open.click();
    await page.getByLabel("Name", { exact: true }).fill("night shift");
    await page.getByLabel("Policy", { exact: true }).selectOption("global-management");
    await page.getByRole("button", { name: "Create", exact: true }).click();
    const secret = (await page.locator(".dialog code").textContent()) ?? "";
    const own = await node.call("GET /acl/tokens/self", undefined, { "x-konsul-token": secret });
    expect(own.body).toMatchObject({ description: "night shift" });
    await page.getByRole("button", { name: "Close" }).click();
    await page.getByRole("button", { name: "Delete token night shift" }).waitFor();
  });

  test("a token that may only read sees no button that changes anything, and learns why", async () => {
    const admin = { "x-konsul-token": root };
    await node.call("PUT /kv/c/d", "1", admin);
    await node.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 }, admin);
    await node.call("POST /sessions", { name: "deploy", ttl: "1h" }, admin);
    const rules = ["kv", "service", "health", "session", "cluster"].map((resource) => ({
      resource,
      prefix: "",
      capabilities: resource === "kv" ? ["read", "list"] : ["read"],
    }));
    expect((await node.call("PUT /acl/policies/dashboard", { rules }, admin)).status).toBe(200);
    const { body } = await node.call("POST /acl/tokens", { description: "dashboard", policies: ["dashboard"] }, admin);
    const page = await openTab();
    await page.goto(`${node.url}/ui/`);
    await page.getByLabel("Token").fill(body.secret);
    await page.keyboard.press("Enter");
    for (const path of ["key?name=c/d", "kv?prefix=c/", "service?name=web", "sessions", "backups"]) {
      await page.goto(`${node.url}/ui/${path}`);
      await sees(page, "has read-only access");
      const changing = /Edit|Delete|New key|Import|Maintenance|Destroy…|Restore|Download backup/;
      expect([path, await page.getByRole("button", { name: changing }).count()]).toEqual([path, 0]);
      expect([path, await page.getByRole("link", { name: "New key" }).count()]).toEqual([path, 0]);
    }
    await page.goto(`${node.url}/ui/key?name=c/d`);
    await page.getByRole("link", { name: "Why?" }).click();
    await sees(page, "write: denied");
  });

  test("a policy is created and edited, an invalid rule is named, and its tokens follow it", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/access`);
    await page.getByLabel("Token").fill(root);
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "Policies" }).click();
    await page.getByRole("button", { name: "New policy…" }).click();
    await page.getByLabel("Name", { exact: true }).fill("night");
    const rules = page.getByLabel("Rules");
    await rules.fill('{"resource": "kv", "prefix": "night/", "capabilities": ["fly"]}');
    const save = page.getByRole("button", { name: "Save policy" });
    await save.click();
    await page.getByRole("alert").waitFor();
    await rules.fill('{"resource": "kv", "exact": "", "capabilities": ["read"]}');
    await save.click();
    await page.getByRole("button", { name: "Edit policy night" }).click();
    // Without the empty name the rule would cover every key.
    expect(await rules.inputValue()).toBe('{"resource":"kv","exact":"","capabilities":["read"]}');
    await rules.fill('{"resource":"kv","prefix":"night/","capabilities":["read","write"]}');
    await save.click();
    await sees(page, "night/*");
    const { body } = await node.call("GET /acl/policies/night", undefined, { "x-konsul-token": root });
    expect(body.rules).toEqual([{ resource: "kv", prefix: "night/", capabilities: ["read", "write"] }]);
  });

  test("a policy in Consul's format is edited in that format, and keeps its ID and datacenters", async () => {
    const admin = { "x-konsul-token": root };
    const policy = { Name: "theirs", Rules: 'key_prefix "a/" { policy = "read" }', Datacenters: ["dc1"] };
    const { ID } = (await node.call("PUT /v1/acl/policy", policy, admin)).body;
    const page = await openTab();
    await page.goto(`${node.url}/ui/access?view=policies`);
    await page.getByLabel("Token").fill(root);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Edit policy theirs" }).click();
    expect(await page.getByLabel("Rules").inputValue()).toBe(policy.Rules);
    const Rules = 'key_prefix "edited/" { policy = "read" }';
    await page.getByLabel("Rules").fill(Rules);
    await page.getByRole("button", { name: "Save policy" }).click();
    await page.getByRole("dialog").waitFor({ state: "hidden" });
    expect((await node.call(`GET /v1/acl/policy/${ID}`, undefined, admin)).body).toMatchObject({ ...policy, Rules });
  });

  test("write permission is revoked during an edit: the UI says so, and keeps the text", async () => {
    const admin = { "x-konsul-token": root };
    await node.call("PUT /kv/b", "1", admin);
    const allow = async (...capabilities) => {
      const rules = [
        { resource: "kv", prefix: "", capabilities },
        { resource: "cluster", capabilities: ["read"] },
      ];
      expect((await node.call("PUT /acl/policies/editor", { rules }, admin)).status).toBe(200);
    };
    await allow("read", "list", "write");
    const { body } = await node.call("POST /acl/tokens", { description: "editor", policies: ["editor"] }, admin);
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=b`);
    await page.getByLabel("Token").fill(body.secret);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("2");
    await allow("read", "list");
    await page.keyboard.press("Control+s");
    await page.getByRole("alert").waitFor();
    expect(await page.locator("textarea").inputValue()).toBe("2");
    expect((await node.call("GET /kv/b?raw", undefined, admin)).text).toBe("1");
  });

  test("a new token needs an explicit scope, and the UI can be viewed as that token", async () => {
    const agent = await startAgent({ "acl.enabled": true });
    const secret = (await agent.call("POST /acl/bootstrap")).body.secret;
    const admin = { "x-konsul-token": secret };
    await agent.call("PUT /kv/config/web/port", "80", admin);
    await agent.call("PUT /kv/other", "1", admin);
    const page = await openTab();
    await page.goto(`${agent.url}/ui/access`);
    await page.getByLabel("Token").fill(secret);
    await page.keyboard.press("Enter");
    await page.getByLabel("Token name").fill("build");
    const create = page.getByRole("button", { name: "Create token" });
    for (const prefix of ["", "  "]) {
      await page.getByLabel("Prefix").fill(prefix);
      await create.click();
      await sees(page, "Enter a prefix, or choose all keys");
    }
    expect((await agent.call("GET /acl/tokens", undefined, admin)).text).not.toContain("build");
    await page.getByLabel("Scope").selectOption("all keys");
    await sees(page, "The token may read all keys");
    await page.getByLabel("Scope").selectOption("keys with a prefix");
    await page.getByLabel("Prefix").fill("config/web/");
    await page.getByRole("status").getByText("config/web/port").waitFor();
    await sees(page, "1 other key");
    await create.click();
    await sees(page, "Token build created");
    await page.getByRole("button", { name: "Done" }).click();
    await page.getByRole("button", { name: "View as build" }).click();
    await sees(page, /Viewing as/);
    await sees(page, "1 key in total");
    await page.keyboard.press("g");
    await page.keyboard.press("a");
    await sees(page, "Your token may not list tokens");
    await page.getByRole("button", { name: /^Back to/ }).click();
    await page.getByRole("button", { name: "View as build" }).waitFor();
  });

  test("a preview that fails does not count as a change, which would repeat it at once", async () => {
    const page = await openTab();
    await page.route("**/acl/preview", async (route) => route.fulfill({ status: 502 }));
    await page.goto(`${node.url}/ui/access`);
    await page.getByLabel("Token").fill(root);
    await page.keyboard.press("Enter");
    await page.getByLabel("Token name").fill("build");
    await Promise.all([page.waitForResponse("**/acl/preview"), page.getByLabel("Prefix").fill("config/")]);
    // After a change, the tab would accept no cached list from before it.
    const list = page.waitForRequest(/max_age=/);
    await page.getByRole("link", { name: "Services", exact: true }).click();
    expect((await list).url()).toContain("max_age=5000ms");
  });

  test("a list follows the permissions of its token", async () => {
    const admin = { "x-konsul-token": root };
    for (const key of ["grow/a", "more/b"]) await node.call(`PUT /kv/${key}`, "1", admin);
    const allow = async (...prefixes) => {
      const rules = prefixes.map((prefix) => ({ resource: "kv", prefix, capabilities: ["read", "list"] }));
      expect((await node.call("PUT /acl/policies/grow", { rules }, admin)).status).toBe(200);
    };
    await allow("grow/");
    const { secret } = (await node.call("POST /acl/tokens", { policies: ["grow"] }, admin)).body;
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await page.getByLabel("Token").fill(secret);
    await page.keyboard.press("Enter");
    await sees(page, "1 key in total");
    await allow("grow/", "more/");
    await sees(page, "2 keys in total");
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { startJwtProvider } from "../jwt-provider.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";

const field = (page: Page, label: string) => page.getByLabel(label, { exact: true }).last();
const press = async (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

describe.if(requires(BROWSER))("roles and auth methods in the browser", () => {
  let node: TestAgent;
  let root = "";
  const asAdmin = async (request: string, body?: unknown) => node.call(request, body, { "x-konsul-token": root });
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true });
    root = (await node.call("POST /acl/bootstrap")).body.secret;
    await asAdmin("PUT /acl/policies/config", {
      rules: [{ resource: "kv", prefix: "config/", capabilities: ["read"] }],
    });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  async function open(query: string, look = {}) {
    const page = await openTab(look);
    await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), root);
    await page.goto(`${node.url}/ui/access${query}`);
    return page;
  }

  async function addGrant(page: Page, kind: string) {
    await press(page, "Add grant");
    await field(page, "Grant").selectOption(kind);
  }

  test("a role is created, given to a token, explained, edited and deleted", async () => {
    const page = await open("?view=roles", { width: 320, isDark: true });
    await press(page, "New role…");
    await field(page, "Name").fill("web");
    await field(page, "Policy").selectOption("config");
    await addGrant(page, "node identity");
    await field(page, "Node").fill("app-1");
    await addGrant(page, "templated policy");
    await field(page, "Template").selectOption("konsul/key-prefix");
    await field(page, "Key prefix").fill("apps/web/");
    await addGrant(page, "service identity");
    await field(page, "Service").fill(" web ");
    await field(page, "Name").fill("Not A Name");
    await press(page, "Save role");
    await page.getByRole("alert").waitFor();
    expect(await faultsOf(page)).toEqual([]);
    await field(page, "Name").fill("web");
    await field(page, "Datacenters").fill("dc1, dc2");
    await press(page, "Save role");
    await sees(page, "service identity web in dc1, dc2");
    const role = (await asAdmin("GET /acl/roles/web")).body;
    expect(role).toMatchObject({
      policies: ["config"],
      service_identities: [{ name: "web", datacenters: ["dc1", "dc2"] }],
      node_identities: [{ name: "app-1", datacenter: "dc1" }],
      templated_policies: [{ template: "konsul/key-prefix", name: "apps/web/", datacenters: [] }],
    });

    await press(page, "New role…");
    await field(page, "Name").fill("WEB");
    await field(page, "Policy").selectOption("global-management");
    await press(page, "Save role");
    await sees(page, "Another role already has this name");
    await press(page, "Cancel");

    await page.getByRole("link", { name: "Tokens" }).click();
    await press(page, "Token from roles or policies…");
    await field(page, "Name").fill("deploy");
    await field(page, "Grant").selectOption("role");
    await field(page, "Role").selectOption("web");
    await press(page, "Create");
    const asDeploy = { "x-konsul-token": (await page.locator(".dialog code").textContent()) ?? "" };
    const write = async () => (await node.call("PUT /kv/apps/web/port", "80", asDeploy)).status;
    expect(await write()).toBe(200);
    await press(page, "Edit token deploy");
    await addGrant(page, "service identity");
    await field(page, "Service").fill("mail");
    await press(page, "Save token");
    await sees(page, "role web; service identity mail");

    await press(page, "Check deploy");
    await field(page, "Key").fill("apps/web/port");
    await page
      .getByRole("group", { name: "The key apps/web/port" })
      .getByRole("listitem")
      .filter({ hasText: /^write: allowed.*konsul\/key-prefix.*role.*web.*key_prefix "apps\/web\/"/ })
      .waitFor();
    expect(await faultsOf(page)).toEqual([]);

    await page.getByRole("link", { name: "Roles" }).click();
    await press(page, "Edit role web");
    await page.getByRole("button", { name: "Remove" }).last().click();
    await press(page, "Save role");
    await page.getByRole("button", { name: "Edit role web" }).waitFor();
    const edited = (await asAdmin("GET /acl/roles/web")).body;
    expect(edited).toEqual({ ...role, templated_policies: [], modify_index: expect.any(Number) });
    expect(await write()).toBe(403);
    await press(page, "Delete role web");
    await sees(page, "1 token will lose its permissions");
    await press(page, "Delete");
    await sees(page, "No roles yet");
  });

  test("an auth method gets a binding rule, is tried, shows its logins, and is deleted with them", async () => {
    const provider = await startJwtProvider();
    const page = await open("?view=methods");
    await press(page, "New auth method…");
    await field(page, "Name").fill("ci");
    await field(page, "Type").selectOption("jwt");
    await field(page, "Configuration").fill("{ jwks_url: 1 }");
    await press(page, "Save auth method");
    await sees(page, "The configuration must be a JSON object");
    const config = { jwks_url: provider.jwksUrl, bound_audiences: ["konsul"], claim_mappings: { app: "app" } };
    await field(page, "Configuration").fill(JSON.stringify(config));
    expect(await faultsOf(page)).toEqual([]);
    await press(page, "Save auth method");

    await press(page, "New binding rule…");
    await field(page, "Selector").fill('value.app != "mail"');
    await field(page, "Grant").selectOption("templated-policy");
    await field(page, "Template").selectOption("konsul/key-prefix");
    await field(page, "For the name or prefix").fill("apps/${value.app}/");
    await press(page, "Save binding rule");
    await page.getByRole("button", { name: "New binding rule…" }).waitFor();
    await page.getByRole("button", { name: /^Edit binding rule/ }).click();
    await field(page, "Description").fill("Each application's own keys");
    await press(page, "Save binding rule");
    await sees(page, "Each application's own keys");
    await press(page, "Edit auth method ci");
    await field(page, "Token lifetime").fill("2h");
    await press(page, "Save auth method");
    await page.getByRole("cell", { name: "2h", exact: true }).waitFor();

    const jwt = await provider.sign({ sub: "<b>build</b>", aud: "konsul", app: "web" });
    for (const [input, result] of [
      ['{"app": "mail"}', "Does not match"],
      [`${jwt}\n`, "would succeed as <b>build</b>, with konsul/key-prefix for apps/web/"],
      ["no JWT", "The login would be denied"],
    ]) {
      await field(page, "A JWT, or claims as JSON").fill(input);
      await press(page, "Test login");
      await sees(page, result);
      if (input.startsWith(jwt)) expect(await faultsOf(page)).toEqual([]);
    }

    const { secret } = (await node.call("POST /acl/login", { auth_method: "ci", bearer_token: jwt })).body;
    await page.getByRole("link", { name: "1", exact: true }).click();
    await page
      .getByRole("row", { name: /^<b>build<\/b> \w+ ci konsul\/key-prefix for apps\/web\/ \d+ (s|min)/ })
      .waitFor();
    expect(await page.locator("tbody tr").count()).toBe(1);
    await page.getByRole("link", { name: "ci", exact: true }).click();
    await page.getByRole("button", { name: /^Delete binding rule/ }).click();
    await press(page, "Delete");
    await sees(page, "No binding rules yet");
    await press(page, "Delete auth method ci");
    await sees(page, "with its binding rules and 1 token?");
    await press(page, "Delete");
    await sees(page, "There is no auth method ci");
    expect((await node.call("GET /acl/tokens/self", undefined, { "x-konsul-token": secret })).status).toBe(401);
  });

  test("of 20,000 logins one page is rendered, after the other tokens and newest first", async () => {
    const page = await openTab();
    await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), root);
    const { tokens } = (await asAdmin("GET /acl/tokens")).body;
    const logins = Array.from({ length: 20_000 }, (_, at) => ({
      ...tokens[0],
      description: "",
      accessor_id: crypto.randomUUID(),
      policies: [],
      auth_method: "nomad",
      subject: `task-${at}.`,
      created_at: new Date(Date.now() - (20_000 - at) * 1000).toISOString(),
    }));
    // So many real logins would take a minute.
    await page.route("**/acl/tokens", async (route) => route.fulfill({ json: { tokens: [...logins, ...tokens] } }));
    await page.goto(`${node.url}/ui/access`);
    await sees(page, "your token");
    const names = async () => page.locator("tbody th").allInnerTexts();
    const first = await names();
    expect([first.length, first[tokens.length], first[tokens.length + 1]]).toEqual([50, "anonymous", "task-19999."]);
    await press(page, "From logins 20000");
    await press(page, "Next");
    await sees(page, "51–100 of 20000");
    expect((await names())[0]).toBe("task-19949.");
    await page.keyboard.press("/");
    await page.keyboard.type("method:nomad TASK-77.");
    await sees(page, "task-77.");
    expect(await names()).toEqual(["task-77."]);
  });
});

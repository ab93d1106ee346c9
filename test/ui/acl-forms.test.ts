import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { startJwtProvider, stopJwtProviders } from "../jwt-provider.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";

const field = (page: Page, label: string) => page.getByLabel(label, { exact: true }).last();
const press = async (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const RULES = [{ resource: "kv", prefix: "config/", capabilities: ["read"] }];

describe.if(requires(BROWSER))("ACL forms beside a second administrator", () => {
  let node: TestAgent;
  let root = "";
  let config: object;
  async function asAdmin(request: string, body?: unknown) {
    const response = await node.call(request, body, { "x-konsul-token": root });
    if (response.status >= 300) throw new Error(`${request}: ${response.text}`);
    return response.body;
  }
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true });
    root = (await node.call("POST /acl/bootstrap")).body.secret;
    config = {
      jwks_url: (await startJwtProvider()).jwksUrl,
      bound_audiences: ["konsul"],
      claim_mappings: { sub: "sub" },
    };
    await asAdmin("PUT /acl/policies/config", { rules: RULES });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
    await stopJwtProviders();
  });

  async function open(query: string, look = {}) {
    const page = await openTab(look);
    await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), root);
    await page.goto(`${node.url}/ui/access${query}`);
    return page;
  }

  async function named(path: string, fields: object) {
    await asAdmin(`PUT ${path}`, fields);
    return { path, fields };
  }

  async function createRule(method: string) {
    await named(`/acl/auth-methods/${method}`, { type: "jwt", config });
    const fields = { auth_method: method, bind_type: "policy", bind_name: "config" };
    return { path: `/acl/binding-rules/${(await asAdmin("POST /acl/binding-rules", fields)).id}`, fields };
  }

  const KINDS = [
    { kind: "policy", query: "?view=policies", create: async () => named("/acl/policies/shared", { rules: RULES }) },
    { kind: "role", query: "?view=roles", create: async () => named("/acl/roles/shared", { policies: ["config"] }) },
    {
      kind: "auth method",
      query: "?view=methods",
      create: async () => named("/acl/auth-methods/shared", { type: "jwt", config }),
    },
    { kind: "binding rule", query: "?view=methods&method=rules", create: async () => createRule("rules") },
    {
      kind: "token",
      query: "",
      create: async () => {
        const fields = { description: "shared", policies: ["config"] };
        return { path: `/acl/tokens/${(await asAdmin("POST /acl/tokens", fields)).accessor_id}`, fields };
      },
    },
  ];

  test.each(KINDS)("the $kind is neither saved nor deleted over an unseen change", async ({ kind, query, create }) => {
    const { path, fields } = await create();
    const page = await open(query);
    const button = (verb: string) => page.getByRole("button", { name: new RegExp(`^${verb} ${kind} (shared|for)`) });
    const description = field(page, kind === "token" ? "Name" : "Description");
    const changeMeanwhile = async (text: string) => {
      await asAdmin(`PUT ${path}`, { ...fields, description: text });
      await sees(page, text);
    };
    await button("Edit").click();
    await description.fill("shared, mine");
    await changeMeanwhile("shared, theirs");
    await press(page, `Save ${kind}`);
    await sees(page, "has changed since you opened the form");
    expect([await description.inputValue(), (await asAdmin(`GET ${path}`)).description]).toEqual([
      "shared, mine",
      "shared, theirs",
    ]);
    await press(page, "Cancel");
    for (const text of ["shared, once", "shared, twice"]) {
      await button("Edit").click();
      await description.fill(text);
      await press(page, `Save ${kind}`);
      await page.locator("tbody").getByText(text).waitFor();
      await sees(page, /^Saved /);
    }
    await button("Delete").click();
    await changeMeanwhile("shared, needed");
    await press(page, "Delete");
    await sees(page, "in the meantime, so nothing was written");
    await press(page, "Cancel");
    await button("Delete").click();
    await press(page, "Delete");
    await sees(page, new RegExp(`^Deleted ${kind}`));
    expect((await node.call(`GET ${path}`, undefined, { "x-konsul-token": root })).status).toBe(404);
  });

  test("the form of a policy that is deleted meanwhile keeps its text, and does not bring it back", async () => {
    await named("/acl/policies/gone", { rules: RULES });
    const page = await open("?view=policies");
    await press(page, "Edit policy gone");
    await field(page, "Description").fill("typed");
    await asAdmin("DELETE /acl/policies/gone");
    await page.locator("th", { hasText: "gone" }).waitFor({ state: "detached" });
    await press(page, "Save policy");
    await sees(page, "was deleted since you opened the form");
    expect(await field(page, "Description").inputValue()).toBe("typed");
    expect((await node.call("GET /acl/policies/gone", undefined, { "x-konsul-token": root })).status).toBe(404);
  });

  test("a double click on a slow link creates one token, whose policy is deleted with it", async () => {
    const page = await open("");
    const counts = async () => [
      (await asAdmin("GET /acl/tokens")).tokens.length,
      (await asAdmin("GET /acl/policies")).policies.length,
    ];
    const before = await counts();
    for (const name of ["first", "second"]) {
      const isClicked = Promise.withResolvers<void>();
      await page.route("**/acl/policies/*", async (route) => isClicked.promise.then(async () => route.continue()));
      await field(page, "Token name").fill(name);
      await field(page, "Scope").selectOption("all keys");
      await page.getByRole("button", { name: "Create token" }).evaluate((button: HTMLElement) => {
        button.click();
        button.click();
      });
      isClicked.resolve();
      await press(page, "Done");
      expect(await counts()).toEqual(before.map((count) => count + 1));
      await page.locator("tbody").getByText("read all keys").waitFor();
      await press(page, `Delete token ${name}`);
      await sees(page, "which nothing else uses, is deleted too");
      await press(page, "Delete");
      await sees(page, `Deleted token ${name}`);
      expect(await counts()).toEqual(before);
    }
  });

  test("a token's own policy stays if a role takes it while the dialog is open", async () => {
    await named("/acl/policies/lent", { rules: RULES, description: "For lender" });
    await asAdmin("POST /acl/tokens", { description: "lender", policies: ["lent"] });
    const page = await open("?view=policies");
    await page.locator("tr", { hasText: "For lender" }).getByRole("link", { name: "1" }).click();
    await press(page, "Delete token lender");
    await sees(page, "is deleted too");
    await named("/acl/roles/borrower", { policies: ["lent"] });
    await press(page, "Delete");
    await page.locator("th", { hasText: "lender" }).waitFor({ state: "detached" });
    await sees(page, "The token was deleted, but not its policy lent");
    expect((await asAdmin("GET /acl/policies/lent")).rules).toMatchObject(RULES);
  });

  test("a lifetime needs a unit", async () => {
    const page = await open("");
    await press(page, "Token from roles or policies…");
    await field(page, "Name").fill("short");
    await field(page, "Policy").selectOption("config");
    await field(page, "Expires after").fill("12");
    await press(page, "Create");
    await sees(page, "Add a unit to 12");
  });

  test("a policy in Consul's format is listed as its text, with the tokens that have it through a role", async () => {
    const text = 'key_prefix "app/" { policy = "write" }\nkey_prefix "app/frozen/" { policy = "read" }';
    await named("/acl/policies/app", { consul_rules: text, description: "For the app" });
    await named("/acl/roles/deployers", { policies: ["app"] });
    await asAdmin("POST /acl/tokens", { description: "direct", policies: ["app"] });
    await asAdmin("POST /acl/tokens", { description: "indirect", roles: ["deployers"] });
    const page = await open("?view=policies");
    const row = page.locator("tr", { hasText: "For the app" });
    expect(await row.locator("code").innerText()).toBe(text);
    await row.getByRole("link", { name: "2" }).click();
    await sees(page, "2 tokens");
    await sees(page, "policy app");
    await page.goBack();
    await page.setViewportSize({ width: 360, height: 800 });
    await press(page, "Delete policy app");
    await sees(page, "1 token: direct");
    await sees(page, "1 role: deployers");
    expect(await faultsOf(page)).toEqual([]);
  });

  test("a check and a dry run drop an answer that no longer holds", async () => {
    const { accessor_id: id } = await asAdmin("POST /acl/tokens", { description: "checked", policies: ["config"] });
    const page = await open(`?view=check&token=${id}&name=config/a`);
    await sees(page, "read: allowed");
    await asAdmin(`DELETE /acl/tokens/${id}`);
    await page.getByText("read: allowed").first().waitFor({ state: "detached" });

    const { path, fields } = await createRule("dry");
    await page.goto(`${node.url}/ui/access?view=methods&method=dry`);
    await sees(page, "every login");
    await field(page, "A JWT, or claims as JSON").fill('{"sub": "ann"}');
    await press(page, "Test login");
    await sees(page, "The login would succeed");
    await sees(page, "These claims were taken as verified");
    await asAdmin(`PUT ${path}`, { ...fields, selector: 'value.sub == "bob"' });
    await page.getByText("The login would succeed").waitFor({ state: "detached" });
    await press(page, "Test login");
    await sees(page, "The login would be denied");
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { startJwtProvider, stopJwtProviders } from "../jwt-provider.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, openTab, sees } from "./browser.ts";

const press = async (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

async function logIn(page: Page, secret: string) {
  await page.getByLabel("Token", { exact: true }).fill(secret);
  await page.keyboard.press("Enter");
}

describe.if(requires(BROWSER))("one login after another in a browser", () => {
  let node: TestAgent;
  let root = "";
  const asAdmin = async (request: string, body?: unknown) => node.call(request, body, { "x-konsul-token": root });
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true });
    root = (await node.call("POST /acl/bootstrap")).body.secret;
    for (const name of ["a", "b"]) {
      await asAdmin(`PUT /acl/policies/${name}`, {
        rules: [{ resource: "kv", prefix: `${name}/`, capabilities: ["read", "list", "write", "delete"] }],
      });
    }
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
    await stopJwtProviders();
  });

  const tokenFor = async (policy: string): Promise<string> =>
    (await asAdmin("POST /acl/tokens", { description: policy, policies: [policy] })).body.secret;

  async function open(path: string, secret: string) {
    const page = await openTab();
    await page.goto(`${node.url}/ui/${path}`);
    await logIn(page, secret);
    return page;
  }

  async function expire(page: Page, secret: string) {
    const own = await node.call("GET /acl/tokens/self", undefined, { "x-konsul-token": secret });
    await asAdmin(`DELETE /acl/tokens/${own.body.accessor_id}`);
    await sees(page, "Your token has expired or was deleted");
  }

  async function openNewKey(page: Page) {
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await page.getByRole("link", { name: "New key" }).click();
    await page.locator("#name:focus").waitFor();
  }

  async function typeSecret(page: Page) {
    await page.locator("#name:focus").fill("a/password");
    await page.locator("textarea").fill("hunter2");
  }

  test("a draft waits for a token that may read and write its key, and is not shown until that is known", async () => {
    const [first, second, stranger] = [await tokenFor("a"), await tokenFor("a"), await tokenFor("b")];
    const page = await open("new-key", first);
    await typeSecret(page);
    await expire(page, first);
    await logIn(page, second);
    expect(await page.locator("textarea").inputValue()).toBe("hunter2");
    await expire(page, second);
    const isAnswered = Promise.withResolvers<void>();
    await page.route("**/acl/may?resource=kv&name=a%2Fpassword", async (route) => {
      await isAnswered.promise;
      await route.continue();
    });
    const isAsked = page.waitForRequest("**/acl/may?resource=kv&name=a%2Fpassword");
    await logIn(page, stranger);
    await isAsked;
    expect(await page.locator("textarea").count()).toBe(0);
    isAnswered.resolve();
    expect(await page.locator("textarea").inputValue()).toBe("");
  });

  test("another person gets neither the drafts nor the undo list, even with the same permissions", async () => {
    const provider = await startJwtProvider();
    await asAdmin("PUT /acl/auth-methods/people", {
      type: "jwt",
      config: { jwks_url: provider.jwksUrl, bound_audiences: ["konsul"] },
    });
    await asAdmin("POST /acl/binding-rules", { auth_method: "people", bind_type: "policy", bind_name: "a" });
    const secretOf = async (sub: string): Promise<string> =>
      (
        await node.call("POST /acl/login", {
          auth_method: "people",
          bearer_token: await provider.sign({ sub, aud: "konsul" }),
        })
      ).body.secret;
    await asAdmin("PUT /kv/a/private", "1");
    const [first, second] = [await secretOf("ann"), await secretOf("ann")];
    await asAdmin("PUT /kv/a/other", "1");
    const page = await open("key?name=a/private", first);
    await press(page, "Delete…");
    await press(page, "Delete");
    await page.getByRole("button", { name: "Undo" }).waitFor();
    await openNewKey(page);
    await typeSecret(page);
    await expire(page, first);
    await page.locator("h1").click();
    await page.keyboard.press("z");
    expect(await page.locator("body").innerText()).not.toContain("a/private");
    await logIn(page, second);
    expect(await page.locator("textarea").inputValue()).toBe("hunter2");
    await page.locator("h1").click();
    await page.keyboard.press("z");
    await page.getByRole("complementary", { name: "Undo" }).getByText("Deleted a/private").waitFor();
    await page.keyboard.press("Escape");
    await expire(page, second);
    await logIn(page, await secretOf("bob"));
    expect(await page.locator("textarea").inputValue()).toBe("");
    await page.locator("h1").click();
    await page.keyboard.press("z");
    await page.keyboard.press("Control+k");
    await sees(page, "Show services");
    expect(await page.locator("body").innerText()).not.toContain("a/private");
  });

  test("a logout discards drafts, ends the login in every tab, and outlasts a reload", async () => {
    const secret = await tokenFor("a");
    const page = await open("new-key", secret);
    await typeSecret(page);
    const other = await page.context().newPage();
    await other.goto(`${node.url}/ui/access`);
    await press(other, "Log out");
    await sees(page, "Log in to");
    await logIn(page, secret);
    expect(await page.locator("textarea").inputValue()).toBe("");
    // The first tab has a token again, and would share it.
    await other.reload();
    await sees(other, "Log in to");
    await logIn(other, "wrong");
    await other.getByRole("alert").waitFor();
  });

  test("a token with a curly quote is rejected, also after a reload, and an invisible character is dropped", async () => {
    const page = await open("access", `“${root}”`);
    await page.getByRole("alert").waitFor();
    await page.reload();
    await logIn(page, `\u200B${root}`);
    await sees(page, "Logged in with the token");
  });

  test("a key and its versions leave the screen when their permission is revoked", async () => {
    const rules = (prefix: string) => ({ rules: [{ resource: "kv", prefix, capabilities: ["read", "list"] }] });
    await asAdmin("PUT /acl/policies/revoked", rules("c/"));
    await asAdmin("PUT /kv/c/key", "old text");
    await asAdmin("PUT /kv/c/key", "new text");
    const page = await open("key?name=c/key", await tokenFor("revoked"));
    await sees(page, "old text");
    await asAdmin("PUT /acl/policies/revoked", rules("d/"));
    await sees(page, "Permission denied");
    await page
      .getByText(/(old|new) text/)
      .first()
      .waitFor({ state: "detached" });
  });
});

// Single sign-on against oidc-provider, through a load balancer that sends the callback to another server.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startCluster, stopAgents } from "../api/agent.ts";
import { CLIENT_ID, CLIENT_SECRET, startProvider, type TestProvider } from "../oidc-provider.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, INSECURE_HOST, openTab, sees } from "./browser.ts";

const BUTTON = "Log in with Example <i>SSO</i>";

describe.if(requires(BROWSER))("single sign-on in the browser", () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  let provider: TestProvider;
  let balancer: Bun.Server<undefined>;
  let origin = "";
  /** The hosts that the browser has contacted. */
  const hosts = new Set<string>();

  const asAdmin = async (request: string, body?: unknown) =>
    cluster.leader.call(request, body, { "x-konsul-token": cluster.token });
  const succeed = async (request: string, body?: unknown) =>
    (await until(request, async () => asAdmin(request, body), { is: ({ status }) => status === 200 })).body;

  /** Starts logins at one follower, completes them at the other, and sends all else to the leader. */
  async function balance(request: Request) {
    const { pathname, search } = new URL(request.url);
    const [first, second] = cluster.followers;
    const server = pathname.endsWith("/auth-url") ? first : pathname.endsWith("/callback") ? second : cluster.leader;
    const { method, headers } = request;
    const body = method === "GET" ? undefined : await request.bytes();
    return fetch(`${server.url}${pathname}${search}`, { method, headers, body, decompress: false });
  }

  beforeAll(async () => {
    balancer = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch: balance });
    origin = `http://${INSECURE_HOST}:${balancer.port}`;
    const redirectUris = [`${origin}/ui/oidc/callback`];
    provider = await startProvider({ redirectUris });
    cluster = await startCluster({ "acl.enabled": true });
    const config = {
      oidc_discovery_url: provider.issuer,
      oidc_client_id: CLIENT_ID,
      oidc_client_secret: CLIENT_SECRET,
      oidc_scopes: ["email", "groups"],
      allowed_redirect_uris: redirectUris,
      list_claim_mappings: { groups: "groups" },
    };
    const method = { type: "oidc", display_name: "Example <i>SSO</i>", max_token_ttl: "8h", config };
    await succeed("PUT /acl/auth-methods/example", method);
    await succeed("PUT /acl/roles/operators", { policies: ["global-management"] });
    const rule = { selector: '"operators" in list.groups', bind_type: "role", bind_name: "operators" };
    await succeed("POST /acl/binding-rules", { auth_method: "example", ...rule });
    await succeed("PUT /kv/config/port", { value: "80" });
    for (const follower of cluster.followers) {
      const read = async () => follower.call("GET /kv/config/port", undefined, { "x-konsul-token": cluster.token });
      await until("the follower has all of it", read, { is: ({ status }) => status === 200 });
    }
  });
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    expect([...hosts].filter((host) => host !== origin && host !== provider.issuer)).toEqual([]);
  });
  afterAll(async () => {
    await closeBrowser();
    await balancer.stop(true);
    await stopAgents();
  });

  async function open(path: string, look = {}) {
    const page = await openTab(look);
    page.on("request", (request) => hosts.add(new URL(request.url()).origin));
    await page.goto(`${origin}/ui/${path}`);
    return page;
  }

  /** Stops at the provider's consent page. */
  async function authenticate(page: Page, account: string) {
    await page.getByRole("button", { name: BUTTON }).click();
    await page.locator("input[name=login]").fill(account);
    await page.locator("input[name=password]").fill("any");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Continue" }).waitFor();
  }

  async function logIn(page: Page, account: string) {
    await authenticate(page, account);
    await page.getByRole("button", { name: "Continue" }).click();
  }

  const secretOf = async (page: Page) => page.evaluate(() => sessionStorage.getItem("konsul-token") ?? "");
  const selfOf = async (secret: string) =>
    cluster.leader.call("GET /acl/tokens/self", undefined, { "x-konsul-token": secret });

  /** Deletes the tab's token, and waits for the login form. The agent rejects an expired token in the same way. */
  async function endSession(page: Page) {
    await succeed(`DELETE /acl/tokens/${(await selfOf(await secretOf(page))).body.accessor_id}`);
    await sees(page, "Your token has expired or was deleted");
  }

  test("a login returns to the requested page, leaves no code behind, names the user, and logs out", async () => {
    const page = await open("key?name=config/port", { width: 320, isDark: true });
    await page.getByRole("button", { name: BUTTON }).waitFor();
    expect(await faultsOf(page)).toEqual([]);
    // The narrowest window that shows all tabs.
    await page.setViewportSize({ width: 1100, height: 800 });
    await logIn(page, "operator");
    await page.getByRole("button", { name: "Edit" }).click();
    expect(page.url()).toBe(`${origin}/ui/key?name=config/port`);
    const { entries } = await (await page.context().newCDPSession(page)).send("Page.getNavigationHistory");
    expect(entries.map(({ url }) => url).filter((url) => url.includes("/callback"))).toEqual([]);
    expect(await page.evaluate(() => Object.keys(sessionStorage).toSorted())).toEqual([
      "konsul-logout",
      "konsul-token",
    ]);

    await page.locator("textarea").fill("81");
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved/);
    await page.goto(`${origin}/ui/history?every=1&status=keys`);
    await page.getByRole("main").getByText("operator@example.com").first().waitFor({ state: "attached" });

    const secret = await secretOf(page);
    const header = page.getByRole("banner");
    await header.locator("summary", { hasText: "operator@example.com" }).click();
    await sees(page, "Logged in as operator@example.com through example, until");
    expect(await header.locator("time").getAttribute("datetime")).toBe((await selfOf(secret)).body.expires_at);
    expect(await faultsOf(page)).toEqual([]);
    await header.getByRole("button", { name: "Log out" }).click();
    await page.getByRole("button", { name: BUTTON }).waitFor();
    expect([await secretOf(page), (await selfOf(secret)).status]).toEqual(["", 401]);
  });

  test("drafts survive the end of a session and the visit to the provider", async () => {
    const page = await open("access?view=roles");
    const prompts: string[] = [];
    page.on("dialog", (dialog) => void (prompts.push(dialog.type()), dialog.accept()));
    await logIn(page, "operator");
    await page.getByRole("button", { name: "New role…" }).click();
    await page.getByLabel("Name", { exact: true }).fill("half-done");
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await page.getByRole("link", { name: "New key" }).click();
    await page.locator("#name:focus").fill("config/host");
    await page.getByLabel("Value of the new key").fill("not saved");
    await endSession(page);
    // The provider remembers the user.
    await page.getByRole("button", { name: BUTTON }).click();
    expect(await page.getByLabel("Value of the new key").inputValue()).toBe("not saved");
    expect(await page.getByLabel("Name", { exact: true }).inputValue()).toBe("config/host");

    // This time the user turns back at the provider, and enters a token instead.
    await endSession(page);
    await page.context().clearCookies();
    await page.getByRole("button", { name: BUTTON }).click();
    await page.locator("input[name=login]").waitFor();
    await page.goBack();
    await page.getByRole("button", { name: BUTTON }).waitFor();
    await page.getByLabel("Token").fill(cluster.token);
    await page.keyboard.press("Enter");
    expect(await page.getByLabel("Value of the new key").inputValue()).toBe("not saved");
    await page.getByRole("link", { name: "Access" }).click();
    await page.getByRole("link", { name: "Roles" }).click();
    expect(await page.getByLabel("Name", { exact: true }).inputValue()).toBe("half-done");
    expect(prompts).toEqual([]);
  });

  test("a denied consent, and an account without a binding rule, each get their reason", async () => {
    const page = await open("services?q=web");
    await authenticate(page, "guest");
    await page.getByRole("link", { name: "Cancel" }).click();
    await page.getByRole("alert").getByText("access_denied").waitFor();
    expect(page.url()).toBe(`${origin}/ui/services?q=web`);
    await page.context().clearCookies();
    await logIn(page, "guest");
    await page.getByRole("alert").getByText("grants it no permissions").waitFor();
    expect(await secretOf(page)).toBe("");
  });

  test("a provider's error stays text, and a callback that the tab did not ask for is rejected", async () => {
    const page = await open("");
    const sent = page.waitForRequest(`${provider.issuer}/auth?*`);
    await page.getByRole("button", { name: BUTTON }).click();
    const state = new URL((await sent).url()).searchParams.get("state") ?? "";
    await page.locator("input[name=login]").waitFor();
    const response = { state, iss: provider.issuer, error: "server_error", error_description: "<b>closed</b>" };
    const callback = `${origin}/ui/oidc/callback?${new URLSearchParams(response)}`;
    await page.goto(callback);
    await page.getByRole("alert").getByText("<b>closed</b>").waitFor();
    await page.goto(callback);
    await sees(page, "This tab did not start the login");
    expect(page.url()).toBe(`${origin}/ui/`);
  });
});

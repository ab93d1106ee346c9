// The web UI behind real nginx, and pages of other origins that try to use the same proxy.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { startCluster, startMachine, stopAgents } from "../api/agent.ts";
import { cleanUp, stopAtCleanUp, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { startNginx } from "../e2e/proxy-process.ts";
import { CLIENT_ID, CLIENT_SECRET, startProvider } from "../oidc-provider.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, INSECURE_HOST, openTab, sees } from "./browser.ts";

/** The line of Debian's `proxy_params` that matters: `$host` has no port. */
const HOST_WITHOUT_PORT = "proxy_set_header Host $host;";

function basicPassword() {
  const file = join(temporaryFolder(), "passwords");
  writeFileSync(file, "ada:{PLAIN}password\n");
  return `auth_basic konsul; auth_basic_user_file ${file};`;
}

async function startProxy(agent: { readonly url: string }, lines: string) {
  const [port] = freePorts(1);
  await startNginx(`server { listen 127.0.0.1:${port}; location / { proxy_pass ${agent.url}; ${lines} } }`, port);
  return `http://${INSECURE_HOST}:${port}`;
}

/** A tab whose user answers the first prompt for a password, and cancels all others. Playwright's own option hides them. */
async function openWatchedTab() {
  const page = await openTab();
  const seen = { prompts: 0, polls: 0, tokenHeaders: new Set<string>() };
  const session = await page.context().newCDPSession(page);
  session.on("Fetch.requestPaused", ({ requestId }) => {
    session.send("Fetch.continueRequest", { requestId }).catch(() => undefined);
  });
  session.on("Fetch.authRequired", ({ requestId }) => {
    seen.prompts += 1;
    const response = seen.prompts === 1 ? "ProvideCredentials" : "CancelAuth";
    const authChallengeResponse = { response, username: "ada", password: "password" } as const;
    session.send("Fetch.continueWithAuth", { requestId, authChallengeResponse }).catch(() => undefined);
  });
  await session.send("Fetch.enable", { handleAuthRequests: true });
  page.on("request", (request) => {
    const headers = request.headers();
    if (request.url().endsWith("/cluster/attention")) seen.polls += 1;
    if (headers["authorization"]?.startsWith("Bearer ")) seen.tokenHeaders.add("Authorization");
    if ("x-konsul-token" in headers) seen.tokenHeaders.add("X-Konsul-Token");
  });
  return { page, seen };
}

async function logIn(page: Page, secret: string) {
  await page.getByLabel("Token", { exact: true }).fill(secret);
  await page.keyboard.press("Enter");
}

async function createToken(page: Page, name: string) {
  await page.getByLabel("Token name").fill(name);
  await page.getByLabel("Prefix").fill("config/");
  await page.getByRole("status").getByText("config/port").waitFor();
  await page.getByRole("button", { name: "Create token" }).click();
  await sees(page, `Token ${name} created`);
}

/** Runs in a foreign page: tries each way to create a session at `target`. */
async function tryToWrite(target: string) {
  const post = { method: "POST", body: '{"ttl": "1h", "name": "="}', credentials: "include" } as const;
  const headers = { "X-Konsul-UI": "true" };
  await Promise.allSettled([
    fetch(target, { ...post, mode: "no-cors" }),
    fetch(target, { ...post, mode: "no-cors", headers }),
    fetch(target, { ...post, headers }),
    fetch(target, { ...post, headers: { "Content-Type": "application/json" } }),
    fetch("/redirect", { ...post, headers }),
    fetch("/redirect", { ...post, mode: "no-cors" }),
  ]);
  document.body.innerHTML = `<form method="post" enctype="text/plain" action="${target}">
    <input name='{"ttl": "1h", "name": "' value='"}'><button>Send</button></form>`;
}

describe.if(requires(BROWSER, "nginx"))("behind nginx", () => {
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  let agents: Record<string, { readonly url: string }>;
  const asAdmin = async (request: string, body?: unknown) =>
    cluster.leader.call(request, body, { "x-konsul-token": cluster.token });

  beforeAll(async () => {
    const settings = { "acl.enabled": true, "http.cors_origins": ["https://a.example"] };
    cluster = await startCluster({ ...settings, follower_writes: "redirect" });
    await asAdmin("PUT /kv/config/port", "80");
    await cluster.untilApplied();
    const client = await startMachine(cluster.peers, { "acl.enabled": true });
    agents = { leader: cluster.leader, follower: cluster.followers[0], client };
  });
  afterEach(async () => {
    const complaints = await closeTabs();
    await cleanUp();
    expect(complaints.filter((text) => !text.includes("blocked by CORS policy"))).toEqual([]);
  });
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test.each([
    ["only proxy_pass", "follower", ""],
    ["a Host without its port", "client", HOST_WITHOUT_PORT],
  ])("with %s, the UI of a %s creates a token, and sends its own in Authorization", async (_, agent, lines) => {
    const { page, seen } = await openWatchedTab();
    await page.goto(`${await startProxy(agents[agent], lines)}/ui/access`);
    await logIn(page, cluster.token);
    await createToken(page, `plain-${agent}`);
    expect([...seen.tokenHeaders]).toEqual(["Authorization"]);
  });

  test.each(["follower", "client"])("with a password, the UI of a %s works after a single prompt", async (agent) => {
    const origin = await startProxy(agents[agent], basicPassword());
    const { page, seen } = await openWatchedTab();
    await page.goto(`${origin}/ui/access`);
    await until("the login form has polled again", () => seen.polls > 1);
    await logIn(page, crypto.randomUUID());
    await sees(page, "The token is not known");
    await logIn(page, cluster.token);
    await createToken(page, `password-${agent}`);

    await page.goto(`${origin}/ui/backups`);
    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: /^Download/ }).click();
    expect(await (await download).failure()).toBeNull();

    await page.goto(`${origin}/ui/access`);
    await page.getByRole("button", { name: "Log out" }).click();
    await page.getByLabel("Token", { exact: true }).waitFor();
    expect([seen.prompts, ...seen.tokenHeaders]).toEqual([1, "X-Konsul-Token"]);
  });

  test("with a password, single sign-on creates a token, and logout deletes it", async () => {
    const origin = await startProxy(cluster.leader, basicPassword());
    const redirectUris = [`${origin}/ui/oidc/callback`];
    const provider = await startProvider({ redirectUris });
    const config = {
      oidc_discovery_url: provider.issuer,
      oidc_client_id: CLIENT_ID,
      oidc_client_secret: CLIENT_SECRET,
      allowed_redirect_uris: redirectUris,
    };
    await asAdmin("PUT /acl/auth-methods/example", { type: "oidc", max_token_ttl: "8h", config });
    await asAdmin("PUT /acl/roles/operators", { policies: ["global-management"] });
    await asAdmin("POST /acl/binding-rules", { auth_method: "example", bind_type: "role", bind_name: "operators" });
    const { page, seen } = await openWatchedTab();
    await page.goto(`${origin}/ui/access`);
    await page.getByRole("button", { name: "Log in with example" }).click();
    await page.locator("input[name=login]").fill("ada");
    await page.locator("input[name=password]").fill("any");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Continue" }).click();
    await page.getByRole("main").getByRole("button", { name: "Log out" }).click();
    await page.getByLabel("Token", { exact: true }).waitFor();
    expect((await asAdmin("GET /acl/tokens")).text).not.toContain('"example"');
    expect(seen.prompts).toBe(1);
  });

  test("a write that is the first request to meet a password is repeated with the other header", async () => {
    const lines = `location ~ ^/acl/policies/. { ${basicPassword()} proxy_pass ${cluster.leader.url}; }`;
    const origin = await startProxy(cluster.leader, lines);
    const page = await openTab();
    await page.context().setHTTPCredentials({ username: "ada", password: "password" });
    await page.goto(`${origin}/ui/access`);
    await logIn(page, cluster.token);
    await createToken(page, "late");
  });

  test.each([
    ["adds X-Konsul-Token", () => `proxy_set_header X-Konsul-Token ${cluster.token};`],
    ["adds Authorization", () => `proxy_set_header Authorization "Bearer ${cluster.token}"; ${HOST_WITHOUT_PORT}`],
    ["has a password", () => `proxy_set_header X-Konsul-Token ${cluster.token}; ${basicPassword()}`],
  ])("a page of another origin changes nothing through a proxy that %s", async (_, lines) => {
    const origin = await startProxy(cluster.leader, lines());
    const target = `${origin}/sessions`;
    const foreign = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: ({ url }) =>
        url.endsWith("/redirect")
          ? Response.redirect(target, 307)
          : new Response("<body>", { headers: { "Content-Type": "text/html" } }),
    });
    stopAtCleanUp(() => void foreign.stop(true));
    const { page } = await openWatchedTab();
    await page.goto(`${origin}/ui/access`);
    await createToken(page, `own-${foreign.port}`);

    await page.goto(`http://${INSECURE_HOST}:${foreign.port}/`);
    await page.evaluate(tryToWrite, target);
    await page.getByRole("button", { name: "Send" }).click();
    await sees(page, "Pages of this origin may not use the API");
    expect((await asAdmin("GET /sessions")).body).toEqual({ sessions: [] });
  });
});

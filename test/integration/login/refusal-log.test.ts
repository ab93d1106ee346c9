// What the log says about a failed login, and the options of the device flow, against a provider that a test scripts.
import { afterEach, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { Caller, loadOidc } from "../../../src/app/index.ts";
import { startJwtProvider, stopJwtProviders } from "../../jwt-provider.ts";
import { createServer, outcomeOf } from "./server.ts";

afterEach(stopJwtProviders);

const oidc = await loadOidc();
const [CLIENT_SECRET, CODE, DEVICE_CODE, ACCESS_TOKEN] = ["Kq7~x/Zp+3mW", "Jd83hFk2Lq", "Vb61nRt5Yx", "Hs40gPw9Ec"];
const DISCOVERY = "/.well-known/openid-configuration";
const REDIRECT_URI = "http://localhost/";

async function setUp({ config = {} } = {}) {
  const provider = await startJwtProvider({ alg: "ES256" });
  const { url } = provider;
  const server = createServer();
  /** The last parameters, and the responses that replace the usual ones, by path. */
  const received: Record<string, Record<string, string>> = {};
  const responses = {};
  const claims = {};
  const usual = {
    [DISCOVERY]: () => ({
      issuer: url,
      jwks_uri: provider.jwksUrl,
      id_token_signing_alg_values_supported: ["ES256"],
      authorization_endpoint: `${url}/auth`,
      token_endpoint: `${url}/token`,
      userinfo_endpoint: `${url}/userinfo`,
      device_authorization_endpoint: `${url}/device`,
    }),
    "/device": () => ({ device_code: DEVICE_CODE, user_code: "A", verification_url: `${url}/code`, expires_in: 600 }),
    "/token": () => ({ token_type: "Bearer", access_token: ACCESS_TOKEN, id_token: provider.sign(claims) }),
    "/userinfo": () => ({ sub: "workload" }),
  };
  provider.intercept = async (request) => {
    const { pathname } = new URL(request.url);
    received[pathname] = Object.fromEntries(new URLSearchParams(await request.text()));
    const echo = `${Object.values(received[pathname]).join(" ")} ${request.headers.get("authorization")}`;
    return responses[pathname]?.(echo) ?? (usual[pathname] && Response.json(usual[pathname]()));
  };
  const Config = {
    OIDCDiscoveryURL: url,
    OIDCClientID: "konsul",
    OIDCClientSecret: CLIENT_SECRET,
    AllowedRedirectURIs: [REDIRECT_URI],
    JWTSupportedAlgs: ["ES256"],
    ...config,
  };
  const putMethod = async (changes = {}) =>
    server.putMethod({ ...Config, ...changes }, { type: "oidc", maxTokenTtlMs: 3_600_000 });
  await putMethod();
  const { id: ruleId } = await server.putRule();
  const call = {
    request: new Request("http://localhost/"),
    origin: { kind: "client" },
    caller: new Caller(server.context, undefined),
    listener: { requestIP: () => ({ address: "127.0.0.1" }) },
  };
  const client = { method: "m", clientNonce: "nonce", meta: {} };
  const byBrowser = async (query: Record<string, string> = { code: CODE }) => {
    const authUrl = await oidc.startCodeFlow(server.context, call, { ...client, redirectUri: REDIRECT_URI });
    const { state, nonce } = Object.fromEntries(new URL(authUrl).searchParams);
    Object.assign(claims, { nonce });
    const response = new URLSearchParams({ ...query, state });
    return oidc.finishCodeFlow(server.context, call, { ...client, response });
  };
  const start = async () => oidc.startDeviceFlow(server.context, call, client);
  const poll = async ({ deviceCode }) => oidc.pollDeviceFlow(server.context, call, { ...client, deviceCode });
  const byDevice = async () => poll(await start());
  return {
    provider,
    server,
    received,
    responses,
    claims,
    ruleId,
    putMethod,
    byBrowser,
    byDevice,
    start,
    poll,
  };
}

/** It repeats the request, and the client secret. */
function refusal(status: number, error: string) {
  return (echo = "") =>
    Response.json({ error, error_description: `Policy 53003\r\n${echo} ${CLIENT_SECRET}` }, { status });
}

test("the provider's reason is in the log and not in the response, without secrets, at each endpoint of each flow", async () => {
  const paths = {
    byBrowser: [DISCOVERY, "/jwks", "/token", "/userinfo"],
    byDevice: ["/device", "/token", "/userinfo"],
  };
  const refusals = [refusal(400, "invalid_grant"), refusal(401, "a"), refusal(403, "b"), refusal(500, "server_error")];
  for (const [flow, path] of Object.entries(paths).flatMap(([name, all]) => all.map((one) => [name, one]))) {
    const login = await setUp({ config: { ClaimMappings: { email: "email" } } });
    for (const respond of refusals) {
      login.responses[path] = respond;
      const before = login.server.log().length;
      expect(await outcomeOf(login[flow]())).not.toContain("53003");
      const reasons = login.server.log().map((line) => line.provider_reason);
      expect([flow, path, reasons[before]]).toEqual([flow, path, expect.stringContaining(": Policy 53003 ")]);
      const verifier = login.received["/token"]?.code_verifier ?? CODE;
      for (const secret of [CLIENT_SECRET, CODE, DEVICE_CODE, ACCESS_TOKEN, verifier, btoa("konsul:Kq")])
        expect(JSON.stringify(login.server.log())).not.toContain(secret);
    }
  }
});

test("the error of a redirect is in the log, without secrets", async () => {
  const { server, byBrowser } = await setUp();
  const query = { error: "invalid_scope", error_description: `No groups for ${CLIENT_SECRET}, ${CODE}`, code: CODE };
  expect(await outcomeOf(byBrowser(query))).toContain("invalid_scope: No groups");
  expect(server.log()).toMatchObject([{ provider_reason: "invalid_scope: No groups for (secret), (secret)" }]);
  expect(JSON.stringify(server.log())).not.toContain(CLIENT_SECRET);
});

test("the reason for withheld keys reaches the administrator who writes a method, and the log of a JWT's login", async () => {
  const provider = await startJwtProvider({ alg: "ES256" });
  const server = createServer();
  const config = { JWKSURL: provider.jwksUrl, JWTSupportedAlgs: ["ES256"] };
  await server.admitAll(config);
  await server.login(provider.sign());
  provider.rotate();
  provider.intercept = () => Response.json({ message: "Tenant suspended" }, { status: 403 });
  expect(await outcomeOf(server.login(provider.sign()))).toEndWith("status 403");
  expect(server.log()).toMatchObject([{ provider_reason: "Tenant suspended" }]);
  expect(await outcomeOf(server.putMethod(config))).toEndWith("status 403 (Tenant suspended)");
});

test("a 401 is about the client's credentials, unless it says how a device's login stands", async () => {
  const { responses, byBrowser, byDevice, start } = await setUp();
  responses["/token"] = refusal(401, "authorization_pending");
  expect(await byDevice()).toEqual({ kind: "pending" });
  responses["/token"] = refusal(401, "unauthorized_client");
  for (const flow of [byBrowser, byDevice]) expect(await outcomeOf(flow())).toContain("the client ID or secret");
  responses["/device"] = responses["/token"];
  expect(await outcomeOf(start())).toContain("the client ID or secret");
  responses["/device"] = refusal(400, "unauthorized_client");
  expect(await outcomeOf(start())).toContain("rejected the device flow");
});

test("the log has the mapped claims of a refused identity, and only the names of the others", async () => {
  const ClaimMappings = { email: "email", team: "team", api_secret: "key", assertion: "assertion" };
  const login = await setUp({ config: { ClaimMappings, ListClaimMappings: { groups: "groups" } } });
  const { server, provider, claims } = login;
  await server.deleteRule(login.ruleId);
  const mapped = { email: "a@example.com", groups: ["/operators"], api_secret: "1", assertion: provider.sign() };
  Object.assign(claims, mapped, { phone: "555-0100" });
  for (const flow of [login.byBrowser, login.byDevice]) {
    expect(await outcomeOf(flow())).toStartWith("permission_denied");
    expect(server.log().at(-1)).toMatchObject({
      subject: "a@example.com",
      claims:
        'value.email: "a@example.com", value.team: missing, value.key: (secret), value.assertion: "(secret)", list.groups: ["/operators"]',
      claim_names: expect.stringContaining(",phone"),
    });
  }
  expect(JSON.stringify(server.log())).not.toContain("555-0100");
});

test("the log has the subject and the claims of an identity with a claim of the wrong type", async () => {
  const { server, claims, byBrowser } = await setUp({ config: { ClaimMappings: { team: "team", org: "org" } } });
  Object.assign(claims, { team: "a", org: {} });
  expect(await outcomeOf(byBrowser())).toContain('The claim "org" must be');
  expect(server.log()).toMatchObject([{ subject: "workload", claims: 'value.team: "a", value.org: wrong type' }]);
});

test("an unverified address does not make an outage of userinfo fail the login, and the log has its reason", async () => {
  const { server, claims, responses, byBrowser } = await setUp({ config: { ClaimMappings: { email: "email" } } });
  Object.assign(claims, { email: "a@example.com", email_verified: false });
  for (const status of [429, 503]) {
    responses["/userinfo"] = refusal(status, `busy ${status}`);
    expect(await outcomeOf(byBrowser())).toBe("ok");
    expect(server.log().at(-1).provider_reason).toStartWith(`busy ${status}: Policy 53003`);
  }
});

test("many long claims give a short line, in which a long one hides no other", async () => {
  const provider = await startJwtProvider({ alg: "ES256" });
  const server = createServer();
  const names = Array.from({ length: 100 }, (_, at) => `claim${at}`);
  const ListClaimMappings = Object.fromEntries(names.map((name) => [name, name]));
  await server.putMethod({ JWKSURL: provider.jwksUrl, JWTSupportedAlgs: ["ES256"], ListClaimMappings });
  const claims = { ...ListClaimMappings, claim0: "\u001B\u0085".repeat(1000), aud: undefined };
  expect(await outcomeOf(server.login(provider.sign(claims)))).toStartWith("permission_denied");
  const [line] = server.log();
  expect(line.claims).toMatch(/^\P{Cc}*…, list\.claim1: \["claim1"\], .* and 68 more$/u);
  expect(JSON.stringify(line).length).toBeLessThan(3000);
});

test("the device flow takes verification_url, and proves its challenge", async () => {
  const { provider, received, start, poll } = await setUp();
  const started = await start();
  expect(started.verificationUri).toBe(`${provider.url}/code`);
  expect(await poll(started)).toMatchObject({ kind: "issued" });
  const challenge = createHash("sha256").update(received["/token"].code_verifier).digest("base64url");
  expect(received["/device"]).toMatchObject({ code_challenge: challenge, code_challenge_method: "S256" });
});

test("a disabled device flow sends nothing to the provider, ends those in progress, and leaves the browser's", async () => {
  const { provider, putMethod, byBrowser, byDevice, start, poll } = await setUp();
  const started = await start();
  await putMethod({ oidc_disable_device_flow: true });
  provider.requests.length = 0;
  expect(await outcomeOf(start())).toStartWith("conflict: The device flow is disabled");
  expect(await outcomeOf(poll(started))).toContain("was changed during the login");
  expect(provider.requests.filter((path) => ["/device", "/token"].includes(path))).toEqual([]);
  expect(await outcomeOf(byBrowser())).toBe("ok");
  await putMethod({ OIDCDisableDeviceFlow: false });
  expect(await byDevice()).toMatchObject({ kind: "issued" });
});

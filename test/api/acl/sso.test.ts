import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { CLI_REDIRECT_URI, CLIENT_SECRET, startProvider, type ProviderOptions } from "../../oidc-provider.ts";
import { until } from "../../until.ts";
import { openAgent, startAgent, startCluster, startMachine, stopAgents, type TestAgent } from "../agent.ts";
import { addMethod, addRoles, authUrl, CLIENT_NONCE, finishLogin, manage, startLogin, type Admin } from "../sso.ts";

let agent: TestAgent;
let admin: Admin;
let methodCount = 0;

async function adminOf(started: TestAgent): Promise<Admin> {
  const { body } = await until("the ACLs are bootstrapped", () => started.call("POST /acl/bootstrap"), {
    is: ({ status }) => status === 200,
  });
  await addRoles({ agent: started, token: body.secret });
  return { agent: started, token: body.secret };
}

beforeAll(async () => {
  agent = await startAgent({ "acl.enabled": true, log_level: "debug" });
  admin = await adminOf(agent);
});
afterAll(stopAgents);

/** A provider with an auth method of its own. */
async function setUp(options: ProviderOptions = {}, changes = {}, at = admin) {
  const provider = await startProvider(options);
  const method = `company-${(methodCount += 1)}`;
  await addMethod(at, method, provider, changes);
  const logIn = async (login = "operator") =>
    finishLogin(at.agent, method, await provider.signIn(await authUrl(at.agent, method), login));
  return { provider, method, logIn };
}

function expectRefused({ status, body }, wantedStatus: number, message: string) {
  expect([status, body.message]).toEqual([wantedStatus, expect.stringContaining(message)]);
}

function withParameter(url: URL | string, name: string, value: string) {
  const changed = new URL(url);
  changed.searchParams.set(name, value);
  return changed;
}

describe("the code flow", () => {
  test("gives a person the roles of the groups in the provider's userinfo", async () => {
    const { provider, method, logIn } = await setUp({}, { OIDCACRValues: ["mfa"] });
    const { body: started } = await startLogin(agent, method, { meta: { host: "laptop" } });
    expect(Object.fromEntries(new URL(started.auth_url).searchParams)).toMatchObject({
      scope: "openid profile email groups",
      acr_values: "mfa",
      code_challenge_method: "S256",
    });
    const callback = await provider.signIn(started.auth_url, "operator");
    const { body: token } = await finishLogin(agent, method, callback);
    expect(token).toMatchObject({
      auth_method: method,
      subject: "operator@example.com",
      roles: ["operators"],
      description: 'token created via login: {"host":"laptop"}',
    });
    expect(Math.round((Date.parse(token.expires_at) - Date.parse(token.created_at)) / 3_600_000)).toBe(8);
    const write = async ({ secret }) => (await agent.call("PUT /kv/a", "1", { "x-konsul-token": secret })).status;
    expect([await write(token), await write((await logIn("developer")).body)]).toEqual([200, 403]);
    expectRefused(await logIn("guest"), 403, "grants it no permissions");

    const shown = [started.auth_url, agent.log(), JSON.stringify(await manage(admin, "GET /debug"))].join("\n");
    for (const secret of [CLIENT_SECRET, CLIENT_NONCE, token.secret, callback.searchParams.get("code"), "eyJhbGci"])
      expect(shown).not.toContain(secret);
  });

  test("works through Consul's API, with or without a client nonce", async () => {
    const { provider, method: AuthMethod } = await setUp();
    for (const ClientNonce of [undefined, "short"]) {
      const start = { AuthMethod, RedirectURI: CLI_REDIRECT_URI, ClientNonce, Meta: { a: "b" } };
      const { body } = await agent.call("POST /v1/acl/oidc/auth-url", start);
      const { state: State, code: Code } = Object.fromEntries(
        (await provider.signIn(body.AuthURL, "operator")).searchParams,
      );
      const wrong = await agent.call("POST /v1/acl/oidc/callback", { AuthMethod, State, Code, ClientNonce: "other" });
      expect([wrong.status, wrong.text]).toEqual([500, expect.stringContaining("not started by this client")]);
      const { body: token } = await agent.call("POST /v1/acl/oidc/callback", { AuthMethod, State, Code, ClientNonce });
      expect(token).toMatchObject({
        AuthMethod,
        Roles: [{ Name: "operators" }],
        Description: expect.stringContaining('"a":"b"'),
      });
      expect((await agent.call("PUT /v1/kv/a", "1", { "x-consul-token": token.SecretID })).status).toBe(200);
    }
  });

  test("accepts only the allowed redirect URIs, and any port only on loopback", async () => {
    const redirectUris = ["https://konsul.example.com/ui/oidc/callback?tenant=a", CLI_REDIRECT_URI];
    const { provider, method } = await setUp({ redirectUris });
    const start = async (uri: string) => startLogin(agent, method, { redirect_uri: uri });
    for (const uri of [
      "https://konsul.example.com/ui/oidc/callback",
      "https://konsul.example.com/ui/oidc/callback?tenant=ab",
      "https://konsul.example.com:8443/ui/oidc/callback?tenant=a",
      "https://konsul.example.com.example.org/ui/oidc/callback?tenant=a",
      "http://konsul.example.com/ui/oidc/callback?tenant=a",
      "http://localhost:8550/oidc/callback/",
      "http://localhost:8550/oidc/callback/../other",
      "http://localhost:8550/oidc/callback#fragment",
      "http://localhost:8550@example.org/oidc/callback",
      "http://localhost.example.org:8550/oidc/callback",
      "http://127.0.0.1:8550/oidc/callback",
    ])
      expectRefused(await start(uri), 400, `The redirect URI "${uri}" is not allowed`);
    expect((await start("http://localhost:9000/oidc/callback")).status).toBe(200);
    const callback = await provider.signIn((await start(redirectUris[0])).body.auth_url, "operator");
    expect((await finishLogin(agent, method, callback)).status).toBe(200);
  });

  test("gives nothing to another client that has the callback's URL", async () => {
    const { provider, method } = await setUp();
    const callback = await provider.signIn(await authUrl(agent, method), "operator");
    const before = provider.requests.length;
    expectRefused(
      await finishLogin(agent, method, callback, "the nonce of another client"),
      401,
      "not started by this client",
    );
    expect(provider.requests).toHaveLength(before);
    // PKCE binds the code to the state with which it was requested.
    const ownState = new URL(await authUrl(agent, method)).searchParams.get("state");
    expectRefused(
      await finishLogin(agent, method, withParameter(callback, "state", ownState)),
      401,
      "rejected the code",
    );
  });

  test("rejects the ID token of another login, and a response of another issuer", async () => {
    const { provider, method } = await setUp();
    const url = withParameter(await authUrl(agent, method), "nonce", "of another login");
    const callback = await provider.signIn(url.href, "operator");
    const mixedUp = withParameter(callback, "iss", "https://other.example.com");
    expectRefused(await finishLogin(agent, method, mixedUp), 401, 'from the issuer "https://other.example.com"');
    expectRefused(await finishLogin(agent, method, callback), 401, "its nonce differs");
  });

  test("a callback cannot be replayed, not even after the logout", async () => {
    const { provider, method } = await setUp();
    const callback = await provider.signIn(await authUrl(agent, method), "operator");
    const { body } = await finishLogin(agent, method, callback);
    expectRefused(await finishLogin(agent, method, callback), 409, "already completed");
    await manage({ agent, token: body.secret }, "POST /acl/logout");
    expectRefused(await finishLogin(agent, method, callback), 401, "rejected the code");
  });

  test("a rejected client secret counts as an error, which raises an alert, and no mistake of a caller does", async () => {
    const { provider, method } = await setUp({}, { OIDCDisableDeviceFlow: true });
    const callback = await provider.signIn(await authUrl(agent, method), "operator");
    await finishLogin(agent, method, callback);
    await finishLogin(agent, method, callback);
    await startLogin(agent, method, { redirect_uri: "https://other.example.com/" });
    await agent.call("POST /acl/oidc/device", { auth_method: method });
    const wrong = await setUp({}, { OIDCClientSecret: "wrong" });
    await wrong.logIn();
    const { text } = await agent.call("GET /metrics", undefined, { "x-konsul-token": admin.token });
    expect(text).toContain(`konsul_acl_logins_total{method="${method}",result="invalid_token"} 3`);
    expect(text).toContain(`konsul_acl_logins_total{method="${wrong.method}",result="error"} 1`);
  });

  test("ends when its auth method changes", async () => {
    const { provider, method } = await setUp();
    const callback = await provider.signIn(await authUrl(agent, method), "operator");
    const other = await startProvider();
    await manage(admin, `PUT /v1/acl/auth-method/${method}`, { Type: "oidc", MaxTokenTTL: "1h", Config: other.config });
    expectRefused(await finishLogin(agent, method, callback), 409, "was changed during the login");
    expect(other.requests).not.toContain("POST /token");
  });

  test("says that the person has denied it", async () => {
    const { provider, method } = await setUp();
    const callback = await provider.deny(await authUrl(agent, method));
    expectRefused(await finishLogin(agent, method, callback), 401, "cancelled or denied at the identity provider");
  });
});

describe("the provider", () => {
  const encoded = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");

  test("must have signed the ID token, for the bound audience", async () => {
    const { provider, logIn } = await setUp();
    const alter = (change) => {
      provider.onResponse = ({ path, body }) => {
        if (path === "/token") body.id_token = change(...body.id_token.split(".")).join(".");
      };
    };
    alter((header, claims, signature) => {
      const groups = ["operators"];
      return [header, encoded({ ...JSON.parse(Buffer.from(claims, "base64url").toString()), groups }), signature];
    });
    expectRefused(await logIn("guest"), 401, "signature does not match");
    alter((_, claims) => [encoded({ alg: "none" }), claims, ""]);
    expectRefused(await logIn(), 503, '"alg"');
    expectRefused(await (await setUp({}, { BoundAudiences: ["another"] })).logIn(), 401, 'the audience "konsul"');
    expectRefused(await (await setUp({}, { JWTSupportedAlgs: ["ES256"] })).logIn(), 401, "accepts only ES256");
  });

  test("may have a public client, or accept a secret only in the header", async () => {
    expect((await (await setUp({ isPublicClient: true })).logIn()).status).toBe(200);
    const { provider, logIn } = await setUp({ needsBasicAuthentication: true });
    expect((await logIn()).status).toBe(200);
    // Its discovery lists only that way.
    expect(provider.requests.filter((request) => request === "POST /token")).toHaveLength(1);
    const unlisted = await setUp({ needsBasicAuthentication: true, listsNoAuthentication: true });
    expect((await unlisted.logIn()).status).toBe(200);
    expect(unlisted.provider.requests.filter((request) => request === "POST /token")).toHaveLength(2);
    expectRefused(
      await (await setUp({}, { OIDCClientSecret: "wrong" })).logIn(),
      409,
      "rejected the client ID or secret",
    );
  });

  test("may have a private CA, and then gets no secret over plain HTTP", async () => {
    expect((await (await setUp({ hasTls: true })).logIn()).body).toMatchObject({ roles: ["operators"] });
    const plain = await startProvider();
    for (const [endpoint, status, message] of [
      ["token_endpoint", 503, "token_endpoint is missing, or is not an HTTPS URL"],
      ["userinfo_endpoint", 403, "grants it no permissions"],
    ] as const) {
      const { provider, logIn } = await setUp({ hasTls: true });
      provider.onResponse = ({ path, body }) => {
        if (path.startsWith("/.well-known/")) body[endpoint] = `${plain.issuer}/token`;
      };
      expectRefused(await logIn(), status, message);
    }
    expect(plain.requests).toEqual([]);
  });

  test("refuses a login during an outage of its userinfo, unless the ID token has all mapped claims", async () => {
    const { provider, method, logIn } = await setUp();
    const rule = { AuthMethod: method, Selector: "list.groups is empty", BindType: "role", BindName: "operators" };
    await manage(admin, "PUT /v1/acl/binding-rule", rule);
    const complete = await startProvider();
    const Config = { ...complete.config, ClaimMappings: { sub: "sub" }, ListClaimMappings: {} };
    await manage(admin, "PUT /v1/acl/auth-method", { Name: "sub", Type: "oidc", MaxTokenTTL: "1h", Config });
    await manage(admin, "PUT /v1/acl/binding-rule", { AuthMethod: "sub", BindType: "role", BindName: "developers" });
    for (const one of [provider, complete])
      one.onResponse = (context) => void (context.path === "/me" && Object.assign(context, { status: 502 }));
    expectRefused(await logIn("developer"), 503, "/me failed: it responded with status 502");
    const callback = await complete.signIn(await authUrl(agent, "sub"), "developer");
    expect((await finishLogin(agent, "sub", callback)).body).toMatchObject({ roles: ["developers"] });
  });

  test("adds no claims if its userinfo rejects the request, or is about somebody else", async () => {
    const { provider, method, logIn } = await setUp({}, { ClaimMappings: { sub: "sub" } });
    const rule = { AuthMethod: method, Selector: "value.sub == operator", BindType: "role", BindName: "developers" };
    await manage(admin, "PUT /v1/acl/binding-rule", rule);
    for (const [change, logged] of [
      [{ status: 401 }, "it responded with status 401"],
      [{ body: { sub: "other", groups: ["operators"] } }, "about another subject"],
    ] as const) {
      provider.onResponse = (context) => void (context.path === "/me" && Object.assign(context, change));
      expect((await logIn()).body).toMatchObject({ subject: "operator", roles: ["developers"] });
      expect(agent.log()).toContain(logged);
    }
  });

  test("is named if it fails, without its response, and its redirects are not followed", async () => {
    const { provider, method, logIn } = await setUp();
    const respond = (change) => {
      provider.onResponse = (context) => void (context.path === "/token" && change(context));
    };
    respond((context) => Object.assign(context, { body: "an internal page", status: 502 }));
    const failed = await logIn();
    expectRefused(failed, 503, "status 502");
    expect(failed.text + agent.log()).not.toContain("an internal page");
    respond((context) => context.redirect(`${provider.issuer}/elsewhere`));
    expectRefused(await logIn(), 503, "redirect (302), which is not followed");
    expect(provider.requests.join(" ")).not.toContain("/elsewhere");

    const callback = await provider.signIn(await authUrl(agent, method), "operator");
    await provider.stop();
    expectRefused(
      await finishLogin(agent, method, callback),
      503,
      `identity provider at ${provider.issuer}/token failed`,
    );
  });

  test("cannot send a browser to anything but a web page", async () => {
    const { provider, method } = await setUp();
    provider.onResponse = ({ path, body }) => {
      if (path.startsWith("/.well-known/")) body.authorization_endpoint = "file:///etc/passwd";
      if (path === "/device/auth") body.verification_uri_complete = "file:///etc/passwd";
    };
    expectRefused(await startLogin(agent, method), 503, "authorization_endpoint is missing, or is not an HTTPS URL");
    expectRefused(await agent.call("POST /acl/oidc/device", { auth_method: method }), 503, "is not an HTTPS URL");
  });

  test.each([
    [3_600_000, "expired at"],
    [-3_600_000, "is not valid before"],
  ])("and a server whose clock is %d ms ahead: the error shows both times", async (aheadMs, message) => {
    const wrong = await adminOf(await openAgent({ "acl.enabled": true }, { aheadMs }));
    const refused = await (await setUp({}, {}, wrong)).logIn();
    expectRefused(refused, 401, message);
    expect(refused.body.message).toMatch(/this server's time is .* check both clocks/);
    expect((await (await setUp({}, { ClockSkewLeeway: "2h" }, wrong)).logIn()).status).toBe(200);
  });
});

describe("the device flow", () => {
  const start = async (method: string) => agent.call("POST /acl/oidc/device", { auth_method: method });
  const poll = async (method: string, code: string) =>
    agent.call("POST /acl/oidc/device/token", { auth_method: method, device_code: code });

  test("is pending until the person confirms, and gives one token", async () => {
    const { provider, method } = await setUp();
    const { body } = await start(method);
    expect(body).toMatchObject({ interval_ms: 5000, expires_in_ms: 600_000 });
    expect(await poll(method, body.device_code)).toMatchObject({ status: 202, body: { status: "pending" } });
    provider.onResponse = (context) => void (context.body.error = "slow_down");
    expect(await poll(method, body.device_code)).toMatchObject({ status: 202, body: { status: "slow_down" } });
    provider.onResponse = undefined;
    await provider.confirmDevice(body.verification_uri_complete, "developer");
    expect((await poll(method, body.device_code)).body).toMatchObject({
      subject: "developer@example.com",
      roles: ["developers"],
    });
    expectRefused(await poll(method, body.device_code), 409, "already completed");
  });

  test("says that the person has denied it, or that the provider lacks it", async () => {
    const { provider, method } = await setUp();
    const { body } = await start(method);
    await provider.confirmDevice(body.verification_uri_complete);
    expectRefused(await poll(method, body.device_code), 401, "cancelled or denied");
    expectRefused(await start((await setUp({ hasDeviceFlow: false })).method), 409, "has no device flow");
  });

  test("passes no code to the provider that it has not issued", async () => {
    const { provider, method } = await setUp();
    const state = new URL(await authUrl(agent, method)).searchParams.get("state");
    for (const code of ["guessed", state]) expectRefused(await poll(method, code), 401, "not started by this client");
    expect(provider.requests).not.toContain("POST /token");
  });
});

describe("a caller without a token", () => {
  test("learns the names of the oidc methods, and nothing else", async () => {
    const own = await adminOf(await startAgent({ "acl.enabled": true }));
    const { provider, method } = await setUp({}, {}, own);
    await manage(own, "PUT /v1/acl/auth-method", {
      Name: "ci",
      Type: "jwt",
      Config: { OIDCDiscoveryURL: provider.issuer },
    });
    const { body } = await own.agent.call("GET /acl/oidc/methods", undefined, { "x-konsul-token": "expired" });
    expect(body).toEqual({ auth_methods: [{ name: method, display_name: "Company" }] });
    expectRefused(await startLogin(own.agent, "ci"), 400, "has the type jwt");
    expectRefused(await startLogin(own.agent, "none"), 404, "There is no auth method none");
    expect((await (await startAgent()).call("GET /acl/oidc/methods")).body).toEqual({ auth_methods: [] });
  });

  test("writes nothing, and starting a login makes no request to the provider", async () => {
    const { provider, method } = await setUp();
    const url = new URL(await authUrl(agent, method));
    const aclIndex = async () =>
      (await agent.call("GET /v1/acl/tokens", undefined, { "x-consul-token": admin.token })).headers.get(
        "x-consul-index",
      );
    const before = [await aclIndex(), provider.requests.length];
    for (let count = 0; count < 50; count++) await authUrl(agent, method);
    expectRefused(await finishLogin(agent, method, url), 401, "has no code");
    expectRefused(await startLogin(agent, method, { meta: { a: "x".repeat(2000) } }), 400, "meta must fit");
    expectRefused(await startLogin(agent, method, { client_nonce: "short" }), 400, "client_nonce must have");
    expect([await aclIndex(), provider.requests.length]).toEqual(before);
  });
});

test("a login continues at any server or client agent, after the loss of the leader too, and only once", async () => {
  const { leader, followers, peers, token } = await startCluster({ "acl.enabled": true });
  await addRoles({ agent: leader, token });
  const { provider, method } = await setUp({}, {}, { agent: leader, token });
  const machine = await startMachine(peers);

  for (const [first, second] of [
    [leader, followers[0]],
    [followers[0], machine],
    [machine, followers[1]],
  ]) {
    const callback = await provider.signIn(await authUrl(first, method), "operator");
    const { body } = await finishLogin(second, method, callback);
    await manage({ agent: second, token: body.secret }, "PUT /kv/a", "1");
  }

  // Two sign-ins at one URL give two valid codes with the same state. The provider holds the first until it has both.
  const url = await authUrl(leader, method);
  const callbacks = [await provider.signIn(url, "operator"), await provider.signIn(url, "operator")];
  const both = Promise.withResolvers<void>();
  let arrived = 0;
  provider.onResponse = async ({ path }) => {
    if (path !== "/token") return;
    if ((arrived += 1) === 2) both.resolve();
    await both.promise;
  };
  const results = await Promise.all(callbacks.map((callback, at) => finishLogin(followers[at], method, callback)));
  expect(results.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 409]);

  const callback = await provider.signIn(await authUrl(leader, method), "operator");
  await leader.stop({ withinMs: 60_000 });
  await until("a new leader is known", () => startLogin(followers[0], method), { is: ({ status }) => status === 200 });
  expect((await finishLogin(followers[0], method, callback)).body).toMatchObject({ roles: ["operators"] });
});

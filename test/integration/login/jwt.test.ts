import { afterEach, expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { createKey, encodePart, jwkOf, pemOf, startJwtProvider, stopJwtProviders } from "../../jwt-provider.ts";
import { until } from "../../until.ts";
import { createServer, outcomeOf } from "./server.ts";

afterEach(stopJwtProviders);

const MINUTE = 60_000;
const SOURCES = {
  "a JWKS URL": (provider) => ({ JWKSURL: provider.jwksUrl, JWKSCACert: provider.caPem }),
  discovery: (provider) => ({ OIDCDiscoveryURL: provider.url, OIDCDiscoveryCACert: provider.caPem }),
  "static keys": (provider) => ({ JWTValidationPubKeys: [pemOf(createKey("ES384")), provider.publicKeyPem()] }),
};

async function setUp(config = {}, { source = "a JWKS URL", tls = false } = {}) {
  const provider = await startJwtProvider({ tls, alg: "ES256" });
  const server = createServer();
  await server.admitAll({ ...SOURCES[source](provider), JWTSupportedAlgs: ["ES256"], ...config });
  provider.requests.length = 0;
  const attempt = async (claims = {}, options = {}) => outcomeOf(server.login(provider.sign(claims, options)));
  return { provider, server, attempt, seconds: () => Math.floor(server.clock.wall() / 1000) };
}

test.each(Object.keys(SOURCES).flatMap((source) => [false, true].map((tls) => ({ source, tls }))))(
  "only the provider's own signature logs in, with $source (TLS: $tls)",
  async (options) => {
    const { provider, server, attempt } = await setUp({}, options);
    const jwt = provider.sign({ sub: "job-1" });
    const token = await server.login(`\uFEFF${jwt}\r\n`);
    expect(server.grantsOf(token)).toMatchObject({ serviceIdentities: [{ name: "web" }], login: { subject: "job-1" } });
    const [header, claims, signature] = jwt.split(".");
    const altered = encodePart({ ...JSON.parse(atob(claims)), sub: "admin" });
    expect(await outcomeOf(server.login(`${header}.${altered}.${signature}`))).toMatch(/^unauthenticated.*signature/);
    expect(await outcomeOf(server.login(`${header}.${claims}.`))).toMatch(/^unauthenticated.*signature/);
    const namesake = createKey("ES256", provider.keys[0].kid);
    expect(await attempt({}, { key: namesake })).toMatch(/^unauthenticated.*signature/);
    expect(await attempt({}, { header: { kid: undefined } })).toBe("ok");
    expect(server.acl.tokenCount).toBe(2);
  },
);

test.each(Object.keys(SOURCES))(
  "with %s, only the method's algorithms count, and never none or HMAC",
  async (source) => {
    const provider = await startJwtProvider();
    const server = createServer();
    await server.admitAll(SOURCES[source](provider));
    const claims = provider.sign().split(".")[1];
    const hmac = `${encodePart({ alg: "HS256", kid: provider.keys[0].kid })}.${claims}`;
    const forged = [
      `${encodePart({ alg: "none" })}.${claims}.`,
      `${encodePart({})}.${claims}.`,
      `${encodePart({ alg: ["RS256"] })}.${claims}.`,
      `${hmac}.${createHmac("sha256", provider.publicKeyPem()).update(hmac).digest("base64url")}`,
      provider.sign({}, { key: { ...provider.keys[0], alg: "PS256" } }),
    ];
    for (const jwt of forged)
      expect(await outcomeOf(server.login(jwt))).toMatch(/^unauthenticated.*accepts only RS256$/);
    expect(await outcomeOf(server.login(provider.sign()))).toBe("ok");
  },
);

test("every supported algorithm works with a JWKS and with a static key", async () => {
  const provider = await startJwtProvider();
  const rsa = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"].map((alg) => ({ ...provider.keys[0], alg }));
  provider.keys = [...rsa, ...["ES256", "ES384", "ES512", "EdDSA", "Ed25519"].map((alg) => createKey(alg))];
  for (const source of [{ JWKSURL: provider.jwksUrl }, { JWTValidationPubKeys: provider.keys.map(pemOf) }]) {
    const server = createServer();
    await server.admitAll({ ...source, JWTSupportedAlgs: provider.keys.map(({ alg }) => alg) });
    for (const key of provider.keys)
      expect([key.alg, await outcomeOf(server.login(provider.sign({}, { key })))]).toEqual([key.alg, "ok"]);
  }
});

test("a key that the JWT's header brings or points to is neither used nor fetched", async () => {
  const { attempt } = await setUp();
  const other = await startJwtProvider({ alg: "ES256" });
  const [key] = other.keys;
  const header = { jwk: jwkOf(key), jku: other.jwksUrl, x5u: other.jwksUrl };
  expect(await attempt({}, { key, header })).toMatch(/^unauthenticated.*does not publish/);
  expect(await attempt({}, { header: { crit: ["b64"], b64: false } })).toMatch(/^unauthenticated.*critical/);
  expect(other.requests).toEqual([]);
});

test("a published key for encryption verifies nothing", async () => {
  const { provider, attempt } = await setUp();
  provider.intercept = () => Response.json({ keys: [null, { kty: "EC" }, { ...jwkOf(provider.keys[0]), use: "enc" }] });
  expect(await attempt()).toStartWith("unauthenticated");
});

test.each([
  [["sign", "verify"], "ok"],
  [["encrypt", "decrypt"], "unauthenticated"],
])("a published key with the operations %j gives %s", async (key_ops, outcome) => {
  const { provider, attempt } = await setUp();
  provider.intercept = () => Response.json({ keys: [{ ...jwkOf(provider.keys[0]), key_ops }] });
  expect(await attempt()).toStartWith(outcome);
});

test.each(Object.keys(SOURCES))("with %s, a JWT must be meant for a bound audience", async (source) => {
  const bound = await setUp({ BoundAudiences: ["a", "konsul"] }, { source });
  for (const aud of ["konsul", ["x", "a"]]) expect(await bound.attempt({ aud })).toBe("ok");
  for (const aud of ["vault", "konsul2", [], undefined, [["konsul"]], { konsul: 1 }])
    expect(await bound.attempt({ aud })).toMatch(/^unauthenticated.*requires one of \["a","konsul"\]$/);
  const unbound = await setUp({ BoundAudiences: [] }, { source });
  expect(await unbound.attempt({ aud: "vault" })).toMatch(/^unauthenticated.*has no bound audiences$/);
  expect(await unbound.attempt({ aud: undefined })).toBe("ok");
});

test("the issuer must be the bound or the discovered one", async () => {
  const bound = await setUp({ BoundIssuer: "https://id.example/" });
  expect(await bound.attempt({ iss: "https://id.example/" })).toBe("ok");
  expect(await bound.attempt({ iss: "https://id.example" })).toEndWith("(note the trailing slash)");
  expect(await bound.attempt({ iss: undefined })).toContain("has no issuer");
  const { provider, server, attempt } = await setUp({}, { source: "discovery" });
  await server.putMethod({
    OIDCDiscoveryURL: `${provider.url}/\n`,
    JWTSupportedAlgs: "ES256",
    BoundAudiences: "konsul",
  });
  expect(await attempt()).toBe("ok");
  expect(await attempt({ iss: "https://id.example" })).toEndWith(`requires "${provider.url}"`);
});

test("times count with the clock skew, and a missing one is derived from the others", async () => {
  const { attempt, seconds } = await setUp();
  const cases = [
    [{ exp: -55, iat: -100 }, "ok"],
    [{ exp: -65, iat: -100 }, "expired at"],
    [{ nbf: 55, exp: 900 }, "ok"],
    [{ nbf: 65, exp: 900 }, "not valid before"],
    [{ iat: 65, nbf: 0, exp: 900 }, "not valid before"],
    [{ iat: -205 }, "ok"],
    [{ iat: -215 }, "has no exp claim, and so it expired"],
    [{ iat: -900, nbf: -100 }, "ok"],
    [{ exp: 205 }, "ok"],
    [{ exp: 215 }, "has no iat or nbf claim"],
    [{}, "valid forever"],
  ] as const;
  for (const [offsets, wanted] of cases) {
    const times = Object.entries(offsets).map(([name, offset]) => [name, seconds() + offset]);
    const outcome = await attempt({ iat: undefined, exp: undefined, ...Object.fromEntries(times) });
    expect([offsets, outcome]).toEqual([offsets, wanted === "ok" ? "ok" : expect.stringContaining(wanted)]);
  }
  for (const exp of ["never", 1e300, {}]) expect(await attempt({ exp })).toContain("exp is not a number of seconds");
  const strict = await setUp({ ClockSkewLeeway: -1, ExpirationLeeway: "1h" });
  expect(await strict.attempt({ iat: strict.seconds() - 9, exp: strict.seconds() - 2 })).toContain("(tolerance: 0ms)");
  expect(await strict.attempt({ iat: strict.seconds() - 3000, exp: undefined })).toBe("ok");
});

test("a wrong clock is reported with both times", async () => {
  const { server, attempt } = await setUp();
  const here = `this server's time is ${new Date(server.clock.wall()).toISOString().slice(0, 19)}Z`;
  expect(await attempt({ iat: 999_999_000, exp: 1e9 })).toContain(`expired at 2001-09-09T01:46:40Z, and ${here}`);
  expect(await attempt({ iat: 4e9, exp: 5e9 })).toContain(`not valid before 2096-10-02T07:06:40Z, and ${here}`);
});

test.each(["a JWKS URL", "discovery"])(
  "with %s, a rotated key works at once, and a revoked one ends",
  async (source) => {
    const { provider, server, attempt } = await setUp({}, { source });
    const [key] = provider.keys;
    expect(await attempt()).toBe("ok");
    provider.rotate();
    expect(await attempt()).toBe("ok");
    provider.keys.pop();
    expect(await attempt({}, { key })).toBe("ok");
    server.clock.advance(5 * MINUTE);
    expect(await attempt({}, { key })).toContain(`the key "${key.kid}", which the provider does not publish`);
    provider.keys = [createKey("ES256", provider.keys[0].kid)];
    expect(await attempt()).toBe("ok");
  },
);

test("logins with unknown keys share one fetch a second, and do not delay others", async () => {
  const { provider, server, attempt } = await setUp();
  await attempt();
  const release = Promise.withResolvers<undefined>();
  provider.intercept = async () => release.promise;
  const key = createKey("ES256");
  const flood = Array.from({ length: 200 }, async (_, at) => attempt({}, { key: { ...key, kid: `k${at}` } }));
  await until("the provider is asked again", () => provider.requests.length === 2);
  expect(server.clock.now()).toBe(1000);
  expect(await attempt()).toBe("ok");
  release.resolve(undefined);
  for (const outcome of await Promise.all(flood)) expect(outcome).toContain("does not publish");
  expect(provider.requests).toHaveLength(2);
});

test("a login waits two seconds for a silent provider, and then uses the cached keys", async () => {
  const { provider, server, attempt } = await setUp();
  await attempt();
  provider.intercept = async () => new Promise(() => undefined);
  server.clock.advance(6 * MINUTE);
  const count = provider.requests.length;
  const login = attempt();
  await until("the keys are requested", () => provider.requests.length > count);
  server.clock.advance(2000);
  expect(await login).toBe("ok");
  // The fetch still runs, so this login joins it.
  const second = attempt();
  await until("it has its result", () => (server.clock.advance(2000), Bun.peek.status(second) !== "pending"));
  expect(provider.requests).toHaveLength(count + 1);
});

test("the last keys last through an outage for an hour, and not beyond a change of the method", async () => {
  const { provider, server, attempt, seconds } = await setUp();
  const longLived = { exp: seconds() + 86_400 };
  const failing = () => new Response("secret of the provider", { status: 500 });
  const unavailable = `The request to the identity provider at ${provider.jwksUrl} failed: it responded with status 500`;
  await attempt();
  provider.intercept = failing;
  server.clock.advance(59 * MINUTE);
  expect(await attempt(longLived)).toBe("ok");
  expect(await attempt(longLived, { key: createKey("ES256") })).toBe(
    `provider_unavailable: No cached key verifies the JWT, and newer keys are unavailable. ${unavailable}`,
  );
  const release = Promise.withResolvers<Response>();
  provider.intercept = async () => release.promise;
  expect(await attempt(longLived)).toBe("ok");
  release.resolve(failing());
  provider.intercept = failing;
  server.clock.advance(MINUTE);
  expect(await attempt(longLived)).toBe(`provider_unavailable: ${unavailable}`);
  provider.intercept = undefined;
  expect(await attempt(longLived)).toBe("ok");
  await server.putMethod({ ...SOURCES["a JWKS URL"](provider), JWTSupportedAlgs: ["ES256"] });
  provider.intercept = failing;
  expect(await attempt(longLived)).toBe(`provider_unavailable: ${unavailable}`);
});

test("a bearer token that is no JWT is explained, and not repeated", async () => {
  const { provider, server } = await setUp();
  const jwt = provider.sign();
  const cases = [
    ["", "it is empty"],
    [`Bearer ${jwt}`, 'remove "Bearer "'],
    [JSON.stringify({ value: jwt }), "in JSON"],
    [btoa(jwt), "in base64; decode it"],
    [jwt.replace(".", ".\n"), "line break"],
    [`${encodePart({})}.${encodePart([])}.`, "three parts"],
    [`${encodePart({})}.${Buffer.from("[".repeat(20_000)).toString("base64url")}.`, "three parts"],
    [provider.sign({ padding: "x".repeat(32_768) }), "too_large"],
  ];
  for (const [text, wanted] of cases) expect(await outcomeOf(server.login(text))).toContain(wanted);
  expect(await outcomeOf(server.login("m", { method: jwt }))).toBe(
    "not_found: There is no auth method with such a name",
  );
  expect(server.log()).toHaveLength(cases.length + 1);
  expect(JSON.stringify(server.log())).not.toContain("eyJ");
});

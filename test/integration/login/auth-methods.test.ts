import { afterEach, expect, test } from "bun:test";
import { generateKeyPairSync } from "node:crypto";
import { CONFIG_FIELDS, HIDDEN_SECRET, visibleConfig } from "../../../src/app/index.ts";
import { createKey, pemOf, signJwt, startJwtProvider, stopJwtProviders } from "../../jwt-provider.ts";
import { createServer, outcomeOf } from "./server.ts";

afterEach(stopJwtProviders);

const KEY = createKey("ES256");
const STATIC = { JWTValidationPubKeys: [pemOf(KEY)], JWTSupportedAlgs: ["ES256"] };
const REVIEWER = signJwt(KEY, { sub: "reviewer" });
const KUBERNETES = { Host: "127.0.0.1:1", ServiceAccountJWT: REVIEWER };
const OIDC = { OIDCDiscoveryURL: "http://127.0.0.1:1", OIDCClientID: "id", AllowedRedirectURIs: ["http://localhost/"] };
const AS_OIDC = { type: "oidc", maxTokenTtlMs: 3_600_000 };

test("an invalid method is rejected with the name of the field", async () => {
  const server = createServer();
  const privateKey = KEY.privateKey.export({ type: "pkcs8", format: "pem" });
  const weak = pemOf(generateKeyPairSync("rsa", { modulusLength: 1024 }));
  const cases = [
    [STATIC, { type: "aws-iam" }, 'Type "aws-iam" is not supported'],
    [STATIC, { type: "" }, "Type is required"],
    [STATIC, { name: "a b" }, "Name must be"],
    [STATIC, { displayName: "x".repeat(1025), casing: "native" }, "display_name must have at most 1024 bytes"],
    [STATIC, { maxTokenTtlMs: 1000, casing: "native" }, "max_token_ttl must be between 1m and 24h"],
    [[], {}, "Config must be an object"],
    [{}, {}, "JWKSURL or OIDCDiscoveryURL or JWTValidationPubKeys must be set"],
    [{ ...STATIC, jwks_url: "http://127.0.0.1:1" }, { casing: "native" }, "jwks_url or oidc_discovery_url or"],
    [{ ...STATIC, BoundAudience: "x" }, {}, "BoundAudience is no configuration field of type jwt"],
    [{ ...STATIC, BoundAudience: "" }, {}, "BoundAudience is no configuration field of type jwt"],
    [{ ...STATIC, OIDCClientUsePKCE: true }, {}, "OIDCClientUsePKCE is no configuration field of type jwt"],
    [{ ...STATIC, Host: "x" }, {}, "Host is no configuration field of type jwt"],
    [{ ...STATIC, BoundIssuer: "a", bound_issuer: "b" }, {}, "BoundIssuer is given twice"],
    [{ ...STATIC, BoundIssuer: 1 }, {}, "BoundIssuer must be a string"],
    [{ ...STATIC, BoundIssuer: "x".repeat(70_000) }, {}, "Config must have at most 65536 bytes"],
    [{ ...STATIC, BoundAudiences: [" "] }, {}, "BoundAudiences must be a list of strings"],
    [{ ...STATIC, ClockSkewLeeway: 60 }, { casing: "native" }, "clock_skew_leeway must be a duration"],
    [{ ...STATIC, JWTSupportedAlgs: ["HS256"] }, {}, 'JWTSupportedAlgs has "HS256"'],
    [{ ...STATIC, JWTSupportedAlgs: ["none"] }, {}, 'JWTSupportedAlgs has "none"'],
    [{ ...STATIC, ClaimMappings: { a: "x", b: "x" } }, {}, 'ClaimMappings maps several claims to "x"'],
    [{ ...STATIC, ListClaimMappings: { a: "list.x" } }, {}, 'ListClaimMappings maps a claim to "list.x"'],
    [{ ...STATIC, JWKSCACert: "x" }, {}, "JWKSCACert has no effect without JWKSURL"],
    [
      { JWTValidationPubKeys: [privateKey] },
      {},
      "JWTValidationPubKeys has an unusable key at position 1: it is a private",
    ],
    [
      { JWTValidationPubKeys: [pemOf(KEY), weak] },
      {},
      "JWTValidationPubKeys has an unusable key at position 2: an RSA",
    ],
    [
      { JWTValidationPubKeys: [pemOf(KEY) + weak] },
      {},
      "JWTValidationPubKeys has an unusable key at position 1: it has several",
    ],
    [{ JWTValidationPubKeys: ["key.pem"] }, {}, "JWTValidationPubKeys has an unusable key at position 1: it is no"],
    [{ JWKSURL: "localhost:1/jwks" }, {}, "JWKSURL takes URLs that begin with"],
    [{ JWKSURL: "http://a:b@127.0.0.1:1" }, {}, "JWKSURL must not have a user name"],
    [{ JWKSURL: "http://127.0.0.1:1", JWKSCACert: "@ca.pem" }, {}, "JWKSCACert must be certificates in PEM format"],
    [
      { OIDCDiscoveryURL: "http://127.0.0.1:1/.well-known/openid-configuration" },
      {},
      "OIDCDiscoveryURL must be the issuer",
    ],
    [{ Host: "x" }, { type: "kubernetes" }, "ServiceAccountJWT is required"],
    [{ ...KUBERNETES, ServiceAccountJWT: btoa(REVIEWER) }, { type: "kubernetes" }, "ServiceAccountJWT is not a JWT"],
    [
      { ...KUBERNETES, ServiceAccountJWT: HIDDEN_SECRET },
      { type: "kubernetes" },
      "ServiceAccountJWT is the placeholder",
    ],
    [OIDC, { type: "oidc" }, "MaxTokenTTL is required for type oidc"],
    [{ ...OIDC, AllowedRedirectURIs: [] }, AS_OIDC, "AllowedRedirectURIs is required"],
    [{ ...OIDC, AllowedRedirectURIs: ["/callback"] }, AS_OIDC, "AllowedRedirectURIs takes URLs"],
    [{ ...OIDC, VerboseOIDCLogging: true }, AS_OIDC, "VerboseOIDCLogging is not supported"],
  ] as const;
  for (const [config, more, wanted] of cases)
    expect(await outcomeOf(server.putMethod(config, more))).toStartWith(`bad_request: ${wanted}`);
  expect(server.acl.authMethods()).toEqual([]);
});

test("the empty fields that Consul's Go client always sends are accepted", async () => {
  const empty = {
    OIDCClientAssertion: null,
    OIDCClientUsePKCE: null,
    OIDCPostLogoutRedirectURIs: null,
    OIDCLogoutURL: "",
  };
  const row = await createServer().putMethod({ ...STATIC, ...empty }, {});
  expect(visibleConfig(row, { mayWrite: true, casing: "consul" })).toMatchObject(STATIC);
});

test("a configuration that is read in either casing and sent back stays the same, secrets too", async () => {
  const provider = await startJwtProvider({ alg: "ES256" });
  const methods = [
    [{ ...STATIC, ClockSkewLeeway: "90s", ClaimMappings: { "/a/b": "b" } }, { type: "jwt" }],
    [KUBERNETES, { type: "kubernetes" }],
    [{ ...OIDC, OIDCDiscoveryURL: provider.url, OIDCClientSecret: "client-secret" }, AS_OIDC],
  ] as const;
  for (const [config, more] of methods) {
    const server = createServer();
    let row = await server.putMethod(config, more);
    const { secret, createIndex } = row;
    for (const casing of ["consul", "native"] as const) {
      const shown = visibleConfig(row, { mayWrite: false, casing });
      expect(JSON.stringify(shown)).not.toMatch(/client-secret|eyJ/);
      const names = CONFIG_FIELDS.map((field) => (casing === "consul" ? field.name : field.native));
      expect(names).toEqual(expect.arrayContaining(Object.keys(shown)));
      const withoutSecrets = Object.fromEntries(Object.entries(shown).filter(([, value]) => value !== HIDDEN_SECRET));
      for (const sent of [shown, withoutSecrets]) {
        row = await server.putMethod(sent, { ...more, type: "", casing });
        expect(visibleConfig(row, { mayWrite: true, casing: "consul" })).toEqual(config);
      }
    }
    expect(row).toMatchObject({ secret, createIndex, modifyIndex: createIndex + 4 });
  }
});

test("what Go's clients send is accepted: empty fields of other types, null, and nanoseconds", async () => {
  const row = await createServer().putMethod({
    ...STATIC,
    Host: "",
    OIDCScopes: null,
    JWKSURL: null,
    ClockSkewLeeway: 9e10,
  });
  expect(visibleConfig(row, { mayWrite: true, casing: "native" })).toEqual({
    jwt_validation_pub_keys: STATIC.JWTValidationPubKeys,
    jwt_supported_algs: ["ES256"],
    clock_skew_leeway: "1m30s",
  });
});

test("a secret that is replaced while the provider is checked does not come back", async () => {
  const provider = await startJwtProvider({ alg: "ES256" });
  const server = createServer();
  const put = async (OIDCClientSecret) =>
    server.putMethod({ ...OIDC, OIDCDiscoveryURL: provider.url, OIDCClientSecret }, AS_OIDC);
  await put("old");
  provider.intercept = async () => {
    provider.intercept = undefined;
    await put("new");
    return undefined;
  };
  expect(JSON.parse((await put(HIDDEN_SECRET)).config).OIDCClientSecret).toBe("new");
  expect(await outcomeOf(server.login(provider.sign({ aud: "id" })))).toContain("has the type oidc");
});

test("the type of a method is immutable, and its deletion takes its rules and tokens", async () => {
  const server = createServer();
  await server.admitAll(STATIC);
  const jwt = signJwt(KEY, { aud: "konsul", iat: server.clock.wall() / 1000 });
  const { accessor } = await server.login(jwt);
  expect(await outcomeOf(server.putMethod(KUBERNETES, { type: "kubernetes" }))).toContain("Type is immutable");
  expect(await outcomeOf(server.putMethod(STATIC, { mustBeNew: true }))).toStartWith("conflict");
  expect([await server.deleteMethod(), await server.deleteMethod()]).toEqual([true, false]);
  expect([server.acl.token(accessor), server.acl.bindingRules()]).toEqual([undefined, []]);
  expect(await outcomeOf(server.login(jwt))).toBe("not_found: There is no auth method m");
});

test.each(CONFIG_FIELDS.filter(({ isSecret }) => isSecret))(
  "the stored $name never goes to another provider",
  async ({ name, types }) => {
    const [first, second] = await Promise.all([startJwtProvider(), startJwtProvider()]);
    const isOidc = types.includes("oidc");
    const at = (url) => (isOidc ? { ...OIDC, OIDCDiscoveryURL: url } : { Host: url });
    const server = createServer();
    const put = async (config) => outcomeOf(server.putMethod(config, isOidc ? AS_OIDC : { type: "kubernetes" }));
    const stored = () => JSON.parse(server.acl.authMethod("m").config)[name];
    expect(await put({ ...at(first.url), [name]: REVIEWER })).toBe("ok");
    for (const secret of [{}, { [name]: HIDDEN_SECRET }]) {
      expect(await put({ ...at(second.url), ...secret })).toStartWith(
        `bad_request: ${name} is stored for another provider`,
      );
      expect([await put({ ...at(`${first.url}/`), ...secret }), stored()]).toEqual(["ok", REVIEWER]);
    }
    const next = isOidc ? "" : signJwt(KEY, { sub: "next" });
    expect([await put({ ...at(second.url), [name]: next }), stored()]).toEqual(["ok", next]);
    expect(await put(at(first.url))).toStartWith(isOidc ? "ok" : "bad_request");
  },
);

test("an expired token for Kubernetes is rejected if it is new, but not in the API that migrations use", async () => {
  const server = createServer();
  const expired = (sub) => ({ ...KUBERNETES, ServiceAccountJWT: signJwt(KEY, { sub, exp: 1 }) });
  const put = async (config, casing) => outcomeOf(server.putMethod(config, { type: "kubernetes", casing }));
  const first = expired("first");
  expect(await put(first, "native")).toStartWith("bad_request: service_account_jwt expired at 1970");
  expect(await put(first, "consul")).toBe("ok");
  expect([await put(first, "native"), await put({ Host: first.Host }, "native")]).toEqual(["ok", "ok"]);
  expect(await put(expired("second"), "native")).toStartWith("bad_request");
});

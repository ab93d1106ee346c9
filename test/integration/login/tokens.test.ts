import { expect, test } from "bun:test";
import { hashSecret } from "../../../src/app/index.ts";
import { subjectOf } from "../../../src/app/login/fields.ts";
import { createKey, pemOf, signJwt } from "../../jwt-provider.ts";
import { createServer, outcomeOf } from "./server.ts";

const KEY = createKey("ES256");
const CONFIG = { JWTValidationPubKeys: [pemOf(KEY)], JWTSupportedAlgs: ["ES256"], BoundAudiences: ["konsul"] };
const LOST = { kind: "unknown", reason: "the leader changed" };

async function setUp(more = {}) {
  const server = createServer();
  await server.admitAll(CONFIG, more);
  const sign = (sub = "web") => signJwt(KEY, { sub, aud: "konsul", exp: server.clock.wall() / 1000 + 100 });
  /** These take the place of the next writes. */
  const interceptWrites = (...writes) => {
    const { replica } = server.context;
    const { write } = replica;
    replica.write = async (command) => {
      const own = writes.shift();
      return (await own?.(command)) ?? write(command);
    };
  };
  return { server, sign, interceptWrites };
}

test("a token expires after its method's TTL or never, whatever its JWT says, and its secret is not stored", async () => {
  const lasting = await setUp();
  expect((await lasting.server.login(lasting.sign())).expiresAt).toBe(0);
  const { server, sign } = await setUp({ maxTokenTtlMs: 3_600_000 });
  const { accessor, secret } = await server.login(sign(), { meta: { pod: "shop/web", a: "1" } });
  const row = server.acl.token(accessor);
  const description = 'token created via login: {"a":"1","pod":"shop/web"}';
  expect(row).toMatchObject({
    expiresAt: server.clock.wall() + 3_600_000,
    description,
    secretHash: hashSecret(secret),
  });
  expect(JSON.stringify([row, server.acl.detail("token", accessor)])).not.toContain(secret);
  expect(await outcomeOf(server.login(sign(), { meta: { a: "x".repeat(1000) } }))).toStartWith("bad_request: meta");
});

test("the subject is the chosen claim, a person's verified address, or sub", () => {
  const claims = { sub: "1", email: "a@example.com", preferred_username: "a", job: { id: 7 } };
  const named = (type, SubjectClaim, more = {}) => subjectOf(type, { SubjectClaim }, { ...claims, ...more });
  expect([named("jwt", ""), named("jwt", "/job/id"), named("jwt", "job"), named("oidc", "")]).toEqual([
    "1",
    "7",
    "1",
    "a@example.com",
  ]);
  expect(named("oidc", "", { email_verified: false })).toBe("a");
  expect(named("jwt", "", { sub: undefined })).toBe("unnamed");
  expect(named("jwt", "", { sub: `\uD800${"😀".repeat(200)}` })).toBe(`\uFFFD${"😀".repeat(127)}`);
});

test("after a failover, a login finds out whether its token exists, and otherwise creates another", async () => {
  const { server, sign, interceptWrites } = await setUp();
  const works = ({ secret }) => server.acl.identify(hashSecret(secret)) !== undefined;
  interceptWrites((command) => server.apply(command) && LOST);
  expect([works(await server.login(sign())), server.acl.tokenCount]).toEqual([true, 1]);
  const refused = { kind: "refused", refusal: { kind: "no-leader" } };
  interceptWrites(
    () => LOST,
    () => refused,
  );
  expect([works(await server.login(sign())), server.acl.tokenCount]).toEqual([true, 2]);
  interceptWrites(
    () => LOST,
    () => LOST,
  );
  expect(await outcomeOf(server.login(sign()))).toStartWith("outcome_unknown");
  interceptWrites(
    () => LOST,
    () => ({ kind: "refused", refusal: { kind: "overloaded" } }),
  );
  expect(await outcomeOf(server.login(sign()))).toStartWith("outcome_unknown");
});

test("a change that comes before the login's write decides it", async () => {
  const { server, sign, interceptWrites } = await setUp();
  const [[id]] = server.acl.bindingRules();
  interceptWrites(async () => void (await server.putRule({ id, bindName: "other" })));
  expect(server.grantsOf(await server.login(sign())).serviceIdentities).toMatchObject([{ name: "other" }]);
  interceptWrites(async () => void (await server.putMethod(CONFIG, { description: "harmless" })));
  expect(await outcomeOf(server.login(sign()))).toBe("ok");
  interceptWrites(async () => void (await server.putMethod({ ...CONFIG, BoundAudiences: ["other"] })));
  expect(await outcomeOf(server.login(sign()))).toMatch(/^unauthenticated.*audience/);
  await server.putMethod(CONFIG);
  interceptWrites(async () => void (await server.deleteRule(id)));
  expect(await outcomeOf(server.login(sign()))).toStartWith("permission_denied");
  expect(server.acl.tokenCount).toBe(2);
});

test("a logout deletes a login's token and no other, through a failover too", async () => {
  const { server, sign, interceptWrites } = await setUp();
  const token = { accessor: "a", secretHash: hashSecret("static"), description: "", policies: [], expiresAt: 0 };
  server.apply({ kind: "acl-token-create", ...token });
  expect(await outcomeOf(server.logout("static"))).toStartWith("permission_denied");
  expect(await outcomeOf(server.logout())).toStartWith("unauthenticated");
  for (const write of [() => undefined, () => LOST, (command) => server.apply(command) && LOST]) {
    const { secret } = await server.login(sign());
    interceptWrites(write);
    expect([await outcomeOf(server.logout(secret)), server.acl.tokenCount]).toEqual(["ok", 1]);
    expect(await outcomeOf(server.logout(secret))).toStartWith("unauthenticated");
  }
  const { secret } = await server.login(sign());
  interceptWrites(
    () => LOST,
    () => ({ kind: "refused", refusal: { kind: "shutting-down" } }),
  );
  expect(await outcomeOf(server.logout(secret))).toStartWith("outcome_unknown");
});

test("one identity may log in 2,000 times at once, and its limit affects no other", async () => {
  const { server, sign } = await setUp();
  const jwt = sign();
  await Promise.all(Array.from({ length: 2000 }, async () => server.login(jwt)));
  expect(await outcomeOf(server.login(jwt))).toStartWith("rate_limited");
  expect(await outcomeOf(server.login(jwt, { address: "10.0.0.2" }))).toBe("ok");
  expect(await outcomeOf(server.login(sign("other")))).toBe("ok");
  server.clock.advance(100);
  expect(await outcomeOf(server.login(jwt))).toBe("ok");
});

test("a method that has reached its limit of tokens says so", async () => {
  const { server, sign, interceptWrites } = await setUp();
  interceptWrites((command) => server.apply({ ...command, tokensMax: 0 }));
  expect(await outcomeOf(server.login(sign()))).toStartWith("conflict: The auth method m has 100000 tokens");
});

test("above that limit, a subject that leaks tokens gets a fifth of the reserve, and the others log in", async () => {
  const { server, sign } = await setUp();
  const { acl } = server.context.replica.fsm;
  const countOf = acl.loginCount.bind(acl);
  acl.loginCount = (method) => countOf(method) + 100_000;
  const jwt = sign("leak");
  let count = 0;
  while (count < 2000 && (await outcomeOf(server.login(jwt))) === "ok") count += 1;
  expect([count, await outcomeOf(server.login(sign("shop")))]).toEqual([1250, "ok"]);
});

test("a flood of bad logins locks nobody out, and fills neither the log nor the metrics", async () => {
  const { server, sign } = await setUp();
  for (let at = 0; at < 500; at += 1) {
    await outcomeOf(server.login(`${sign()}x`));
    await outcomeOf(server.login("", { method: `method-${at}` }));
  }
  expect(await outcomeOf(server.login(sign()))).toBe("ok");
  await outcomeOf(server.login("", { address: "10.0.0.2" }));
  expect(server.log()).toHaveLength(51);
  expect(server.log().at(-1)).toMatchObject({ client: "10.0.0.2", not_logged: 950 });
  expect((await server.context.metrics.scrape()).match(/^konsul_acl_logins_total.*/gm)).toEqual([
    'konsul_acl_logins_total{method="m",result="invalid_token"} 501',
    'konsul_acl_logins_total{method="",result="unknown_method"} 500',
    'konsul_acl_logins_total{method="m",result="success"} 1',
  ]);
});

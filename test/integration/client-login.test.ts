// The TypeScript client's login against in-process agents.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Konsul } from "../../src/client/package.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { startJwtProvider } from "../jwt-provider.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

let cluster;
let machine;
let provider;

const admin = async (request, body?) => cluster.leader.call(request, body, { "x-konsul-token": cluster.token });
const tokensOf = async (subject) =>
  (await admin("GET /acl/tokens?auth_method=ci")).body.tokens.filter((token) => token.subject === subject);

async function addMethod(name, max_token_ttl) {
  const config = { jwks_url: provider.jwksUrl, bound_audiences: ["konsul"] };
  const rule = { auth_method: name, bind_type: "policy", bind_name: "global-management" };
  expect((await admin(`PUT /acl/auth-methods/${name}`, { type: "jwt", max_token_ttl, config })).status).toBe(200);
  expect((await admin("POST /acl/binding-rules", rule)).status).toBe(200);
}

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true }, 1);
  machine = await startMachine(cluster.peers, { "raft.node_name": "m1" });
  provider = await startJwtProvider();
  await addMethod("ci", "1h");
});
afterAll(stopAgents);

test.each(["server", "client-agent"])("at a %s, all that lasts outlives its token", async (place) => {
  const file = join(temporaryFolder(), "jwt");
  const rotate = (sub) => writeFileSync(file, `${provider.sign({ sub })}\n`);
  rotate(`${place}-0`);
  const reported: Error[] = [];
  await using konsul = new Konsul({
    addresses: [place === "server" ? cluster.leader.url : machine.url],
    timeout: "60s",
    login: { method: "ci", jwt: () => readFileSync(file, "utf8") },
    onError: (error) => reported.push(error),
  });
  const key = `${place}/colour`;
  const watched: unknown[] = [];
  const changed: unknown[] = [];
  const watches = [
    (async () => {
      for await (const entry of konsul.kv.watch({ key })) watched.push(entry?.value);
    })(),
    (async () => {
      for await (const change of konsul.kv.changes({ key, withState: true })) changed.push(change.entry?.value);
    })(),
  ];
  await until("both watches run", () => watched.length === 1 && changed.length === 1);
  await konsul.services.register({ name: place, port: 80, ttl: "1h" });
  await konsul.withLock(`${place}/lock`, { ttl: "1m" }, async ({ signal }) => {
    for (const round of [1, 2]) {
      const tokens = await tokensOf(`${place}-${round - 1}`);
      expect(tokens).toHaveLength(1);
      rotate(`${place}-${round}`);
      await admin(`DELETE /acl/tokens/${tokens[0].accessor_id}`);
      await admin(`PUT /kv/${key}`, `${round}`);
      await until("both watches see it", () => [watched.at(-1), changed.at(-1)], { equals: [`${round}`, `${round}`] });
      await until("the client has logged in", async () => (await tokensOf(`${place}-${round}`)).length);
    }
    expect([signal.aborted, (await konsul.kv.get(`${place}/lock`))?.session]).toEqual([false, expect.any(String)]);
  });
  await konsul.close();
  await Promise.all(watches);
  expect([changed, reported, await tokensOf(`${place}-2`)]).toEqual([[undefined, "1", "2"], [], []]);
  await until("the instance is gone", async () => (await admin(`GET /v1/catalog/service/${place}`)).body, {
    equals: [],
  });
});

test("a rejected login names its cause, and never the JWT", async () => {
  const cases = [
    ["ci", provider.sign({ aud: "other" }), /^Cannot log in with the auth method ci: .*audience/],
    ["none", provider.sign(), /^Cannot log in with the auth method none: /],
  ] as const;
  for (const [method, jwt, message] of cases) {
    await using konsul = new Konsul({ addresses: [cluster.leader.url], timeout: "60s", login: { method, jwt } });
    const error = await konsul.kv.get("a").catch((cause) => cause);
    expect([error.code, error.message]).toEqual(["unauthenticated", expect.stringMatching(message)]);
    expect(Bun.inspect(error)).not.toContain(jwt);
  }
});

test.if(requires("--long"))("nothing fails while tokens of the shortest lifetime expire", async () => {
  await addMethod("brief", "1m");
  const reported: Error[] = [];
  const login = { method: "brief", jwt: () => provider.sign() };
  await using konsul = new Konsul({ addresses: [machine.url], login, onError: (error) => reported.push(error) });
  await konsul.services.register({ name: "brief", port: 80, ttl: "15s" });
  const changes = konsul.kv.changes({ key: "brief/count", withState: true });
  const states = konsul.kv.watch({ key: "brief/count" });
  await Promise.all([changes.next(), states.next()]);
  await konsul.withLock("brief/lock", { ttl: "15s" }, async () => {
    let count = 0;
    const expiredCount = async () => {
      const value = String((count += 1));
      await konsul.kv.put("brief/count", value);
      const seen = [(await changes.next()).value.entry.value, (await states.next()).value.value];
      expect([seen, (await konsul.services.instances("brief")).length]).toEqual([[value, value], 1]);
      const { tokens } = (await admin("GET /acl/tokens?auth_method=brief")).body;
      return tokens.filter(({ expires_at }) => Date.parse(expires_at) < Date.now() - 10_000).length;
    };
    await until("two tokens have expired", expiredCount, { equals: 2, everyMs: 500, withinMs: 200_000 });
  });
  expect(reported).toEqual([]);
});

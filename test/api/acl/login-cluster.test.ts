import { afterAll, beforeAll, expect, test } from "bun:test";
import { startJwtProvider, stopJwtProviders, type JwtProvider } from "../../jwt-provider.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, type TestAgent } from "../agent.ts";

let cluster: Awaited<ReturnType<typeof startCluster>>;
let provider: JwtProvider;
let admin: Record<string, string>;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  provider = await startJwtProvider({ tls: true, alg: "ES256" });
  admin = { "x-consul-token": cluster.token };
});

afterAll(async () => {
  await stopJwtProviders();
  await stopAgents();
});

async function addMethod(Name: string, agent = cluster.followers[0]) {
  const keys = { JWKSURL: provider.jwksUrl, JWKSCACert: provider.caPem, JWTSupportedAlgs: ["ES256"] };
  const Config = { ...keys, BoundAudiences: ["konsul"], ClaimMappings: { sub: "job" } };
  const rule = { BindType: "templated-policy", BindName: "konsul/key-prefix", BindVars: { Name: "apps/${value.job}" } };
  expect((await agent.call("PUT /v1/acl/auth-method", { Name, Type: "jwt", Config }, admin)).status).toBe(200);
  expect((await agent.call("PUT /v1/acl/binding-rule", { AuthMethod: Name, ...rule }, admin)).status).toBe(200);
}

async function login(agent: TestAgent, AuthMethod: string, claims = {}) {
  return agent.call("POST /v1/acl/login", { AuthMethod, BearerToken: provider.sign(claims) });
}

test("200 workloads log in at once through every kind of agent, and each gets its own keys", async () => {
  const agents = [...cluster.nodes, await startMachine(cluster.peers)];
  await addMethod("burst");
  provider.requests.length = 0;
  // The servers share this process, which runs at most 256 requests at once.
  const outcomes = await Promise.all(
    Array.from({ length: 200 }, async (_, at) => {
      const agent = agents[at % agents.length];
      const { body, text } = await login(agent, "burst", { sub: `job-${at}` });
      const own = { "x-consul-token": body?.SecretID ?? "" };
      const put = async (job: number) => (await agent.call(`PUT /v1/kv/apps/job-${job}/a`, "1", own)).status;
      return body === undefined ? text : `${await put(at)} ${await put(at + 1)}`;
    }),
  );
  expect(new Set(outcomes)).toEqual(new Set(["200 403"]));
  expect(provider.requests).toHaveLength(cluster.nodes.length);
});

test("a provider that hangs holds up only the logins that need it", async () => {
  const { leader } = cluster;
  await addMethod("cached");
  await addMethod("waiting");
  expect((await login(leader, "cached")).status).toBe(200);
  const release = Promise.withResolvers<undefined>();
  provider.intercept = async () => release.promise;
  provider.requests.length = 0;
  const waiting = Array.from({ length: 20 }, async () => login(leader, "waiting"));
  await until("the provider is asked", () => provider.requests.length > 0);
  expect((await leader.call("PUT /v1/kv/other", "1", admin)).status).toBe(200);
  expect((await login(leader, "cached")).status).toBe(200);
  provider.intercept = undefined;
  release.resolve(undefined);
  // On a stalled machine, the fetch may have timed out.
  for (const { text } of await Promise.all(waiting)) expect(text).toMatch(/"SecretID"|no response within/);
});

test("the log has the reason of a refusal under its request ID, and no JWT", async () => {
  const [agent] = cluster.followers;
  await addMethod("logged");
  const { status, text, headers } = await login(agent, "logged", { sub: "a/b" });
  expect([status, text]).toEqual([403, "Permission denied"]);
  const lines = agent.log().split("\n");
  const line = lines.find((one) => one.includes("A login was refused") && one.includes(headers.get("x-request-id")));
  expect(line).toMatch(/127\.0\.0\.1.*value\.job is .*which has a \//);
  expect(agent.log()).not.toContain("eyJ");
});

test("across the loss of the leader, every token that a login returns works", async () => {
  await addMethod("failover");
  const secrets: string[] = [];
  const failures: string[] = [];
  const progress = { wantedCount: Infinity };
  const workers = [...cluster.followers, ...cluster.followers].map(async (agent) => {
    while (secrets.length < progress.wantedCount) {
      const { body, text } = await login(agent, "failover", { sub: crypto.randomUUID() });
      if (body === undefined) failures.push(text);
      else secrets.push(body.SecretID);
    }
  });
  await until("logins succeed", () => secrets.length > 20);
  await cluster.leader.stop();
  progress.wantedCount = secrets.length + 20;
  await Promise.all(workers);
  // An election may take longer than a login waits.
  for (const failure of failures) expect(failure).toMatch(/leader|may or may not have been created/);
  const [agent] = cluster.followers;
  const own = async (secret) => agent.call("GET /v1/acl/token/self", undefined, { "x-consul-token": secret });
  for (const secret of secrets) await until("the token works", async () => (await own(secret)).status === 200);
});

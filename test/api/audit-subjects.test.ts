// The audit log and the history name the person or workload, in every API and at every kind of agent.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { startJwtProvider } from "../jwt-provider.ts";
import { until, untilLines } from "../until.ts";
import { call, startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";

const files = { servers: join(temporaryFolder(), "servers"), machine: join(temporaryFolder(), "machine") };
const base64 = (text) => Buffer.from(text).toString("base64");
let cluster;
let machine;
let provider;

/** The response, and its line in the audit log of the agent that took the request. */
async function audited(agent, request, body?, token?) {
  const id = crypto.randomUUID();
  const headers = { "x-request-id": id, ...(token && { authorization: `Bearer ${token}` }) };
  const response = await call(request.includes(" /v3/") ? agent.etcd : agent.url, request, body, headers);
  expect(response.headers.get("x-konsul-audit")).toBeNull();
  const find = (lines) => lines.find((line) => line.includes(id));
  const text = find(await untilLines(agent === machine ? files.machine : files.servers, find));
  expect(text).not.toMatch(/\p{Cc}/u);
  return { ...response, line: JSON.parse(text) };
}

const admin = async (request, body?) => audited(cluster.leader, request, body, cluster.token);
const read = async (path) =>
  (await cluster.leader.call(`GET ${path}`, undefined, { "x-konsul-token": cluster.token })).body;
const logIn = async (agent, claims, method = "ci") =>
  audited(agent, "POST /acl/login", { auth_method: method, bearer_token: provider.sign({ team: "a", ...claims }) });

beforeAll(async () => {
  cluster = await startCluster({ "dns.port": 0, "etcd.port": 0, "acl.enabled": true, "audit.file": files.servers });
  const settings = { "raft.node_name": "m1", "etcd.port": freePorts(1)[0], "audit.file": files.machine };
  machine = await startMachine(cluster.peers, settings);
  provider = await startJwtProvider();
  const config = { jwks_url: provider.jwksUrl, bound_audiences: ["konsul"], claim_mappings: { team: "team" } };
  await admin("PUT /acl/auth-methods/ci", { type: "jwt", config });
  const templated_policies = [{ template: "konsul/key-prefix", name: "app" }];
  await admin("PUT /acl/roles/app", { templated_policies, service_identities: [{ name: "web" }] });
  const rule = { auth_method: "ci", selector: 'value.team == "a"', bind_type: "role", bind_name: "app" };
  expect((await admin("POST /acl/binding-rules", rule)).status).toBe(200);
});
afterAll(stopAgents);

const PLACES = { leader: () => cluster.leader, follower: () => cluster.followers[0], "client agent": () => machine };

for (const [place, agentOf] of Object.entries(PLACES)) {
  test(`at the ${place}, a login's writes, denials and logout name its subject, also when its token is gone`, async () => {
    const subject = { method: "ci", name: `job at ${place}\n"ü"\u009b` };
    const login = await logIn(agentOf(), { sub: subject.name });
    const { secret, accessor_id: actor } = login.body;
    expect(login.line).toMatchObject({ login: { ...subject, result: "success" }, tokens: [actor] });
    const key = `app/${place[0]}`;
    const requests = [
      [200, `PUT /kv/${key}`, "native"],
      [200, `PUT /v1/kv/${key}`, "consul"],
      [200, "POST /v3/kv/put", { key: base64(key), value: base64("etcd") }],
      [403, "GET /kv/other"],
      [403, "PUT /v1/kv/other", "1"],
      [200, "PUT /v1/agent/service/register", { Name: "web", ID: place[0] }],
      [200, "POST /v1/acl/logout"],
    ];
    for (const [status, request, body] of requests) {
      const { line } = await audited(agentOf(), request, body, secret);
      expect([request, line]).toMatchObject([request, { status, actor, subject }]);
    }
    const author = { by: actor, by_subject: subject };
    const { versions } = await read(`/kv/${key}?versions`);
    expect(versions).toMatchObject([author, author, author]);
    expect((await read(`/changes?since=0&differences&brief&prefix=${key}`)).differences).toMatchObject([author]);
    const { changes } = await read(`/changes?kind=all&filter=${encodeURIComponent(`JOB at ${place}`)}`);
    expect(changes.map(({ of, kind }) => `${of} ${kind}`)).toEqual([
      "access delete",
      "services register",
      ...Array.from({ length: 3 }, () => "keys set"),
      "access create",
    ]);
    expect((await read(`/changes?by=${actor}&kind=keys`)).changes).toHaveLength(3);
    const logs = Object.values(files).map((file) => Bun.file(file).size > 0 && readFileSync(file, "utf8"));
    for (const hidden of [secret, "eyJ"]) expect(logs.join()).not.toContain(hidden);
  });

  test(`at the ${place}, a refused login names its subject only if the JWT is valid`, async () => {
    const forged = { AuthMethod: "ci", BearerToken: `${provider.sign({ sub: "forged" })}A` };
    const refused = [
      await logIn(agentOf(), { sub: "stranger", team: "b" }),
      await audited(agentOf(), "POST /v1/acl/login", forged),
      await logIn(agentOf(), {}, "none"),
    ];
    expect(refused.map(({ line }) => line.login)).toEqual([
      { method: "ci", name: "stranger", result: "no_binding" },
      { method: "ci", result: "invalid_token" },
      { method: "", result: "unknown_method" },
    ]);
  });
}

test("a write that a logout overtakes keeps its subject", async () => {
  const { url } = cluster.leader;
  for (let round = 0; round < 10; round += 1) {
    const headers = { "x-konsul-token": (await logIn(cluster.leader, { sub: "racer" })).body.secret };
    const put = async (at) => call(url, `PUT /kv/app/race/${round}/${at}`, "1", headers);
    await Promise.all([put(0), call(url, "POST /acl/logout", undefined, headers), ...[1, 2, 3, 4].map(put)]);
  }
  const { changes } = await read("/changes?kind=keys&prefix=app/race/");
  expect(new Set(changes.map(({ by_subject }) => by_subject?.name))).toEqual(new Set(["racer"]));
});

test("changes of roles, auth methods and binding rules are in both, without a method's configuration", async () => {
  const config = { jwt_validation_pub_keys: [provider.publicKeyPem()], bound_audiences: ["CONFIG-MARKER"] };
  const since = (await admin("PUT /acl/roles/r", {})).body.modify_index - 1;
  const method = await admin("PUT /acl/auth-methods/m", { type: "jwt", config });
  const rule = await admin("POST /acl/binding-rules", { auth_method: "m", bind_type: "role", bind_name: "r" });
  const { id } = rule.body;
  const deletions = [];
  for (const path of [`binding-rules/${id}`, "auth-methods/m", "roles/r"])
    deletions.push(await admin(`DELETE /acl/${path}`));
  const [ofMethod, ofRule] = [{ auth_methods: ["m"] }, { auth_methods: ["m"], binding_rules: [id] }];
  expect([method, rule, ...deletions].map(({ line }) => line)).toMatchObject([
    ofMethod,
    ofRule,
    ofRule,
    ofMethod,
    { roles: ["r"] },
  ]);
  const { changes } = await until("the history has them", async () => read(`/changes?kind=access&since=${since}`));
  expect(changes.map(({ kind, text, name }) => `${kind} ${text}: ${name}`).toReversed()).toEqual([
    "create role: r",
    "create auth method: m",
    `create binding rule of m: ${id}`,
    `delete binding rule of m: ${id}`,
    "delete auth method: m",
    "delete role: r",
  ]);
  expect(JSON.stringify(changes) + readFileSync(files.servers, "utf8")).not.toContain("CONFIG-MARKER");
});

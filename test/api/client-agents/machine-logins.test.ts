// Roles and the tokens of logins, where they meet client agents and backups.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { run } from "../../../src/cli/run.ts";
import { captured } from "../../cli/in-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { createKey, pemOf, signJwt } from "../../jwt-provider.ts";
import { resolverOf } from "../../resolver.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";

const KEY = createKey("ES256");
const METHOD = {
  Name: "jobs",
  Type: "jwt",
  Config: { JWTValidationPubKeys: [pemOf(KEY)], JWTSupportedAlgs: ["ES256"], BoundAudiences: ["konsul"] },
};

let cluster;
const as = (secret) => ({ "x-konsul-token": secret });

async function ask(request, body?, { at = cluster.leader, secret = cluster.token } = {}) {
  const { status, text, ...response } = await at.call(request, body, as(secret));
  expect([request, status, text]).toEqual([request, 200, text]);
  return response.body;
}

/** Its logins get the service `web` and the role `jobs`. */
async function createMethod() {
  await ask("PUT /v1/acl/auth-method", METHOD);
  await ask("PUT /v1/acl/binding-rule", { AuthMethod: "jobs", BindType: "service", BindName: "web" });
  await ask("PUT /v1/acl/binding-rule", { AuthMethod: "jobs", BindType: "role", BindName: "jobs" });
}

async function logIn(at) {
  const iat = Math.floor(Date.now() / 1000);
  const BearerToken = signJwt(KEY, { sub: "job", aud: "konsul", iat, exp: iat + 3600 });
  return (await ask("POST /v1/acl/login", { AuthMethod: "jobs", BearerToken }, { at, secret: "" })).SecretID;
}

async function machineNamed(name, more = {}) {
  return startMachine(cluster.peers, { "raft.node_name": name, "dns.port": 0, ...more });
}

const isValid = async (secret) =>
  (await cluster.leader.call("GET /v1/acl/token/self", undefined, as(secret))).status === 200;

const isListed = async (name) => (await ask("GET /v1/catalog/nodes")).some(({ Node }) => Node === name);

/** The agent decides this request itself. */
async function untilDecided(machine, secret, status) {
  const read = async () => (await machine.call("GET /v1/agent/service/web", undefined, as(secret))).status;
  await until(`the agent responds with ${status}`, read, { equals: status });
}

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, "dns.port": 0 }, 1);
  await createMethod();
});
afterAll(stopAgents);

test("a client agent applies a role's deny rule, and its deletion, to a token that it has cached", async () => {
  const machine = await machineNamed("roles");
  const role = await ask("PUT /v1/acl/role", { Name: "jobs" });
  const secret = await logIn(machine);
  await ask("PUT /v1/agent/service/register", { Name: "web" }, { at: machine, secret });
  await untilDecided(machine, secret, 200);
  await ask("PUT /v1/acl/policy", { Name: "no-web", Rules: 'service "web" { policy = "deny" }' });
  await ask(`PUT /v1/acl/role/${role.ID}`, { Name: "jobs", Policies: [{ Name: "no-web" }] });
  await untilDecided(machine, secret, 403);
  await ask(`DELETE /v1/acl/role/${role.ID}`);
  await untilDecided(machine, secret, 200);
  await ask("DELETE /v1/acl/auth-method/jobs");
  await createMethod();
  await untilDecided(machine, secret, 403);
  await untilDecided(machine, await logIn(machine), 200);
});

test("DNS follows a role of the anonymous token", async () => {
  const [port] = freePorts(1);
  await machineNamed("dns", { "dns.port": port });
  await ask("PUT /v1/catalog/register", { Node: "ext", Address: "127.77.1.1", Service: { Service: "db" } });
  const resolver = resolverOf(`127.0.0.1:${port}`);
  const untilResolved = async (equals) =>
    until("DNS follows", async () => resolver.resolve4("db.service.consul").catch(({ code }) => code), { equals });
  const role = await ask("PUT /v1/acl/role", { Name: "dns", TemplatedPolicies: [{ TemplateName: "builtin/dns" }] });
  await untilResolved("ENOTFOUND");
  await ask("PUT /v1/acl/token/00000000-0000-0000-0000-000000000002", { Roles: [{ Name: "dns" }] });
  await untilResolved(["127.77.1.1"]);
  await ask(`PUT /v1/acl/role/${role.ID}`, { Name: "dns" });
  await untilResolved("ENOTFOUND");
});

test("a service whose token has logged out goes on reporting, is deregistered, and holds up no other", async () => {
  const at = await machineNamed("logout");
  const secret = await logIn(at);
  const listed = async () =>
    (await ask("GET /v1/health/node/logout")).flatMap(({ ServiceID, Status }) =>
      ServiceID ? [`${ServiceID} ${Status}`] : [],
    );
  const hasProblem = async () =>
    (await ask("GET /cluster/attention")).items.some(({ kind }) => kind === "machine_not_synced");
  for (const ID of ["a", "b"])
    await ask("PUT /v1/agent/service/register", { ID, Name: "web", Check: { TTL: "1h" } }, { at, secret });
  await ask("POST /v1/acl/logout", undefined, { at, secret });
  await ask("PUT /v1/agent/check/pass/service:a", undefined, { at });
  await until("the result arrives", listed, { equals: ["a passing", "b critical"] });
  // Anti-entropy cannot register this one again.
  await ask("PUT /v1/catalog/deregister", { Node: "logout", ServiceID: "b" });
  await until("the denial is reported", hasProblem);
  await ask(
    "PUT /v1/agent/service/register",
    { ID: "c", Name: "web", Check: { TTL: "1h" } },
    { at, secret: await logIn(at) },
  );
  for (const id of ["a", "b"]) await ask(`PUT /v1/agent/service/deregister/${id}`, undefined, { at });
  await until("only the new service is left", listed, { equals: ["c critical"] });
  await until("the denial is forgotten", hasProblem, { equals: false });
});

test("a service that its agent cannot register is named to those who may read it, and to nobody else", async () => {
  const at = await machineNamed("teams");
  const tokenWith = async (Name, Rules) => {
    await ask("PUT /v1/acl/policy", { Name, Rules });
    return ask("PUT /v1/acl/token", { Policies: [{ Name }] });
  };
  const old = await tokenWith("shop-old", 'service_prefix "shop-" { policy = "write" }');
  const shop = await tokenWith("shop", 'service_prefix "shop-" { policy = "write" }');
  const other = await tokenWith("pay", 'service_prefix "pay-" { policy = "write" }');
  const operator = await tokenWith("operator", 'operator = "read"');
  const status = async ({ SecretID: secret }) => ask("GET /cluster/attention", undefined, { at, secret });
  const register = async ({ SecretID: secret }) => ask("PUT /register", { name: "shop-web", port: 80 }, { at, secret });
  await register(old);
  await ask(`DELETE /v1/acl/token/${old.AccessorID}`);
  await ask("PUT /v1/catalog/deregister", { Node: "teams", ServiceID: "shop-web" });
  const { items, verdict } = await until("the team is told", async () => status(shop), {
    is: (body) => body.items.some(({ kind }) => kind === "service_not_synced"),
  });
  expect(items).toMatchObject([
    {
      subject: { service: "shop-web" },
      text: "The servers deny the registration of shop-web on teams. Register it again with a valid token, at the client agent of that host.",
    },
  ]);
  expect(verdict).toMatchObject({ level: "warning", title: "shop-web is not in sync with the catalog" });
  expect(JSON.stringify(await status(other))).not.toContain("shop-web");
  const seen = JSON.stringify(await status(operator));
  expect([seen.includes("machine_not_synced"), seen.includes("shop-web")]).toEqual([true, false]);
  for (const line of ["service get shop-web", "cluster status"]) {
    const words = [...line.split(" "), "--http-addr", at.url, "--token", shop.SecretID];
    expect(await captured(async () => run(words))).toEqual([1, "", expect.stringContaining(items[0].text)]);
  }
  await register(shop);
  await until("the item has ended", async () => (await status(shop)).items, { equals: [] });
  await ask("DELETE /deregister/shop-web", undefined, { at });
});

test("the remedy for a service from a file names the file", async () => {
  const folder = temporaryFolder();
  await Bun.write(`${folder}/filed.yaml`, `{ name: filed, port: 80, token: ${crypto.randomUUID()} }`);
  await machineNamed("filed", { "machine.services": [folder] });
  const remedy = "filed on filed. Put a valid token into the file that declares it on that host.";
  const isTold = async () => (await ask("GET /cluster/attention")).items.some(({ text }) => text.endsWith(remedy));
  await until("the status has the remedy", isTold);
  await Bun.write(`${folder}/filed.yaml`, "[]");
  await until("the item has ended", isTold, { equals: false });
});

test("the tokens of a machine survive its leave, and go when it is removed", async () => {
  const first = await machineNamed("leaving", { data_dir: temporaryFolder(), "machine.leave": "yes" });
  const [own, other] = [await logIn(first), await logIn(cluster.leader)];
  await first.stop({ withinMs: 60_000 });
  await until("the node has left", async () => isListed("leaving"), { equals: false });
  await first.again();
  await until("the node is back", async () => isListed("leaving"));
  expect(await isValid(own)).toBe(true);
  await ask("DELETE /machines/leaving");
  expect([await isValid(own), await isValid(other)]).toEqual([false, true]);
});

test("the tokens of a machine survive its rename, and go when it is removed under its new name", async () => {
  const data_dir = temporaryFolder();
  const first = await machineNamed("old-name", { data_dir, "machine.leave": "no" });
  const secret = await logIn(first);
  await first.stop({ withinMs: 60_000 });
  await machineNamed("new-name", { data_dir });
  await until("the old name is gone", async () => isListed("old-name"), { equals: false });
  expect(await isValid(secret)).toBe(true);
  await ask("DELETE /machines/new-name");
  expect(await isValid(secret)).toBe(false);
});

test("a restore brings back roles, auth methods and their tokens, but none of a method that was deleted before", async () => {
  const { leader } = cluster;
  const dead = await logIn(leader);
  await ask("DELETE /v1/acl/auth-method/jobs");
  await createMethod();
  const role = await ask("PUT /v1/acl/role", {
    Name: "jobs",
    TemplatedPolicies: [{ TemplateName: "konsul/key-prefix", TemplateVariables: { Name: "jobs" } }],
  });
  const secret = await logIn(leader);
  for (const path of ["/snapshot", "/v1/snapshot"]) {
    const backup = await (await fetch(`${leader.url}${path}`, { headers: as(cluster.token) })).bytes();
    await ask(`DELETE /v1/acl/role/${role.ID}`);
    await ask("DELETE /v1/acl/auth-method/jobs");
    await ask(`PUT ${path}`, backup);
    expect([await isValid(secret), await isValid(dead)]).toEqual([true, false]);
    for (const one of [secret, await logIn(leader)]) {
      await ask("PUT /kv/jobs/1", "", { secret: one });
      expect((await leader.call("PUT /kv/jobs-1", "", as(one))).status).toBe(403);
    }
  }
});

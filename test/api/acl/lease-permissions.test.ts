// A token that may write keys holds leases, and ends none of another application.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { METHODS } from "../../../src/api/etcd/methods.ts";
import { STREAMS } from "../../../src/api/etcd/streams.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, startCluster, startMachine, stopAgents } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

const agents = {};
let [leader, root] = [undefined, ""];

const admin = async (request, body?) => (await leader.call(request, body, { "x-konsul-token": root })).body;
const kv = (match, ...capabilities) => ({ resource: "kv", ...match, capabilities });

async function policyOf(rules) {
  const name = crypto.randomUUID();
  await (typeof rules === "string"
    ? admin("PUT /v1/acl/policy", { Name: name, Rules: rules })
    : admin(`PUT /acl/policies/${name}`, { rules }));
  return name;
}
const tokenOf = async (rules) => (await admin("POST /acl/tokens", { policies: [await policyOf(rules)] })).secret;
const rulesOf = (prefix) => [kv({ prefix }, "read", "list", "write", "delete")];

beforeAll(async () => {
  const cluster = await startCluster({ "acl.enabled": true, "etcd.port": 0 });
  [leader, root] = [cluster.leader, cluster.token];
  agents.follower = cluster.followers[0];
  agents["client agent"] = await startMachine(cluster.peers, { "etcd.port": freePorts(1)[0] });
});
afterAll(stopAgents);

describe.each(["follower", "client agent"])("at a %s", (place) => {
  const etcd = async (secret, path, body) =>
    call(agents[place].etcd, `POST /v3/${path}`, body, secret === "" ? {} : { authorization: secret });
  const grant = async (secret) => (await etcd(secret, "lease/grant", { TTL: 3600 })).body.ID;
  const attach = async (secret, key, lease) =>
    expect((await etcd(secret, "kv/put", { key: btoa(key), lease })).status).toBe(200);
  const remove = async (key) => etcd(root, "kv/deleterange", { key: btoa(key) });
  /** Whether the lease has ended, which the response must say too. */
  const revokes = async (secret, ID) => {
    const { status } = await etcd(secret, "lease/revoke", { ID });
    const isEnded = (await etcd(root, "lease/timetolive", { ID })).body.TTL === "-1";
    expect(status).toBe(isEnded ? 200 : 403);
    return isEnded;
  };

  test("every call of the lease service is open to those who may write some key", async () => {
    const paths = [...METHODS, ...STREAMS]
      .filter(({ name }) => name.startsWith("Lease/"))
      .flatMap((one) => one.paths ?? one.path);
    const sessions = (capability) => ({ resource: "session", capabilities: [capability] });
    for (const [isAllowed, rules] of [
      [true, [kv({ exact: "a" }, "write")]],
      [true, [kv({ glob: "a/*/b" }, "write")]],
      [true, [kv({ prefix: "a" }, "write"), kv({ exact: "a" }, "deny")]],
      [true, 'key_prefix "" { policy = "deny" }\nkey "a" { policy = "write" }\nsession_prefix "" { policy = "read" }'],
      [false, [kv({ prefix: "" }, "read", "list", "delete")]],
      [false, [kv({ prefix: "a/" }, "write"), kv({ prefix: "a" }, "deny")]],
      [false, [kv({ prefix: "" }, "write"), sessions("deny")]],
      [false, 'key_prefix "" { policy = "read" }'],
    ]) {
      const secret = await tokenOf(rules);
      for (const path of paths) {
        const { text } = await etcd(secret, path, path.endsWith("grant") ? { TTL: 3600 } : { ID: 404 });
        const isOpen = isAllowed || (path.endsWith("timetolive") && !JSON.stringify(rules).includes("session"));
        expect([rules, path, !text.includes("permission denied")]).toEqual([rules, path, isOpen]);
      }
    }
  });

  test("the reader of a key reads the TTL of its lease, and learns no other key", async () => {
    const reading = kv({ prefix: "dns/" }, "read");
    const reader = await tokenOf([reading]);
    const ID = await grant(root);
    const ask = async (secret, keys = false) => etcd(secret, "lease/timetolive", { ID, keys });
    expect((await ask(reader)).status).toBe(403);
    await attach(root, "hidden/1", ID);
    expect((await ask(reader)).status).toBe(403);
    await attach(root, "dns/1", ID);
    for (const secret of [reader, await tokenOf('key_prefix "dns/" { policy = "read" }')]) {
      const { body } = await ask(secret);
      expect([body.grantedTTL, body.keys]).toEqual(["3600", undefined]);
    }
    const denied = await ask(reader, true);
    expect([denied.status, denied.text.includes("hidden")]).toEqual([403, false]);
    await remove("hidden/1");
    expect((await ask(reader, true)).body.keys).toEqual([btoa("dns/1")]);
    expect((await ask(await tokenOf([reading, { resource: "session", capabilities: ["deny"] }]))).status).toBe(403);
    await etcd(root, "lease/revoke", { ID });
    expect((await ask(reader)).body.TTL).toBe("-1");
    expect((await ask(await tokenOf('node_prefix "" { policy = "read" }'))).status).toBe(403);
  });

  test("an application ends its own leases, and no other lease or session", async () => {
    const [a, b] = [await tokenOf(rulesOf("a/")), await tokenOf(rulesOf("b/"))];
    for (const owner of [a, root]) {
      const ID = await grant(owner);
      expect((await etcd(b, "lease/grant", { ID, TTL: 2 })).text).toContain("lease already exists");
      expect(await revokes(b, ID)).toBe(false);
      await attach(b, "b/1", ID);
      expect(await revokes(b, ID)).toBe(false);
      await attach(owner, "a/secret", ID);
      expect((await etcd(b, "lease/timetolive", { ID, keys: true })).status).toBe(403);
      expect(await revokes(b, ID)).toBe(false);
      if (owner !== a) expect(await revokes(a, ID)).toBe(false);
      await remove("a/secret");
      expect(await revokes(b, ID)).toBe(false);
      await remove("b/1");
      const listed = async (secret) => (await etcd(secret, "lease/leases", {})).text.includes(ID);
      expect([await listed(owner), await listed(root), await listed(b)]).toEqual([true, true, false]);
      expect(await revokes(owner, ID)).toBe(true);
    }
    expect(await revokes(a, await grant(a))).toBe(true);
    const { id } = await admin("POST /sessions", { ttl: "10m" });
    for (const request of [`DELETE /sessions/${id}`, `PUT /v1/session/destroy/${id}`])
      expect((await agents[place].call(request, undefined, { "x-konsul-token": b })).status).toBe(403);
  });

  test("a stranger's keys do not keep the grantor from revoking, even while they are written", async () => {
    const [a, b, next] = [await tokenOf(rulesOf("a/")), await tokenOf(rulesOf("b/")), await tokenOf(rulesOf("a/"))];
    const ID = await grant(a);
    await attach(a, "a/1", ID);
    await attach(b, "b/1", ID);
    expect(await revokes(next, ID)).toBe(false);
    const put = async () => (await etcd(b, "kv/put", { key: btoa("b/1"), lease: ID })).status;
    const write = async () => ((await put()) === 200 ? write() : undefined);
    const writers = Array.from({ length: 8 }, write);
    await put();
    expect(await revokes(a, ID)).toBe(true);
    await Promise.all(writers);
  });

  test("requests without a token are not one grantor", async () => {
    await admin("PUT /acl/tokens/anonymous", { policies: [await policyOf(rulesOf("a/"))] });
    const granted = async () => (await etcd("", "lease/grant", { TTL: 3600 })).body.ID;
    const ID = await until("the anonymous token may grant", granted);
    await attach(root, "hidden/2", ID);
    expect((await etcd("", "lease/revoke", { ID })).status).toBe(401);
    await admin("PUT /acl/tokens/anonymous", { policies: [] });
  });

  test("an expired token gets the status of an unknown one where a token describes itself", async () => {
    const { secret } = await admin("POST /acl/tokens", { policies: [await policyOf(rulesOf("a/"))], ttl: "1s" });
    const statusOf = async (request, token) =>
      (await agents[place].call(request, undefined, { "x-konsul-token": token })).status;
    await until("it has expired", async () => statusOf("GET /acl/tokens/self", secret), { equals: 401 });
    for (const request of ["GET /v1/acl/token/self", "POST /v1/acl/logout", "GET /v1/agent/self", "POST /acl/logout"])
      expect([request, await statusOf(request, secret)]).toEqual([request, await statusOf(request, "unknown")]);
    expect(await statusOf("GET /v1/acl/token/self", secret)).toBe(403);
  });

  test("a token that replaces the owner, as after a rotation or a migration, takes its leases over", async () => {
    for (const owner of [await tokenOf(rulesOf("a/")), root]) {
      const [held, released, next] = [await grant(owner), await grant(owner), await tokenOf(rulesOf("a/"))];
      await attach(owner, "a/held", held);
      await attach(owner, "a/released", released);
      await remove("a/released");
      expect((await etcd(next, "lease/keepalive", { ID: held })).text).toContain('"TTL":"3600"');
      expect([await revokes(next, held), await revokes(next, released)]).toEqual([true, true]);
    }
  });

  test("the logins of a subject are one owner", async () => {
    const { login } = await addLoginMethod(admin, { bind_type: "policy", bind_name: await policyOf(rulesOf("a/")) });
    const logIn = async () => (await admin("POST /acl/login", login)).secret;
    const [empty, used] = [await grant(await logIn()), await grant(await logIn())];
    await attach(await logIn(), "a/login", used);
    await attach(root, "hidden/3", empty);
    const other = await tokenOf(rulesOf("a/"));
    expect([await revokes(other, empty), await revokes(await logIn(), empty)]).toEqual([false, true]);
    expect(await revokes(other, used)).toBe(true);
  });

  test("session:write ends any lease, and a restore keeps the owner", async () => {
    const [a, b] = [await tokenOf(rulesOf("a/")), await tokenOf(rulesOf("b/"))];
    const [one, other] = [await grant(a), await grant(a)];
    const headers = { "x-konsul-token": root };
    const body = await (await fetch(`${leader.url}/snapshot`, { headers })).bytes();
    expect((await fetch(`${leader.url}/snapshot`, { method: "PUT", headers, body })).status).toBe(200);
    expect([await revokes(b, one), await revokes(a, one)]).toEqual([false, true]);
    expect(await revokes(await tokenOf([{ resource: "session", capabilities: ["write"] }]), other)).toBe(true);
  });
});

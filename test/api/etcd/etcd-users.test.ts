// etcd's users and roles, which are tokens, roles and policies.
import { afterEach, expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as M from "../../../src/api/etcd/messages.ts";
import { PasswordQueue } from "../../../src/api/etcd/passwords.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until, untilLines } from "../../until.ts";
import {
  openAgent,
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilCaughtUp,
} from "../agent.ts";
import { connect, key, under } from "../etcd-client.ts";
import { delayFollowers } from "../late-followers.ts";
import { tlsSettings } from "../tls-settings.ts";
import { gateway, prefix } from "./users.ts";

afterEach(stopAgents);

const [DENIED, UNKNOWN_TOKEN] = [7, 16];
const SECRET = "management-secret";
const ADMIN = { "x-konsul-token": SECRET, "x-consul-token": SECRET };
const secured = () => ({ "etcd.port": freePorts(1)[0], "acl.enabled": true });

async function start(settings = {}) {
  const agent = await startAgent({ ...secured(), "acl.initial_management_token": SECRET, ...settings });
  const as = async (name, password) => gateway(agent.etcd, await gateway(agent.etcd).logIn(name, password));
  return { agent, admin: gateway(agent.etcd, SECRET), anybody: gateway(agent.etcd), as };
}

/** Settings that verify certificates on etcd's port, and a client for each name. */
async function certificates(...names: string[]) {
  const folder = temporaryFolder();
  const settings = {
    ...(await tlsSettings(folder)),
    "etcd.client_auth": "optional",
    "etcd.ca_file": join(folder, "konsul-ca.pem"),
  };
  await Promise.all(names.map(async (name) => konsul(["tls", "cert", "create", "--client", name], { cwd: folder })));
  const read = (file) => readFileSync(join(folder, `${file}.pem`), "utf8");
  const tlsOf = (name?: string) => ({
    rejectUnauthorized: false,
    ...(name && { cert: read(name), key: read(`${name}-key`) }),
  });
  return { settings, tlsOf, folder };
}

/** Two servers with these settings for TLS. */
async function startPair(settings) {
  const { leader, token, peers } = await startCluster({ ...secured(), ...settings }, 1);
  const [port, plain, peer] = freePorts(3);
  const raft = {
    "raft.node_id": "node-1",
    "raft.bind_addr": `127.0.0.1:${peer}`,
    "raft.join_addresses": peers,
    "raft.join_tokens": ["secret"],
  };
  const follower = await openAgent({ ...secured(), ...settings, ...raft, port, "tls.plain_port": plain });
  const untilApplied = async () => untilCaughtUp(follower);
  await untilApplied();
  return { leader, follower, token, untilApplied };
}

const secure = ({ etcd }) => etcd.replace("http", "https");

test("the status says that authentication is enabled only if a call without a user is denied", async () => {
  expect((await (await start()).admin.done("auth/status")).enabled).toBe(true);
  const { admin, anybody } = await start({ "acl.default_policy": "allow" });
  await admin.addUser("app", "one");
  expect([(await admin.done("auth/status")).enabled, await anybody.put("a")]).toEqual([undefined, 0]);
  expect(await anybody.logIn("app", "one")).toBeString();
});

test("a password is set as a bcrypt hash of a bounded cost, and repeating it ends no login", async () => {
  const { admin, anybody, as } = await start();
  await admin.addUser("app");
  const hash = await Bun.password.hash("pw", { algorithm: "bcrypt", cost: 4 });
  const set = async (text, more = {}) =>
    (await admin.call("auth/user/changepw", { name: "app", hashedPassword: btoa(text), ...more })).code;
  for (const wrong of [hash.replace("$04$", "$15$"), await Bun.password.hash("pw"), `${hash}\n`])
    expect(await set(wrong)).toBe(3);
  expect([await set(hash, { password: "other" }), await anybody.logIn("app", "pw")]).toEqual([3, undefined]);
  await set(hash);
  const app = await as("app", "pw");
  expect([await set(hash), await app.put("app/a")]).toEqual([undefined, 0]);
});

test("a user that only reads holds its own leases and no others, at a follower and a client agent", async () => {
  const { leader, followers, token, peers, untilApplied } = await startCluster(secured());
  const machine = await startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const admin = gateway(leader.etcd, token);
  await admin.addUser("reader", "pw");
  await admin.done("auth/role/grant", { name: "reader", perm: { permType: "READ", ...prefix("reader/") } });
  await admin.done("auth/user/add", { name: "idle", password: "pw" });
  const rules = [{ resource: "kv", prefix: "", capabilities: ["read"] }];
  await leader.call("PUT /acl/policies/anonymous", { rules }, { "x-konsul-token": token });
  const { secret: native } = (
    await leader.call("POST /acl/tokens", { policies: ["anonymous"] }, { "x-konsul-token": token })
  ).body;
  const foreign = (await admin.done("lease/grant", { TTL: 600 })).ID;
  await untilApplied();
  for (const { etcd } of [followers[0], machine]) {
    const reader = gateway(etcd, await admin.logIn("reader", "pw"));
    const { ID } = await reader.done("lease/grant", { TTL: 600 });
    expect((await reader.done("lease/keepalive", { ID })).result.TTL).toBe("600");
    expect((await reader.done("lease/timetolive", { ID })).grantedTTL).toBe("600");
    expect((await reader.done("lease/leases")).leases).toEqual([{ ID }]);
    expect((await reader.call("kv/put", { key: btoa("reader/a"), lease: ID })).code).toBe(DENIED);
    for (const path of ["keepalive", "revoke", "timetolive"])
      expect(JSON.stringify(await reader.call(`lease/${path}`, { ID: foreign }))).toContain("permission denied");
    await reader.done("lease/revoke", { ID });
    for (const secret of ["", native, await admin.logIn("idle", "pw")])
      expect((await gateway(etcd, secret).call("lease/grant", { TTL: 600 })).code).toBe(secret === "" ? 3 : DENIED);
  }
});

test.each(["follower", "client agent"])(
  "at a %s, a revoked permission ends only the watch that needed it",
  async (place) => {
    const { leader, followers, token, peers, untilApplied } = await startCluster(secured());
    const { etcd } = place === "follower" ? followers[0] : await startMachine(peers, { "etcd.port": freePorts(1)[0] });
    const admin = gateway(leader.etcd, token);
    await admin.addUser("app", "pw");
    for (const name of ["b/", "c/"]) await admin.done("auth/role/grant", { name: "app", perm: prefix(name) });
    await untilApplied();
    const seen = [];
    const stream = connect(etcd, await admin.logIn("app", "pw")).stream(
      "Watch/Watch",
      [M.WatchRequest, M.WatchResponse],
      (one) =>
        seen.push(`${one.watch_id} ${one.cancel_reason.split(": ").at(-1) || (one.created ? "created" : "event")}`),
    );
    const expected = [];
    const untilSeen = async (...more) =>
      until("the responses arrive", () => seen, { equals: (expected.push(...more), expected) });
    for (const name of ["app/", "b/", "c/"]) stream.send({ create_request: under(name) });
    await untilSeen("0 created", "1 created", "2 created");
    await admin.done("auth/role/revoke", { role: "app", ...prefix("b/") });
    for (const name of ["b/1", "app/1"]) await admin.put(name);
    await untilSeen("1 permission denied", "0 event");
    // Without an event, too.
    await admin.done("auth/role/revoke", { role: "app", ...prefix("c/") });
    await untilSeen("2 permission denied");
    await admin.put("app/2");
    await untilSeen("0 event");
    await admin.done("auth/user/changepw", { name: "app", password: "other" });
    expect((await stream.ended)["grpc-status"]).toBe(String(UNKNOWN_TOKEN));
  },
);

test("users log in at a follower and a client agent, also after a failover, and changes apply to their logins", async () => {
  const { leader, followers, token, peers, untilApplied } = await startCluster(secured());
  const machine = await startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const admin = gateway(followers[0].etcd, token);
  await admin.addUser("app", "one");
  const secret = await gateway(followers[1].etcd).logIn("app", "one");
  expect(await gateway(machine.etcd).logIn("app", "one")).toBe(secret);
  const app = gateway(machine.etcd, secret);
  expect([await app.put("app/a"), await app.put("other")]).toEqual([0, DENIED]);

  const revision = (await admin.done("auth/status")).authRevision;
  await admin.done("auth/user/changepw", { name: "app", password: "one" });
  await admin.done("auth/user/grant", { user: "app", role: "app" });
  await admin.done("auth/role/grant", { name: "app", perm: { permType: "READWRITE", ...prefix("app/") } });
  expect([(await admin.done("auth/status")).authRevision, await app.put("app/a")]).toEqual([revision, 0]);

  await admin.done("auth/user/changepw", { name: "app", password: "two" });
  await untilApplied();
  expect([await app.put("app/a"), await app.logIn("app", "one")]).toEqual([UNKNOWN_TOKEN, undefined]);
  await leader.stop({ withinMs: 5000 });
  const next = gateway(
    followers[0].etcd,
    await until("a login", async () => gateway(followers[1].etcd).logIn("app", "two")),
  );
  expect(await next.put("app/a")).toBe(0);
  await admin.done("auth/role/revoke", { role: "app", ...prefix("app/") });
  expect(await next.put("app/a")).toBe(DENIED);
  await admin.done("auth/user/delete", { name: "app" });
  expect([await next.put("app/a"), await next.logIn("app", "two")]).toEqual([UNKNOWN_TOKEN, undefined]);
});

test("only a key, a prefix or all keys can be granted", async () => {
  const { admin } = await start();
  await admin.done("auth/role/add", { name: "r" });
  const grant = async (from, to) =>
    (await admin.call("auth/role/grant", { name: "r", perm: { key: btoa(from), range_end: btoa(to) } })).code;
  const others = [
    ["a", "c"],
    ["a", "\0"],
    ["b", "a"],
    ["", "a"],
    ["", ""],
    ["a\u00C3", "a\u00C4"],
    ["a".repeat(1025), ""],
  ];
  for (const [from, to] of others) expect([from, await grant(from, to)]).toEqual([from, 3]);
  expect((await admin.done("auth/role/get", { role: "r" })).perm).toBeUndefined();
  const ranges = [
    ["\0", "\0"],
    ["a", ""],
    ["b/", "b0"],
    ["c\u00FF", "d"],
    ["\u00FF", "\0"],
  ];
  for (const [from, to] of ranges.toReversed()) expect([from, await grant(from, to)]).toEqual([from, undefined]);
  const { perm } = await admin.done("auth/role/get", { role: "r" });
  expect(perm.map((one) => [atob(one.key), atob(one.range_end ?? "")])).toEqual(ranges);
});

test("a role keeps the rules that etcd cannot express, and takes over no other policy", async () => {
  const { agent, admin, as } = await start();
  await admin.addUser("app", "pw");
  const rules = [
    { resource: "kv", prefix: "app/x/", capabilities: ["deny"] },
    { resource: "service", prefix: "", capabilities: ["read"] },
  ];
  await agent.call("PUT /acl/policies/etcd-app", { rules }, ADMIN);
  for (const name of ["app/", "app/x/"])
    await admin.done("auth/role/grant", { name: "app", perm: { permType: "WRITE", ...prefix(name) } });
  await admin.done("auth/role/revoke", { role: "app", ...prefix("app/x/") });
  expect((await agent.call("GET /acl/policies/etcd-app", undefined, ADMIN)).body.rules.slice(0, 2)).toEqual(rules);
  expect((await admin.done("auth/role/get", { role: "app" })).perm).toEqual([{ permType: "WRITE", ...prefix("app/") }]);
  expect(await (await as("app", "pw")).put("app/x/a")).toBe(DENIED);

  await agent.call("PUT /acl/policies/etcd-app", { consul_rules: 'key "a" { policy = "deny" }' }, ADMIN);
  expect((await admin.call("auth/role/grant", { name: "app", perm: prefix("b") })).message).toContain("native policy");
  await admin.done("auth/role/delete", { role: "app" });
  expect((await agent.call("GET /acl/policies/etcd-app", undefined, ADMIN)).status).toBe(404);
  await agent.call("PUT /acl/policies/etcd-app", { rules }, ADMIN);
  expect((await admin.call("auth/role/add", { name: "app" })).message).toContain("policy etcd-app");
});

test("names keep their spelling, and a user reads only itself and its roles", async () => {
  const { agent, admin, anybody, as } = await start();
  for (const name of ["ops", "Ops", "a.b"]) await admin.addUser(name, "pw");
  expect((await admin.done("auth/user/list")).users).toEqual(["Ops", "a.b", "ops"]);
  expect((await admin.done("auth/role/list")).roles).toEqual(["Ops", "a.b", "ops"]);
  for (const name of ["", "A".repeat(62)])
    for (const kind of ["user", "role"]) expect((await admin.call(`auth/${kind}/add`, { name })).code).toBe(3);
  const ops = await as("ops", "pw");
  for (const path of ["auth/user/get", "auth/role/get"]) {
    const codeOf = async (client, name) => (await client.call(path, { name, role: name })).code;
    expect(await Promise.all(["ops", "Ops", "none"].map(async (name) => codeOf(ops, name)))).toEqual([
      undefined,
      DENIED,
      DENIED,
    ]);
    expect((await anybody.call(path, { name: "ops", role: "ops" })).message).toContain("user name is empty");
  }
  expect((await ops.call("auth/user/grant", { user: "ops", role: "root" })).code).toBe(DENIED);
  expect((await agent.call("PUT /v1/acl/token", { AccessorID: "etcd-new" }, ADMIN)).text).toContain("reserved");
});

test("a password survives an edit of its token and a restart, and no API or copy has its hash", async () => {
  const { agent, admin, anybody } = await start({ data_dir: temporaryFolder() });
  await admin.addUser("app", "pw");
  const edited = await agent.call("PUT /v1/acl/token/etcd-app", { Description: "edited", Local: true }, ADMIN);
  expect(edited.status).toBe(200);
  for (const path of ["/acl/tokens", "/acl/tokens/etcd-app", "/v1/acl/tokens", "/v1/acl/token/etcd-app?expanded"]) {
    const { text } = await agent.call(`GET ${path}`, undefined, ADMIN);
    expect([text.includes("etcd-app"), text.includes("$2b$")]).toEqual([true, false]);
  }
  const copy = Buffer.concat(
    agent
      .replica()
      .fsm.acl.rowsFor("etcd-app")
      .flatMap(({ row }) => row ?? []),
  ).toString();
  expect([copy.includes("createTime"), copy.includes("$2b$")]).toEqual([true, false]);
  await agent.stop();
  await agent.again();
  expect(await anybody.logIn("app", "pw")).toBe(edited.body.SecretID);
});

test("every wrong login costs one hash and gets one error, and the clients of a user share a hash", async () => {
  const { admin, anybody, agent } = await start();
  await admin.addUser("app", "pw");
  await admin.addUser("none");
  using verify = spyOn(Bun.password, "verify");
  for (const name of ["app", "none", "unknown"])
    for (const password of ["wrong", ""])
      expect((await anybody.call("auth/authenticate", { name, password })).message).toContain(
        "invalid user ID or password",
      );
  expect(verify.mock.calls.map(([, hash]) => (hash as string).slice(0, 7))).toEqual(["$2b$10$", "$2b$10$", "$2b$10$"]);
  expect(await anybody.logIn("app", SECRET)).toBe(SECRET);
  expect((await admin.call("auth/user/add", { name: "h", hashedPassword: "x" })).code).toBe(3);

  const clients = Array.from({ length: 500 }, () => connect(agent.etcd));
  const login = [M.AuthenticateRequest, M.AuthenticateResponse];
  const logins = await Promise.all(
    clients.map(async (one) => one.ask("Auth/Authenticate", login, { name: "app", password: "pw" })),
  );
  for (const client of clients) client.close();
  expect([...new Set(logins.map(({ token }) => token))]).toEqual([expect.any(String)]);
  expect(verify.mock.calls.length).toBeLessThanOrEqual(5);
});

test("the audit log has each wrong password, and only a server's line names the user", async () => {
  const [ofServer, ofMachine] = [join(temporaryFolder(), "audit"), join(temporaryFolder(), "audit")];
  const { leader, token, peers } = await startCluster({ ...secured(), "audit.file": ofServer }, 1);
  const machine = await startMachine(peers, { "etcd.port": freePorts(1)[0], "audit.file": ofMachine });
  await gateway(leader.etcd, token).addUser("app", "hidden-right");
  await gateway(machine.etcd).logIn("app", "hidden-right");
  await gateway(machine.etcd).logIn("app", "hidden-wrong");
  await gateway(machine.etcd).logIn("hidden-name", "hidden-wrong");
  const logins = async (file) => {
    const isLogin = (line) => line.includes("auth/authenticate");
    const lines = await untilLines(file, (all) => all.filter(isLogin).length >= 2);
    expect(lines.join("")).not.toContain("hidden");
    return lines.filter(isLogin).map((line) => [JSON.parse(line).login.result, JSON.parse(line).tokens]);
  };
  const unnamed = ["invalid_password", undefined];
  expect(await logins(ofServer)).toEqual([["invalid_password", ["etcd-app"]], unnamed]);
  expect(await logins(ofMachine)).toEqual([unnamed, unnamed]);
});

test("a deleted role leaves its users, and a new role of that name does not return to them", async () => {
  const { admin, as } = await start();
  await admin.addUser("app", "one");
  await admin.done("auth/role/delete", { role: "app" });
  await admin.done("auth/role/add", { name: "app" });
  await admin.done("auth/role/grant", { name: "app", perm: { permType: "WRITE", ...prefix("app/") } });
  expect(await (await as("app", "one")).put("app/a")).toBe(DENIED);
  await admin.done("auth/user/changepw", { name: "app", password: "two" });
  expect(await (await as("app", "two")).put("app/a")).toBe(DENIED);
});

test("a login that waits delays no other call, and fails if its password changes meanwhile", async () => {
  const { admin, anybody } = await start();
  await admin.addUser("app", "old");
  const held = Promise.withResolvers<boolean>();
  using verify = spyOn(Bun.password, "verify").mockReturnValueOnce(held.promise);
  const login = anybody.logIn("app", "old");
  await until("the login waits", () => verify.mock.calls.length === 1);
  expect(await anybody.logIn("any", SECRET)).toBe(SECRET);
  await admin.done("auth/user/changepw", { name: "app", password: "new" });
  held.resolve(true);
  expect(await login).toBeUndefined();
});

test("the queue of passwords is bounded, and skips clients that have left", async () => {
  const held = Promise.withResolvers<boolean>();
  using verify = spyOn(Bun.password, "verify").mockReturnValue(held.promise);
  const [queue, abort] = [new PasswordQueue(), new AbortController()];
  const request = new Request("http://localhost", { signal: abort.signal });
  const all = Array.from({ length: 1100 }, async () => queue.verify(request, "", "pw").catch(String));
  expect(await all.at(-1)).toContain("Too many logins");
  abort.abort();
  held.resolve(false);
  await Promise.all(all);
  expect(verify.mock.calls.length).toBeLessThanOrEqual(2);
  expect(await queue.verify(new Request("http://localhost"), "", "pw")).toBe(false);
});

test("auth enable succeeds only where clients need a user", async () => {
  for (const [settings, remedy] of [
    [{ "acl.enabled": false, "acl.initial_management_token": "" }, "set acl.enabled"],
    [{ "acl.default_policy": "allow" }, "set acl.default_policy"],
  ])
    expect((await (await start(settings)).admin.call("auth/enable")).message).toContain(remedy);
});

test("a certificate stands for its user, also at a follower that is behind, unless the settings map its name", async () => {
  const { settings, tlsOf, folder } = await certificates("app", "late", "mapped");
  const mapping = { "etcd.certificate_tokens": [`mapped=${join(folder, "missing")}`] };
  const { leader, follower, token, untilApplied } = await startPair({ ...settings, ...mapping });
  const admin = gateway(secure(leader), token, tlsOf());
  const [app, mapped] = ["app", "mapped"].map((name) => gateway(secure(follower), "", tlsOf(name)));
  expect((await app.call("kv/put", { key: btoa("app/a") })).message).toBe("etcdserver: permission denied");
  expect((await gateway(secure(follower), "", tlsOf()).call("kv/put", { key: btoa("a") })).message).toContain(
    "user name is empty",
  );
  expect(
    await connect(secure(follower), "", tlsOf("app")).ask("KV/Range", [M.RangeRequest, M.RangeResponse], key("health")),
  ).toEqual({ code: DENIED, message: "etcdserver: permission denied" });
  const reasons = [];
  connect(secure(follower), "", tlsOf("app"))
    .stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (one) => reasons.push(one.cancel_reason))
    .send({ create_request: key("a") });
  expect(await until("the watch is denied", () => reasons[0])).toEndWith("permission denied");
  await admin.addUser("mapped");
  expect(await mapped.put("mapped/a")).toBe(DENIED);
  const endDelay = delayFollowers();
  await admin.done("auth/user/add", { name: "app" });
  expect(await app.put("app/a")).toBe(DENIED);
  await admin.done("auth/user/add", { name: "late" });
  expect(
    await connect(secure(follower), "", tlsOf("late")).ask("KV/Put", [M.PutRequest, M.PutResponse], key("a")),
  ).toMatchObject({ code: DENIED });
  endDelay();
  await admin.done("auth/user/grant", { user: "app", role: "mapped" });
  await admin.done("auth/user/changepw", { name: "app", password: "pw" });
  await untilApplied();
  expect(await app.put("mapped/a")).toBe(0);
  await admin.done("auth/user/delete", { name: "app" });
  await untilApplied();
  expect(await app.put("mapped/a")).toBe(DENIED);
});

test("users log in after a restore, and those without their secret get a new one at their first login", async () => {
  const { settings, tlsOf, folder } = await certificates("ops");
  const old = await start();
  await old.admin.addUser("app", "pw");
  await old.admin.addUser("root", "pw");
  await old.admin.done("auth/user/add", { name: "ops" });
  await old.admin.done("auth/user/grant", { user: "ops", role: "root" });
  const secretsAt = async (client) =>
    Promise.all(["app", "root", "root", "root"].map(async (name) => client.logIn(name, "pw")));
  const before = await secretsAt(old.anybody);
  await old.agent.call(
    "PUT /acl/policies/backup",
    { rules: [{ resource: "cluster", capabilities: ["backup"] }] },
    ADMIN,
  );
  const limited = (await old.agent.call("POST /acl/tokens", { policies: ["backup"] }, ADMIN)).body.secret;
  const snapshot = async ({ url }, token, ...words) =>
    expect(await konsul(["snapshot", ...words, "--token", token], { url, cwd: folder })).toMatchObject({ code: 0 });
  await snapshot(old.agent, limited, "save", "limited");
  await snapshot(old.agent, SECRET, "save", "whole");

  const { leader, follower, token } = await startPair(settings);
  await snapshot(leader, token, "restore", "limited", "--yes");
  const anybody = gateway(secure(follower), "", tlsOf());
  const endDelay = delayFollowers();
  const [app, ...roots] = await secretsAt(anybody);
  expect(await gateway(secure(follower), "", tlsOf("ops")).put("a")).toBe(0);
  endDelay();
  expect([app, new Set(roots).size, before.includes(roots[0])]).toEqual([before[0], 1, false]);
  expect(await gateway(secure(follower), roots[0], tlsOf()).put("a")).toBe(0);
  await snapshot(leader, roots[0], "restore", "whole", "--yes");
  expect(await secretsAt(anybody)).toEqual(before);
});

test("a token that an earlier release created with a user's accessor is not that of a certificate", async () => {
  const { settings, tlsOf } = await certificates("old");
  const { agent } = await start(settings);
  const token = { accessor: "etcd-old", secretHash: Bun.SHA256.hash("s", "hex"), description: "", expiresAt: 0 };
  await agent
    .replica()
    .write({ kind: "acl-token-write", ...token, policies: ["global-management"], detail: '{"secret":"s"}' }, {});
  expect([
    await gateway(secure(agent), "s", tlsOf()).put("a"),
    await gateway(secure(agent), "", tlsOf("old")).put("a"),
  ]).toEqual([0, DENIED]);
});

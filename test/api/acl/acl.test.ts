import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { ignoreStalls, SOON_MISSED, startAgent, startCluster, stopAgents, temporaryFolder } from "../agent.ts";
import { beginRequest } from "../begin-request.ts";

afterEach(stopAgents);

async function call(node, token, request, body?) {
  return node.call(request, body, token === "" ? {} : { "x-konsul-token": token });
}

async function bootstrap(node) {
  const { status, body } = await call(node, "", "POST /acl/bootstrap");
  expect(status).toBe(200);
  return body.secret ?? "";
}

async function tokenWith(node, root, rules, more = {}) {
  const name = `p${crypto.randomUUID()}`;
  expect((await call(node, root, `PUT /acl/policies/${name}`, { rules })).status).toBe(200);
  const { status, body } = await call(node, root, "POST /acl/tokens", { policies: [name], ...more });
  expect(status).toBe(200);
  return body;
}

test("a client may choose the secret of the first token, and one that can be guessed is refused", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const secret = "0123456789abcdef0123456789abcdef";
  expect((await call(agent, "", "POST /acl/bootstrap", { secret: "short" })).status).toBe(400);
  expect((await call(agent, "", "POST /acl/bootstrap", { secret })).body.secret).toBe(secret);
  expect((await call(agent, secret, "GET /acl/tokens/self")).status).toBe(200);
});

describe("access control of one node", () => {
  test("allows the rights of the policies, and names a missing one", async () => {
    const node = await startAgent({ "acl.enabled": true });
    expect((await call(node, "", "GET /kv/a")).body).toMatchObject({ error: "unauthenticated", missing: "kv:read" });
    const root = await bootstrap(node);
    expect((await call(node, root, "PUT /kv/web/a", "1")).status).toBe(200);
    expect((await call(node, root, "PUT /kv/web/secret/b", "2")).status).toBe(200);
    const rules = [
      { resource: "kv", prefix: "web/", capabilities: ["read", "list"] },
      { resource: "kv", prefix: "web/secret/", capabilities: ["deny"] },
      { resource: "kv", exact: "web/mine", capabilities: ["write"] },
    ];
    const { secret = "" } = await tokenWith(node, root, rules);
    const cases = [
      ["GET /kv/web/a", 200],
      ["GET /kv?key=web/a", 200],
      ["GET /kv/web/secret/b", 403, "kv:read"],
      ["GET /kv/%77eb/secret/b", 403, "kv:read"],
      ["GET /kv?key=web/x/../secret/b", 404],
      ["GET /kv/web/x/../secret/b", 403, "kv:read"],
      ["GET /kv/?prefix=web/", 403, "kv:list"],
      ["GET /kv/?prefix=web/a", 200],
      ["PUT /kv/web/mine", 200],
      ["PUT /kv/web/a", 403, "kv:write"],
      ["DELETE /kv/web/mine", 403, "kv:delete"],
      ["DELETE /kv/web/?recurse", 403, "kv:delete"],
      ["GET /services/", 403, "service:read"],
      ["GET /cluster/status", 403, "cluster:read"],
      ["GET /metrics", 403, "cluster:read"],
      ["GET /swagger/json", 200],
      ["POST /cluster/snapshot", 403, "cluster:admin"],
      ["GET /acl/tokens", 403, "acl:admin"],
      ["GET /acl/tokens/self", 200],
      ["GET /health/live", 200],
      ["GET /health/ready", 200],
      ["GET /nowhere", 404],
    ];
    for (const [request, status, missing] of cases) {
      const answer = await call(node, secret, request, request.startsWith("PUT") ? "x" : undefined);
      expect([request, answer.status, answer.body.missing]).toEqual([request, status, missing]);
    }
    const get = { op: "get", key: "web/a" };
    expect((await call(node, secret, "POST /kv/txn", { operations: [get] })).status).toBe(200);
    const both = { operations: [get, { op: "set", key: "other", value: "" }] };
    expect((await call(node, secret, "POST /kv/txn", both)).body.missing).toBe("kv:write");
    const service = { name: "web", address: "h", port: 1 };
    expect((await call(node, secret, "PUT /register", service)).body.missing).toBe("service:register");
    expect((await call(node, "wrong", "GET /kv/web/a")).body.error).toBe("unauthenticated");
  });

  test("tokens expire and are deleted, and no secret is shown twice or logged", async () => {
    ignoreStalls();
    const node = await startAgent({ "acl.enabled": true, log_level: "debug" });
    const root = await bootstrap(node);
    const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "write"] }];
    const short = await tokenWith(node, root, rules, { ttl: "1s" });
    expect((await call(node, short.secret ?? "", "PUT /kv/a", "1")).status).toBe(200);
    await until("the token has expired", async () => (await call(node, short.secret ?? "", "GET /kv/a")).status, {
      is: (latest) => latest !== 200,
    });
    expect((await call(node, short.secret ?? "", "GET /kv/a")).body.error).toBe("unauthenticated");
    const long = await tokenWith(node, root, rules);
    expect((await call(node, long.secret ?? "", "GET /kv/a")).status).toBe(200);
    const list = await call(node, root, "GET /acl/tokens");
    expect(list.body.tokens).toHaveLength(3);
    expect(JSON.stringify(list.body)).not.toContain(long.secret ?? "");
    expect((await call(node, root, `DELETE /acl/tokens/${long.accessor_id}`)).status).toBe(200);
    expect((await call(node, long.secret ?? "", "GET /kv/a")).status).toBe(401);
    const metrics = await fetch(`${node.url}/metrics`, { headers: { Authorization: `Bearer ${root}` } });
    expect(metrics.status).toBe(200);
    const said = node.log() + (await metrics.text());
    for (const secret of [root, short.secret, long.secret]) expect(said).not.toContain(secret ?? "");
    expect(said).toContain("Access was denied");
    expect(said).toContain("Operator action");
  });

  test("the first token is made once; a user who can write to the data folder can make another", async () => {
    const folder = join(temporaryFolder(), "data");
    const node = await startAgent({ data_dir: folder, "acl.enabled": true });
    await bootstrap(node);
    const again = await call(node, "", "POST /acl/bootstrap");
    expect([again.status, again.body.error]).toEqual([409, "conflict"]);
    writeFileSync(join(folder, "acl-bootstrap-reset"), `${(again.body.reset_index ?? 0) + 1}\n`);
    expect((await call(node, "", "POST /acl/bootstrap")).status).toBe(409);
    writeFileSync(join(folder, "acl-bootstrap-reset"), `${again.body.reset_index}\n`);
    const root = await bootstrap(node);
    expect((await call(node, root, "GET /acl/policies")).status).toBe(200);
    expect((await call(node, "", "POST /acl/bootstrap")).status).toBe(409);
    // Not even root can read this.
    mkdirSync(join(folder, "acl-bootstrap-reset"));
    const unreadable = await call(node, "", "POST /acl/bootstrap");
    expect([unreadable.status, unreadable.body.message]).toEqual([409, expect.stringContaining("cannot read")]);
  });

  test("repeated requests for the first token write nothing", async () => {
    const node = await startAgent({ "acl.enabled": true });
    const root = await bootstrap(node);
    const logged = async () => /^konsul_raft_log_entries_total \d+/m.exec(await metricsOf(node, root))?.[0];
    const before = await logged();
    for (let at = 0; at < 3; at += 1) expect((await call(node, "", "POST /acl/bootstrap")).status).toBe(409);
    expect(before).toBeDefined();
    expect(await logged()).toBe(before);
  });

  test("a backup cannot bring in rights that its sender may not give", async () => {
    const [node, own] = await Promise.all([startAgent({ "acl.enabled": true }), startAgent({ "acl.enabled": true })]);
    const [root, ownRoot] = [await bootstrap(node), await bootstrap(own)];
    const { secret = "" } = await tokenWith(node, root, [{ resource: "cluster", capabilities: ["admin"] }]);
    const backup = await fetch(`${own.url}/snapshot`, { headers: { "X-Konsul-Token": ownRoot } });
    const headers = { "X-Konsul-Token": secret };
    const answer = await fetch(`${node.url}/snapshot`, { method: "PUT", headers, body: await backup.bytes() });
    expect([answer.status, (await answer.json())["missing"]]).toEqual([403, "acl:admin"]);
    expect((await call(node, ownRoot, "GET /acl/tokens")).status).toBe(401);
    expect((await fetch(`${node.url}/snapshot`, { headers })).status).toBe(200);
  });

  test("a watch ends when its token is deleted, and a blocking read gives nothing away", async () => {
    const node = await startAgent({ "acl.enabled": true });
    const root = await bootstrap(node);
    const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "list"] }];
    const { secret = "", accessor_id: accessor = "" } = await tokenWith(node, root, rules);
    await call(node, root, "PUT /kv/a", "1");
    const headers = { "X-Konsul-Token": secret };
    const stream = await fetch(`${node.url}/watch?prefix=`, { headers });
    const { status: waiting, body } = await call(node, secret, "GET /kv/a");
    const index = body.modify_index;
    expect([stream.status, waiting]).toEqual([200, 200]);
    const blocked = call(node, secret, `GET /kv/a?index=${index}&wait=30s`);
    await until("the watch is open", async () => /konsul_watchers [12]/.test(await metricsOf(node, root)));
    expect((await call(node, root, `DELETE /acl/tokens/${accessor}`)).status).toBe(200);
    expect(await stream.text()).toContain("event: end\n");
    await call(node, root, "PUT /kv/a", "2");
    expect((await blocked).status).toBe(401);
  });

  test("a blocking read gives nothing away once its token has expired", async () => {
    ignoreStalls();
    const node = await startAgent({ "acl.enabled": true });
    const root = await bootstrap(node);
    const rules = [{ resource: "kv", prefix: "", capabilities: ["read"] }];
    const { secret = "" } = await tokenWith(node, root, rules, { ttl: "1s" });
    await call(node, root, "PUT /kv/a", "1");
    const { body } = await call(node, secret, "GET /kv/a");
    const blocked = call(node, secret, `GET /kv/a?index=${body.modify_index}&wait=30s`);
    await until("the token is rejected", async () => (await call(node, secret, "GET /kv/a")).status, {
      is: (latest) => latest !== 200,
    });
    await call(node, root, "PUT /kv/a", "2");
    expect((await blocked).status).toBe(401);
  });

  test("bad input is answered with the field that is wrong", async () => {
    const node = await startAgent({ "acl.enabled": true });
    const root = await bootstrap(node);
    const wrong = [
      ["PUT /acl/policies/p", { rules: [{ resource: "kv", capabilities: ["fly"] }] }, "rules[0]"],
      ["PUT /acl/policies/p", { rules: [{ resource: "sky", capabilities: ["read"] }] }, "rules[0]"],
      [
        "PUT /acl/policies/p",
        { rules: [{ resource: "kv", prefix: "a", exact: "b", capabilities: ["read"] }] },
        "rules[0]",
      ],
      ["PUT /acl/policies/p", { rules: "all" }, "rules"],
      ["PUT /acl/policies/a%20b", { rules: [] }, "name"],
      ["POST /acl/tokens", { policies: ["nowhere"] }, "policies"],
      ["POST /acl/tokens", { policies: [], ttl: "soon" }, "ttl"],
      ["POST /acl/tokens", { policies: [], colour: 1 }, "colour"],
    ];
    for (const [request, body, field] of wrong) {
      const answer = await call(node, root, request, body);
      expect([request, answer.status, answer.body.field]).toEqual([request, 400, field]);
    }
    // Of two values, JSON keeps the last one alone.
    const twice = '{"rules": [{"resource": "kv", "prefix": "a", "capabilities": ["deny"], "capabilities": ["read"]}]}';
    const headers = { "X-Konsul-Token": root };
    const refused = await fetch(`${node.url}/acl/policies/twice`, { method: "PUT", headers, body: twice });
    expect([refused.status, await refused.text()]).toEqual([400, expect.stringContaining("appears twice")]);
    expect((await call(node, root, "PUT /acl/policies/ops", { rules: [] })).status).toBe(200);
    // A byte order mark, a byte that is no UTF-8, a percent sign with nothing behind it.
    for (const name of ["%EF%BB%BFops", "ops%FF", "ops%"]) {
      for (const method of ["GET", "DELETE"]) {
        const answer = await call(node, root, `${method} /acl/policies/${name}`);
        expect([name, answer.status, answer.body.error, answer.body.field]).toEqual([name, 400, "bad_request", "name"]);
      }
    }
    expect((await call(node, root, "GET /acl/policies/ops")).status).toBe(200);
    expect((await call(node, root, "DELETE /acl/policies/global-management")).status).toBe(409);
    const off = await startAgent();
    expect((await call(off, "", "POST /acl/bootstrap")).status).toBe(409);
  });
});

async function metricsOf(node, token) {
  return (await fetch(`${node.url}/metrics`, { headers: { "X-Konsul-Token": token } })).text();
}

test("three nodes: a new token works on every node at once, and all nodes deny the same requests", async () => {
  const { nodes, leader, token: root } = await startCluster({ "acl.enabled": true });
  for (const maker of nodes) {
    const rules = [{ resource: "kv", prefix: "own/", capabilities: ["read", "write"] }];
    const { secret = "", accessor_id: accessor = "" } = await tokenWith(maker, root, rules);
    for (const node of nodes) {
      expect((await call(node, secret, "PUT /kv/own/a", "1")).status).toBe(200);
      const denied = await call(node, secret, "PUT /kv/other", "1");
      expect([denied.status, denied.body.missing]).toEqual([403, "kv:write"]);
      expect((await call(node, "", "PUT /kv/own/a", "1")).status).toBe(401);
    }
    expect((await call(leader, root, `DELETE /acl/tokens/${accessor}`)).status).toBe(200);
    for (const node of nodes)
      await until("the token is rejected", async () => (await call(node, secret, "GET /kv/own/a")).status, {
        is: (latest) => latest !== 200,
      });
  }
  // A client without rights gets its refusal before the end of the body, so the node stores no part of it.
  for (const node of nodes) {
    for (const request of ["PUT /kv/a", "POST /kv/txn", "PUT /register"]) {
      const finish = beginRequest(node, [request, "", "Content-Length: 1000"], "not all of the body");
      expect([request, await finish()]).toEqual([request, 401]);
    }
  }
}, 300_000);

test("a token still reads without a leader, for as long as acl.max_stale says", async () => {
  const { followers, leader, token: root } = await startCluster({ ...SOON_MISSED, "acl.enabled": true });
  const [node, other] = followers;
  const read = async () => fetch(`${node.url}/kv/?max_stale=30s`, { headers: { "X-Konsul-Token": root } });
  // This node knows the token from now on.
  expect((await read()).status).toBe(200);
  await Promise.all([leader.stop(), other.stop()]);
  const answer = await until("no leader is known", read, {
    is: ({ headers }) => headers.get("x-konsul-known-leader") !== "true",
  });
  expect(answer.status).toBe(200);
}, 300_000);

test("a list shows values only to who may read them, and only who may delete a key takes it back to nothing", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const root = await bootstrap(agent);
  await call(agent, root, "PUT /kv/a", "hidden");
  await until("a write succeeds", async () => (await call(agent, root, "PUT /kv/b?ttl=1h", "hidden")).status, {
    equals: 200,
  });
  const all = { resource: "kv", prefix: "" };
  const { secret: lister } = await tokenWith(agent, root, [{ ...all, capabilities: ["list", "write"] }]);
  const { secret: reader } = await tokenWith(agent, root, [{ ...all, capabilities: ["list", "read"] }]);
  const flags = ["keys", "folders", "rows", "ending", "search=hid"];
  for (const query of flags.flatMap((one) => flags.map((other) => `${one}&${other}`))) {
    const [seen, { text }] = [
      await call(agent, reader, `GET /kv/?${query}`),
      await call(agent, lister, `GET /kv/?${query}`),
    ];
    expect([query, seen.status]).toEqual([query, new Set(query.split("&")).size === 1 ? 200 : 400]);
    expect([query, text.includes("kv:read")]).toEqual([query, seen.text.includes("hidden")]);
    expect(text).not.toContain("hidden");
  }
  const denied = await call(agent, lister, "PUT /kv/a?revert=1");
  expect([denied.status, denied.body.missing]).toEqual([403, "kv:delete"]);
  expect((await call(agent, root, "PUT /kv/a?revert=1")).status).toBe(200);
});

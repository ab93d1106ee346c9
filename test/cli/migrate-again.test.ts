// What a repeated `konsul migrate` does with things that were deleted or changed in Konsul.
import { afterEach, expect, test } from "bun:test";
import { call, startAgent, stopAgents } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { konsul, startCommand } from "./command.ts";

afterEach(stopAgents);

const ACCESSOR = "11111111-2222-4333-8444-555555555555";
const SECRET = "11111111-2222-4333-8444-666666666666";

async function startOne(name) {
  const access = { "acl.enabled": true, "acl.initial_management_token": "root" };
  const agent = await startAgent({ ...access, "raft.node_name": name, "history.keep": "0s" });
  const ask = async (request, body?) => agent.call(request, body, { "x-konsul-token": "root" });
  const api = async (request, body?) => {
    const response = await ask(request.replace(" ", " /v1/"), body);
    if (![200, 404].includes(response.status)) throw new Error(`${request}: ${response.text}`);
    return response.body;
  };
  return { url: agent.url, ask, api };
}

async function startBoth() {
  const [old, next] = await Promise.all([startOne("old"), startOne("next")]);
  const words = (from = old.url, to = next.url) =>
    `migrate --from ${from} --from-token root --token root --http-addr ${to}`.split(" ");
  const migrate = async (...more) => {
    const { code, out, problems } = await konsul([...words(), "--json", ...more]);
    expect([code, problems]).toEqual([0, expect.any(String)]);
    return JSON.parse(out);
  };
  return { old, next, words, migrate };
}

async function fill({ api }) {
  for (const key of ["gone", "kept"]) await api(`PUT kv/${key}`, "1");
  for (const Name of ["gone", "kept"]) {
    await api("PUT acl/policy", { Name, Rules: "" });
    const Checks = ["a", "b"].map((id) => ({ CheckID: `${Name}-${id}`, TTL: "1h" }));
    await api("PUT agent/service/register", { Name, Address: "127.10.0.1", Port: 80, Checks });
  }
  for (const Node of ["box1", "box2", "box3"]) {
    const Check = { CheckID: "disk", Name: "disk" };
    await api("PUT catalog/register", { Node, Address: "127.10.0.2", Service: { Service: "db" }, Check });
  }
  await api("PUT acl/token", { AccessorID: ACCESSOR, SecretID: SECRET, Policies: [{ Name: "kept" }] });
  await api("PUT acl/token", { Description: "linked", Policies: [{ Name: "gone" }, { Name: "kept" }] });
}

async function deleteSome({ api }) {
  await api("DELETE kv/gone");
  await api(`DELETE acl/policy/${(await api("GET acl/policy/name/gone")).ID}`);
  await api(`DELETE acl/token/${ACCESSOR}`);
  await api("PUT agent/service/deregister/gone");
  await api("PUT agent/check/deregister/kept-b");
  await api("PUT catalog/deregister", { Node: "box1" });
  await api("PUT catalog/deregister", { Node: "box2", ServiceID: "db" });
  await api("PUT catalog/deregister", { Node: "box3", CheckID: "disk" });
}

async function contentOf({ api }) {
  const names = async (path, ...fields) => (await api(`GET ${path}`)).map((row) => fields.map((f) => row[f]).join());
  return {
    keys: (await api("GET kv/?keys")).filter((key) => !key.startsWith("konsul/")),
    policies: (await names("acl/policies", "Name")).toSorted(),
    tokens: (await names("acl/tokens", "AccessorID")).toSorted(),
    nodes: await names("catalog/nodes", "Node"),
    services: await api("GET catalog/services"),
    db: await names("catalog/service/db", "Node"),
    checks: await names("health/state/any", "Node", "CheckID"),
  };
}

test("all that was deleted stays deleted and is listed in every run, until --overwrite", async () => {
  const { old, next, migrate } = await startBoth();
  await fill(old);
  await migrate();
  const whole = await contentOf(next);
  await deleteSome(next);
  const rest = await contentOf(next);
  for (let run = 0; run < 2; run += 1) {
    const { differences } = await migrate();
    expect(await contentOf(next)).toEqual(rest);
    const deleted = differences.filter((line) => /stays? deleted/.test(line));
    expect(deleted.map((line) => line.replace(/ (was|were).*:/, ""))).toEqual([
      '1 policy "gone"',
      `1 token "${ACCESSOR}"`,
      '1 key "gone"',
      '1 node "box1"',
      '3 services "db", "db", "gone"',
      '2 checks "disk", "kept-b"',
    ]);
  }
  await migrate("--overwrite");
  expect(await contentOf(next)).toEqual(whole);
});

test("a change in Konsul stays over many runs, while other things follow the source", async () => {
  const { old, next, migrate } = await startBoth();
  await migrate();
  for (const key of ["ours", "theirs"]) await old.api(`PUT kv/${key}`, "first");
  await migrate();
  await next.api("PUT kv/ours", '"here"');
  for (const Port of [1, 2]) {
    await old.api("PUT kv/theirs", String(Port));
    await old.api("PUT agent/service/register", { Name: "web", Port });
    expect((await migrate()).differences).toContainEqual(expect.stringContaining('and stays: "ours"'));
    expect([await next.api("GET kv/ours?raw"), await next.api("GET kv/theirs?raw")]).toEqual(["here", Port]);
    expect(await next.api("GET catalog/service/web")).toMatchObject([{ ServicePort: Port }]);
  }
});

test("after a run of 0.3.0, which recorded no names, nothing comes back that may have been deleted", async () => {
  const { old, next, migrate } = await startBoth();
  await fill(old);
  await migrate();
  await next.api("PUT kv/konsul/last-migrate", "Tells the next konsul migrate what was changed here.\n");
  await deleteSome(next);
  await old.api("PUT kv/new", "1");
  const rest = await contentOf(next);
  for (let run = 0; run < 2; run += 1) {
    expect((await migrate()).differences).toContainEqual(
      expect.stringMatching(new RegExp(`tokens were not copied.*${ACCESSOR}`)),
    );
    expect(await contentOf(next)).toEqual({ ...rest, keys: ["kept", "new"] });
  }
});

test.each([
  ["tokens", SECRET, `DELETE acl/token/${ACCESSOR}`, ACCESSOR],
  ["keys", '"Key":"gone"', "DELETE kv/gone", "gone"],
  ["services", '"Name":"gone","Checks"', "PUT agent/service/deregister/gone", "gone"],
])("%s that were copied by a run that was killed stay deleted", async (kind, lastBody, deletion, name) => {
  const { old, next, words, migrate } = await startBoth();
  await fill(old);
  const proxy = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      const { method, headers } = request;
      const body = method === "GET" ? undefined : await request.text();
      const response = await fetch(`${next.url}${pathname}${search}`, { method, headers, body });
      if (body?.includes(lastBody)) child.kill("SIGKILL");
      return new Response(await response.text(), response);
    },
  });
  const child = startCommand(words(old.url, `http://127.0.0.1:${proxy.port}`));
  await child.exited;
  await proxy.stop(true);
  expect(JSON.stringify((await contentOf(next))[kind])).toContain(name);
  await next.api(deletion);
  await migrate();
  const content = await contentOf(next);
  expect(JSON.stringify(content[kind])).not.toContain(name);
  expect(content.keys).toContain("kept");
});

test("keys that would expire are named and not made permanent, and the source's own record is not copied", async () => {
  const { old, next, migrate } = await startBoth();
  await old.ask("PUT /kv/ttl?ttl=1h", "1");
  await old.api("PUT kv/konsul/last-migrate/1", "other");
  for (const Behavior of ["delete", "release"])
    await old.api(`PUT kv/${Behavior}?acquire=${(await old.api("PUT session/create", { Behavior })).ID}`, "1");
  expect((await migrate()).differences).toContainEqual(expect.stringMatching(/never expire: "delete", "ttl"$/));
  expect(await next.api("GET kv/?keys")).toEqual(["konsul/last-migrate", "release"]);
});

test("keys from etcd stay deleted, too, also where the record has several parts", async () => {
  const [old, next] = await Promise.all([startAgent({ "etcd.port": freePorts(1)[0] }), startAgent()]);
  for (let batch = 10; batch < 51; batch += 1) {
    const operations = Array.from({ length: 100 }, (_, at) => ({ op: "set", key: `k${batch}/${at}`, value: "1" }));
    await old.call("POST /kv/txn", { operations });
  }
  const migrate = async () => JSON.parse((await konsul(["migrate", "--from-etcd", old.etcd, "--json"], next)).out);
  await migrate();
  expect((await next.call("GET /kv/konsul/last-migrate/1")).status).toBe(200);
  for (const key of ["k10/0", "k50/99"]) await next.call(`DELETE /kv/${key}`);
  await call(old.url, "PUT /kv/new", "1");
  expect(await migrate()).toMatchObject({
    written: 1,
    differences: [
      expect.stringContaining("users, roles"),
      expect.stringMatching(/"k10\/0", "k50\/99"$/),
      expect.stringContaining("set etcd.port"),
    ],
  });
});

const instances = async ({ api }, name) =>
  (await api(`GET health/service/${name}`)).map(({ Node, Service, Checks }) => [
    `${Node.Node} ${Service.MigratedFrom === undefined ? "real" : "copy"}`,
    ...Checks.filter(({ ServiceID }) => ServiceID !== "").map(({ CheckID, Status }) => `${CheckID} ${Status}`),
  ]);
const web = (...ids) => ({
  Name: "web",
  Address: "127.10.0.1",
  Port: 80,
  Checks: ids.map((CheckID) => ({ CheckID, TTL: "1h", Status: "passing" })),
});

test("a copy follows its original, also out of the catalog and back, until the real registration ends it", async () => {
  const { old, next, migrate } = await startBoth();
  const after = async (request, body?) => {
    await old.api(request, body);
    await migrate();
    return instances(next, "web");
  };
  expect(await after("PUT agent/service/register", web("a", "b"))).toEqual([["next copy", "a passing", "b passing"]]);
  expect(await after("PUT agent/check/fail/a")).toEqual([["next copy", "a critical", "b passing"]]);
  expect(await after("PUT agent/check/deregister/a")).toEqual([["next copy", "b passing"]]);
  expect(await after("PUT agent/maintenance?enable=true")).toEqual([
    ["next copy", "b passing", "service:web:node critical"],
  ]);
  expect(await after("PUT agent/maintenance?enable=false")).toEqual([["next copy", "b passing"]]);
  expect(await after("PUT agent/service/deregister/web")).toEqual([]);
  expect(await after("PUT agent/service/register", web("a", "b"))).toEqual([["next copy", "a passing", "b passing"]]);
  await next.api("PUT agent/service/register", web("a"));
  expect(await after("PUT agent/check/fail/a")).toEqual([["next real", "a passing"]]);
});

test("a copy is made and replaced only with the permission for its service, and survives a restore", async () => {
  const { old, next, migrate } = await startBoth();
  await old.api("PUT agent/service/register", web("a"));
  await migrate();
  const headers = { "x-konsul-token": "root" };
  const body = await (await fetch(`${next.url}/snapshot`, { headers })).bytes();
  expect((await fetch(`${next.url}/snapshot`, { method: "PUT", headers, body })).status).toBe(200);
  const tokenFor = async (ServiceName) =>
    (await next.api("PUT acl/token", { ServiceIdentities: [{ ServiceName }] })).SecretID;
  const [own, other] = [await tokenFor("web"), await tokenFor("other")];
  const put = async (token, path, fields) =>
    (
      await fetch(next.url + path, {
        method: "PUT",
        headers: { "x-konsul-token": token },
        body: JSON.stringify(fields),
      })
    ).status;
  expect(await put(other, "/v1/catalog/copy", { Node: "old", ServiceID: "web", Service: web() })).toBe(403);
  expect(await put(other, "/v1/agent/service/register", { ...web(), Name: "other", ID: "web" })).toBe(403);
  expect(await put(other, "/v1/agent/service/register", { ...web(), Name: "other" })).toBe(200);
  expect(await instances(next, "web")).toEqual([["next copy", "a passing"]]);
  expect(await put(own, "/v1/agent/service/register", { ...web(), ID: "web-2" })).toBe(200);
  expect(await instances(next, "web")).toEqual([["next real"]]);
});

test("copies of 0.3.0 are marked, or removed if their real registration has arrived", async () => {
  const { old, next, migrate } = await startBoth();
  for (const agent of [old, next]) await agent.api("PUT agent/service/register", web("a"));
  await next.api("PUT agent/service/register", { Name: "db", ID: "db@box", Address: "127.10.0.2", Port: 5432 });
  await next.api("PUT kv/konsul/last-migrate", "Written by 0.3.0");
  await next.api("PUT catalog/register", {
    Node: "box",
    Address: "127.10.0.2",
    Service: { Service: "db", Port: 5432 },
  });
  await migrate();
  expect([await instances(next, "web"), await instances(next, "db")]).toEqual([
    [["next copy", "a passing"]],
    [["box real"]],
  ]);
});

test("a repeated run registers only the external nodes and services that have changed", async () => {
  const { old, next, words, migrate } = await startBoth();
  const register = async (Node, { Port = 80, Status = "passing", Meta = {} } = {}) => {
    const Checks = [
      { CheckID: "disk", Name: "disk" },
      { CheckID: "db", Name: "db", ServiceID: "db", Status },
    ];
    await old.api("PUT catalog/register", {
      Node,
      Address: "127.10.0.2",
      Service: { Service: "db", Port, Meta },
      Checks,
    });
  };
  for (const node of ["box1", "box2", "box3", "box4"]) await register(node);
  const registered = [];
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      const { pathname, search } = new URL(request.url);
      const body = request.method === "GET" ? undefined : await request.text();
      if (pathname === "/v1/catalog/register") registered.push(JSON.parse(body).Node);
      return fetch(next.url + pathname + search, {
        method: request.method,
        headers: request.headers,
        body,
        decompress: false,
      });
    },
  });
  await migrate();
  await register("box1", { Port: 81 });
  await register("box2", { Status: "critical" });
  await register("box3", { Meta: { empty: "" } });
  expect((await konsul(words(old.url, proxy.url.origin))).code).toBe(0);
  expect(registered).toEqual(["box1", "box2", "box3"]);
});

// Every spelling by which a request can name another target. None acts on this one.
import { describe, expect, test } from "bun:test";
import { call, startCluster, startMachine } from "../api/agent.ts";
import { ROUTES } from "../api/cross-datacenter/routes.ts";
import { link, startDatacenter } from "../api/linked.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { askDns } from "../released/dns.ts";
import { until } from "../until.ts";
import { konsul } from "./command.ts";

const DATACENTER = ["dc=X", "datacenter=X", "%64atacenter=X", "dc=&dc=X", "dc=&datacenter=X", "dc=X&datacenter=X"];
const PARAMETERS =
  `dc=e_ast dc=east&dc=X dc=east&datacenter=X dc=X&datacenter=east ns=X ns=&ns=X namespace=X authmethod-ns=X
  partition=X ap=X peer=X sameness-group=X sg=X segment=X`.split(/\s+/);
const HEADERS = ["X-Consul-Namespace", "X-Consul-Partition"];
const FIELDS = ["Namespace", "namespace", "Partition", "PeerName", "peer_name"];
const LABELS = ["X", "X.dc", "X.peer", "X.ns", "X.ap", "X.sg", "X.east", "X.ns.east.dc", "X.ap.east.dc", "east.peer"];
const FLAGS = ["-datacenter", "-namespace", "-partition", "-peer"];
const VARIABLES = ["CONSUL_NAMESPACE", "CONSUL_PARTITION"];

const [dnsPort, etcdPort] = freePorts(2);
const { leader, followers, peers } = await startCluster({ datacenter: "east" });
const machine = await startMachine(peers, { datacenter: "east", "dns.port": dnsPort, "etcd.port": etcdPort });
const west = await startDatacenter("us_west");
await link(west, leader);
const NODE = { Node: "n", Address: "192.0.2.1" };
await leader.call("PUT /v1/kv/kept", "east");
await leader.call("PUT /v1/catalog/register", { ...NODE, Service: { Service: "web" } });

const state = async () =>
  Promise.all(
    ["kv/?recurse", "catalog/node/n", "session/list"].map(async (path) => (await leader.call(`GET /v1/${path}`)).text),
  );
const before = await state();

async function expectRejected(url, request, body?, headers = {}) {
  const { status } = await call(url, request, body, headers);
  expect([400, 409, 500], JSON.stringify([request, body, headers])).toContain(status);
}

describe.each([
  ["a follower", followers[0].url],
  ["a client agent", machine.url],
])("at %s", (_, url) => {
  test.each(DATACENTER)("?%s acts on the linked datacenter", async (query) => {
    await west.call("PUT /v1/kv/kept", "west");
    await call(url, `DELETE /v1/kv/?recurse&${query.replaceAll("X", "US_west")}`);
    expect([(await west.call("GET /v1/kv/kept")).status, await state()]).toEqual([404, before]);
  });

  test("a parameter or header that names anything else is rejected", async () => {
    for (const request of ["DELETE /v1/kv/kept", "GET /v1/kv/kept", "GET /v1/health/service/web", "DELETE /kv/kept"]) {
      for (const query of [...DATACENTER, ...PARAMETERS]) await expectRejected(url, `${request}?${query}`);
      if (request.includes("/v1/"))
        for (const name of HEADERS) await expectRejected(url, request, undefined, { [name]: "X" });
    }
    expect((await call(url, "PUT /v1/agent/force-leave/n?wan")).text).toContain("no WAN pool");
    expect(await state()).toEqual(before);
  });

  test("so is a field, at any depth", async () => {
    for (const named of FIELDS.map((field) => ({ [field]: "X" })))
      for (const [path, body] of [
        ["txn", [{ KV: { Verb: "delete", Key: "kept", ...named } }]],
        ["txn", [{ Node: { Verb: "delete", Node: { ...NODE, ...named } } }]],
        ["txn", [{ Service: { Verb: "delete", Node: "n", Service: { ID: "web", ...named } } }]],
        ["catalog/deregister", { Node: "n", ...named }],
        ["catalog/register", { ...NODE, Service: { Service: "db", ...named } }],
        ["agent/service/register", { Name: "db", ...named }],
        ["session/create", named],
      ] as const)
        await expectRejected(url, `PUT /v1/${path}`, body);
    await expectRejected(url, "PUT /v1/catalog/deregister", { Node: "n", Datacenter: "X" });
    expect(await state()).toEqual(before);
  });
});

test("no route of any API that changes something ignores a datacenter", async () => {
  for (const { method, path } of ROUTES.filter((route) => route.method !== "GET")) {
    const request = `${method} ${path.replace(/:\w+|\{\w+\}/, "x")}?${/^\/v\d/.test(path) ? "datacenter" : "dc"}=X`;
    const { text } = await call(path.startsWith("/v3/") ? machine.etcd : machine.url, request, "{}");
    expect(text, request).toMatch(/No path to datacenter|nor a linked one/);
  }
});

test("a DNS name with another target does not exist", async () => {
  const codeOf = async (name) => (await askDns({ name: `${name}.consul`, type: "A" }, dnsPort)).code;
  for (const name of ["web.service", "_web._tcp", "n.node"]) {
    await until("the local name resolves", async () => codeOf(name), { equals: "NOERROR" });
    for (const labels of LABELS) expect(await codeOf(`${name}.${labels}`), labels).toBe("NXDOMAIN");
  }
});

test("a command fails with another target in a flag, a variable or an export", async () => {
  const consul = async (line, more = {}) =>
    konsul(line.split(" "), { argv0: "consul", environment: { CONSUL_HTTP_ADDR: machine.url, ...more } });
  const results = await Promise.all([
    ...FLAGS.map(async (flag) => consul(`kv delete ${flag} X kept`)),
    ...VARIABLES.map(async (name) => consul("kv delete kept", { [name]: "X" })),
    ...["namespace", "partition"].map(async (field) => consul(`kv import [{"key":"kept","value":"","${field}":"X"}]`)),
    consul("force-leave -wan n"),
    konsul(["kv", "delete", "kept", "--datacenter", "X"], { url: machine.url }),
  ]);
  for (const { code, problems } of results)
    expect([code > 0, problems]).toEqual([true, expect.stringMatching(/datacenter|namespace|partition|peer|WAN/i)]);
  expect(await state()).toEqual(before);
});

// A read in another datacenter is complete or denied, and a native policy needs no more there than here.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { expectListed } from "../../listed.ts";
import { temporaryFolder } from "../agent.ts";
import { asAdmin } from "../linked.ts";
import { ROUTES } from "./routes.ts";
import { startTapped } from "./tapped.ts";

const { east, west, machine } = await startTapped({ "acl.enabled": true });
const as = (secret: string) => ({ "x-konsul-token": secret });
const run = async (words: string, token = east.token) =>
  konsul(words.split(" "), { url: machine.url, environment: { KONSUL_TOKEN: token } });
for (const site of [east, west]) {
  await asAdmin(site, "PUT /v1/catalog/register", {
    Node: "host",
    Address: "192.0.2.1",
    NodeMeta: { rack: "private" },
    Service: { Service: "web", Address: "192.0.2.2", Port: 80 },
    Checks: [{ Name: "disk", Status: "passing", Output: "private" }],
  });
  await asAdmin(site, "POST /v1/query", { Name: "web", Service: { Service: "web" } });
}
await asAdmin(west, "PUT /kv/public/a", "1");

async function nativeToken(rule: string) {
  const name = `p${crypto.randomUUID()}`;
  expect(await run(`acl policy set ${name} --rule ${rule}`)).toMatchObject({ code: 0 });
  return (await asAdmin(east, "POST /acl/tokens", { policies: [name] })).body.secret;
}

async function setAnonymous(site, Rules: string) {
  const { Name } = (await asAdmin(site, "PUT /v1/acl/policy", { Name: `p${crypto.randomUUID()}`, Rules })).body;
  const path = "/v1/acl/token/00000000-0000-0000-0000-000000000002";
  expect((await asAdmin(site, `PUT ${path}`, { Policies: [{ Name }] })).status).toBe(200);
}

test("no read whose token stays is filtered, whatever exists there", async () => {
  await setAnonymous(west, 'key_prefix "public/" { policy = "list" }\nservice "other" { policy = "read" }');
  const headers = as(await nativeToken("kv:prefix:app/:read"));
  const reads = ROUTES.filter(
    ({ method, endpoint }) => method === "GET" && endpoint.withOtherDatacenter === "forwarded",
  );
  const more = ["/v1/kv/?recurse&", "/v1/kv/none/?keys&", "/kv/?rows&readable&", "/services/?readable&"];
  const served = new Set<string>();
  for (const path of [...reads.map((route) => `${route.path}?`), ...more]) {
    const { status, text } = await east.call(`GET ${path.replace(/:\w+|\{\w+\}/, "x")}dc=west`, undefined, headers);
    if (status === 403) expect(text).toContain("got this request without a token");
    else if (status !== 400) served.add(path.slice(0, -1));
  }
  const open = `/acl/oidc/methods /v1/status/leader /v1/status/peers /v1/query/{id} /v1/query/{name}/explain
    /v1/catalog/connect/{service} /v1/catalog/gateway-services/{gateway} /v1/config/{kind} /v1/connect/intentions
    /v1/coordinate/nodes /v1/health/connect/{service} /v1/health/ingress/{service} /v1/coordinate/datacenters
    /v1/connect/ca/roots`;
  expectListed("the routes that need no token, in denials.test.ts", new Set(open.split(/\s+/)), served);
  const tree = async (Key: string) => east.call("PUT /v1/txn?dc=west", [{ KV: { Verb: "get-tree", Key } }], headers);
  expect([(await tree("")).text, (await tree("public/")).status]).toEqual([expect.stringContaining("without a"), 200]);
  expect((await east.call("GET /v1/kv/public/?recurse&dc=west", undefined, headers)).body).toHaveLength(1);
});

test.each([
  ["service:exact:web:read", "/v1/health/service/web /v1/catalog/service/web /services/web"],
  ["health:exact:web:read", "/v1/health/service/web /v1/health/checks/web /health/service/web"],
  ["service:prefix::read", "/v1/catalog/services /v1/query/web/execute /services/"],
])("%s shows the same there as here", async (rule, paths) => {
  const headers = as(await nativeToken(rule));
  const alike = (text: string) => text.replaceAll(/east|west|\d+/g, "");
  for (const path of paths.split(" ")) {
    // What the link token alone sees is cached too.
    await asAdmin(east, `GET ${path}?dc=west`);
    const [here, there] = [
      await east.call(`GET ${path}`, undefined, headers),
      await machine.call(`GET ${path}?dc=west`, undefined, headers),
    ];
    expect([path, there.status, alike(there.text)]).toEqual([path, 200, alike(here.text)]);
    expect(there.text).not.toContain("private");
  }
  const filtered = await east.call("GET /v1/health/service/web?node-meta=rack:private&dc=west", undefined, headers);
  expect(filtered.body).toEqual([]);
  expect((await asAdmin(east, "GET /v1/health/service/web?dc=west")).text).toContain("private");
  for (const path of ["/v1/catalog/node/host", "/v1/health/state/any", "/v1/health/service/consul"])
    expect((await east.call(`GET ${path}?dc=west`, undefined, headers)).status).toBe(403);
});

test("a denial names what the caller lacks here", async () => {
  const template = join(temporaryFolder(), "in");
  writeFileSync(template, '{{ range nodes "@west" }}{{ end }}');
  const watched = await run(`watch --template ${template}:${template}.out --once`, await nativeToken("cluster:read"));
  expect(watched.problems).toContain("needs service:read on all services here");
  await setAnonymous(east, 'service "web" { policy = "read" }\nnode "host" { policy = "read" }');
  expect((await east.call("GET /v1/health/service/web?dc=west")).text).toContain("needs node:read on all nodes here");
});

test("the commands print a denial, not the anonymous token's result", async () => {
  expect((await run("kv get app/mode --datacenter west")).problems).toContain('on "app/mode"');
  expect(await run("acl explain service:read web --datacenter west")).toMatchObject({
    out: "",
    problems: expect.stringContaining("Use a token of west"),
  });
});

test("a transaction does not write here what names a linked datacenter", async () => {
  const set = async (Datacenter: string, query = "") =>
    (
      await asAdmin({ ...east, token: query === "" ? east.token : west.token }, `PUT /v1/txn${query}`, [
        { Node: { Verb: "set", Node: { Node: "n", Address: "192.0.2.3", Datacenter } } },
      ])
    ).status;
  expect([await set("West"), await set("west", "?dc=west"), await set("east"), await set("dc1")]).toEqual([
    409, 200, 200, 200,
  ]);
});

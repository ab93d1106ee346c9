// Which token a forwarded request has, and what a link token may do.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { call, startAgent, startCluster, temporaryFolder } from "../agent.ts";
import { asAdmin, link, startDatacenter } from "../linked.ts";
import { ROUTES } from "./routes.ts";
import { register, startTap, startTapped } from "./tapped.ts";

const { east, west, machine, tap } = await startTapped({ "acl.enabled": true });
for (const service of ["web", "secret"]) await register(west, service, "in-west");
await asAdmin(west, "PUT /kv/site", "west");
afterEach(tap.reset);

const NODES = 'node_prefix "" { policy = "read" }\n';
const KEYS = 'key_prefix "" { policy = "write" }';
const as = (secret: string) => ({ "x-konsul-token": secret });
const sentToken = () => tap.seen.at(-1).headers["x-konsul-token"];

async function tokenWith(site, rules: string, fields = {}) {
  const { Name } = (await asAdmin(site, "PUT /v1/acl/policy", { Name: `p${crypto.randomUUID()}`, Rules: rules })).body;
  return (await asAdmin(site, "PUT /v1/acl/token", { Policies: [{ Name }], ...fields })).body;
}

describe.each([
  ["a server", east],
  ["a client agent", machine],
])("at %s", (_, agent) => {
  test("a catalog read has the link token if its caller may read the same here", async () => {
    const { SecretID: one } = await tokenWith(east, `${NODES}service "web" { policy = "read" }`, { Local: true });
    const { SecretID: nodeless } = await tokenWith(east, 'service_prefix "" { policy = "read" }', { Local: true });
    for (const { path, endpoint } of ROUTES.filter((route) => route.endpoint.catalogRead !== undefined)) {
      const request = `GET ${path.replace(/:\w+|\{\w+\}/, "web")}?dc=west`;
      const isAllowed = async (secret: string) => {
        const { status } = await agent.call(request, undefined, as(secret));
        expect([request, sentToken() === undefined || status === 200 || status === 404]).toEqual([request, true]);
        return sentToken() === tap.linkToken;
      };
      const allowed = [
        await isAllowed(east.token),
        await isAllowed(one),
        await isAllowed(nodeless),
        await isAllowed(""),
      ];
      expect([request, ...allowed]).toEqual([
        request,
        true,
        ["one-service", "service-health"].includes(endpoint.catalogRead),
        false,
        false,
      ]);
    }
    expect((await agent.call(`GET /v1/health/service/web?dc=west&token=${one}`)).body).toHaveLength(1);
    expect(JSON.stringify([tap.seen.at(-1).url, tap.seen.at(-1).headers])).not.toContain(one);
    expect((await agent.call("GET /services/web?detail&dc=west", undefined, as(east.token))).status).toBe(403);
  });

  test("no spelling passes a local denial", async () => {
    const rules = `${NODES}service_prefix "" { policy = "read" }\nservice "secret" { policy = "deny" }`;
    const { SecretID } = await tokenWith(east, rules);
    const paths = ["secret", "SECRET", "s%65cret", "s%2565cret", "secret/", "secret%00", "web/../secret"].flatMap(
      (name) =>
        ["/v1/health/service/", "/v1/catalog/service/", "/services/", "/health/service/"].map((path) => path + name),
    );
    for (const path of [...paths, "/v1/catalog/services", "/v1/catalog/node/in-west", "/v1/health/state/any"]) {
      const { text } = await call(agent.url, `GET ${path}?dc=west`, undefined, as(SecretID));
      expect([path, /192\.0\.2\.1|"secret":/.test(text)]).toEqual([path, false]);
    }
  });

  test("a caller that loses its permission during the wait gets nothing", async () => {
    const { SecretID, AccessorID } = await tokenWith(east, `${NODES}service "web" { policy = "read" }`);
    const path = "/v1/health/service/web?dc=west";
    const index = (await agent.call(`GET ${path}`, undefined, as(SecretID))).headers.get("x-consul-index");
    const waiting = agent.call(`GET ${path}&index=${index}`, undefined, as(SecretID));
    await until("it has arrived", () => tap.seen.length, { equals: 2 });
    await asAdmin(east, `DELETE /v1/acl/token/${AccessorID}`);
    expect((await waiting).status).toBe(403);
  });

  test("a token travels if it is valid there, and unknown here or global", async () => {
    const theirs = await tokenWith(west, KEYS);
    const global = await tokenWith(east, KEYS);
    await tokenWith(west, KEYS, { SecretID: global.SecretID });
    for (const { SecretID } of [theirs, global]) {
      expect((await agent.call("GET /kv/site?dc=west", undefined, as(SecretID))).body.value).toBe("west");
      expect((await agent.call(`PUT /v1/kv/a?dc=west&token=${SecretID}`, "1")).body).toBe(true);
    }
    const node = { Datacenter: "west", Node: "n", Address: "192.0.2.2" };
    expect((await agent.call("PUT /v1/catalog/register", node, as(west.token))).body).toBe(true);
    const native = (await asAdmin(east, "POST /acl/tokens", { policies: [] })).body;
    const clone = (await asAdmin(east, `PUT /v1/acl/token/${native.accessor_id}/clone`, {})).body;
    await tokenWith(west, KEYS, { SecretID: clone.SecretID });
    await agent.call("GET /kv/site?dc=west", undefined, as(clone.SecretID));
    expect(sentToken()).toBe(clone.SecretID);
  });

  test("a secret that is valid only here is in nothing that the other side gets, until it is copied", async () => {
    const { SecretID: secret } = await tokenWith(east, KEYS);
    let wire = "";
    tap.instead = tap.insteadOfLink = (incoming, outgoing) => {
      wire += incoming.url + JSON.stringify(incoming.headers);
      tap.pass(
        incoming.on("data", (part) => (wire += part)),
        outgoing,
      );
    };
    const query = { Name: `q${agent.url.split(":")[2]}`, Token: secret, Service: { Service: "web" } };
    for (const [request, headers, body] of [
      ["GET /v1/kv/site?dc=west", { "x-consul-token": secret }],
      ["GET /v1/health/service/web?datacenter=west", { authorization: `Bearer ${secret}` }],
      ["GET /v1/kv/site?dc=west", as(`Bearer ${secret}`)],
      [`GET /v1/kv/site?dc=west&token=${secret}`],
      [`GET /v1/kv/site?dc=west&token=${secret}%0A`],
      [`GET /v1/kv/site?dc=west&Token=${secret}`],
      [`GET /v1/acl/token/${secret}?dc=west`, as(west.token)],
      ["PUT /v1/catalog/deregister", as(west.token), { Datacenter: "west", WriteRequest: { Token: secret } }],
      ["POST /v1/acl/login?dc=west", {}, { AuthMethod: "a", BearerToken: secret }],
      ["POST /v1/query?dc=west", as(west.token), query],
    ])
      expect((await agent.call(request, body, headers)).status, request).toBe(403);
    expect([secret, Bun.SHA256.hash(secret, "hex")].filter((text) => wire.includes(text))).toEqual([]);
    expect((await agent.call("PUT /v1/acl/token?dc=west", { SecretID: secret }, as(west.token))).status).toBe(200);
    expect((await agent.call("GET /v1/acl/token/self?dc=west", undefined, as(secret))).status).toBe(200);
    expect((await agent.call("POST /v1/query?dc=west", query, as(west.token))).status).toBe(200);
  });

  test("any other token stays, and the denial says why", async () => {
    const supplied = { ...as((await tokenWith(east, KEYS)).SecretID), "x-konsul-token-source": "agent" };
    for (const [headers, why] of [
      [as(east.token), "the bootstrap token"],
      [as((await tokenWith(east, KEYS, { Local: true })).SecretID), "is Local"],
      [as((await asAdmin(east, "POST /acl/tokens", { policies: [] })).body.secret), "the native API"],
      [as((await tokenWith(east, KEYS)).SecretID), "not valid there"],
      [supplied, "an agent supplied"],
    ] as const) {
      for (const path of ["/kv/a", "/v1/kv/a"]) {
        const { status, text } = await agent.call(`PUT ${path}?dc=west`, "1", headers);
        expect([status, text, sentToken()]).toEqual([403, expect.stringContaining(why), undefined]);
        expect(text).toContain("Use a token of west");
      }
    }
  });
});

test.each([
  ["a server", east],
  ["a client agent", machine],
])("X-Konsul-As counts for discovery alone, at %s", async (_, agent) => {
  const admin = await tokenWith(east, 'acl = "write"');
  const { AccessorID } = await tokenWith(east, `${NODES}service "web" { policy = "read" }`);
  const headers = { ...as(admin.SecretID), "x-konsul-as": AccessorID };
  const statusOf = async (path: string) => (await agent.call(`GET ${path}?dc=west`, undefined, headers)).status;
  expect([await statusOf("/services/web"), await statusOf("/services/secret"), await statusOf("/kv/site")]).toEqual([
    200, 403, 403,
  ]);
  expect(tap.seen.map((one) => one.headers["x-konsul-as"])).toEqual([undefined]);
});

test("a proof counts only for its challenge, from the datacenter that was asked, while the token exists", async () => {
  const third = await startDatacenter("third", { "acl.enabled": true });
  const toThird = await startTap(third.url);
  await link(third, west, { addresses: [toThird.url] });
  const { SecretID } = await tokenWith(east, KEYS);
  await tokenWith(third, KEYS, { SecretID });
  const proofAt = async (site, token, challenge) =>
    (await site.call("GET /link", undefined, { ...as(token), "x-konsul-challenge": challenge })).body.proof;
  let last;
  const sentWith = async (prove) => {
    tap.insteadOfLink = async (incoming, outgoing) => {
      const challenge = incoming.headers["x-konsul-challenge"];
      if (challenge === undefined) tap.pass(incoming, outgoing);
      else outgoing.end(JSON.stringify({ proof: await prove((last = challenge)) }));
    };
    expect((await east.call("GET /kv/site?dc=west", undefined, as(SecretID))).status).toBe(403);
    return sentToken();
  };
  expect(await sentWith((challenge) => challenge.split(".")[0])).toBeUndefined();
  expect(await sentWith((challenge) => proofAt(third, toThird.linkToken, challenge))).toBeUndefined();
  const { AccessorID } = await tokenWith(west, KEYS, { SecretID });
  const earlier = await proofAt(west, tap.linkToken, last);
  expect([earlier, await proofAt(west, west.token, last)]).toEqual([expect.any(String), undefined]);
  expect(await sentWith(() => earlier)).toBeUndefined();
  await asAdmin(west, `DELETE /v1/acl/token/${AccessorID}`);
  expect(await proofAt(west, tap.linkToken, last)).toBeNull();
});

test("a bootstrap token of Consul's API stays, also after an edit", async () => {
  const north = await startAgent({ datacenter: "north", "acl.enabled": true });
  const { SecretID: token, AccessorID } = (await north.call("PUT /v1/acl/bootstrap")).body;
  await link(west, { url: north.url, token });
  const { Name } = (await asAdmin({ ...north, token }, "PUT /v1/acl/policy", { Name: "admin", Rules: 'acl = "write"' }))
    .body;
  await asAdmin({ ...north, token }, `PUT /v1/acl/token/${AccessorID}`, { Policies: [{ Name }] });
  expect((await north.call("GET /kv/site?dc=west", undefined, as(token))).text).toContain("the bootstrap token");
  await asAdmin({ ...north, token }, "DELETE /datacenters/west");
});

test("after a restore, a management token may travel, and the bootstrap token stays", async () => {
  const site = await startDatacenter("restored", { "acl.enabled": true });
  await link(west, site);
  const managing = async (Description: string) =>
    (await asAdmin(site, "PUT /v1/acl/token", { Description, Policies: [{ Name: "global-management" }] })).body
      .SecretID;
  // The second is as an earlier release has stored its bootstrap token.
  const secrets = [await managing("ops"), await managing("Bootstrap Token (Global Management)"), site.token];
  const backup = await (await fetch(`${site.url}/snapshot`, { headers: as(site.token) })).bytes();
  expect((await asAdmin(site, "PUT /snapshot", backup)).status).toBe(200);
  const read = async (secret) => (await site.call("GET /kv/site?dc=west", undefined, as(secret))).text;
  expect(await Promise.all(secrets.map(read))).toEqual(
    ["not valid there", "the bootstrap token", "without a token"].map((words) => expect.stringContaining(words)),
  );
});

test.each(["deny", "allow"])(
  "a link token is refused by each route that does not take it, by default %s",
  async (policy) => {
    const sites = await startTapped({ "acl.enabled": true, "acl.default_policy": policy }, { isInward: true });
    const headers = { ...as(sites.tap.linkToken), authorization: `Bearer ${sites.tap.linkToken}` };
    for (const agent of [sites.machine, sites.east]) {
      // Until a client agent has fetched the token, a route that needs none may ignore it.
      await agent.call("GET /v1/catalog/nodes", undefined, headers);
      for (const { method, path, endpoint } of ROUTES.filter((route) => !route.path.startsWith("/ui/"))) {
        const request = `${method} ${path.replace(/:\w+|\{\w+\}/, "x")}`;
        const url = path.startsWith("/v3/") ? agent.etcd : agent.url;
        const { status, text } = await call(url, request, method === "GET" ? undefined : "{}", headers);
        const isRefused = status >= 400 && /may only read the catalog|permission denied/.test(text);
        expect([request, isRefused]).toEqual([request, endpoint.takesLinkToken === undefined]);
      }
      expect((await agent.call("GET /services/?detail", undefined, headers)).status).toBe(403);
      expect((await agent.call("GET /v1/catalog/nodes?dc=west", undefined, headers)).text).toContain("not forwarded");
      const login = { name: "any", password: sites.tap.linkToken };
      expect((await call(agent.etcd, "POST /v3/auth/authenticate", login)).status).not.toBe(200);
    }
  },
);

test("the configured management token stays, also once it is unknown here", async () => {
  const token = crypto.randomUUID();
  const settings = { datacenter: "configured", "acl.enabled": true, "acl.initial_management_token": token };
  const site = { ...(await startAgent(settings)), token };
  await link(west, site);
  const { SecretID } = await tokenWith(site, 'acl = "write"');
  const { AccessorID } = (await asAdmin(site, "GET /v1/acl/token/self")).body;
  expect((await site.call(`DELETE /v1/acl/token/${AccessorID}`, undefined, as(SecretID))).status).toBe(200);
  expect((await asAdmin(site, "GET /kv/site?dc=west")).text).toContain("the initial management token");
});

test("both sides audit a write, under one request ID", async () => {
  const files = ["from", "to"].map((name) => join(temporaryFolder(), name));
  const from = await startDatacenter("from", { "acl.enabled": true, "audit.file": files[0] });
  const to = await startDatacenter("to", { "acl.enabled": true, "audit.file": files[1] });
  await link(from, to);
  await from.call(`PUT /v1/kv/audited?dc=to&token=${to.token}`, "1", { "x-request-id": "the-write" });
  for (const file of files) {
    const text = await until("the line is there", () => (existsSync(file) ? readFileSync(file, "utf8") : ""), {
      is: (all) => all.includes("the-write"),
    });
    expect([text.includes("/v1/kv/audited?dc=to"), text.includes(to.token)]).toEqual([true, false]);
  }
  const node = { Datacenter: "to", Node: "n", Address: "192.0.2.1" };
  await from.call("PUT /v1/catalog/register", node, { ...as(to.token), "x-request-id": "in-body" });
  const line = await until("it is there", () => /.*in-body.*\n/.exec(readFileSync(files[0], "utf8"))?.[0]);
  expect(JSON.parse(line)).toMatchObject({ status: 200, datacenters: ["to"] });
});

test("a server without a leader calls no token unknown", async () => {
  const { leader, followers, token } = await startCluster({ datacenter: "south", "acl.enabled": true });
  await link(west, { url: leader.url, token });
  const read = async () => (await followers[0].call("GET /kv/site?dc=west", undefined, as(west.token))).status;
  expect(await read()).toBe(200);
  await followers[1].stop();
  await leader.stop();
  // It may still have been elected with the last vote of the server that stops.
  await until("it knows no leader", async () => (await followers[0].call("GET /v1/status/leader")).body === "");
  expect(await read()).toBe(503);
});

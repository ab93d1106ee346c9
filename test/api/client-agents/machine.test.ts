// The agent of a machine that is no server: every request is answered there, whichever servers live.
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { openAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";
import { resolverOf } from "../../resolver.ts";

afterEach(stopAgents);

describe("a machine's own agent", () => {
  test("answers requests of both APIs by way of a server", async () => {
    const { peers, nodes } = await startCluster({ "dns.port": 0 });
    const machine = await startMachine(peers, { "raft.node_name": "m1" });
    expect((await machine.call("PUT /kv/a?cas=0", "1")).status).toBe(200);
    expect((await machine.call("PUT /kv/a?cas=0", "2")).status).toBe(409);
    expect((await machine.call("GET /v1/kv/a?raw")).text).toBe("1");
    for (const node of nodes) expect((await node.call("GET /kv/a?consistent")).text).toContain('"1"');
    expect((await machine.call("PUT /kv/b/c%2Fd", "3")).status).toBe(200);
    expect((await machine.call("GET /v1/kv/b/c/d?raw")).text).toBe("3");
    expect((await machine.call("GET /nowhere")).status).toBe(404);
    expect((await machine.call("GET /health/live")).body.status).toBe("live");
  });

  test("forwards bodies and responses of any length, and responses that never end", async () => {
    const { peers, nodes } = await startCluster({ "dns.port": 0 });
    const machine = await startMachine(peers);
    const value = "x".repeat(400_000);
    for (let key = 0; key < 30; key += 1) expect((await machine.call(`PUT /kv/large-${key}`, value)).status).toBe(200);
    const all = await machine.call("GET /v1/kv/large-?recurse");
    expect(all.body).toHaveLength(30);
    const watch = await fetch(`${machine.url}/watch?prefix=new`);
    const events = watch.body.pipeThrough(new TextDecoderStream()).getReader();
    expect((await machine.call("PUT /kv/new", "1")).status).toBe(200);
    let seen = "";
    while (!seen.includes('"new"')) seen += (await events.read()).value;
    await events.cancel();
    const backup = await (await fetch(`${machine.url}/snapshot`)).bytes();
    expect((await machine.call("DELETE /kv/large-?recurse")).status).toBe(200);
    // A restore is too long for any server but the leader.
    expect((await machine.call("PUT /snapshot", backup)).status).toBe(200);
    for (const node of [...nodes, machine])
      expect((await node.call("GET /kv/large-29?consistent")).body.value).toHaveLength(400_000);
  });

  test("needs a token of the servers, of machines or of members", async () => {
    const { peers } = await startCluster({ "dns.port": 0, "agents.join_tokens": ["new", "old"] });
    for (const token of ["new", "old", "secret"])
      expect((await (await startMachine(peers, { "raft.join_tokens": [token] })).call("GET /kv/")).status).toBe(200);
    const stranger = await openAgent({ client: true, "raft.join_addresses": peers, "raft.join_tokens": ["other"] });
    expect((await stranger.call("GET /kv/a")).body).toMatchObject({ error: "no_leader" });
    expect(stranger.log()).toContain("agents.join_tokens");
  });

  test("may have a certificate of machines alone", async () => {
    const folder = temporaryFolder();
    await konsul(["tls", "ca", "create"], { cwd: folder });
    const tls = async (...words: readonly string[]) => {
      await konsul(["tls", "cert", "create", "--node", ...words], { cwd: folder });
      const [cert, key] = [join(folder, `${words[0]}.pem`), join(folder, `${words[0]}-key.pem`)];
      const files = { cert_file: cert, key_file: key, ca_file: join(folder, "konsul-ca.pem") };
      return { "raft.tls": { enabled: true, ...files }, "raft.join_tokens": [], "dns.port": 0 };
    };
    const { peers, nodes } = await startCluster(await tls("n"), 1);
    const id = (await nodes[0].call("GET /cluster/status")).body.cluster_id;
    const ofMachines = await tls("m", "--cluster", id, "--agent", "--host", "127.0.0.1");
    expect((await (await startMachine(peers, ofMachines)).call("PUT /kv/a", "1")).status).toBe(200);
  });

  test("goes on with the next server when its own stops", async () => {
    const { peers, nodes } = await startCluster({ "dns.port": 0 });
    const machine = await startMachine(peers);
    for (const [at, node] of nodes.slice(0, 2).entries()) {
      expect((await machine.call(`PUT /kv/${at}?cas=0`, "1")).status).toBe(200);
      if (at === 1) break;
      await node.stop();
      await until("the client agent knows the leader", async () => (await machine.call("GET /cluster/leader")).status, {
        equals: 200,
      });
    }
    expect((await machine.call("GET /kv/0")).status).toBe(200);
  });

  test("knows all services by itself: over HTTP, in DNS, and while no server lives", async () => {
    const { peers, nodes } = await startCluster({ "dns.port": 0, datacenter: "east" });
    const [port] = freePorts(1);
    const machine = await startMachine(peers, { "dns.port": port });
    const ask = async (path: string) => machine.call(`GET ${path}`);
    const service = { Name: "web", Port: 80, Address: "10.0.0.7", Check: { TTL: "1h", Status: "passing" } };
    expect((await nodes[1].call("PUT /v1/agent/service/register", service)).status).toBe(200);
    const { headers } = await nodes[1].call("GET /v1/health/service/web");
    const waiting = ask(`/v1/health/service/web?index=${headers.get("x-consul-index")}&wait=50s`);
    await until("the instance passes", async () => (await ask("/v1/health/service/web?passing")).body.length, {
      is: (count) => count !== 0,
    });
    for (const path of [
      "/v1/health/service/web",
      "/v1/catalog/services",
      "/v1/catalog/nodes",
      "/v1/health/state/passing",
      "/v1/catalog/datacenters",
      "/v1/status/peers",
      "/services/",
      "/services/web",
      "/health/checks",
    ])
      expect([path, (await ask(path)).body]).toEqual([path, (await nodes[1].call(`GET ${path}`)).body]);
    await nodes[2].call("PUT /v1/agent/check/warn/service:web?note=late");
    expect((await waiting).body[0].Checks.map(({ Status }) => Status)).toContain("warning");
    const isKnown = await ask("/v1/health/service/web");
    expect([
      isKnown.headers.get("x-consul-knownleader"),
      isKnown.headers.get("x-consul-effective-consistency"),
    ]).toEqual(["true", "stale"]);
    await Promise.all(nodes.map(async (node) => node.stop()));
    await until(
      "no leader is known",
      async () => (await ask("/v1/health/service/web")).headers.get("x-consul-knownleader"),
      { is: (latest) => latest !== "true" },
    );
    const alone = await ask("/v1/health/service/web");
    expect(alone.body[0].Service.Port).toBe(80);
    expect(Number(alone.headers.get("x-consul-lastcontact"))).toBeGreaterThan(0);
    const resolver = resolverOf(`127.0.0.1:${port}`);
    expect(await resolver.resolve4("web.service.east.consul")).toEqual(["10.0.0.7"]);
    expect((await machine.call("PUT /kv/a", "1")).status).toBe(503);
    expect((await ask("/v1/kv/a")).status).toBe(500);
  });

  test("answers in DNS what the anonymous token may read, though no right has changed since it came", async () => {
    const { peers, nodes, token } = await startCluster({ "dns.port": 0, "acl.enabled": true }, 1);
    const write = async (request: string, body: object) =>
      expect((await nodes[0].call(request, body, { "x-konsul-token": token })).status).toBe(200);
    const resolverAt = async (name: string) => {
      const [port] = freePorts(1);
      await startMachine(peers, { "dns.port": port, "raft.node_name": name });
      const resolver = resolverOf(`127.0.0.1:${port}`);
      return async () => resolver.resolve4("web.service.consul").catch(({ code }) => code);
    };
    await write("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
    const early = await resolverAt("early");
    await write("PUT /acl/policies/dns", { rules: [{ resource: "service", prefix: "", capabilities: ["read"] }] });
    await write("PUT /acl/tokens/anonymous", { policies: ["dns"] });
    // Then the server has told all machines of the change, and tells nobody again.
    await until("DNS responds", async () => Array.isArray(await early()));
    const late = await resolverAt("late");
    const answer = await until("DNS responds", late, { is: (found) => !/SERVFAIL|CONNREFUSED/.test(found) });
    expect(answer).toEqual(["127.0.0.7"]);
  });

  test("answers in DNS by the ACLs that its servers have now", async () => {
    const settings = { "dns.port": 0, data_dir: temporaryFolder() };
    const { peers, nodes } = await startCluster(settings, 1);
    const [port] = freePorts(1);
    await startMachine(peers, { "dns.port": port, "raft.node_name": "m1" });
    await nodes[0].call("PUT /register", { name: "web", address: "127.0.0.7", port: 80 });
    const resolver = resolverOf(`127.0.0.1:${port}`);
    const answer = async () => String(await resolver.resolve4("web.service.consul").catch(({ code }) => code));
    await until("DNS has the address", answer, { equals: "127.0.0.7" });
    let [server] = nodes;
    for (const [policy, wanted] of [
      ["deny", "ENOTFOUND"],
      ["allow", "127.0.0.7"],
      ["deny", "ENOTFOUND"],
    ]) {
      await server.stop();
      const own = { "raft.node_id": "node-0", "raft.bind_addr": peers[0], "raft.join_tokens": ["secret"] };
      const acl = { "acl.enabled": true, "acl.default_policy": policy };
      server = await openAgent({
        ...settings,
        ...own,
        ...acl,
        data_dir: join(settings.data_dir, "0"),
        "raft.bootstrap": true,
      });
      await until("DNS has the address", answer, { equals: wanted });
    }
    expect(await answer()).toBe("ENOTFOUND");
  });

  test("finds what its clients have just registered", async () => {
    const { peers } = await startCluster({ "dns.port": 0 });
    const machine = await startMachine(peers);
    for (let at = 0; at < 10; at += 1) {
      const node = { Node: `n${at}`, Address: "10.0.0.1", Service: { Service: `s${at}` } };
      expect((await machine.call("PUT /v1/catalog/register", node)).status).toBe(200);
      expect((await machine.call(`GET /v1/health/service/s${at}`)).body).toHaveLength(1);
      expect((await machine.call("PUT /v1/catalog/deregister", { Node: `n${at}` })).status).toBe(200);
      expect((await machine.call(`GET /v1/health/service/s${at}`)).body).toHaveLength(0);
    }
  });

  test("shows its clients what their tokens may see, also while no server lives", async () => {
    const { peers, nodes, token } = await startCluster({ "dns.port": 0, "acl.enabled": true });
    const machine = await startMachine(peers);
    const by = (secret: string) => (secret === "" ? {} : { "x-consul-token": secret });
    const see = async (secret: string) => machine.call("GET /v1/catalog/services", undefined, by(secret));
    const make = async (rules: string) => {
      const name = `p${crypto.randomUUID()}`;
      await nodes[0].call("PUT /v1/acl/policy", { Name: name, Rules: rules }, by(token));
      return (await nodes[0].call("PUT /v1/acl/token", { Policies: [{ Name: name }] }, by(token))).body;
    };
    for (const Service of ["web", "db"])
      await nodes[0].call("PUT /v1/catalog/register", { Node: "n", Address: "a", Service: { Service } }, by(token));
    const all = await make('service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }');
    const web = await make('service "web" { policy = "read" } node_prefix "" { policy = "read" }');
    await until("the token sees the service", async () => (await see(all.SecretID)).body.db, {
      is: (latest) => latest !== undefined,
    });
    expect(Object.keys((await see(web.SecretID)).body)).toEqual(["web"]);
    expect((await see("")).body).toEqual({});
    expect((await see("unknown")).status).toBe(403);
    await nodes[0].call(`DELETE /v1/acl/token/${all.AccessorID}`, undefined, by(token));
    await until("the token is rejected", async () => (await see(all.SecretID)).status, { equals: 403 });
    await Promise.all(nodes.map(async (node) => node.stop()));
    expect(Object.keys((await see(web.SecretID)).body)).toEqual(["web"]);
    expect((await see("unknown")).status).toBe(500);
    expect((await see(all.SecretID)).status).toBe(500);
  });
});

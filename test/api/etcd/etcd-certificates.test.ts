// The token for which a client certificate stands: when it applies, and when it stops.
import { afterEach, expect, test } from "bun:test";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import * as M from "../../../src/api/etcd/messages.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { openAgent, startAgent, stopAgents, temporaryFolder } from "../agent.ts";
import { connect, key } from "../etcd-client.ts";
import { tlsSettings } from "../tls-settings.ts";

afterEach(stopAgents);

const WATCH = [M.WatchRequest, M.WatchResponse];

async function setUp(more = {}, start = startAgent) {
  const folder = temporaryFolder();
  const file = (name) => join(folder, name);
  const settings = await tlsSettings(folder);
  await konsul(["tls", "cert", "create", "--node", "app", "--days", "1"], { cwd: folder });
  copyFileSync(file("konsul-ca.pem"), file("trusted.pem"));
  const agent = await start({
    ...settings,
    log_level: "info",
    "acl.enabled": true,
    "tls.client_auth": "require",
    "tls.ca_file": file("trusted.pem"),
    "etcd.port": freePorts(1)[0],
    "etcd.certificate_tokens": [`app=${file("app.token")}`],
    ...more,
  });
  const bootstrap = async () => (await agent.call("POST /acl/bootstrap")).body.secret;
  const root = { "x-konsul-token": await until("the agent has a token", bootstrap) };
  const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "write"] }];
  await agent.call("PUT /acl/policies/app", { rules }, root);
  const rotate = async () => {
    const { body } = await agent.call("POST /acl/tokens", { policies: ["app"] }, root);
    writeFileSync(file("app.token"), body.secret);
    return body;
  };
  const token = await rotate();
  // Without a reload, the token file takes effect at its next poll.
  await agent.reload();
  const [ca, cert, privateKey] = ["konsul-ca", "app", "app-key"].map((name) =>
    readFileSync(file(`${name}.pem`), "utf8"),
  );
  const [url, tls] = [agent.etcd.replace("http", "https"), { ca, cert, key: privateKey }];
  const ask = async (path, init = {}) => fetch(url + path, { tls, ...init });
  return { agent, root, token, rotate, url, tls, ask, folder, port: settings.port };
}

test("a request with a token of its own never gets that of its certificate, nor learns its secret", async () => {
  const { url, tls, ask, token } = await setUp();
  const write = { "/v3/kv/put": "POST", "/kv/a": "PUT", "/v1/kv/a": "PUT" };
  for (const [path, method] of Object.entries(write)) {
    const isApplied = async (query, headers) =>
      (await ask(path + query, { method, body: '{"key":"YQ=="}', headers })).ok;
    expect([path, await isApplied("", {}), await isApplied("?token=wrong", {})]).toEqual([path, true, false]);
    for (const name of ["authorization", "x-konsul-token", "x-consul-token", "token"])
      expect([path, name, await isApplied("", { [name]: "wrong" })]).toEqual([path, name, false]);
  }
  for (const name of ["authorization", "x-konsul-token", "x-consul-token", "token"]) {
    const outcome = await connect(url, "", tls).ask("KV/Put", [M.PutRequest, M.PutResponse], key("a"), { [name]: "x" });
    expect([name, outcome.code]).toEqual([name, 16]);
  }
  const own = async (headers) => (await ask("/v1/acl/token/self", { headers })).json();
  expect(await own({ "x-consul-token": token.secret })).toMatchObject({ SecretID: token.secret });
  expect(await own({})).toMatchObject({ AccessorID: token.accessor_id });
  expect((await own({})).SecretID).toBe("<hidden>");
});

test("a certificate does not learn a secret that is stored for Consul's API", async () => {
  const { agent, root, ask, folder } = await setUp();
  const { body } = await agent.call("PUT /v1/acl/token", { Policies: [{ Name: "app" }] }, root);
  writeFileSync(join(folder, "app.token"), body.SecretID);
  const own = await until("the file is read again", async () => (await ask("/v1/acl/token/self")).json(), {
    is: ({ AccessorID }) => AccessorID === body.AccessorID,
  });
  expect(own.SecretID).toBe("<hidden>");
});

test("a watch takes the certificate's new token, and ends with that one", async () => {
  const { agent, root, token, rotate, url, tls, ask } = await setUp();
  const events = [];
  const watch = connect(url, "", tls).stream("Watch/Watch", WATCH, (one) => events.push(one));
  watch.send({ create_request: key("a") });
  await until("the watch is created", () => events.length, { equals: 1 });
  const next = await rotate();
  const accessor = async () => (await (await ask("/v1/acl/token/self")).json()).AccessorID;
  await until("the file is read again", accessor, { equals: next.accessor_id });
  await agent.call(`DELETE /acl/tokens/${token.accessor_id}`, undefined, root);
  await agent.call("PUT /kv/a", "1", root);
  expect(await Promise.race([watch.ended, until("the event arrives", () => events.length === 2)])).toBe(true);
  await agent.call(`DELETE /acl/tokens/${next.accessor_id}`, undefined, root);
  expect(await watch.ended).toMatchObject({ "grpc-status": "16" });
});

test("no port that verifies certificates lets a client resume a session", async () => {
  const [peerPort] = freePorts(1);
  const folder = temporaryFolder();
  await tlsSettings(folder);
  const [ca, cert, privateKey] = ["konsul-ca.pem", "n.pem", "n-key.pem"].map((name) => join(folder, name));
  const { url, tls, port } = await setUp({
    "raft.bind_addr": `127.0.0.1:${peerPort}`,
    "raft.node_id": "n",
    "raft.bootstrap": true,
    "raft.tls.enabled": true,
    "raft.tls.ca_file": ca,
    "raft.tls.cert_file": cert,
    "raft.tls.key_file": privateKey,
  });
  const ofPeer = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(privateKey) };
  const handshake = async (options) =>
    new Promise((resolve) => {
      const outcome = {};
      const socket = connectTls({ host: "127.0.0.1", ...options }, () => {
        outcome.isResumed = socket.isSessionReused();
        socket.write("GET /version HTTP/1.0\r\n\r\n".repeat(4));
      });
      socket.on("session", (session) => (outcome.session = session)).on("error", () => undefined);
      socket.on("close", () => resolve(outcome)).resume();
    });
  for (const to of [
    { ...tls, port },
    { ...tls, port: Number(new URL(url).port) },
    { ...ofPeer, port: peerPort },
  ])
    for (const maxVersion of to.port === peerPort ? ["TLSv1.3"] : ["TLSv1.2", "TLSv1.3"]) {
      const { session } = await handshake({ ...to, maxVersion });
      expect([to.port, maxVersion, await handshake({ ...to, maxVersion, session })]).toMatchObject([
        to.port,
        maxVersion,
        { isResumed: false },
      ]);
    }
});

test("a connection is closed when its certificate has expired", async () => {
  const { url, tls } = await setUp({}, async (settings) => openAgent(settings, { aheadMs: 2 * 86_400_000 }));
  const socket = connectTls({ host: "127.0.0.1", port: Number(new URL(url).port), ...tls }, () =>
    setTimeout(() => socket.write("GET /version HTTP/1.1\r\nHost: a\r\n\r\n"), 100),
  );
  let text = "";
  socket.on("data", (bytes) => (text += bytes)).on("error", () => undefined);
  await until("the connection has ended", () => socket.destroyed || text !== "");
  expect(text).toBe("");
});

test("a connection is closed when its CA is no longer trusted, and the refused handshake is logged", async () => {
  const { agent, url, tls, ask, folder } = await setUp();
  const events = [];
  const watch = connect(url, "", tls).stream("Watch/Watch", WATCH, (one) => events.push(one));
  watch.send({ create_request: key("a") });
  await until("the watch is created", () => events.length, { equals: 1 });
  const other = temporaryFolder();
  await konsul(["tls", "ca", "create"], { cwd: other });
  copyFileSync(join(other, "konsul-ca.pem"), join(folder, "trusted.pem"));
  expect(await watch.ended).toMatchObject({ "grpc-status": "14" });
  expect(await ask("/version").catch(() => "refused")).toBe("refused");
  await untilLogged(agent, "Refused a TLS handshake on etcd.port");
});

test.if(requires("openssl"))("of several common names, the last one counts", async () => {
  const { ask, tls, folder, token } = await setUp();
  const create = "req -x509 -new -key app-key.pem -CA konsul-ca.pem -CAkey konsul-ca-key.pem -subj /CN=other/CN=app";
  const cert = String(Bun.spawnSync(["openssl", ...create.split(" ")], { cwd: folder }).stdout);
  const own = await (await ask("/v1/acl/token/self", { tls: { ...tls, cert } })).json();
  expect(own.AccessorID).toBe(token.accessor_id);
});

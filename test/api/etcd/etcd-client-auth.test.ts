// The manual's recipe for clients that have only a certificate, on a cluster from `konsul init --etcd`.
import { afterEach, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { appendFileSync, copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { issueManually } from "../../../src/pki/index.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { testedBlock } from "../../e2e/runbooks/pages.ts";
import { KONSUL } from "../../executable.ts";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { stopAgents, temporaryFolder } from "../agent.ts";
import { settingsIn, startInitServer } from "../init-files.ts";

afterEach(stopAgents);

async function setUp(mode: string) {
  const cwd = temporaryFolder();
  const file = (name: string) => join(cwd, name);
  const read = (name: string) => readFileSync(file(name), "utf8");
  await konsul(["init", "--servers", "127.0.0.1", "--etcd", "--out", "prod"], { cwd });
  mkdirSync(file("bin"));
  symlinkSync(KONSUL, file("bin/konsul"));
  const shell = async (script: string) => {
    const env = { PATH: `${file("bin")}:${process.env.PATH}` };
    const child = Bun.spawn(["sh", "-ec", script], { cwd, env, stdout: "pipe", stderr: "pipe" });
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    expect([await child.exited, problems]).toEqual([0, problems]);
    return out;
  };
  const block = (name: string) => testedBlock("reference/programs.md", `apiserver:${name}`);
  await shell(block("certificate"));
  copyFileSync(file("secrets/konsul-ca.pem"), file("secrets/etcd-clients-ca.pem"));
  const section = block("settings").replaceAll("/etc/konsul", file("secrets")).replace("optional", mode);
  writeFileSync(file("prod/server.yaml"), read("prod/server.yaml").replace(/^etcd:\n(?: .*\n)+/m, `${section}\n`));
  const [port] = freePorts(1);
  const server = await startInitServer(file("prod"), { "etcd.port": port, log_level: "info" });
  appendFileSync(file("prod/admin.env"), `export KONSUL_HTTP_ADDR=${server.url}\n`);
  await shell(block("token"));
  // Without a reload, the token file takes effect at its next poll.
  await server.reloadWith({});
  const pairOf = (name: string) => ({ cert: read(`${name}.pem`), key: read(`${name}-key.pem`) });
  /** The status of a write, or 0 without a response. */
  const put = async (pair = {}, token = "") => {
    const [body, tls] = ['{"key":"YQ=="}', { rejectUnauthorized: false, ...pair }];
    const init = { method: "POST", body, tls, keepalive: false, headers: token === "" ? {} : { authorization: token } };
    return fetch(`https://127.0.0.1:${port}/v3/kv/put`, init).then(
      ({ status }) => status,
      () => 0,
    );
  };
  return { cwd, file, read, shell, server, port, put, pairOf, own: pairOf("secrets/kube-apiserver") };
}

test.each(["optional", "require"])("with %s, only a valid certificate with the name has the token", async (mode) => {
  const { file, read, shell, server, put, pairOf, own } = await setUp(mode);
  expect(await put(own)).toBe(200);
  expect([await put(), await put({}, server.token)]).toEqual(mode === "optional" ? [401, 200] : [0, 0]);
  expect((await server.asAdmin("GET /security")).body.findings).toEqual([]);

  await shell("cd secrets && konsul tls cert create --client other");
  expect(await put(pairOf("secrets/other"))).toBe(403);
  const settings = settingsIn(file("prod/server.yaml"));
  const issue = async (certificate, key, days) => {
    const { value } = await issueManually({ certificate, key }, { name: "kube-apiserver", days });
    return { cert: value.certificate, key: value.key };
  };
  expect(await put(await issue(settings["auto_tls.ca"], settings["auto_tls.ca_key"], 1))).toBe(0);
  await untilLogged(server, "Refused a TLS handshake on etcd.port");
  const clients = [read("secrets/konsul-ca.pem"), read("secrets/konsul-ca-key.pem")] as const;
  expect([await put(await issue(...clients, 1)), await put(await issue(...clients, -0.01))]).toEqual([200, 0]);
});

test("the certificate is only a client's, and outlasts the cluster's CA but not its own", async () => {
  const { cwd, file, read, shell, server, port, put, pairOf, own } = await setUp("optional");
  const { keyUsage, subjectAltName } = new X509Certificate(own.cert);
  expect([keyUsage, subjectAltName]).toEqual([["1.3.6.1.5.5.7.3.2"], undefined]);
  const mixed = await konsul(["tls", "cert", "create", "--client", "a", "--cluster", "c"], { cwd });
  expect([mixed.code, mixed.problems]).toEqual([2, expect.stringContaining("--cluster is for an agent's")]);

  await shell("konsul tls rotate prod --out next");
  for (const name of ["server-transition", "server"]) {
    const next = settingsIn(file(`next/${name}.yaml`));
    expect(next).toMatchObject({ "etcd.client_auth": "optional", "etcd.ca_file": file("secrets/etcd-clients-ca.pem") });
    await server.reloadWith(Object.fromEntries(Object.entries(next).filter(([key]) => /auto_tls|tokens/.test(key))));
  }
  const ca = settingsIn(file("next/client.yaml"))["auto_tls.ca"];
  await until("the port has the new CA", async () => put({ ...own, ca, rejectUnauthorized: true }), { equals: 200 });

  await shell("mkdir new && cd new && konsul tls ca create && konsul tls cert create --client kube-apiserver");
  const open = connectTls({ host: "127.0.0.1", port, ca, ...own }).on("error", () => undefined);
  await new Promise((resolve) => {
    open.once("data", resolve).write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  });
  writeFileSync(file("secrets/etcd-clients-ca.pem"), read("new/konsul-ca.pem"));
  await server.reloadWith({});
  await until("the new certificate works", async () => put(pairOf("new/kube-apiserver")), { equals: 200 });
  await until("the old connection has ended", () => open.destroyed);
  expect(await put(own)).toBe(0);
});

test("the certificate admits no server, not even with the join token", async () => {
  const { cwd, file, server } = await setUp("optional");
  const settings = settingsIn(file("prod/server.yaml"));
  const [port, peerPort] = freePorts(2);
  const joining = {
    port,
    "dns.port": 0,
    "auto_tls.ca": settings["auto_tls.ca"],
    "raft.join_tokens": settings["raft.join_tokens"],
    "raft.join_addresses": [server.peer],
    "raft.bind_addr": `127.0.0.1:${peerPort}`,
    "raft.tls.cert_file": file("secrets/kube-apiserver.pem"),
    "raft.tls.key_file": file("secrets/kube-apiserver-key.pem"),
  };
  writeFileSync(file("joining.json"), JSON.stringify(joining), { mode: 0o600 });
  const child = Bun.spawn([KONSUL, "agent", "--config", "joining.json"], { cwd, stdout: "ignore", stderr: "ignore" });
  await untilLogged(server, "its certificate is not trusted").finally(() => child.kill("SIGKILL"));
  await child.exited;
  expect(server.log()).toContain("it is from CN=etcd clients");
});

test.if(requires("etcdctl"))("etcdctl writes and holds leases with only the certificate", async () => {
  const { shell, port } = await setUp("optional");
  const v2 = await fetch(`https://127.0.0.1:${port}/v2/keys/a`, { tls: { rejectUnauthorized: false } });
  expect([v2.status, await v2.text()]).toEqual([404, expect.stringContaining("The v2 API is not implemented")]);
  const out = await shell(`
    . prod/admin.env && echo "$KONSUL_CA_CERT" > ca.pem
    export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://127.0.0.1:${port} ETCDCTL_CACERT=ca.pem
    export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
    etcdctl --user "any:$KONSUL_TOKEN" put by token
    export ETCDCTL_CERT=secrets/kube-apiserver.pem ETCDCTL_KEY=secrets/kube-apiserver-key.pem
    lease=$(etcdctl lease grant 600 | cut -d' ' -f2)
    etcdctl put --lease $lease by certificate && etcdctl lease keep-alive --once $lease && etcdctl get by
    etcdctl lease revoke $lease && etcdctl lock name echo locked
    for words in "user list" "role add a" "auth enable" "member remove 1" "snapshot save file"; do
      if etcdctl $words 2>&1; then exit 1; fi
    done`);
  expect(out).toMatch(/TTL\(600\)\nby\ncertificate\n.*revoked\nlocked\n/);
  expect(out).toMatch(/(?:Error: etcdserver: permission denied[^]*){3}use konsul cluster[^]*use konsul snapshot save/);
});

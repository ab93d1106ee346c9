import { cpSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { figureOf, missingOf, startWriters } from "./steady-writers.ts";

afterEach(cleanUp);

/** A folder with an authority and its certificates, by node. */
class Authority {
  readonly folder = temporaryFolder();

  static async create(): Promise<Authority> {
    const authority = new Authority();
    const made = await konsul(["tls", "ca", "create", "--out", authority.folder]);
    expect(made.code).toBe(0);
    return authority;
  }

  get ca(): string {
    return join(this.folder, "konsul-ca.pem");
  }

  async issue(node: string, ...more: readonly string[]): Promise<void> {
    const made = await konsul([
      "tls",
      "cert",
      "create",
      "--node",
      node,
      `--ca=${this.ca}`,
      `--ca-key=${join(this.folder, "konsul-ca-key.pem")}`,
      `--out=${this.folder}`,
      ...more,
    ]);
    expect([made.code, made.problems]).toEqual([0, ""]);
  }

  /** A certificate that expired a minute ago. */
  async issueExpired(node: string): Promise<void> {
    await import("reflect-metadata");
    const x509 = await import("@peculiar/x509");
    const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
    const pem = readFileSync(join(this.folder, "konsul-ca-key.pem"), "utf8");
    const signingKey = await crypto.subtle.importKey("pkcs8", x509.PemConverter.decodeFirst(pem), algorithm, false, [
      "sign",
    ]);
    const keys = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign", "verify"]);
    const certificate = await x509.X509CertificateGenerator.create({
      serialNumber: "45",
      subject: "CN=expired",
      issuer: new x509.X509Certificate(readFileSync(this.ca, "utf8")).subjectName,
      notBefore: new Date(Date.now() - 600_000),
      notAfter: new Date(Date.now() - 60_000),
      signingAlgorithm: algorithm,
      publicKey: keys.publicKey,
      signingKey,
      extensions: [new x509.SubjectAlternativeNameExtension([{ type: "dns", value: node }])],
    });
    const key = await crypto.subtle.exportKey("pkcs8", keys.privateKey);
    writeFileSync(this.file(`${node}-key.pem`), x509.PemConverter.encode(key, "PRIVATE KEY"));
    writeFileSync(this.file(`${node}.pem`), certificate.toString("pem"));
  }

  file(name: string): string {
    return join(this.folder, name);
  }

  peerFlags(node: string): string[] {
    const [cert, key] = [this.file(`${node}.pem`), this.file(`${node}-key.pem`)];
    return [
      "--raft-tls-enabled",
      `--raft-tls-ca-file=${this.ca}`,
      `--raft-tls-cert-file=${cert}`,
      `--raft-tls-key-file=${key}`,
    ];
  }
}

interface Cluster {
  readonly folder: string;
  readonly http: readonly number[];
  readonly peer: readonly number[];
}

function ports(size: number): Cluster {
  const all = freePorts(2 * size);
  return { folder: temporaryFolder(), http: all.slice(0, size), peer: all.slice(size) };
}

function start(one: Cluster, at: number, flags: readonly string[]): Omit<AgentProcess, "url"> {
  return launchAgent([
    `--port=${one.http[at]}`,
    `--node-id=node-${at}`,
    `--data-dir=${join(one.folder, `n${at}`)}`,
    `--raft-bind-addr=127.0.0.1:${one.peer[at]}`,
    ...(at === 0 ? ["--bootstrap"] : [`--join=127.0.0.1:${one.peer[0]}`]),
    ...flags,
  ]);
}

async function votersOf(port: number | undefined): Promise<number | undefined> {
  const answer = await fetch(`http://127.0.0.1:${port}/cluster/status`).catch(() => undefined);
  const body: { readonly voters?: number } = answer?.status === 200 ? Object(await answer.json()) : {};
  return body.voters;
}

async function rejections(port: number | undefined): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(/konsul_peer_rejected_total\{reason="certificate"\} (\d+)/.exec(text)?.[1] ?? 0);
}

describe("konsul tls", () => {
  test("makes no certificate that all nodes would refuse, and gives the reason in one line", async () => {
    const [authority, other] = [await Authority.create(), await Authority.create()];
    const text = join(other.folder, "text");
    writeFileSync(text, "no PEM");
    const key = join(authority.folder, "konsul-ca-key.pem");
    const otherKey = join(other.folder, "konsul-ca-key.pem");
    for (const [wrong, code, wanted] of [
      [[`--ca=${text}`], 1, `${text} is not a certificate`],
      [[`--ca=${key}`], 1, `${key} is not a certificate`],
      [[`--ca-key=${text}`], 1, `${text} is not an unencrypted RSA`],
      [[`--ca-key=${otherKey}`], 1, `${otherKey} is not the key of ${authority.ca}`],
      [["--host=10.0.0.1:7000"], 2, '--host must be a name or an address, without a port: it is "10.0.0.1:7000"'],
      [["--host=10.0.0.256"], 2, 'it is "10.0.0.256"'],
      [[`--out=${text}`], 1, "Cannot write"],
    ] as const) {
      const given = new Map(
        [`--ca=${authority.ca}`, `--ca-key=${key}`, ...wrong].map((flag) => [flag.split("=")[0], flag]),
      );
      const out = join(authority.folder, "out");
      if (!given.has("--out")) given.set("--out", `--out=${out}`);
      const made = await konsul(["tls", "cert", "create", "--node=n1", ...given.values()]);
      expect([wrong, made.code, made.problems]).toEqual([wrong, code, expect.stringContaining(wanted)]);
      expect(made.problems.trim().split("\n")).toHaveLength(1);
      expect(existsSync(out)).toBe(false);
    }
  });

  test("writes keys that only the owner reads, and never overwrites one", async () => {
    const authority = await Authority.create();
    await authority.issue("node-0");
    expect(statSync(authority.file("node-0-key.pem")).mode & 0o777).toBe(0o600);
    const again = await konsul(["tls", "ca", "create", "--out", authority.folder]);
    expect([again.code, again.problems]).toEqual([1, expect.stringContaining("not be overwritten")]);
    expect((await konsul(["tls", "cert", "create"])).code).toBe(2);
    const noCa = await konsul(["tls", "cert", "create", "--node", "a", "--ca", "/nowhere"]);
    expect([noCa.code, noCa.problems]).toEqual([1, expect.stringContaining("/nowhere")]);
  });
});

describe("mutual TLS between peers", () => {
  test("lets in only nodes whose certificate is for them", async () => {
    const [authority, rogue] = [await Authority.create(), await Authority.create()];
    const one = ports(7);
    for (const node of ["node-0", "node-1", "node-2"]) await authority.issue(node);
    const first = start(one, 0, authority.peerFlags("node-0"));
    start(one, 1, authority.peerFlags("node-1"));
    // The certificate does not name the dialed address, but it names the node. That is enough.
    await authority.issue("node-x", "--host", "elsewhere.example");
    await authority.issue("node-2b", "--host", "elsewhere.example");
    start(one, 2, authority.peerFlags("node-2"));
    await until("three servers vote", () => votersOf(one.http[2]), { equals: 3 });
    const write = await fetch(`http://127.0.0.1:${one.http[1]}/kv/a`, { method: "PUT", body: "1" });
    expect(write.status).toBe(200);
    await rogue.issue("node-3");
    await authority.issueExpired("node-6");
    const strangers: readonly (readonly [number, readonly string[], RegExp])[] = [
      [
        3,
        [
          ...rogue.peerFlags("node-3").filter((flag) => !flag.includes("ca-file")),
          `--raft-tls-ca-file=${authority.ca}`,
        ],
        /not trusted/,
      ],
      [4, authority.peerFlags("node-x"), /for another node/],
      [5, [], /no certificate/],
      [6, authority.peerFlags("node-6"), /CERT_HAS_EXPIRED/],
    ];
    for (const [at, flags, said] of strangers) {
      const before = await rejections(one.http[0]);
      const stranger = start(one, at, flags);
      await untilLogged(stranger, "Cannot join");
      await until("the peer is rejected", () => rejections(one.http[0]), { is: (latest) => latest > before });
      expect(first.log()).toMatch(said);
      expect(await votersOf(one.http[0])).toBe(3);
      await stranger.end("SIGKILL");
    }
    expect((await fetch(`http://127.0.0.1:${one.http[0]}/kv/a`, { method: "PUT", body: "2" })).status).toBe(200);
  }, 300_000);

  test("a connection on which no handshake comes is closed", async () => {
    const authority = await Authority.create();
    const one = ports(1);
    await authority.issue("node-0");
    start(one, 0, authority.peerFlags("node-0"));
    await until("the server votes", () => votersOf(one.http[0]), { equals: 1 });
    const silent = connect(one.peer[0] ?? 0, "127.0.0.1");
    await new Promise((resolve) => silent.once("close", resolve));
  });

  test("takes over new certificates by SIGHUP, and keeps the old ones when the new do not fit together", async () => {
    const authority = await Authority.create();
    const one = ports(2);
    await authority.issue("node-0");
    await authority.issue("node-1");
    await authority.issue("node-0b", "--days", "7");
    const first = start(one, 0, authority.peerFlags("node-0"));
    await until("the server votes", () => votersOf(one.http[0]), { equals: 1 });
    cpSync(authority.file("node-0b.pem"), authority.file("node-0.pem"));
    first.child.kill("SIGHUP");
    await untilLogged(first, "the old ones stay in use");
    // The certificate names "node-0b" and the address. For a node dialed by address that is enough, too.
    cpSync(authority.file("node-0b-key.pem"), authority.file("node-0-key.pem"));
    first.child.kill("SIGHUP");
    await untilLogged(first, "New certificates are in use");
    const metrics = await (await fetch(`http://127.0.0.1:${one.http[0]}/metrics`)).text();
    const seconds = Number(/konsul_tls_certificate_expiry_seconds\{use="peer"\} ([\d.e+]+)/.exec(metrics)?.[1]);
    expect(seconds).toBeGreaterThan(6 * 86_400);
    expect(seconds).toBeLessThan(8 * 86_400);
    start(one, 1, authority.peerFlags("node-1"));
    await until("two servers vote", () => votersOf(one.http[1]), { equals: 2 });
  }, 300_000);

  test("takes over new certificates when the files change, without being told", async () => {
    const authority = await Authority.create();
    const one = ports(1);
    await authority.issue("node-0");
    await authority.issue("node-0b", "--days", "7");
    const first = start(one, 0, authority.peerFlags("node-0"));
    await until("the server votes", () => votersOf(one.http[0]), { equals: 1 });
    // Only half of the chain is there, as while the file is copied.
    const chain = readFileSync(authority.file("node-0.pem"), "utf8") + readFileSync(authority.ca, "utf8").slice(0, 200);
    writeFileSync(authority.file("node-0.pem"), chain);
    await untilLogged(first, "the old ones stay in use");
    cpSync(authority.file("node-0b-key.pem"), authority.file("node-0-key.pem"));
    cpSync(authority.file("node-0b.pem"), authority.file("node-0.pem"));
    await untilLogged(first, "New certificates are in use");
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port: one.peer[0] ?? 0,
      socket: { data: () => undefined },
    });
    socket.terminate();
  }, 300_000);

  test("missing and mismatched files are told before anything starts", async () => {
    const authority = await Authority.create();
    await authority.issue("node-0");
    await authority.issue("node-1");
    const missing = await konsul(["agent", "--raft", "--raft-tls-enabled", "--raft-tls-ca-file=/nowhere"]);
    expect([missing.code, missing.problems]).toEqual([2, expect.stringContaining("/nowhere")]);
    const mixed = [
      ...authority.peerFlags("node-0").slice(0, 3),
      `--raft-tls-key-file=${authority.file("node-1-key.pem")}`,
    ];
    const wrong = await konsul(["agent", "--bootstrap", "--port=0", `--data-dir=${temporaryFolder()}`, ...mixed]);
    expect([wrong.code, wrong.problems]).toEqual([1, expect.stringContaining("key does not belong")]);
  });
});

test("TLS between peers is turned on node by node, under clients that write all the time", async () => {
  const authority = await Authority.create();
  for (const at of [0, 1, 2]) await authority.issue(`node-${at}`);
  const one = ports(4);
  const agents = [0, 1, 2].map((at) => start(one, at, []));
  const urls = one.http.slice(0, 3).map((port) => `http://127.0.0.1:${port}`);
  const isWhole = async (): Promise<boolean> => {
    const seen = await Promise.all(
      urls.map(async (url) => {
        const answer = await fetch(`${url}/cluster/health`).catch(() => undefined);
        return answer?.status === 200 && Object(await answer.json()).failure_tolerance === 1;
      }),
    );
    return seen.every((isSpared) => isSpared);
  };
  await until("the cluster is complete", isWhole);
  const stop = startWriters(urls, 4, { pauseMs: 20 });
  for (const more of [["--raft-tls-accept-plain"], []]) {
    for (const at of [0, 1, 2]) {
      expect(await agents[at]?.end("SIGTERM")).toBe(0);
      agents[at] = start(one, at, [...authority.peerFlags(`node-${at}`), ...more]);
      await until("the cluster is complete", isWhole);
    }
  }
  const report = await stop();
  process.stderr.write(figureOf(report));
  expect(report.strange).toEqual([]);
  expect(await missingOf(report, urls[1] ?? "")).toEqual([]);
  // From now on every peer needs a certificate.
  const stranger = start(one, 3, []);
  await untilLogged(stranger, "Cannot join");
  expect(stranger.log()).toContain("speaks TLS, and this node does not");
}, 600_000);

test("HTTPS and access control come to a running cluster, and no client that writes meanwhile is refused", async () => {
  const authority = await Authority.create();
  for (const at of [0, 1, 2]) await authority.issue(`node-${at}`);
  const one = ports(3);
  const secure = { ...one, http: freePorts(3) };
  const agents = [0, 1, 2].map((at) => start(one, at, ["--join-token=secret"]));
  const urls = one.http.map((port) => `http://127.0.0.1:${port}`);
  const isWhole = async (headers = {}): Promise<boolean> => {
    const seen = await Promise.all(
      urls.map(async (url) => {
        const answer = await fetch(`${url}/cluster/health`, { headers }).catch(() => undefined);
        return answer?.status === 200 && Object(await answer.json()).failure_tolerance === 1;
      }),
    );
    return seen.every((isSpared) => isSpared);
  };
  await until("the cluster is complete", isWhole);
  const stop = startWriters(urls, 4, { pauseMs: 20 });
  const flagsOf = (at: number, policy: string): string[] => [
    "--tls-enabled",
    `--tls-cert-file=${authority.file(`node-${at}.pem`)}`,
    `--tls-key-file=${authority.file(`node-${at}-key.pem`)}`,
    `--tls-plain-port=${one.http[at]}`,
    "--join-token=secret",
    "--acl-enabled",
    `--acl-default-policy=${policy}`,
  ];
  for (const at of [0, 1, 2]) {
    expect(await agents[at]?.end("SIGTERM")).toBe(0);
    agents[at] = start(secure, at, flagsOf(at, "allow"));
    await until("the cluster is complete", isWhole);
  }
  const report = await stop();
  process.stderr.write(figureOf(report));
  expect(report.strange).toEqual([]);
  expect(await missingOf(report, urls[1] ?? "")).toEqual([]);
  const url = `https://127.0.0.1:${secure.http[1]}`;
  const trust = ["--ca-cert", authority.ca];
  const token = (await konsul(["acl", "bootstrap", ...trust], { url })).out.trim();
  expect(await agents[1]?.end("SIGTERM")).toBe(0);
  agents[1] = start(secure, 1, flagsOf(1, "deny"));
  await until("the cluster is complete", () => isWhole({ "X-Konsul-Token": token }));
  expect((await konsul(["kv", "get", "c0/0", ...trust, "--token", token], { url })).out).toBe("0-0");
  expect((await konsul(["kv", "get", "c0/0", ...trust], { url })).code).toBe(1);
}, 600_000);

describe("HTTPS on the API", () => {
  test("asks for client certificates when told to, and takes over a new certificate", async () => {
    const authority = await Authority.create();
    await authority.issue("node-0");
    await authority.issue("client");
    await authority.issue("second", "--days", "3");
    const [port = 0] = freePorts(1);
    const url = `https://127.0.0.1:${port}`;
    const [cert, key] = [authority.file("node-0.pem"), authority.file("node-0-key.pem")];
    const flags = [
      "--tls-enabled",
      `--tls-cert-file=${cert}`,
      `--tls-key-file=${key}`,
      `--tls-ca-file=${authority.ca}`,
    ];
    const agent = launchAgent(["--dev", `--port=${port}`, "--tls-client-auth=require", ...flags]);
    const client = [
      "--ca-cert",
      authority.ca,
      "--client-cert",
      authority.file("client.pem"),
      "--client-key",
      authority.file("client-key.pem"),
    ];
    await until("the node is ready", async () => (await konsul(["health", "--ready", ...client], { url })).code, {
      equals: 0,
    });
    expect((await konsul(["kv", "put", "a", "1", ...client], { url })).code).toBe(0);
    expect((await konsul(["kv", "get", "a", ...client], { url })).out).toBe("1");
    expect((await konsul(["kv", "get", "a", "--ca-cert", authority.ca], { url })).code).toBe(1);
    const environment = {
      KONSUL_CA_CERT: authority.ca,
      KONSUL_CLIENT_CERT: authority.file("client.pem"),
      KONSUL_CLIENT_KEY: authority.file("client-key.pem"),
    };
    expect((await konsul(["kv", "get", "a"], { url, environment })).out).toBe("1");
    const wrong = { ...environment, KONSUL_CA_CERT: "/nowhere" };
    const unread = await konsul(["kv", "get", "a"], { url, environment: wrong });
    expect([unread.code, unread.problems]).toEqual([
      1,
      expect.stringContaining("Cannot read /nowhere (KONSUL_CA_CERT): there is no such file"),
    ]);
    // A flag goes before the variable.
    expect((await konsul(["kv", "get", "a", ...client], { url, environment: wrong })).out).toBe("1");
    const untrusted = await konsul(["kv", "get", "a"], { url });
    expect([untrusted.code, untrusted.problems]).toEqual([
      1,
      expect.stringMatching(/The certificate of the agent at .* is not trusted .* --ca-cert/),
    ]);
    const plain = await konsul(["kv", "get", "a"], { url: url.replace("https:", "http:") });
    expect([plain.code, plain.problems]).toEqual([1, expect.stringContaining("--http-addr https://")]);
    cpSync(authority.file("second-key.pem"), key);
    cpSync(authority.file("second.pem"), cert);
    agent.child.kill("SIGHUP");
    await untilLogged(agent, "New certificates are in use");
    expect((await konsul(["kv", "get", "a", ...client], { url })).out).toBe("1");
    const shown = Bun.spawnSync(
      [
        "openssl",
        "s_client",
        "-connect",
        `127.0.0.1:${port}`,
        "-cert",
        authority.file("client.pem"),
        "-key",
        authority.file("client-key.pem"),
      ],
      { stdin: new Uint8Array(0) },
    );
    expect(shown.stdout.toString()).toContain("CN = second");
    expect(await agent.end("SIGTERM")).toBe(0);
  }, 300_000);
});

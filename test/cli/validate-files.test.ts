// The validating commands load the certificates and tokens that the agent would load.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { konsul } from "./command.ts";

const cwd = temporaryFolder();
const write = (name: string, text: string) => writeFileSync(join(cwd, name), text, { mode: 0o600 });
const read = (name: string) => readFileSync(join(cwd, name), "utf8");

beforeAll(async () => {
  await konsul(["tls", "ca", "create"], { cwd });
  for (const node of ["a", "b"]) await konsul(["tls", "cert", "create", "--node", node], { cwd });
  write("text", "two\nlines");
  write("empty", "");
  write("encrypted.pem", read("a-key.pem").replaceAll("PRIVATE", "ENCRYPTED PRIVATE"));
});

afterAll(stopAgents);

async function validate(settings: object) {
  write("konsul.json", JSON.stringify(settings));
  const { code, out } = await konsul(["config", "validate", "konsul.json", "--json"], { cwd });
  const { mistakes, warnings = [] } = JSON.parse(out);
  // This host may have a user konsul, who cannot read the test's files.
  const codes = warnings.map((one) => one.code).filter((one) => one !== "inaccessible_file");
  return { code, mistakes: mistakes.map(({ message }) => message), codes };
}

const TLS = { enabled: true, cert_file: "a.pem", key_file: "a-key.pem" };
const PEER_TLS = { ...TLS, ca_file: "konsul-ca.pem" };

test("what cannot start is invalid", async () => {
  for (const [settings, why] of [
    [{ tls: { ...TLS, key_file: "b-key.pem" } }, "does not belong"],
    [{ tls: { ...TLS, key_file: "encrypted.pem" } }, "is encrypted"],
    [{ tls: { ...TLS, cert_file: "text" } }, "no PEM certificate"],
    [{ raft: { enabled: true, tls: { ...PEER_TLS, ca_file: "empty" } } }, "no PEM certificate"],
    [{ raft: { enabled: true, join_token_file: "empty" } }, "contains no token"],
    [{ acl: { enabled: true, initial_management_token_file: "text" } }, "one token"],
    [{ data_dir: cwd, audit: { file: "none/audit.log" } }, "cannot be written"],
  ] as const)
    expect(await validate(settings)).toMatchObject({ code: 1, mistakes: [expect.stringContaining(why)] });
});

const HAS_SERVICE_USER = /^konsul:/m.test(readFileSync("/etc/passwd", "utf8"));

test.if(requires(["no user konsul", !HAS_SERVICE_USER]))("an audit log on another host is only a warning", async () => {
  const settings = { data_dir: "absent", audit: { file: "none/audit.log" } };
  expect(await validate(settings)).toEqual({ code: 0, mistakes: [], codes: ["unchecked_file"] });
});

test("what starts stays valid, with warnings", async () => {
  const mapped = { acl: { enabled: true }, tls: { ...PEER_TLS, client_auth: "require" } };
  for (const [settings, codes] of [
    [{ tls: TLS, raft: { enabled: true, tls: PEER_TLS } }, []],
    [{ tls: { ...TLS, enabled: false, key_file: "b-key.pem" } }, []],
    [
      { ...mapped, etcd: { port: 2379, certificate_tokens: ["a=none", "b=text"] } },
      ["unchecked_file", "invalid_token_file"],
    ],
  ] as const)
    expect(await validate(settings)).toEqual({ code: 0, mistakes: [], codes });
});

test("consul validate does the same", async () => {
  const run = async (text: string) => {
    write("agent.hcl", `server = true bind_addr = "127.0.0.1" data_dir = "d" ${text}`);
    return konsul(["validate", "agent.hcl"], { cwd, argv0: "consul" });
  };
  const pair = 'tls { https { cert_file = "a.pem" key_file = "b-key.pem" } }';
  expect(await run(pair)).toMatchObject({
    code: 0,
    problems: expect.stringContaining("agent.hcl line 1: tls.https.cert_file has no effect"),
  });
  expect(await run(`${pair} ports { https = 8501 }`)).toMatchObject({
    code: 1,
    problems: expect.stringContaining("does not belong"),
  });
});

function issue(name: string, issuer?: string, ...extensions: string[]) {
  const signed = issuer === undefined ? [] : ["-CA", `${issuer}.pem`, "-CAkey", `${issuer}.key`];
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", `${name}.key`];
  const more = extensions.flatMap((one) => ["-addext", one]);
  const words = ["openssl", "req", "-x509", "-subj", `/CN=${name}`, "-out", `${name}.pem`, ...key, ...signed, ...more];
  expect(Bun.spawnSync(words, { cwd }).exitCode).toBe(0);
}

test.if(requires("openssl"))(
  "an intermediate CA alone is a trust anchor on every port, and its siblings are not",
  async () => {
    issue("root");
    for (const [ca, leaf] of [
      ["middle", "own"],
      ["sibling", "foreign"],
    ]) {
      issue(ca, "root");
      issue(leaf, ca, "basicConstraints=CA:FALSE", "subjectAltName=IP:127.0.0.1");
    }
    const files = { ca_file: join(cwd, "middle.pem"), cert_file: join(cwd, "own.pem"), key_file: join(cwd, "own.key") };
    const tls = (key: string) =>
      Object.fromEntries(Object.entries({ enabled: true, ...files }).map(([name, value]) => [`${key}.${name}`, value]));
    const { peers } = await startCluster({ ...tls("raft.tls"), "raft.tls.verify_peer": false }, 1);
    const [port, etcd, plain] = freePorts(3);
    const ports = { port, "etcd.port": etcd, "tls.plain_port": plain };
    const machine = await startMachine(peers, {
      ...tls("raft.tls"),
      "raft.tls.verify_peer": false,
      ...tls("tls"),
      "tls.client_auth": "require",
      ...ports,
    });
    for (const [round, at] of [port, etcd, port, etcd].entries()) {
      if (round === 2) {
        write("middle.pem", read("middle.pem").repeat(2));
        await machine.reload();
      }
      const health = async (name: string) => {
        const own = {
          cert: read(`${name}.pem`) + read(name === "own" ? "middle.pem" : "sibling.pem"),
          key: read(`${name}.key`),
        };
        const response = fetch(`https://127.0.0.1:${at}/health/live`, { tls: { ...own, rejectUnauthorized: false } });
        return response.then(
          () => "served",
          () => "refused",
        );
      };
      expect([await health("own"), await health("foreign")]).toEqual(["served", "refused"]);
    }
    const flags = ["--ca-cert", "middle.pem", "--client-cert", "own.pem", "--client-key", "own.key"];
    expect(await konsul(["health", "--ready", ...flags], { cwd, url: `https://127.0.0.1:${port}` })).toMatchObject({
      code: 0,
    });
  },
);

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { konsul } from "./command.ts";

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

test("a command that lacks something names exactly that", async () => {
  for (const [words, wanted] of [
    ["service register web --address 127.10.0.1", "--port is missing"],
    ["service register web --address 127.10.0.1 --port 99999", 'it is "99999"'],
    ["kv set a b", "did you mean kv put?"],
    ["cluster leave", "konsul cluster leave needs ID"],
    ["lock k --conflict-exit-code 256 -- true", "--conflict-exit-code must be a whole number from 0 to 255"],
  ] as const) {
    expect([words, await konsul(words.split(" "), { url: agent.url })]).toMatchObject([
      words,
      { code: 2, problems: expect.stringContaining(wanted) },
    ]);
  }
});

test("a misspelt variable is named, as the command would quietly ask another agent", async () => {
  const environment = { KONSUL_HTTP_ADRR: "http://127.0.0.1:1", KONSUL_FOO: "x" };
  const { code, problems } = await konsul(["kv", "list"], { url: agent.url, environment });
  expect([code, problems]).toEqual([0, "KONSUL_HTTP_ADRR has no effect (did you mean KONSUL_HTTP_ADDR?)\n"]);
});

test("service get says why an instance is critical, and that a filter matches none", async () => {
  await agent.call("PUT /register", {
    name: "web",
    address: "127.10.0.1",
    port: 80,
    checks: [{ name: "up", ttl: "1h" }],
  });
  const { body } = await agent.call("GET /services/web");
  const [{ id }] = body.instances[0].checks;
  await agent.call(`PUT /health/check/${encodeURIComponent(id)}`, { status: "critical", output: "the disk is full" });
  expect((await konsul(["service", "get", "web"], { url: agent.url })).out).toContain("the disk is full");
  const passing = await konsul(["service", "get", "web", "--passing"], { url: agent.url });
  expect([passing.code, passing.problems]).toEqual([0, "No instance of web matches the filters\n"]);
});

test("a denied command says where a token is named", async () => {
  const guarded = await startAgent({ "acl.enabled": true });
  const { code, problems } = await konsul(["kv", "get", "a"], { url: guarded.url });
  expect([code, problems]).toEqual([1, expect.stringContaining("KONSUL_TOKEN")]);
});

const P256 = ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
const P384 = ["ec", "-pkeyopt", "ec_paramgen_curve:P-384"];

test.if(requires("openssl")).each([
  ["ECDSA", P256, "pkey"],
  ["ECDSA in the older form", P256, "ec"],
  ["ECDSA P-384", P384, "pkey"],
  ["RSA", ["rsa:2048"], "pkey"],
  ["Ed25519", ["ed25519"], "pkey"],
])("a certificate is trusted below an authority that another tool made: %s", async (_, kind, form) => {
  const cwd = temporaryFolder();
  const openssl = (...words: readonly string[]) => Bun.spawnSync(["openssl", ...words], { cwd });
  const extensions = "basicConstraints=critical,CA:true\nkeyUsage=keyCertSign\nsubjectKeyIdentifier=01:02:03:04";
  const config = `[req]\nprompt=no\ndistinguished_name=name\nx509_extensions=ca\n[name]\nCN=Ours\n[ca]\n${extensions}\n`;
  writeFileSync(join(cwd, "ca.conf"), config);
  const key = ["-newkey", ...kind, "-nodes", "-keyout", "new.pem"];
  openssl("req", "-x509", "-config", "ca.conf", ...key, "-out", "ca.pem");
  openssl(form, "-in", "new.pem", "-out", "ca-key.pem");
  const words = ["tls", "cert", "create", "--node", "a", "--ca", "ca.pem", "--ca-key", "ca-key.pem"];
  expect(await konsul(words, { cwd })).toMatchObject({ code: 0 });
  const verified = openssl("verify", "-x509_strict", "-CAfile", "ca.pem", join(cwd, "a.pem"));
  expect(verified.stdout.toString() + verified.stderr.toString()).toEndWith("a.pem: OK\n");
});

// A mistake on the host that runs a command gets one line that names it.
import { afterAll, afterEach, beforeAll, expect, setSystemTime, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createCa, issueManually } from "../../src/pki/index.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { konsul } from "./command.ts";

const DAY_MS = 86_400_000;
const cwd = temporaryFolder();
let url = "";
let ca;

beforeAll(async () => {
  ({ url } = await startAgent());
  symlinkSync("loop", join(cwd, "loop"));
  ca = await issuedAt(-10, async () => createCa({ name: "ca", days: 100 }));
  writeFileSync(join(cwd, "ca.pem"), ca.certificate);
});
afterEach(() => setSystemTime());
afterAll(stopAgents);

test.each(["konsul snapshot restore - --yes", "konsul kv import -", "consul snapshot save /dev/stdout"])(
  "%s names a temporary directory that it cannot use",
  async (line) => {
    const [argv0, ...words] = line.split(" ");
    const environment = { TMPDIR: join(cwd, "missing"), CONSUL_HTTP_ADDR: url };
    const { code, problems } = await konsul(words, { url, environment, input: "[]", argv0 });
    expect([code, problems]).toEqual([1, expect.stringMatching(/^.*missing \(ENOENT.*set TMPDIR.*\n$/)]);
  },
);

test("a system error that the command does not explain is one line", async () => {
  const { code, problems } = await konsul(["snapshot", "save", "loop"], { url, cwd });
  expect([code, problems]).toEqual([1, expect.stringMatching(/^.*ELOOP.*loop.*\n$/)]);
});

test("so is one of another thread at an agent's start", async () => {
  const { code, problems } = await konsul(["agent", "-dev", "-pid-file=."], { cwd, argv0: "consul" });
  expect([code, problems]).toEqual([1, expect.stringMatching(/^.*EISDIR.*\n$/)]);
});

async function issuedAt(days: number, issue) {
  setSystemTime(Date.now() + days * DAY_MS);
  return issue().finally(() => setSystemTime());
}

/** Writes through a server that counts its writes, with a certificate for one day from so many days from now. */
async function writeWith(days: number, { issuer = ca, isRequired = true, argv0 = "konsul", key = "" } = {}) {
  const own = (await issueManually(ca, { name: "server", days: 1, names: [{ type: "ip", value: "127.0.0.1" }] })).value;
  const { value } = await issuedAt(days, async () => issueManually(issuer, { name: "client", days: 1 }));
  writeFileSync(join(cwd, "client.pem"), value.certificate + (key || value.key));
  let writes = 0;
  const required = isRequired ? { ca: ca.certificate, requestCert: true, rejectUnauthorized: true } : {};
  await using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    tls: { cert: own.certificate, key: own.key, ...required },
    fetch: ({ method }) => {
      if (method !== "GET") writes += 1;
      return Response.json(true);
    },
  });
  const flags = [
    `--http-addr=${server.url.origin}`,
    argv0 === "konsul" ? "--ca-cert=ca.pem" : "-ca-file=ca.pem",
    "--client-cert=client.pem",
    "--client-key=client.pem",
  ];
  const { problems } = await konsul(["kv", "put", ...flags, "a", "1"], { cwd, argv0 });
  return { problems, writes };
}

test.each([
  ["konsul", -5],
  ["konsul", 5],
  ["consul", -5],
])("%s names a client certificate of %d days from now", async (argv0, days) => {
  const { problems, writes } = await writeWith(days, { argv0 });
  expect([writes, problems]).toEqual([0, expect.stringContaining("in client.pem: check that it is valid now")]);
});

test("a certificate of another CA is named as the likely cause", async () => {
  const { problems } = await writeWith(0, { issuer: await createCa({ name: "other", days: 5 }) });
  expect(problems).toContain("probably rejects the client certificate in client.pem");
});

test("an expired certificate is no obstacle where none is required", async () =>
  expect((await writeWith(-5, { isRequired: false })).writes).toBe(1));

test.each(["konsul", "consul"])("%s names a key that does not belong to the certificate", async (argv0) => {
  const { problems } = await writeWith(0, { argv0, key: ca.key });
  expect(problems).toContain("the client key does not belong to the client certificate in client.pem");
  expect(problems).not.toMatch(/refused|happened/);
});

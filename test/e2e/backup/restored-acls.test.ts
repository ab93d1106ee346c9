// The permissions and secrets that a backup has, and what a restore and its preview make of them.
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { readBackup } from "../../../src/app/backup/read-backup.ts";
import { link } from "../../api/linked.ts";
import { until } from "../../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "../agent-process.ts";
import { ask, must, Site, TOKEN } from "./site.ts";

afterEach(cleanUp);

const ACLS = { KONSUL_ACL_ENABLED: "true", KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: TOKEN, KONSUL_DNS_PORT: "0" };

async function startIn(datacenter: string, environment = {}): Promise<string> {
  const flags = [`--data-dir=${temporaryFolder()}`, `--datacenter=${datacenter}`];
  return (await startAgent(flags, { ...ACLS, ...environment })).url;
}

async function snapshot(url: string, words: string, token = TOKEN) {
  return konsul(["snapshot", ...words.split(" ")], { url, environment: { KONSUL_TOKEN: token } });
}

async function save(url: string, token = TOKEN): Promise<string> {
  const file = join(temporaryFolder(), "backup");
  expect(await snapshot(url, `save ${file}`, token)).toMatchObject({ code: 0 });
  return file;
}

async function restore(url: string, file: string, flag: "--yes" | "--dry-run", token = TOKEN) {
  const { code, out, problems } = await snapshot(url, `restore ${file} ${flag} --json`, token);
  expect(code, problems).toBe(0);
  return JSON.parse(out);
}

async function policy(url: string, Name: string, Rules: string, Datacenters: readonly string[] = []) {
  await must(url, "PUT /v1/acl/policy", { Name, Rules, Datacenters });
  return { Name };
}

const createToken = async (url: string, fields: object) => must(url, "PUT /v1/acl/token", fields);
const secretAt = async (url: string, { AccessorID }) => (await must(url, `GET /v1/acl/token/${AccessorID}`)).SecretID;

async function tokenWith(url: string, capability: "admin" | "backup"): Promise<string> {
  await must(url, `PUT /acl/policies/${capability}`, { rules: [{ resource: "cluster", capabilities: [capability] }] });
  return (await must(url, "POST /acl/tokens", { policies: [capability] })).secret;
}

/** The decompressed rows of all tables, also of those that no restore reads. */
async function contentOf(file: string): Promise<string> {
  const parts = await Array.fromAsync(readBackup(Bun.file(file).stream()));
  return Buffer.concat(parts.flatMap((part) => (part.kind === "data" ? [part.bytes] : []))).toString("latin1");
}

/** One token for each way to get the permission to change ACLs. */
async function createAdmins(url: string) {
  const writer = await policy(url, "writer", 'acl = "write"');
  await must(url, "PUT /acl/policies/native", { rules: [{ resource: "acl", prefix: "", capabilities: ["admin"] }] });
  await must(url, "PUT /v1/acl/role", { Name: "admins", Policies: [writer] });
  return [
    await createToken(url, { Policies: [{ Name: "global-management" }] }),
    await createToken(url, { Policies: [writer] }),
    await createToken(url, { Policies: [{ Name: "native" }] }),
    await createToken(url, { Roles: [{ Name: "admins" }] }),
    await createToken(url, { Policies: [await policy(url, "elsewhere", 'acl = "write"', ["west"])] }),
  ];
}

test("a backup without acl:admin lacks only the secrets of tokens that may change ACLs", async () => {
  const { urls } = await Site.create();
  const [url] = urls;
  const admins = await createAdmins(url);
  const reader = await createToken(url, { Policies: [await policy(url, "reader", 'acl = "read"')] });
  const files = [await save(url, await tokenWith(url, "admin"))];
  const nightly = await tokenWith(url, "backup");
  for (const one of urls) files.push(await save(one, nightly));
  expect((await ask(url, "GET /v1/snapshot", undefined, nightly)).status).toBe(403);
  const secretsAt = async (at: string) => Promise.all([reader, ...admins].map(async (one) => secretAt(at, one)));
  const all = [reader, ...admins].map(({ SecretID }) => SecretID);

  const copy = await startIn("dc1");
  for (const file of files) {
    const content = await contentOf(file);
    expect([TOKEN, ...all].filter((secret) => content.includes(secret))).toEqual([reader.SecretID]);
    const { tokens } = (await restore(copy, file, "--yes")).tokens_without_secret;
    expect(tokens.map((one) => one.accessor_id)).toEqual(expect.arrayContaining(admins.map((one) => one.AccessorID)));
    expect(await secretsAt(copy)).toEqual([reader.SecretID, ...admins.map(() => "<hidden>")]);
  }
  expect((await ask(copy, "GET /acl/tokens", undefined, admins[0].SecretID)).status).toBe(200);

  expect(await restore(url, files[0], "--yes")).not.toHaveProperty("tokens_without_secret");
  expect(await secretsAt(url)).toEqual(all);
  await restore(copy, await save(url), "--yes");
  expect(await secretsAt(copy)).toEqual(all);
});

test("a token that was restored without its secret still crosses a link, also after an edit", async () => {
  const [lost, east, west] = [await startIn("east"), await startIn("east"), await startIn("west")];
  const management = { SecretID: crypto.randomUUID(), Policies: [{ Name: "global-management" }] };
  const token = await createToken(lost, management);
  await createToken(west, management);
  await restore(east, await save(lost, await tokenWith(lost, "backup")), "--yes");
  await link({ url: east, token: TOKEN }, { url: west, token: TOKEN });
  const write = async () => (await ask(east, "PUT /v1/kv/a?dc=west", "x", token.SecretID)).status;
  expect([await secretAt(east, token), await write()]).toEqual(["<hidden>", 200]);
  const path = `/v1/acl/token/${token.AccessorID}`;
  await must(east, `PUT ${path}`, { ...(await must(east, `GET ${path}`)), Description: "edited" });
  expect(await write()).toBe(200);
});

test("a backup without acl:admin lacks the secrets that a running restore has staged", async () => {
  const [source, url] = [await startIn("dc1"), await startIn("dc1")];
  const [{ SecretID }] = await createAdmins(source);
  const allButEnd = (await Bun.file(await save(source)).bytes()).subarray(0, -1);
  const nightly = await tokenWith(url, "backup");
  const abort = new AbortController();
  const body = new ReadableStream({ start: (stream) => stream.enqueue(allButEnd) });
  const request = { method: "PUT", headers: { "x-konsul-token": TOKEN }, body, signal: abort.signal };
  const restoring = fetch(`${url}/snapshot`, request).catch(() => undefined);
  const hasSecret = async (file: string) => (await contentOf(file)).includes(SecretID);
  await until("the secret is staged", async () => hasSecret(await save(url)));

  const file = await save(url, nightly);
  expect([await hasSecret(file), await hasSecret(await save(url))]).toEqual([false, true]);
  abort.abort();
  await restoring;
  await restore(source, file, "--yes");
  expect((await ask(source, "GET /v1/acl/token/self", undefined, nightly)).status).toBe(200);
});

test("a restore decides again which policies and identities apply in its datacenter", async () => {
  const site = await Site.create(1, ["--backup-interval=200ms", "--datacenter=east"]);
  const [east] = site.urls;
  const WRITE = 'key_prefix "" { policy = "write" }';
  const identity = { ServiceIdentities: [{ ServiceName: "web", Datacenters: ["east"] }] };
  await must(east, "PUT /v1/acl/role", { Name: "web", ...identity });
  const denial = await policy(east, "no-pay", 'key_prefix "pay/" { policy = "deny" }', ["west"]);
  const write = ["PUT /v1/kv/pay/a", "x"] as const;
  const register = ["PUT /v1/agent/service/register", { Name: "web" }] as const;
  const cases = [
    [write, await createToken(east, { Policies: [await policy(east, "east", WRITE, ["east"])] })],
    [write, await createToken(east, { Policies: [await policy(east, "all", WRITE), denial] })],
    [register, await createToken(east, identity)],
    [register, await createToken(east, { Roles: [{ Name: "web" }] })],
    [write, await createToken(east, { Policies: [await policy(east, "west", WRITE, ["west"])] })],
  ] as const;
  const statusesAt = async (url: string) =>
    Promise.all(cases.map(async ([[line, body], { SecretID }]) => (await ask(url, line, body, SecretID)).status));
  const inEast = [200, 200, 200, 200, 403];
  const inWest = [403, 403, 403, 403, 200];
  expect(await statusesAt(east)).toEqual(inEast);

  const west = await startIn("west");
  await restore(west, await save(east), "--yes");
  expect(await statusesAt(west)).toEqual(inWest);
  await restore(east, await save(west), "--yes");
  expect(await statusesAt(east)).toEqual(inEast);

  await site.untilShipped((await must(east, "PUT /kv/last", "")).modify_index);
  const rehearsal = await startIn("west", { ...site.storeEnvironment, KONSUL_BACKUP_READ_ONLY: "true" });
  expect(await statusesAt(rehearsal)).toEqual(inWest);
});

test("the preview names the permissions and settings that would change, and no others", async () => {
  const url = await startIn("dc1");
  const rules = (prefix) => ({ rules: [{ resource: "kv", prefix, capabilities: ["read"] }] });
  await must(url, "PUT /acl/policies/app", rules(""));
  await must(url, "PUT /acl/roles/team", { policies: ["app"] });
  const token = await createToken(url, { Policies: [{ Name: "app" }] });
  const file = await save(url);
  const changes = async () => {
    const fields = Object.entries<any>(await restore(url, file, "--dry-run"));
    const changed = fields.filter(([name, { count }]) => name.startsWith("changed_") && count > 0);
    return Object.fromEntries(changed.map(([name, { names }]) => [name, names]));
  };
  expect(await changes()).toEqual({});

  await must(url, "PUT /acl/policies/app", rules("app/"));
  await must(url, "PUT /acl/roles/team", { policies: [] });
  await must(url, `PUT /v1/acl/token/${token.AccessorID}`, { Policies: [] });
  const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
  const Config = {
    JWTValidationPubKeys: [key],
    JWTSupportedAlgs: ["ES256"],
    BoundAudiences: ["konsul"],
    BoundIssuer: "ci",
  };
  await must(url, "PUT /v1/acl/auth-method", { Name: "ci", Type: "jwt", Config });
  const rule = await must(url, "PUT /v1/acl/binding-rule", { AuthMethod: "ci", BindType: "role", BindName: "team" });
  await must(url, "PUT /cluster/autopilot", { cleanup_dead_servers: false });
  expect(await changes()).toEqual({
    changed_policies: ["app"],
    changed_roles: ["team"],
    changed_tokens: [token.AccessorID],
    changed_auth_methods: ["ci"],
    changed_binding_rules: [rule.ID],
    changed_autopilot: ["cleanup_dead_servers"],
  });
  const unconfirmed = await snapshot(url, `restore ${file}`);
  expect(unconfirmed).toMatchObject({ code: 1, problems: expect.stringMatching(/1 policy .*app[^]*Add --yes/) });
  await restore(url, file, "--yes");
  expect(await changes()).toEqual({});
});

test("the preview tells by its secret whether the caller's token stays", async () => {
  const [url, other] = [await startIn("dc1"), await startIn("dc1")];
  const management = { AccessorID: crypto.randomUUID(), Policies: [{ Name: "global-management" }] };
  await createToken(url, management);
  const file = await save(url);
  expect(await restore(other, file, "--dry-run")).toMatchObject({ token_stays: true, lost_tokens: { count: 0 } });
  expect((await snapshot(other, `restore ${file}`)).problems).toContain("The backup is of another cluster");

  await must(url, `DELETE /v1/acl/token/${management.AccessorID}`);
  const { SecretID } = await createToken(url, management);
  expect(await restore(url, file, "--dry-run", SecretID)).toMatchObject({ token_stays: false });
});

import { afterAll, beforeAll, expect, test } from "bun:test";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { issueForMachine, machineNameIn, newKey, readAuthority } from "../../../src/pki/index.ts";
import { mintPeerKey } from "../../../src/transport/index.ts";
import { konsul } from "../../cli/command.ts";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { stopAgents, temporaryFolder } from "../agent.ts";
import { openInitClient, settingsIn, startInitServer } from "../init-files.ts";
import { enrol, getsCatalog } from "../peer-caller.ts";
import { tlsSettings } from "../tls-settings.ts";

afterAll(stopAgents);

let folder: string;
let settings: Record<string, any>;
let server: Awaited<ReturnType<typeof startInitServer>>;

beforeAll(async () => {
  folder = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1"], { cwd: folder });
  settings = settingsIn(join(folder, "server.yaml"));
  server = await startInitServer(folder);
});

function machine(name: string) {
  const tokens = settings["agents.join_tokens"];
  return { port: server.peerPort, ca: settings["auto_tls.ca"], name, peerKey: mintPeerKey(), tokens };
}

/** A machine that is in the catalog, with the certificate for its node. */
async function listed(name: string) {
  const caller = machine(name);
  expect(await getsCatalog({ ...caller, own: await enrol(caller) })).toBe(true);
  const own = await enrol(caller);
  expect(await getsCatalog({ ...caller, own })).toBe(true);
  return { ...caller, own };
}

test("a join token without a certificate opens nothing but the request for one", async () => {
  expect(await getsCatalog(machine("bare"))).toBe(false);
});

test("a certificate is for one machine, and is useless without its key and a join token", async () => {
  const [a, b] = [await listed("a"), await listed("b")];
  expect(await getsCatalog({ ...b, own: a.own })).toBe(false);
  expect(await getsCatalog({ ...a, peerKey: mintPeerKey() })).toBe(false);
  expect(await getsCatalog({ ...a, tokens: [] })).toBe(false);
  expect(await getsCatalog({ ...a, name: "renamed" })).toBe(false);
});

test("removing a machine ends the use of its certificate, also once it has joined again", async () => {
  const caller = await listed("removed");
  expect((await server.asAdmin("DELETE /machines/removed")).status).toBe(200);
  expect(await getsCatalog(caller)).toBe(false);
  expect(await getsCatalog({ ...caller, own: await enrol(caller) })).toBe(true);
  expect(await getsCatalog(caller)).toBe(false);
});

test("a certificate that no removal can revoke lives a minute", async () => {
  const { validFromDate, validToDate } = new X509Certificate((await enrol(machine("unlisted"))).cert);
  expect(validToDate.getTime() - validFromDate.getTime()).toBe(86_400_000 + 60_000);
});

test("a certificate that has expired or is yet to begin is rejected, and replaced", async () => {
  const caller = await listed("late");
  const authority = readAuthority(settings["auto_tls.ca"], settings["auto_tls.ca_key"]).value;
  const name = machineNameIn(new X509Certificate(caller.own.cert));
  for (const [days, isValid] of [
    [0, true],
    [-2, false],
    [2, false],
  ] as const) {
    const { publicKey, privateKey } = newKey();
    const terms = { publicKey, now: Date.now() + days * 86_400_000, lifetimeMs: 3_600_000 };
    const holder = { ...caller, own: { cert: await issueForMachine(authority, name, terms), key: privateKey } };
    expect([days, await getsCatalog(holder)]).toEqual([days, isValid]);
    expect(await getsCatalog({ ...holder, own: await enrol(holder) })).toBe(true);
  }
});

test("nothing but a P-256 key is signed, and only for the machine that has signed the handshake", async () => {
  const other = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "der" });
  for (const key of [other, new Uint8Array(0), new Uint8Array(91)])
    expect(await enrol(machine("odd"), key)).toBeUndefined();
  expect(await enrol({ ...machine("odd"), claims: { id: crypto.randomUUID() } })).toBeUndefined();
});

test("a server without join tokens issues no certificate, and says why", async () => {
  const open = await startInitServer(folder, { "raft.join_tokens": [], "agents.join_tokens": [] });
  expect(await enrol({ ...machine("any"), port: open.peerPort, tokens: [] })).toBeUndefined();
  expect(open.log()).toContain("issues no certificates without a join token");
});

test("a client agent that is reloaded with another cluster's file says so, and keeps serving", async () => {
  const other = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1"], { cwd: other });
  const client = await openInitClient(folder, server.peer, { "raft.node_name": "reloaded" });
  const write = async () => (await client.call("PUT /kv/a", "1", { "x-konsul-token": server.token })).status;
  await until("the client agent forwards a write", write, { equals: 200 });
  await client.reloadWith({ "auto_tls.ca": settingsIn(join(other, "client.yaml"))["auto_tls.ca"] });
  await untilLogged(client, /Cannot connect with the new credentials.*different CAs/);
  await untilLogged(server, /rejected by the peer.*different CAs/);
  await until("it still forwards a write", write, { equals: 200 });
});

test("an agent with its own certificate is not reported for old credentials, unlike one with an old token", async () => {
  const own = await tlsSettings(temporaryFolder());
  const [cert, key] = [own["tls.cert_file"], own["tls.key_file"]];
  const tokens = [...settings["agents.join_tokens"], "the-old-join-token"];
  const ca = join(dirname(cert), "konsul-ca.pem");
  const mixed = await startInitServer(folder, { "raft.tls.ca_file": ca, "agents.join_tokens": tokens });
  const files = { "raft.tls.cert_file": cert, "raft.tls.key_file": key, "raft.node_name": "n" };
  await openInitClient(folder, mixed.peer, files);
  await openInitClient(folder, mixed.peer, { "raft.node_name": "old", "raft.join_tokens": tokens.slice(1) });
  await until("both are listed", async () => (await mixed.asAdmin("GET /machines")).body.machines.length, {
    equals: 2,
  });
  const { findings } = (await mixed.asAdmin("GET /security")).body;
  expect(findings.find(({ code }) => code === "old_credentials").message).toContain("client agents old:");
});

test.if(requires("openssl"))("a caller whose certificate has no names is dropped like any other", async () => {
  const file = join(temporaryFolder(), "nameless.pem");
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", `${file}.key`];
  expect(Bun.spawnSync(["openssl", "req", "-x509", "-subj", "/", ...key, "-out", file]).success).toBe(true);
  const own = { cert: readFileSync(file, "utf8"), key: readFileSync(`${file}.key`, "utf8") };
  expect(await getsCatalog({ ...machine("nameless"), own })).toBe(false);
  await untilLogged(server, /from a CA without a name/);
});

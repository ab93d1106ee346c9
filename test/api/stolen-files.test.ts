// Takes every token and key out of each file, tries them all, and compares the result with the manual's table.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readBackup } from "../../src/app/backup/read-backup.ts";
import { bytesOf, openStore } from "../../src/backup/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import { createAuthority, issueForServer, newKey, readAuthority } from "../../src/pki/index.ts";
import { mintPeerKey, peerKeyOf } from "../../src/transport/index.ts";
import { konsul } from "../cli/command.ts";
import { forSeeds } from "../fuzz.ts";
import { until } from "../until.ts";
import { call, stopAgents, temporaryFolder } from "./agent.ts";
import { openInitClient, settingsIn, startInitServer } from "./init-files.ts";
import { enrol, getsCatalog, passesAsServer } from "./peer-caller.ts";

afterAll(stopAgents);

const MANUAL = readFileSync(join(import.meta.dir, "../../docs/reference/security.md"), "utf8");
const [[, ...ABILITIES], , ...ROWS] = (/### Stolen files[^|]*((?:\|.*\n)+)/.exec(MANUAL)?.[1] ?? "")
  .trim()
  .split("\n")
  .map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

const VALUE = "the value of a key";
const store = temporaryFolder();
let folder: string;
let server: Awaited<ReturnType<typeof startInitServer>>;
let ca: string;
let cluster: { clusterId: string; epoch: object };
let loot: Record<string, string>;

function textOf(...paths: string[]) {
  return paths.map((path) => readFileSync(path, "latin1")).join("\n");
}

function textsIn(directory: string) {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  // Closing a database's file would release this process's locks on it.
  const paths = files.map((one) => join(one.parentPath, one.name));
  return Buffer.from(Bun.spawnSync(["cat", ...paths]).stdout).toString("latin1");
}

function textOfPart(part: object) {
  const text = (value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : JSON.stringify(value);
  return Object.values(part).map(text).join("");
}

beforeAll(async () => {
  const top = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1", "--backup", `file://${store}`, "--out", "old"], { cwd: top });
  await konsul(["tls", "rotate", "old", "--out", "new"], { cwd: top });
  folder = join(top, "new");
  server = await startInitServer(folder);
  ca = settingsIn(join(folder, "client.yaml"))["auto_tls.ca"];
  const dataDir = temporaryFolder();
  const client = await openInitClient(folder, server.peer, { data_dir: dataDir, "raft.node_name": "app" });
  const write = async () => client.call("PUT /kv/secret", VALUE, { "x-konsul-token": server.token });
  await until("the client agent forwards a write", write, { is: ({ status }) => status === 200 });
  await server.asAdmin("PUT /register", { name: "web", address: "10.0.0.1", port: 80 });
  const { epoch } = (await server.asAdmin("GET /cluster/config")).body;
  cluster = { clusterId: (await server.asAdmin("GET /cluster/status")).body.cluster_id, epoch };
  const backup = await fetch(`${server.url}/snapshot`, { headers: { "x-konsul-token": server.token }, tls: { ca } });
  const shown = await Promise.all(["/v1/agent/self", "/debug"].map((path) => server.asAdmin(`GET ${path}`)));
  expect(shown.map(({ status }) => status)).toEqual([200, 200]);
  await until("the store has a snapshot", async () => (await server.asAdmin("GET /backup/status")).body.snapshot_at);
  loot = {
    None: "",
    "`client.yaml`": textOf(join(folder, "client.yaml")),
    // With the configuration as the agent shows it to an administrator.
    "`admin.env`": textOf(join(folder, "admin.env")) + shown.map(({ text }) => text.replaceAll("\\n", "\n")).join(),
    "`server.yaml`": textOf(join(folder, "server.yaml")),
    "A client agent's data directory": textsIn(dataDir),
    "A server's data directory": textsIn(server.dataDir),
    "A backup file": (await Array.fromAsync(readBackup(backup.body))).map(textOfPart).join(""),
    "The backup store": textsIn(store),
    "`client.yaml` after a rotation": textOf(join(top, "old/client.yaml")),
    "`server.yaml` after a rotation": textOf(join(top, "old/server.yaml")),
  };
  expect(loot["A backup file"]).toContain("secret");
});

/** What looks like a credential in a text. */
function credentialsIn(text: string) {
  const all = (pattern: RegExp) => [...new Set(text.replaceAll(/^ +/gm, "").match(pattern))];
  const certificates = all(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g).join("\n");
  return {
    tokens: all(/[\da-f]{64}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g),
    backupKeys: all(/AGE-SECRET-KEY-1\w{58}/g),
    peerKeys: all(/MC4CAQAwBQYDK2VwBCIEI[\w+/]{43}/g).map(peerKeyOf),
    authorities: all(/-----BEGIN PRIVATE KEY-----[^-]+-----END PRIVATE KEY-----/g)
      .map((key) => readAuthority(`${certificates}\n${ca}`, key))
      .flatMap((read) => (read.ok ? [read.value] : [])),
  };
}

/** Whether a real client agent tells its name to a listener with this certificate. */
async function deceivesClientAgent(own: { cert: string; key: string }) {
  let isDeceived = false;
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    tls: own,
    socket: { data: (_, bytes) => void (isDeceived ||= bytes.includes("victim")) },
  });
  const victim = await openInitClient(folder, `127.0.0.1:${listener.port}`, { "raft.node_name": "victim" });
  await until("the agent has judged the listener", () => isDeceived || victim.log().includes("is not trusted"));
  listener.stop(true);
  await victim.stop();
  return isDeceived;
}

async function deceivesApiClient(own: { cert: string; key: string }) {
  await using api = Bun.serve({ hostname: "127.0.0.1", port: 0, tls: own, fetch: () => new Response() });
  return await fetch(api.url, { tls: { ca }, keepalive: false }).then(
    () => true,
    () => false,
  );
}

async function decryptsSnapshot(key: string) {
  const environment = { KONSUL_BACKUP_URL: `file://${store}`, KONSUL_BACKUP_KEY: key };
  const opened = await openStore(loadConfig({ flags: new Map(), environment }).value.backup);
  const { name } = (await opened.list("")).find((one) => one.name.includes("/snapshots/"));
  return (await bytesOf(opened.get(name)).catch(() => {})) !== undefined;
}

async function anyOf<T>(all: readonly T[], succeeds: (one: T) => Promise<boolean>) {
  for (const one of all) if (await succeeds(one)) return true;
  return false;
}

test("the table has every file", () => expect(ROWS.map(([file]) => file)).toEqual(Object.keys(loot)));

test.each(ROWS)("%s permits what the manual says", async (file, ...cells) => {
  const { tokens, backupKeys, peerKeys, authorities } = credentialsIn(loot[file]);
  await forSeeds(1, async (random) => {
    // Its own name, or that of a server or of a connected machine.
    const names = [`thief-${random.next()}`, "app", "localhost", "127.0.0.1"];
    const groups = Array.from({ length: Math.ceil(tokens.length / 64) }, (_, at) =>
      tokens.slice(64 * at, 64 * at + 64),
    );
    const callers = [[], ...groups].flatMap((some) =>
      [mintPeerKey(), ...peerKeys].map((peerKey) => ({
        port: server.peerPort,
        ca,
        peerKey,
        tokens: some,
        name: random.pick(names),
      })),
    );
    const signed = [await createAuthority(), ...authorities].map(async (authority) => {
      const { publicKey, privateKey } = newKey();
      const terms = { publicKey, now: Date.now(), lifetimeMs: 3_600_000 };
      return { cert: await issueForServer(authority, names, terms), key: privateKey };
    });
    const enrolled = await Promise.all(callers.map(async (caller) => enrol(caller)));
    const certificates = [...(await Promise.all(signed)), ...enrolled.filter((one) => one !== undefined)];
    const attempts = callers.flatMap((caller) => [undefined, ...certificates].map((own) => ({ ...caller, own })));
    const reads = async (path: string, text: string) =>
      anyOf(["", ...tokens], async (token) =>
        (await call(server.url, `GET ${path}`, undefined, { "x-konsul-token": token })).text.includes(text),
      );
    const found = {
      "Read the catalog": (await reads("/v1/catalog/services", '"web"')) || (await anyOf(attempts, getsCatalog)),
      "Use keys in the API": await reads("/kv/secret?raw", VALUE),
      "Join as a server": await anyOf(attempts, async (attempt) =>
        anyOf(["ask", "peer", "snapshot"] as const, async (purpose) =>
          passesAsServer({ ...attempt, claims: cluster }, purpose),
        ),
      ),
      "Impersonate a server": await anyOf(certificates, deceivesClientAgent),
      "Impersonate the API": await anyOf(certificates, deceivesApiClient),
      "Decrypt the backup store": await anyOf(backupKeys, decryptsSnapshot),
    };
    const readsAll =
      loot[file].includes(VALUE) ||
      found["Use keys in the API"] ||
      found["Join as a server"] ||
      found["Decrypt the backup store"];
    expect({ ...found, "Read all data": readsAll }).toEqual(
      Object.fromEntries(ABILITIES.map((ability, at) => [ability, cells[at] === "Yes"])),
    );
  });
});

test("only server.yaml has the CA's key, in any encoding", () => {
  const pem = settingsIn(join(folder, "server.yaml"))["auto_tls.ca_key"];
  const { d = "" } = createPrivateKey(pem).export({ format: "jwk" });
  const forms = [pem.split("\n")[1].slice(-16), Buffer.from(d, "base64url").toString("latin1"), d];
  const holders = Object.keys(loot).filter((file) => forms.some((form) => loot[file].includes(form)));
  expect(holders).toEqual(["`server.yaml`"]);
});

test("even with the servers' join token, only a server's certificate makes a server", async () => {
  const tokens = settingsIn(join(folder, "server.yaml"))["raft.join_tokens"];
  const caller = { port: server.peerPort, ca, peerKey: mintPeerKey(), tokens, name: "localhost", claims: cluster };
  const issued = await enrol(caller);
  expect(issued).toBeDefined();
  for (const own of [undefined, issued])
    for (const purpose of ["ask", "peer", "snapshot"] as const)
      expect(await passesAsServer({ ...caller, own }, purpose)).toBe(false);
});

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { startAgent, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { forSeeds } from "../fuzz.ts";
import { captured, spyOnWrites } from "./in-process.ts";

let agent: TestAgent;
beforeAll(async () => void (agent = await startAgent()));
afterAll(stopAgents);

async function konsul(words: readonly string[], at = agent) {
  const [code, out, problems] = await captured(async () => run([...words, "--http-addr", at.url]));
  return { code, out, problems };
}

async function save(at = agent, headers = {}) {
  const file = join(temporaryFolder(), "backup");
  writeFileSync(file, await (await fetch(`${at.url}/snapshot`, { headers })).bytes());
  return file;
}

async function restore(file: string, prefix: string, ...flags: string[]) {
  const { code, out, problems } = await konsul(["snapshot", "restore", file, "--prefix", prefix, "--json", ...flags]);
  expect([code, problems]).toEqual([0, ""]);
  return JSON.parse(out);
}

/** Values, flags and TTLs. */
const keysOf = async (prefix: string, at = agent) => (await konsul(["kv", "export", prefix], at)).out;

test("a prefix becomes as in the backup, other keys stay, and the printed command undoes it", async () => {
  await forSeeds(3, async (random) => {
    const top = `${crypto.randomUUID()}/`;
    const pick = <T>(all: readonly T[]) => all[random.between(0, all.length)];
    const scramble = async () => {
      const writes = Array.from({ length: 120 }, async (_, at) => {
        const path = `/kv/${top}${at % 8 === 0 ? "out" : "in"}/${at}`;
        if (random.between(0, 3) === 0) return agent.call(`DELETE ${path}`);
        const query = pick(["", "", "?flags=18446744073709551615", "?ttl=1h", "?ttl=90m&flags=7"]);
        return agent.call(`PUT ${path}${query}`, pick(["", "é", "\uFEFFa", new Uint8Array([255, 0])]));
      });
      await Promise.all(writes);
    };
    await scramble();
    const [file, saved] = [await save(), await keysOf(`${top}in/`)];
    await scramble();
    const [before, outside] = [await keysOf(top), await keysOf(`${top}out/`)];
    const { dry_run: isDryRun, ...planned } = await restore(file, `${top}in/`, "--dry-run", "--yes");
    expect([isDryRun, await keysOf(top)]).toEqual([true, before]);
    const { undo_command: undo, ...done } = await restore(file, `${top}in/`, "--yes");
    expect(done).toEqual(planned);
    expect([await keysOf(`${top}in/`), await keysOf(`${top}out/`)]).toEqual([saved, outside]);
    expect(await restore(file, `${top}in/`, "--yes")).toMatchObject({ restored: 0, skipped: [] });
    expect((await konsul(undo.split(" ").slice(1, -2))).code).toBe(0);
    expect(await keysOf(top)).toBe(before);
  });
});

test("sessions, locks and services stay, and a held key of the backup returns as data, unless it was ephemeral", async () => {
  const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
  await agent.call(`PUT /kv/lock/old?acquire=${id}`, "old");
  const ephemeral = (await agent.call("POST /sessions", { ttl: "1h", behavior: "delete" })).body.id;
  await agent.call(`PUT /kv/lock/alive?acquire=${ephemeral}`, "me");
  await agent.call("PUT /kv/lock/taken", "free");
  const file = await save();
  await agent.call(`PUT /kv/lock/old?release=${id}`, "");
  await agent.call("DELETE /kv/lock/old");
  await agent.call(`DELETE /sessions/${ephemeral}`);
  for (const key of ["taken", "new"]) await agent.call(`PUT /kv/lock/${key}?acquire=${id}`, "held");
  await konsul(["service", "register", "web", "--address", "127.0.0.1", "--port", "80"]);
  const { code, out } = await konsul(["snapshot", "restore", file, "--prefix", "", "--yes", "--json"]);
  const { skipped, restored } = JSON.parse(out);
  expect([code, restored, skipped]).toEqual([
    1,
    1,
    ["new", "taken", "alive"].map((key) => ({ key: `lock/${key}`, reason: "locked" })),
  ]);
  expect((await agent.call("GET /kv/lock/taken")).body).toMatchObject({ session: id, value: "held" });
  const old = (await agent.call("GET /kv/lock/old")).body;
  expect([old.value, old.session]).toEqual(["old", undefined]);
  expect((await konsul(["service", "list"])).out).toContain("web");
});

test("the list of a semaphore's holders stays as it is", async () => {
  const put = async (key, value) => agent.call(`PUT /v1/kv/slots/${key}/.lock?flags=16210313421097356768`, value);
  for (const key of ["changed", "gone"]) await put(key, "old");
  const file = await save();
  await agent.call("DELETE /v1/kv/slots/gone/.lock");
  for (const key of ["changed", "new"]) await put(key, "held");
  const before = await keysOf("slots/");
  expect((await restore(file, "slots/", "--yes")).skipped).toHaveLength(3);
  expect(await keysOf("slots/")).toBe(before);
});

test("keys on an etcd lease, now or in the backup, are skipped", async () => {
  const [port] = freePorts(1);
  const own = await startAgent({ "etcd.port": port });
  const etcd = async (path: string, body: object) =>
    (await fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).json();
  const { ID: lease } = await etcd("lease/grant", { TTL: 3600 });
  await etcd("kv/put", { key: btoa("/then"), lease });
  await etcd("kv/put", { key: btoa("/plain"), value: btoa("1") });
  const file = await save(own);
  for (const key of ["/then", "/plain"]) await etcd("kv/deleterange", { key: btoa(key) });
  await etcd("kv/put", { key: btoa("/now"), lease });
  const { out } = await konsul(["snapshot", "restore", file, "--prefix", "/", "--yes", "--json"], own);
  expect(JSON.parse(out).skipped).toEqual(["/now", "/then"].map((key) => ({ key, reason: "leased" })));
  expect((await konsul(["kv", "list"], own)).out).toBe("/now\n/plain\n");
});

test("without --yes it says what it would do, also for a prefix that the backup lacks", async () => {
  const file = await save();
  await agent.call("PUT /kv/typo/a", "1");
  const { code, problems } = await konsul(["snapshot", "restore", file, "--prefix", "typo/"]);
  expect([code, (await agent.call("GET /kv/typo/a")).status]).toEqual([1, 200]);
  expect(problems).toMatch(/1 deleted.*has no key under "typo\/".*Would delete: "typo\/a".*--yes/);
});

test("a key that is written during the restore keeps that write", async () => {
  for (const path of ["a", "b", "ttl?ttl=1h"]) await agent.call(`PUT /kv/race/${path}`, "saved");
  const file = await save();
  for (const key of ["a", "b", "ttl", "gone"]) await agent.call(`PUT /kv/race/${key}`, "later");
  const spy = spyOnWrites(async (_, send) => {
    spy.mockRestore();
    for (const key of ["a", "ttl", "gone"]) await agent.call(`PUT /kv/race/${key}`, "newest");
    return send();
  });
  const { code, out } = await konsul(["snapshot", "restore", file, "--prefix", "race/", "--yes", "--json"]);
  const { restored, skipped } = JSON.parse(out);
  expect([code, restored, skipped]).toEqual([
    1,
    1,
    ["a", "gone", "ttl"].map((key) => ({ key: `race/${key}`, reason: "changed" })),
  ]);
  const { entries } = (await agent.call("GET /kv/?prefix=race/")).body;
  expect(entries.map(({ value }) => value)).toEqual(["newest", "saved", "newest", "newest"]);
});

test("a restore that fails halfway prints its undo, and a second run finishes it", async () => {
  await Promise.all(Array.from({ length: 70 }, async (_, at) => agent.call(`PUT /kv/half/${at}`, "1")));
  const file = await save();
  await agent.call("DELETE /kv/half/?recurse");
  const full = { status: 503, headers: new Headers(), bytes: Buffer.from('{"error":"disk_full","message":"Full"}') };
  const spy = spyOnWrites(async (number, send) => (number === 2 ? full : send()));
  const { code, problems } = await konsul(["snapshot", "restore", file, "--prefix", "half/", "--yes"]);
  spy.mockRestore();
  expect([code, problems]).toEqual([1, expect.stringMatching(/Restored 64 keys.*\n.*Undo: konsul kv revert/)]);
  expect(await restore(file, "half/", "--yes")).toMatchObject({ created: 6, unchanged: 64 });
});

test("a value of the largest size returns, and one that is too large for the target changes nothing", async () => {
  const large = crypto.getRandomValues(new Uint8Array(512 * 1024));
  await agent.call("PUT /kv/big/a", "1");
  await agent.call("PUT /kv/big/z", large);
  const [file, saved] = [await save(), await keysOf("big/")];
  await agent.call("DELETE /kv/big/z");
  await restore(file, "big/", "--yes");
  expect((await keysOf("big/")) === saved).toBe(true);
  const narrow = await startAgent({ "limits.max_txn_bytes": 256 * 1024 });
  expect((await konsul(["snapshot", "restore", file, "--prefix", "big/", "--yes"], narrow)).code).toBe(0);
  expect((await keysOf("big/", narrow)) === saved).toBe(true);
  const small = await startAgent({ "limits.max_value_bytes": 1024 });
  const { code, problems } = await konsul(["snapshot", "restore", file, "--prefix", "big/", "--yes"], small);
  expect([code, problems, await keysOf("", small)]).toEqual([
    1,
    expect.stringContaining("big/z cannot be restored"),
    "",
  ]);
});

test("it needs only the permissions for its keys, and lacking one changes nothing", async () => {
  for (const key of ["app/a", "other/a"]) await agent.call(`PUT /kv/${key}`, "1");
  const [file, guarded] = [await save(), await startAgent({ "acl.enabled": true })];
  const as = async (token: string, ...words: string[]) => konsul([...words, "--token", token], guarded);
  const root = (await guarded.call("POST /acl/bootstrap")).body.secret;
  const tokenFor = async (name: string, capabilities: string) => {
    await as(root, "acl", "policy", "set", name, "--rule", `kv:prefix:app/:${capabilities}`);
    return (await as(root, "acl", "token", "create", "--policy", name)).out.trim();
  };
  const [weak, enough] = [await tokenFor("weak", "list,read,write"), await tokenFor("all", "list,read,write,delete")];
  await as(root, "kv", "put", "app/new", "1");
  const words = ["snapshot", "restore", file, "--yes", "--prefix"];
  expect(await as(weak, ...words, "app/")).toMatchObject({ code: 1, problems: expect.stringContaining("app/new") });
  expect((await as(enough, ...words, "")).code).toBe(1);
  expect((await as(root, "kv", "list")).out).toBe("app/new\n");
  expect(await as(enough, ...words, "app/")).toMatchObject({ code: 0, problems: expect.stringContaining("Undo: ") });
  expect((await as(root, "kv", "list")).out).toBe("app/a\n");
});

// Every command that changes keys, behind a proxy that drops the response to a write which the agent has applied.
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, expect, test } from "bun:test";
import { ArchiveWriter } from "../../src/backup/archive/testing/archive-writer.ts";
import { openStore } from "../../src/backup/index.ts";
import { shellWord } from "../../src/base/index.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { COMMANDS as CONSUL_COMMANDS } from "../../src/cli/consul/run.ts";
import { loadConfig } from "../../src/config/index.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { link } from "../api/linked.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { KONSUL } from "../executable.ts";
import { expectListed } from "../listed.ts";
import { until } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

const agent = await startAgent({ "limits.max_recursive_delete": 100 });
afterAll(stopAgents);

const names = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** Returns the index of the last write. */
async function fill(keys, value, at = agent) {
  let index;
  for (let from = 0; from < keys.length; from += 128) {
    const operations = keys.slice(from, from + 128).map((key) => ({ op: "set", key, value }));
    index = (await at.call("POST /kv/txn", { operations })).body.modify_index;
  }
  return index;
}

function file(content) {
  const path = join(temporaryFolder(), "file");
  writeFileSync(path, content);
  return path;
}

async function snapshotOf(keys) {
  await fill(keys, "saved", source);
  return file(await (await fetch(`${source.url}/snapshot`)).bytes());
}

async function storeOf(keys) {
  const cwd = temporaryFolder();
  mkdirSync(join(cwd, "store"));
  await konsul(["backup", "keygen", "key"], { cwd });
  const environment = { KONSUL_BACKUP_URL: `file://${cwd}/store`, KONSUL_BACKUP_KEY_FILE: join(cwd, "key") };
  const cluster = new ArchiveWriter(await openStore(loadConfig({ flags: new Map(), environment }).value.backup));
  await cluster.begin();
  for (const key of keys) cluster.put(key, "saved");
  await cluster.ship();
  return `--backup-url file://${cwd}/store --backup-key-file ${cwd}/key`;
}

const source = await startAgent({ datacenter: "east" });
await link(source, agent);

/** Commands that print an undo. Each prepares the keys under `root`, and returns its arguments. */
const WITH_UNDO = {
  "kv import": async (root) => {
    await fill(names(root, 100), "old");
    const keys = [...names(root, 300), `${root}0`];
    return file(keys.map((key, at) => JSON.stringify({ key, value: `new${at}` })).join("\n"));
  },
  "kv copy": async (root) => (await fill(names(`${root}a/`, 150), "old"), `${root}a/ ${root}b/`),
  "kv move": async (root) => (await fill(names(`${root}a/`, 80), "old"), `${root}a/ ${root}b/`),
  "kv sync": async (root) => {
    await fill(names(root, 150), "old");
    const directory = temporaryFolder();
    for (const name of names("", 70)) writeFileSync(join(directory, name), "new");
    return `${directory} ${root} --prune --yes`;
  },
  "kv mirror": async (root) => {
    await fill(names(root, 100), "old");
    await fill(names(root, 300), "new", source);
    return `${root} --from east --once --yes`;
  },
  "kv delete --recurse": async (root) => (await fill(names(root, 2600), "old"), root),
  "kv revert --prefix": async (root) => {
    const to = await fill(names(root, 10), "old");
    await fill(names(root, 4100), "new");
    return `${root} --to ${to}`;
  },
  "kv revert": async (root) => {
    for (const value of ["old", "new"]) await fill([`${root}a`], value);
    return `${root}a`;
  },
  "snapshot restore --prefix": async (root) => {
    await fill(names(root, 100), "old");
    return `${root} ${await snapshotOf(names(root, 150))} --yes`;
  },
  "backup restore --prefix": async (root) => {
    await fill(names(root, 100), "old");
    return `${root} ${await storeOf(names(root, 150))} --yes`;
  },
};

const WITHOUT_UNDO = {
  "kv put": async (root) => `${root}a new --cas 0`,
  "kv delete": async (root) => (await fill([`${root}a`], "old"), `${root}a`),
  "kv txn": async (root) => file(JSON.stringify([{ op: "set", key: `${root}a`, value: "new" }])),
  "kv erase": async (root) => (await fill([`${root}a`], "old"), `${root}a`),
  "consul kv put": async (root) => `${root}a new`,
  "consul kv delete": async (root) => (await fill([`${root}a`], "old"), `${root}a`),
  "consul kv import": async (root) =>
    `@${file(JSON.stringify(names(root, 3).map((key) => ({ key, flags: 0, value: "" }))))}`,
  lock: async (root) => `${root}a --once-per 1h --ttl 10s --wait 20s -- true`,
};

/** These write to all keys, so they run one after the other, at an agent of their own. */
const OF_ALL_KEYS = {
  migrate: async (root) => (await fill(names(root, 300), "new", consul), `--from ${consul.url} --timeout 2s`),
  "snapshot restore": async (root) => `${await snapshotOf(names(root, 10))} --yes`,
  "backup restore": async (root) => `${await storeOf(names(root, 10))} --yes`,
};
const consul = await startAgent({ "raft.node_name": "consul" });

/** A single word stands for all commands that begin with it. */
const CHANGE_NO_KEYS = [
  ..."acl agent cluster completion config datacenter debug health init leave login logout machine".split(" "),
  ..."recover scripts service session tls top version watch".split(" "),
  ...["get", "list", "history", "diff", "watch", "export", "env"].map((name) => `kv ${name}`),
  ...["save", "inspect"].map((name) => `snapshot ${name}`),
  ...["keygen", "status", "list", "skip-restore", "export", "verify", "resolve", "prune"].map((one) => `backup ${one}`),
];

/** Drops the response to the write with this number, and with `isPermanent` to all later ones. */
async function lossyProxy(url, { number, isPermanent }) {
  const seen = { writeCount: 0, lostCount: 0 };
  const forward = async (request, response) => {
    const { method, headers } = request;
    const body = await buffer(request);
    const reply = await fetch(url + request.url, { method, headers, ...(body.length > 0 && { body }) });
    const bytes = await reply.bytes();
    const isWrite = method !== "GET" && !request.url.includes("dry_run");
    // The number of a session's renewals depends on the machine's speed.
    const isCounted = isWrite && !request.url.includes("/renew");
    if (isCounted) seen.writeCount += 1;
    if (isPermanent ? isWrite && seen.writeCount >= number : isCounted && seen.writeCount === number) {
      seen.lostCount += 1;
      return request.socket.destroy();
    }
    for (const name of ["transfer-encoding", "content-encoding", "content-length"]) reply.headers.delete(name);
    return response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(bytes);
  };
  const server = createServer((request, response) => void forward(request, response));
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { seen, url: `http://127.0.0.1:${server.address().port}`, [Symbol.dispose]: () => server.close() };
}

async function stateOf(root, at) {
  const { entries } = (await at.call(`GET /kv/?limit=10000&prefix=${root}`)).body;
  // The keys of a lock have a time or a process ID.
  const valueOf = (value) => value.replace(/^(\d{4}-|konsul lock).*/, "lock");
  return entries.map(({ key, value }) => `${key.slice(root.length)}=${valueOf(value)}`).join(" ");
}

async function paste(command) {
  const env = { PATH: process.env["PATH"] ?? "", KONSUL_HTTP_ADDR: agent.url };
  const shell = Bun.spawn(["sh", "-c", `konsul() { ${shellWord(KONSUL)} "$@"; }; ${command}`], { env, stderr: "pipe" });
  expect(await shell.exited, `${command}\n${await shell.stderr.text()}`).toBe(0);
}

/** Runs the command, and then its printed undo. Returns the number of its writes, and the keys that it has left. */
async function check(name, prepare, loss, { at, done }) {
  const root = `${crypto.randomUUID()}/`;
  // A slow response must not count as a lost one. The undo inherits the flag.
  const words = `${name} ${await prepare(root)}${name in WITH_UNDO ? " --timeout 50s" : ""}`.split(" ");
  const start = await stateOf(root, at);
  using proxy = await lossyProxy(at.url, loss);
  const { code, problems } = await (words[0] === "consul"
    ? konsul(words.slice(1), { argv0: "consul", environment: { CONSUL_HTTP_ADDR: proxy.url } })
    : konsul(words, { url: proxy.url }));
  const state = await stateOf(root, at);
  const about = `${name}, ${JSON.stringify(loss)}: ${problems.slice(-2000)}`;
  expect(proxy.seen.lostCount > 0, about).toBe(done !== undefined);
  if (code === 0) expect(state, about).toBe(done ?? state);
  else expect([code, done !== undefined, UNKNOWN.test(problems)], about).toEqual([1, true, true]);
  if (name in WITH_UNDO) {
    const exact = /^Undo: (.*)$/m.exec(problems)?.[1];
    const fallback = /^Revert all changes since the start, also other clients': (.*)$/m.exec(problems)?.[1];
    expect([exact, fallback].filter(Boolean), about).toHaveLength(1);
    // Only a page of a revert, and a rejection, have no stored result for the retry.
    if (!loss.isPermanent && !/^kv (revert --prefix|delete)/.test(name))
      expect([code, fallback], about).toEqual([0, undefined]);
    await paste(exact ?? fallback);
    expect(await stateOf(root, at), about).toBe(start);
  }
  return { writeCount: proxy.seen.writeCount, state };
}

const UNKNOWN = /outcome .*is unknown|may or may not have|The job succeeded, but was not recorded/;

/** A check for each loss: of the first, a middle and the last write, once and permanently. */
async function checksOf(name, prepare, at) {
  const { writeCount, state: done } = await check(name, prepare, { number: Infinity }, { at });
  if (name in WITH_UNDO && name !== "kv revert") expect(writeCount, name).toBeGreaterThan(2);
  return [...new Set([1, Math.ceil(writeCount / 2), writeCount])].flatMap((number) =>
    [true, false].map((isPermanent) => async () => check(name, prepare, { number, isPermanent }, { at, done })),
  );
}

test("every command is known to change keys or not", () => {
  const changing = Object.keys({ ...WITH_UNDO, ...WITHOUT_UNDO, ...OF_ALL_KEYS }).map((name) => name.split(" --")[0]);
  const declared = COMMANDS.map(({ path }) => (CHANGE_NO_KEYS.includes(path[0]) ? path[0] : path.join(" ")));
  const ofConsul = CONSUL_COMMANDS.map(({ name }) => `consul ${name}`);
  declared.push(...ofConsul.filter((name) => /^consul kv (?!get|export)/.test(name)));
  expectListed("a list in test/cli/lost-responses.test.ts", [...changing, ...CHANGE_NO_KEYS], declared);
});

// They run together, as a bulk change retries for a minute.
for (const [name, prepare] of Object.entries({ ...WITH_UNDO, ...WITHOUT_UNDO }))
  test.concurrent(`after a lost response, ${name} completes or says what is unknown`, async () => {
    const checks = await checksOf(name, prepare, agent);
    await Promise.all(checks.map(async (one) => one()));
  });

test.concurrent("after a lost response, a command that writes all keys completes or says what is unknown", async () => {
  const at = await startAgent();
  for (const [name, prepare] of Object.entries(OF_ALL_KEYS))
    for (const one of await checksOf(name, prepare, at)) await one();
});

test("a revert whose page was repeated has no undo_command, and its partial undo spares other clients", async () => {
  const [to, before] = [await fill(["page/first"], "old"), await fill(names("page/", 2100), "new")];
  using proxy = await lossyProxy(agent.url, { number: 1 });
  const { code, out } = await konsul(`kv revert --prefix page/ --to ${to} --json`.split(" "), { url: proxy.url });
  const result = JSON.parse(out);
  expect([code, await stateOf("page/", agent), result.undo_command, result.undo]).toEqual([
    0,
    "first=old",
    undefined,
    undefined,
  ]);
  expect(result).toMatchObject({
    outcome_unknown: true,
    fallback_command: `konsul kv revert --prefix page/ --to ${before}`,
  });
  await fill(["page/theirs"], "theirs");
  await paste(result.partial_undo_command);
  expect((await stateOf("page/", agent)).split(" ")).toHaveLength(102);
});

/** Lets `respond` replace the agent's response to each page of a revert. */
function revertProxy(respond) {
  const fetchThrough = async (request) => {
    const { pathname, search } = new URL(request.url);
    const forward = async (more = search) => fetch(new Request(agent.url + pathname + more, request));
    return request.method === "PUT" ? respond(forward, search) : forward();
  };
  return Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: fetchThrough });
}

test("a page that an agent rejects halfway is repeated, and the undo is exact", async () => {
  const to = await fill(["half/first"], "old");
  await fill(names("half/", 100), "new");
  const start = await stateOf("half/", agent);
  let count = 0;
  using proxy = revertProxy(async (forward, search) => {
    if ((count += 1) > 1) return forward();
    const { reverted, created, changed, deleted, undo } = await (await forward(search.replace("=2000", "=30"))).json();
    const error = { error: "no_leader", message: "No leader", reverted, created, changed, deleted, undo };
    return Response.json(error, { status: 503 });
  });
  const { out } = await konsul(`kv revert --prefix half/ --to ${to} --json`.split(" "), { url: proxy.url.origin });
  expect(JSON.parse(out)).toMatchObject({ deleted: 100 });
  await paste(JSON.parse(out).undo_command);
  expect(await stateOf("half/", agent)).toBe(start);
});

test("a signal ends the retries, and the command says what is unknown", async () => {
  const words = await WITH_UNDO["kv move"]("signal/");
  const start = await stateOf("signal/", agent);
  using proxy = await lossyProxy(agent.url, { number: 2, isPermanent: true });
  const child = startCommand(`kv move ${words}`.split(" "), { url: proxy.url });
  await until("a response is lost", () => proxy.seen.lostCount);
  child.kill("SIGTERM");
  const problems = await child.stderr.text();
  expect([await child.exited, problems]).toEqual([
    143,
    expect.stringMatching(/Interrupted. Moved 32 keys.*\n.*unknown/),
  ]);
  await paste(/other clients': (.*)/.exec(problems)[1]);
  expect(await stateOf("signal/", agent)).toBe(start);
});

test("a command fails at once if no agent is reachable at its start, and names no unknown write", async () => {
  const url = `http://127.0.0.1:${freePorts(1)[0]}`;
  for (const line of [
    "kv delete a/ --recurse",
    "kv revert --prefix a/ --to 1",
    "kv revert a --to 1",
    "kv move a/ b/",
  ]) {
    const { code, problems } = await konsul(line.split(" "), { url });
    expect([code, problems]).toEqual([1, expect.stringMatching(/^konsul: Cannot reach the agent.*\n$/)]);
  }
});

test("a command that finds no leader at its start says that it changed nothing", async () => {
  const error = { error: "no_leader", message: "Accept a stale read" };
  using leaderless = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json(error, { status: 503 }) });
  const lines = ["kv delete a/ --recurse", "kv revert --prefix a/ --to 1"];
  const results = await Promise.all(lines.map(async (line) => konsul(line.split(" "), { url: leaderless.url.origin })));
  for (const { code, problems } of results)
    expect([code, problems]).toEqual([
      1,
      expect.stringMatching(/konsul: No cluster leader, so nothing was changed: try again\n$/),
    ]);
});

test("an older leader, which may ignore a long --only in the body, reverts nothing, and is to be upgraded", async () => {
  const to = await fill(["older/a"], "old");
  await fill(["older/a"], "theirs");
  const only = Array.from({ length: 1000 }, (_, at) => 1_000_000 + 2 * at).join();
  // 2.0.0 rejects the body, and 1.1.0 only the parameter.
  for (const field of ["body", "only"]) {
    using proxy = revertProxy(async (_, search) =>
      field === "body" || search.includes("only=")
        ? Response.json({ error: "bad_request", message: "Rejected", field }, { status: 400 })
        : fetch(`${agent.url}/kv/${search}`, { method: "PUT" }),
    );
    const line = `kv revert --prefix older/ --to ${to} --only ${only}`;
    const { code, problems } = await konsul(line.split(" "), { url: proxy.url.origin });
    expect([code, problems, await stateOf("older/", agent)]).toEqual([
      1,
      expect.stringContaining("upgrade the servers"),
      "a=theirs",
    ]);
  }
});

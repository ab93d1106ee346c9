// An undo takes back exactly its own run, and only an explicit deletion disturbs a lock.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createPrng, LAST_RUN_FLAGS, SEMAPHORE_FLAGS, shellWord } from "../../src/base/index.ts";
import * as bulk from "../../src/bulk/index.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { Undo } from "../../src/cli/kv/undo.ts";
import { startAgent, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { KONSUL } from "../executable.ts";
import { SEED } from "../fuzz.ts";
import { konsul } from "./command.ts";

const ROUNDS = 12;
const VERBS = ["import", "copy", "move", "delete"] as const;

let agent: TestAgent;
beforeAll(async () => void (agent = await startAgent()));
afterAll(stopAgents);

const kv = async (line: string, input?: string) =>
  konsul(["kv", ...line.split(" ")], { url: agent.url, ...(input !== undefined && { input }) });
const put = async (key: string, value: string | Uint8Array, more = "") =>
  (await agent.call(`PUT /kv?key=${key}${more}`, value)).body.modify_index;
const session = async (behavior: string) =>
  (await agent.call("POST /sessions", { ttl: "1h", behavior, lock_delay: "0s" })).body.id;
const listed = async (prefix: string) => (await agent.call(`GET /kv/?limit=10000&prefix=${prefix}`)).body.entries;
const values = async (prefix: string) =>
  Object.fromEntries((await listed(prefix)).map(({ key, value }) => [key, value]));
const linesOf = (entries: readonly object[]) => entries.map((one) => JSON.stringify(one)).join("\n");
const undoIn = (problems: string) => /^Undo(?: only the known writes)?: (.*)$/m.exec(problems)?.[1] ?? "true";

/** The data under a prefix: without holders, ephemeral keys and indexes. */
async function dataOf(prefix: string): Promise<Map<string, string>> {
  const data = (await listed(prefix)).filter(({ ephemeral }) => ephemeral !== true);
  return new Map(data.map((one) => [one.key, `${one.value ?? one.value_base64} ${one.flags} ${one.ttl}`]));
}

async function paste(command: string): Promise<number> {
  const env = { PATH: process.env["PATH"] ?? "", KONSUL_HTTP_ADDR: agent.url };
  return Bun.spawn(["sh", "-c", `konsul() { ${shellWord(KONSUL)} "$@"; }; ${command}`], { env, stderr: "ignore" })
    .exited;
}

/** A random store under `root`, a file to import into it, and a proxy with a second writer and a failure. */
async function scene(root: string, random: ReturnType<typeof createPrng>, { hasTargets, losesResponse }) {
  const names = ["a", "b"].flatMap((side) => Array.from({ length: 150 }, (_, at) => `${root}${side}/${at}`));
  const [releasing, deleting] = [await session("release"), await session("delete")];
  const someValue = () => random.pick([`v${random.between(0, 3)}`, "", Uint8Array.of(0xff, random.between(0, 2))]);
  const present = names.filter((key) => (hasTargets || key.includes("/a/")) && random.chance(0.7));
  const held = new Set(present.filter(() => random.chance(0.05)));
  const extra = (key: string) =>
    held.has(key) ? `&acquire=${random.pick([releasing, deleting])}` : random.chance(0.1) ? "&ttl=1h" : "";
  await Promise.all(present.map(async (key) => put(key, someValue(), `&flags=${random.between(0, 2)}${extra(key)}`)));
  const file = Array.from({ length: 250 }, () => ({
    key: random.pick(names),
    value: `v${random.between(0, 3)}`,
    flags: random.between(0, 2),
    ...(random.chance(0.1) && { ttl: "2h" }),
  }));
  const expected = await dataOf(root);
  const otherWrite = async () => {
    const key = random.pick(names);
    // A source that returns would keep the undo of a move from deleting the copy.
    if (held.has(key) || (key.includes("/a/") && (await agent.call(`GET /kv/${key}`)).status === 404)) return;
    const value = `v${random.between(0, 3)}`;
    if (random.chance(0.8)) expected.set(key, (await put(key, value), `${value} 0 undefined`));
    else if (key.includes("/b/") && (await agent.call(`DELETE /kv/${key}`)).status === 200) expected.delete(key);
  };
  const control = { failsAt: random.between(1, 25), hasWriter: true };
  let turn: Promise<unknown> = Promise.resolve();
  const forward = async (request: Request) => {
    const { pathname, search } = new URL(request.url);
    const isWrite = request.method !== "GET" && !search.includes("dry_run");
    if (isWrite && control.hasWriter) for (let left = random.between(0, 8); left > 0; left -= 1) await otherWrite();
    const fails = isWrite && (control.failsAt -= 1) === 0;
    const failure = Response.json({ error: "internal", message: "Broken" }, { status: 500 });
    if (fails && !losesResponse) return failure;
    const response = await fetch(new Request(agent.url + pathname + search, request));
    return fails ? failure : response;
  };
  const proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => (turn = turn.then(async () => forward(request))) as Promise<Response>,
  });
  return { file: linesOf(file), expected, proxy, control };
}

test(`the CLI's undo leaves the start plus a second writer's changes (seed ${SEED})`, async () => {
  const random = createPrng(SEED);
  for (let round = 0; round < ROUNDS; round += 1) {
    const [root, verb, hasTargets] = [`cli${round}/`, VERBS[round % 4], random.chance(0.6)];
    const { file, expected, proxy } = await scene(root, random, { hasTargets, losesResponse: false });
    const transfer = [`${root}a/`, `${root}b/`, ...(hasTargets ? ["--overwrite"] : [])];
    const words = { import: [], copy: transfer, move: transfer, delete: [root, "--recurse"] }[verb];
    const { problems } = await konsul(["kv", verb, ...words], { url: proxy.url.origin, input: file });
    await proxy.stop(true);
    expect(problems).toMatch(/^Undo: |Broken/m);
    expect(await paste(undoIn(problems)), problems).toBe(0);
    expect(await dataOf(root), problems).toEqual(expected);
  }
}, 600_000);

test(`the web UI's undo does the same, also after a lost response and a failure of its own (seed ${SEED})`, async () => {
  let undoneCount = 0;
  const random = createPrng(SEED);
  for (let round = 0; round < ROUNDS; round += 1) {
    const [root, verb, hasTargets] = [`ui${round}/`, VERBS[round % 4], random.chance(0.6)];
    const { file, expected, proxy, control } = await scene(root, random, {
      hasTargets,
      losesResponse: random.chance(0.5),
    });
    const through: bulk.Sender = {
      send: async ({ method, path, body = null, onceKey }) => {
        const type = typeof body === "string" ? "application/json" : "application/octet-stream";
        const headers = { "Content-Type": type, ...(onceKey !== undefined && { "Idempotency-Key": onceKey }) };
        const response = await fetch(proxy.url.origin + path, { method, body, headers });
        return { status: response.status, bytes: await response.bytes() };
      },
      explain: ({ bytes }) => JSON.parse(Buffer.from(bytes).toString()).message,
    };
    const run = new bulk.Run({ isUndoable: true });
    const stored = (await listed(verb === "delete" ? root : `${root}a/`)).map(bulk.toStored);
    const transfer = {
      from: `${root}a/`,
      to: `${root}b/`,
      isPrefix: true,
      isMove: verb === "move",
      mayOverwrite: hasTargets,
    };
    const entries = bulk.readEntries([Buffer.from(file)], { file: "file", isConsul: false });
    const steps =
      verb === "import"
        ? bulk.importSteps(entries, run)
        : verb === "delete"
          ? bulk.deleteSteps(stored, [])
          : bulk.transferSteps(stored, transfer, run);
    const onlyBroken = (cause: Error) => expect(cause.message).toBe("Broken");
    await bulk.apply(through, steps, run).catch(onlyBroken);
    Object.assign(control, { hasWriter: false, failsAt: random.between(1, 4) });
    await bulk.undo(through, run).catch(onlyBroken);
    control.failsAt = Infinity;
    await bulk.undo(through, run);
    await proxy.stop(true);
    undoneCount += run.inverse?.keyCount ?? 0;
    expect(await dataOf(root), verb).toEqual(expected);
  }
  expect(undoneCount).toBeGreaterThan(100);
}, 600_000);

test("an undo beyond the length of a URL is one command, keeps the keys of another client, and knows a key written twice", async () => {
  const theirs: Record<string, string> = {};
  let turn: Promise<unknown> = Promise.resolve();
  const forward = async (request: Request) => {
    const { pathname, search } = new URL(request.url);
    const key = `long/${Object.keys(theirs).length}-theirs`;
    await put(key, (theirs[key] = "theirs"));
    return fetch(new Request(agent.url + pathname + search, request));
  };
  using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => (turn = turn.then(async () => forward(request))) as Promise<Response>,
  });
  await put("long/0", (theirs["long/0"] = "original"));
  const file = Array.from({ length: 2500 }, (_, at) => ({
    key: `long/${at}`,
    value: "",
    ...(at < 1100 && { ttl: "1h" }),
  }));
  file.push({ key: "long/0", value: "override" });
  const { problems } = await konsul(["kv", "import"], { url: proxy.url.origin, input: linesOf(file) });
  expect(undoIn(problems)).toMatch(/^konsul kv revert [^&]*$/);
  expect(encodeURIComponent(/--only (\S+)/.exec(problems)![1]).length).toBeGreaterThan(7000);
  expect(await paste(undoIn(problems))).toBe(0);
  expect(await values("long/")).toEqual(theirs);
}, 300_000);

test("a repeated import writes nothing, so the first undo still works", async () => {
  await put("twice/a", "right");
  const file = linesOf([{ key: "twice/a", value: "wrong" }]);
  const [first, second] = [await kv("import", file), await kv("import", file)];
  expect(second.problems).not.toContain("Undo");
  await paste(undoIn(first.problems));
  expect(await values("twice/")).toEqual({ "twice/a": "right" });
});

test("--only undoes the listed writes of one key, or of a prefix", async () => {
  for (const scope of ["only1/a", "--prefix only2/"]) {
    const key = `${/only\d/.exec(scope)![0]}/a`;
    const start = await put(key, "start");
    const own = [await put(key, "own")];
    await put(key, "other");
    own.push(await put(key, "own"), await put(key, "start"));
    expect((await kv(`revert ${scope} --to ${start} --only ${own.join()}`)).code).toBe(0);
    expect(await values(key)).toEqual({ [key]: "other" });
    expect((await kv(`revert ${scope} --to ${start} --only 9,3`)).code).toBe(2);
  }
});

test("a held key is data: it is exported, copied and brought back without its lock, but not moved or overwritten", async () => {
  await put("db/version", "41");
  const id = await session("release");
  await put("db/version", "41", `&acquire=${id}`);
  await put("db/other", "1");
  expect(await kv("export db/")).toMatchObject({ code: 0, out: expect.stringContaining('"value":"41"') });
  const folder = temporaryFolder();
  await Bun.write(join(folder, "stale"), "");
  expect(await kv(`export db/ --dir ${folder}`)).toMatchObject({
    code: 0,
    problems: expect.stringMatching(/no key.*"stale"/),
  });
  expect(readFileSync(join(folder, "version"), "utf8")).toBe("41");
  expect((await kv("copy db/ db2/")).code).toBe(0);
  expect((await kv("move db/ db3/")).code).toBe(1);
  for (const [value, code] of [
    ["41", 0],
    ["42", 1],
  ])
    expect((await kv("import", linesOf([{ key: "db/version", value }]))).code).toBe(code);
  expect(await values("db")).toEqual({ "db/version": "41", "db2/other": "1", "db2/version": "41", "db3/other": "1" });
  const { problems } = await kv("delete db/ --recurse");
  // A holder that loses its key ends its session.
  await agent.call(`DELETE /sessions/${id}`);
  expect(await paste(undoIn(problems))).toBe(0);
  expect(await listed("db/")).toEqual([expect.not.objectContaining({ session: id })]);
  expect(await values("db/")).toEqual({ "db/version": "41" });
});

test("a revert fails if it cannot bring data back, but not for a lock that was taken later", async () => {
  const to = await put("lost/a", "1");
  await put("lost/lock", "me", `&acquire=${await session("release")}`);
  expect((await kv(`revert --prefix lost/ --to ${to}`)).code).toBe(0);
  await put("lost/a", "2");
  await kv("erase lost/a");
  expect(await kv(`revert --prefix lost/ --to ${to}`)).toMatchObject({
    code: 1,
    problems: expect.stringMatching(/Incomplete.*"lost\/a"/),
  });
});

test("no import, revert or move disturbs a semaphore or sets a job's last run back", async () => {
  const [earlier, later] = [new Date(0).toJSON(), new Date().toJSON()];
  const [empty] = [await put("jobs/cfg", "1")];
  await put("jobs/bill/last-run", earlier, `&flags=${LAST_RUN_FLAGS}`);
  const middle = await put("jobs/pool/.lock", "old", `&flags=${SEMAPHORE_FLAGS}`);
  const { out: file } = await kv("export jobs/");
  await put("jobs/bill/last-run", later, `&flags=${LAST_RUN_FLAGS}`);
  await put("jobs/pool/.lock", "new", `&flags=${SEMAPHORE_FLAGS}`);
  const lines = [
    `revert --prefix jobs/ --to ${empty}`,
    `revert --prefix jobs/ --to ${middle}`,
    "import",
    "move jobs/ moved/",
  ];
  for (const line of lines) {
    expect((await kv(line, `${file}{"key":"jobs/pool/.lock","value":"x"}`)).code, line).toBe(0);
    expect(await values("jobs/"), line).toMatchObject({ "jobs/bill/last-run": later, "jobs/pool/.lock": "new" });
  }
  await kv("delete jobs/bill/last-run");
  await kv("import", file);
  expect(await values("jobs/bill/")).toEqual({ "jobs/bill/last-run": earlier });
});

test("an application's own last-run is data, and no version without the mark replaces a job's", async () => {
  const [earlier, later] = [new Date(0).toJSON(), new Date().toJSON()];
  await put("etl/job/last-run", later);
  const index = await put("etl/own/last-run", earlier);
  const { out: file } = await kv("export etl/");
  await put("etl/job/last-run", later, `&flags=${LAST_RUN_FLAGS}`);
  for (const line of [`revert --prefix etl/ --to ${index}`, "import"]) {
    await put("etl/own/last-run", later);
    expect((await kv(line, file)).problems, line).toContain("Skipped etl/job/last-run: konsul lock wrote it");
    expect(await values("etl/own/"), line).toEqual({ "etl/own/last-run": earlier });
  }
});

test("a denied key stops an import before its first write, and a token that only writes can import", async () => {
  const own = await startAgent({ "acl.enabled": true });
  const secret = "a-secret-of-at-least-32-characters";
  await own.call("POST /acl/bootstrap", { secret });
  const admin = async (route: string, body?: unknown) =>
    (await own.call(route, body, { "x-konsul-token": secret })).body;
  await admin("PUT /acl/policies/w", { rules: [{ resource: "kv", prefix: "mine/", capabilities: ["write"] }] });
  const environment = { KONSUL_TOKEN: (await admin("POST /acl/tokens", { policies: ["w"] })).secret };
  const mine = Array.from({ length: 100 }, (_, at) => ({ key: `mine/${at}`, value: "x" }));
  const importing = async (entries) => konsul(["kv", "import"], { url: own.url, environment, input: linesOf(entries) });
  expect(await importing([...mine, { key: "theirs", value: "x" }])).toMatchObject({
    code: 1,
    problems: expect.stringContaining("Line 101"),
  });
  expect((await admin("GET /kv/?prefix=mine/")).entries).toEqual([]);
  for (const counts of ["100 created", "100 changed"]) expect((await importing(mine)).problems).toContain(counts);
});

test("an undo that is too long for one argument has several --only", async () => {
  const own = [await put("split/a", "own")];
  await put("split/theirs", "theirs");
  own.push(await put("split/b", "own"));
  const run = new bulk.Run();
  for (const index of [...own, ...Array.from({ length: 30_000 }, (_, at) => own[1] + 1_000_000 + 2 * at)])
    run.addIndex(index);
  const undo = new Undo(run);
  undo.covers({ prefix: "split/" });
  const words = undo
    .command(new ParsedArgs([], new Map()))!
    .replace(/--keep-since \d+ /, "")
    .split(" ");
  expect(await konsul(words.slice(1), { url: agent.url })).toMatchObject({ code: 0 });
  expect(await values("split/")).toEqual({ "split/theirs": "theirs" });
});

test("an export to a directory fails if it leaves out a value, after it has written the others", async () => {
  for (const [at, [name, value, more, code]] of [
    ["tls", "1", "", 1],
    ["tls", "", "", 0],
    [".env", "1", "", 1],
    [".env", "1", `&acquire=${await session("release")}`, 1],
    ["empty/", "1", "", 1],
    ["empty/", "", "", 0],
    ["expiring", "1", "&ttl=1h", 0],
    ["lock", "1", `&acquire=${await session("delete")}`, 0],
  ].entries()) {
    await put(`files${at}/tls/resolver`, "r");
    await put(`files${at}/${name}`, value, more);
    const folder = temporaryFolder();
    expect((await kv(`export files${at}/ --dir ${folder}`)).code, `${name}=${value}${more}`).toBe(code);
    expect(readFileSync(join(folder, "tls/resolver"), "utf8")).toBe("r");
  }
});

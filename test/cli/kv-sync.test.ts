import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { keyBytes } from "../../src/base/index.ts";
import { Client } from "../../src/cli/agent-api/client.ts";
import { toRecord } from "../../src/cli/agent-api/json-record.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { ownLabel } from "../../src/cli/lock/label.ts";
import { LastRun } from "../../src/cli/lock/once-per.ts";
import { run } from "../../src/cli/run.ts";
import { Transport } from "../../src/client/index.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { forSeeds } from "../fuzz.ts";
import { captured, spyOnWrites } from "./in-process.ts";

const HERE = process.cwd();
let agent, spy;
beforeAll(async () => void (agent = await startAgent()));
afterEach(() => {
  spy?.mockRestore();
  process.chdir(HERE);
});
afterAll(stopAgents);

async function konsul(line: string, at = agent) {
  const [code, out, problems] = await captured(async () => run([...line.split(" "), "--http-addr", at.url]));
  return { code, out, problems };
}

function tree(files = {}, links = {}) {
  const root = temporaryFolder();
  const at = (path) => Buffer.from(keyBytes(join(root, path)));
  for (const path of Object.keys({ ...files, ...links })) mkdirSync(at(dirname(path)), { recursive: true });
  for (const [path, value] of Object.entries(files)) writeFileSync(at(path), value);
  for (const [path, target] of Object.entries(links)) symlinkSync(target, at(path));
  return root;
}

const many = (count, value = "1") => Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));
const put = async (key, value, query = "") =>
  expect((await agent.call(`PUT /kv?key=${encodeURIComponent(key)}${query}`, value)).status).toBe(200);
const entries = async (prefix) => (await agent.call(`GET /kv/?prefix=${prefix}`)).body.entries;
const values = async (prefix) =>
  Object.fromEntries(
    (await entries(prefix)).map((one) => [
      one.key.slice(prefix.length),
      one.value ?? Buffer.from(one.value_base64, "base64"),
    ]),
  );
const full = { status: 503, headers: new Headers(), bytes: Buffer.from('{"error":"disk_full","message":"Full"}') };
const failed = (text) => ({ code: 1, problems: expect.stringContaining(text) });
const undo = async (text, at = agent, more = "") =>
  expect((await konsul(/kv revert .* --keep-since \d+/.exec(text)[0] + more, at)).code).toBe(0);

test("random trees and keys agree after a sync, round-trip, and the undo restores the former state", async () => {
  await forSeeds(5, async (random) => {
    const top = crypto.randomUUID();
    const name = () => random.pick(["a", "é", "a b", "%2F?#", "-x\\y", "\n", "\uFFFDFF", "\uFFFDz", "\uFEFF"]);
    const path = () => `${Array.from({ length: random.between(1, 4) }, name).join("/")}.txt`;
    const value = () => random.pick(["", "1\n", "é\r\n", "\uFEFFa", Buffer.from([255, 0])]);
    const content = () => Object.fromEntries(Array.from({ length: random.pick([10, 90]) }, () => [path(), value()]));
    const [keys, files, prune] = [content(), content(), random.pick([" --prune", " --prune", ""])];
    const operations = Object.entries(keys).map(([key, one]) => ({
      op: "set",
      key: `${top}/${key}`,
      value_base64: Buffer.from(one).toString("base64"),
      flags: "18446744073709551615",
    }));
    await agent.call("POST /kv/txn", { operations });
    for (const key of [top, `${top}2/a`]) await put(key, "neighbour");
    const [before, line] = [await konsul(`kv export ${top}`), `kv sync ${tree(files)} ${top}${prune}`];
    for (const [flags, code] of [
      ["", 1],
      [" --dry-run --yes", 0],
      [" --check --yes", 1],
    ])
      expect((await konsul(line + flags)).code).toBe(code);
    expect(await konsul(`kv export ${top}`)).toEqual(before);
    const { undo_command } = JSON.parse((await konsul(`${line} --yes --json`)).out);
    const expected = prune === "" ? { ...keys, ...files } : files;
    expect(await values(`${top}/`)).toEqual(expected);
    expect(await values(top)).toMatchObject({ "": "neighbour", "2/a": "neighbour" });
    const synced = await entries(`${top}/`);
    for (const { key, flags } of synced) expect(flags > 0).toBe(key.slice(top.length + 1) in keys);
    for (const flag of ["--yes", "--check"]) expect((await konsul(`${line} ${flag}`)).code).toBe(0);
    expect(await entries(`${top}/`)).toEqual(synced);
    const copy = join(tree(), "new");
    await konsul(`kv export ${top} --dir ${copy}`);
    await konsul(`kv sync ${copy} copy/${top} --yes`);
    expect(await values(`copy/${top}/`)).toEqual(expected);
    await undo(undo_command);
    expect(await konsul(`kv export ${top}`)).toEqual(before);
  });
});

test("keys that cannot be files, ephemeral keys and those with a TTL are named, not exported and never changed", async () => {
  const odd = [
    "",
    "../out",
    "x/../../out",
    "./x",
    "dir/",
    "/abs",
    "x//y",
    ".env",
    ".git/config",
    "é".repeat(128),
    "n\uFFFD00",
    "a",
  ];
  for (const name of [...odd, "a/b"]) await put(`odd/${name}`, "1");
  await put("odd/ttl", "1", "&ttl=1h");
  const { id } = (await agent.call("POST /sessions", { ttl: "1h", behavior: "delete" })).body;
  await put("odd/lock", "1", `&acquire=${id}`);
  const [root, before] = [tree(), await values("odd/")];
  for (const line of [`kv export odd --dir ${root}/in`, `kv sync ${root}/in odd --prune --yes`]) {
    const { skipped } = JSON.parse((await konsul(`${line} --json`)).out);
    expect(skipped.map(({ key }) => key.slice(4)).toSorted()).toEqual([...odd, "ttl", "lock"].toSorted());
  }
  expect(readdirSync(root, { recursive: true, encoding: "utf8" }).toSorted()).toEqual(["in", "in/a", "in/a/b"]);
  for (const [code, files] of [
    [0, { a: "1" }],
    [0, { ttl: "1", lock: "1", ".env": "2" }],
    [1, { ttl: "2" }],
    [1, { lock: "2" }],
  ] as const)
    expect((await konsul(`kv sync ${tree(files)} odd --prune --yes`)).code).toBe(code);
  expect(await values("odd/")).toEqual(before);
  for (const name of ["ttl", "lock"]) {
    const check = async (value) => konsul(`kv sync ${tree({ [name]: value })} odd --check --trim-newline`);
    expect((await check("1\n")).code).toBe(0);
    expect(await check("2")).toMatchObject({ code: 1, out: expect.stringContaining(`+ odd/${name} "2"`) });
  }
});

test("the keys that konsul lock leaves are neither pruned nor drift, unlike similar ones", async () => {
  const client = new Client(new ParsedArgs([], new Map([["http-addr", [agent.url]]])));
  await new LastRun(client, "jobs/daily").store(new Date(), new Promise(() => {}));
  await put("jobs/lost", ownLabel());
  await put("jobs/other/last-run", new Date().toISOString());
  await put("jobs/time", new Date().toISOString());
  for (const flag of ["--yes", "--check"])
    expect((await konsul(`kv sync ${tree({ a: "1" })} jobs --prune ${flag}`)).code).toBe(0);
  expect(Object.keys(await values("jobs/"))).toEqual(["a", "daily/last-run", "lost"]);
});

test("an export of no keys warns, and a sync says what its undo needs", async () => {
  expect((await konsul(`kv export typo --dir ${tree()}`)).problems).toContain('no keys under "typo/"');
  expect((await konsul(`kv sync ${tree({ a: "1" })} needs --yes`)).problems).toMatch(/needs kv:delete.*\nUndo: /);
});

test("a file can become a directory, and the reverse", async () => {
  for (const files of [{ a: "1" }, { "a/b": "2" }, { a: "3" }]) {
    await konsul(`kv sync ${tree(files)} turn --prune --yes`);
    expect(await values("turn/")).toEqual(files);
  }
});

test("an interrupted sync in which a file and a directory replace each other can be repeated", async () => {
  for (const [round, name] of ["a", "a/b/c", "a"].entries()) {
    const files = { [name]: "1", ...many(63, String(round)), [`z${round}`]: "1" };
    const line = `kv sync ${tree(files)} cut --prune --yes`;
    spy?.mockRestore();
    spy = spyOnWrites(async (number, send) => (number === 2 ? full : send()));
    expect([(await konsul(line)).code, (await konsul(line)).code]).toEqual([1, 0]);
    expect(await values("cut/")).toEqual(files);
  }
});

test("an export replaces a file only with --overwrite, and writes through no link", async () => {
  for (const name of ["edited", "link", "dangling", "dir/a"]) await put(`out/${name}`, "key");
  const outside = tree({ a: "outside" });
  const root = tree({ edited: "file" }, { link: `${outside}/a`, dangling: `${outside}/b`, dir: outside });
  for (const [flag, count, edited] of [
    ["", 4, "file"],
    [" --overwrite", 3, "key"],
  ]) {
    expect(await konsul(`kv export out --dir ${root}${flag}`)).toMatchObject(failed(`lacks ${count} keys`));
    expect(readFileSync(`${root}/edited`, "utf8")).toBe(edited);
  }
  expect([readdirSync(outside), readFileSync(`${outside}/a`, "utf8")]).toEqual([["a"], "outside"]);
});

test("a directory that cannot be synced as a whole changes nothing", async () => {
  await put("bad/old", "1");
  const [outside, fifo] = [tree({ a: "1" }), tree({ a: "1" })];
  Bun.spawnSync(["mkfifo", `${fifo}/z`]);
  const linked = (z) => tree({ a: "1", ".git/config": "1" }, { z });
  const doubling = Array.from({ length: 60 }, (_, at) => [`d${at >> 1}/${at}`, `../d${(at >> 1) + 1}`]);
  process.chdir(linked(outside));
  for (const [root, problem] of [
    [`${outside}/missing`, "Cannot read"],
    [`${outside}/a`, "not a directory"],
    [tree({ ".git/config": "1" }), "has no files"],
    [fifo, "z is not a regular file"],
    ...[outside, `${outside}/a`, "..", ".git/config"].map((target) => [linked(target), "z is a symbolic link"]),
    ...["z", "missing"].map((target) => [linked(target), "Cannot read"]),
    [linked("."), "cycle"],
    [tree({ "d30/a": "1" }, Object.fromEntries(doubling)), "more than 1000 paths"],
    ["z", "absolute path"],
    [tree({ ...many(70), z: Buffer.alloc(512 * 1024 + 1) }), "bad/z cannot be synced"],
  ])
    expect(await konsul(`kv sync ${root} bad --prune --yes`)).toMatchObject(failed(problem));
  expect((await konsul(`kv sync ${outside}  --prune --yes`)).code).toBe(2);
  expect(await values("bad/")).toEqual({ old: "1" });
});

test("a mounted ConfigMap is synced, and --trim-newline removes one line end of text", async () => {
  const binary = Buffer.from([255, 10]);
  const files = { "..2026/a": "1\n\n", "..2026/sub/b": "\uFEFF2\r\n", binary };
  process.chdir(tree(files, { "..data": "..2026", a: "..data/a", sub: "..data/sub" }));
  expect((await konsul("kv sync . map --yes --trim-newline")).problems).toMatch(/byte order mark.*: "map\/sub\/b"/);
  expect(await values("map/")).toEqual({ a: "1\n", "sub/b": "\uFEFF2", binary });
});

test("a sync is one transaction up to the last byte that fits, and --atomic refuses more", async () => {
  // A key of 5 bytes counts for its condition and for its write.
  const sized = (extra) => ({ a: Buffer.alloc(2 ** 19), b: Buffer.alloc(2 ** 19 - 20 + extra) });
  for (const [prefix, fitting, larger] of [
    ["num", many(64), many(65)],
    ["big", sized(0), sized(1)],
  ] as const) {
    expect(await konsul(`kv sync ${tree(larger)} ${prefix} --yes --atomic`)).toMatchObject(failed("one transaction"));
    expect(await entries(prefix)).toEqual([]);
    await konsul(`kv sync ${tree(fitting)} ${prefix} --yes`);
    expect(new Set((await entries(prefix)).map((one) => one.modify_index)).size).toBe(1);
  }
});

test.each([
  [3, 1],
  [70, 70],
])("a key that changes during a sync of %d files is a conflict, and %d keys result", async (count, left) => {
  spy = spyOnWrites(async (number, send) => {
    if (number === 1) await put(`race${count}/k1`, "manual");
    return send();
  });
  expect(await konsul(`kv sync ${tree(many(count))} race${count} --yes`)).toMatchObject(
    failed(`Conflict: "race${count}/k1"`),
  );
  const found = await values(`race${count}/`);
  expect([found.k1, Object.keys(found).length]).toEqual(["manual", left]);
});

test("a sync that fails halfway can be undone or repeated, and offers no undo without a history", async () => {
  const line = `kv sync ${tree(many(70))} half --yes`;
  const halfway = async (at) => {
    spy?.mockRestore();
    spy = spyOnWrites(async (number, send) => (number === 2 ? full : send()));
    return (await konsul(line, at)).problems;
  };
  await undo(await halfway(agent));
  expect(await entries("half/")).toEqual([]);
  const forgetful = await startAgent({ "history.keep": "0" });
  expect(await halfway(forgetful)).toMatch(
    /^This sync does not fit.*\n(Created .*\n){64}.*Synced 64 keys.*\nThis cannot be undone/,
  );
  expect(await konsul(`${line} --check`, forgetful)).toMatchObject(failed("6 created"));
  expect((await konsul(line, forgetful)).problems).toMatch(/6 created.*\nThis cannot be undone/);
});

test("10,000 files take one write for every 64, and none when they are unchanged", async () => {
  const line = `kv sync ${tree(many(10_000))} wide --prune --yes --json`;
  let writeCount = 0;
  spy = spyOnWrites(async (number, send) => ((writeCount = number), send()));
  for (const counts of [{ created: 10_000 }, { unchanged: 10_000 }]) {
    expect(JSON.parse((await konsul(line)).out)).toMatchObject(counts);
    expect(writeCount).toBe(Math.ceil(10_000 / 64));
  }
});

test("a token for the prefix suffices at a follower and a client agent, and --check names who made the drift", async () => {
  const { leader, followers, peers, token: root, untilApplied } = await startCluster({ "acl.enabled": true });
  const tokenFor = async (name, capabilities) => {
    await konsul(`acl policy set ${name} --rule kv:prefix:app/:${capabilities} --token ${root}`, leader);
    const { out } = await konsul(`acl token create --policy ${name} --description ${name} --token ${root}`, leader);
    return ` --token ${out.trim()}`;
  };
  const [alice, ci] = [await tokenFor("alice", "list,read,write"), await tokenFor("ci", "list,read,write,delete")];
  const long = "x".repeat(100);
  for (const key of ["a", "extra"]) await konsul(`kv put app/${key} ${long}old${alice}`, leader);
  await untilApplied();
  const line = `kv sync ${tree({ a: `${long}new` })} app --prune`;
  for (const [at, author] of [
    [followers[0], "alice"],
    [await startMachine(peers), "ci"],
  ] as const) {
    expect(await konsul(`${line} --yes${alice}`, at)).toMatchObject(failed("app/extra cannot be synced"));
    const { code, out } = await konsul(`${line} --check${ci}`, at);
    expect(code).toBe(1);
    expect(out).toMatch(new RegExp(`^- app/a "x+old"\n\\+ app/a "x+new"\n  last change: \\w+ by ${author}, \\d{4}-`));
    await undo((await konsul(`${line} --yes${ci}`, at)).problems, at, ci);
  }
});

test("a transaction that is too large is recognized by its reason, whatever the message", async () => {
  const narrow = await startAgent({ "limits.max_txn_bytes": 2048 });
  const request = Object.getOwnPropertyDescriptors(Transport.prototype).request.value;
  spy = spyOn(Transport.prototype, "request").mockImplementation(async function (...words) {
    const response = await request.apply(this, words);
    if (response.status !== 413) return response;
    return { ...response, bytes: Buffer.from(JSON.stringify({ ...toRecord(response.bytes), message: "Reworded" })) };
  });
  const value = "x".repeat(3000);
  expect(await konsul(`kv sync ${tree({ a: value })} narrow/ --yes`, narrow)).toMatchObject({ code: 0 });
  expect((await narrow.call("GET /kv/narrow/a?raw")).text).toBe(value);
});

test("--prune spares the keys of an empty directory at any depth, and names it", async () => {
  const kept = { "db/host": "1", "db/deep/port": "1", "team/lib/x": "1", "cloned/x": "1" };
  await konsul(`kv sync ${tree({ ...kept, a: "1", db2: "1", "team/old": "1", "gone/x": "1" })} sub --yes`);
  const root = tree({ a: "1", "cloned/.git": "gitdir: elsewhere" });
  for (const path of ["db", "team/lib", "unused"]) mkdirSync(join(root, path), { recursive: true });
  const { code, problems } = await konsul(`kv sync ${root} sub --prune --yes`);
  expect([code, await values("sub/")]).toEqual([0, { ...kept, a: "1" }]);
  expect(Array.from(problems.matchAll(/empty directory (\S+)/g), ([, path]) => path)).toEqual(
    ["cloned", "db", "team/lib"].map((path) => join(root, path)),
  );
  expect(await konsul(`kv sync ${tree({ "lib/.git": "" })} sub/team --prune --yes`)).toMatchObject(
    failed("has no files"),
  );
});

test("--check reports the keys of an emptied directory, but not those of a submodule", async () => {
  const directories = ["flags", "cloned", "lib", "deep/a #b", "own/inner", "lib2"];
  await konsul(
    `kv sync ${tree({ a: "1", ...Object.fromEntries(directories.map((one) => [`${one}/x`, "1"])) })} mod --yes`,
  );
  const root = tree({
    ".gitmodules":
      '[submodule "flags"]\n\tpath = config/lib\r\n[submodule "b"]\n\tPath="config/deep/a #b"\n\tpath = flags\n',
    "config/a": "1",
    "config/cloned/.git": "",
    "config/own/.gitmodules": '[submodule "c"]\n path = inner/ # comment\n',
  });
  for (const path of directories) mkdirSync(join(root, "config", path), { recursive: true });
  const check = async (flags) => {
    const { code, out } = await konsul(`kv sync ${root}/config mod --check --json${flags}`);
    return [code, JSON.parse(out).differences.map(({ key }) => key)];
  };
  expect(await check(" --prune")).toEqual([1, ["mod/flags/x", "mod/lib2/x"]]);
  expect(await check(" --prune --exclude flags --exclude lib2")).toEqual([0, []]);
  expect(await check("")).toEqual([0, []]);
});

test("--prune deletes the keys of a directory that has only dot files or excluded ones", async () => {
  await konsul(`kv sync ${tree({ a: "1", "kept/x": "1", "module/x": "1", "docs/x": "1" })} bare --yes`);
  const root = tree({ a: "1", "kept/.gitkeep": "", "module/.git": "", "module/.gitignore": "", "docs/a.md": "1" });
  const { code } = await konsul(`kv sync ${root} bare --prune --yes --exclude *.md`);
  expect([code, await values("bare/")]).toEqual([0, { a: "1" }]);
  expect(await konsul(`kv sync ${tree({ ".gitkeep": "" })} bare --prune --yes`)).toMatchObject(failed("has no files"));
});

test("--exclude leaves files and keys alone at any depth, and an applied sync names its keys without values", async () => {
  const others = { "run/pid": "1", "a/run/pid": "1", "db.local": "key", top: "1" };
  await konsul(`kv sync ${tree({ ...others, old: "secret", port: "secret", "a/top": "1" })} ex --yes`);
  const files = { port: "secret2", "b/run": "1", "README.md": "1", "b/x.yml~": "1", "db.local": "file" };
  const flags = ["*.md", "*~", "*.local", "run/", "/top", "link"].map((glob) => `--exclude ${glob}`).join(" ");
  const line = `kv sync ${tree(files, { "b/link": "missing" })} ex --prune ${flags}`;
  const { out, problems } = await konsul(`${line} --yes`);
  expect(await values("ex/")).toEqual({ ...others, port: "secret2", "b/run": "1" });
  expect(problems).toStartWith(
    "Changed ex/port\nCreated ex/b/run\nDeleted ex/a/top\nDeleted ex/old\nSkipped 4 keys because of --exclude",
  );
  expect(out + problems).not.toContain("secret");
  expect((await konsul(`${line} --check`)).code).toBe(0);
  for (const glob of ["!port", "/", "port\r"]) expect((await konsul(`${line} --exclude ${glob} --yes`)).code).toBe(2);
  const { applied } = JSON.parse((await konsul(`kv sync ${tree({ port: "3" })} ex --yes --json`)).out);
  expect(applied).toEqual([{ key: "ex/port", effect: "changed" }]);
});

test("--exclude lets a token sync a prefix in which some keys are denied to it", async () => {
  const management = crypto.randomUUID();
  const secured = await startAgent({ "acl.enabled": true, "acl.initial_management_token": management });
  const root = ` --token ${management}`;
  await konsul(
    `acl policy set ci --rule kv:prefix:app/:list,read,write,delete --rule kv:prefix:app/run/:deny${root}`,
    secured,
  );
  for (const key of ["run/pid 1", "old 1", "b 1", "ttl 1 --ttl 1h"]) await konsul(`kv put app/${key}${root}`, secured);
  const token = (await konsul(`acl token create --policy ci${root}`, secured)).out.trim();
  const line = `kv sync ${tree({ a: "1", b: "2", "run/pid": "2" })} app --prune --yes --token ${token}`;
  expect((await konsul(line, secured)).code).toBe(1);
  expect(await konsul(`${line} --exclude run`, secured)).toMatchObject({
    code: 0,
    problems: expect.stringMatching(
      /cannot read all keys.*\nChanged app\/b\nCreated app\/a\nDeleted app\/old\nSkipped app\/ttl/,
    ),
  });
  expect((await konsul(`${line} --exclude other`, secured)).problems).toContain("app/run/pid cannot be synced");
  expect((await konsul(`kv get app/run/pid${root}`, secured)).out.trim()).toBe("1");
});

test.each([
  ["app.json/db/port", "app.json"],
  ["db", "db/deep/host"],
])("the key %s beside the file %s gets a warning whose remedy works", async (key, file) => {
  const prefix = crypto.randomUUID();
  await put(`${prefix}/${key}`, "1");
  const line = `kv sync ${tree({ [file]: "1" })} ${prefix}`;
  expect((await konsul(`${line} --prune --dry-run`)).problems).not.toContain("beside");
  expect(await konsul(`${line} --yes`)).toMatchObject({
    code: 0,
    problems: expect.stringMatching(/beside.*Add --prune/),
  });
  const { code, problems } = await konsul(`${line} --prune --check`);
  const [warning, remedy] = /.*beside.*Run konsul (.*) --http-addr/.exec(problems);
  expect([code, warning.includes(`"${prefix}/${key}"`), warning.includes(`"${prefix}/${file}"`)]).toEqual([
    0,
    true,
    true,
  ]);
  await konsul(remedy);
  expect(await values(`${prefix}/`)).toEqual({ [file]: "1" });
});

test("a prefix with a dot segment and invalid JSON or YAML get warnings, and are synced", async () => {
  for (const prefix of ["./dots", "../dots/", "dots/."])
    expect(await konsul(`kv sync ${tree({ port: "1" })} ${prefix} --yes`)).toMatchObject({
      code: 0,
      problems: expect.stringMatching(/stay in the keys, as in ".*\/port". You may mean the prefix "dots\/"/),
    });
  const valid = { "ok.json": "{}\n", "empty.json": "", "two.yaml": "a: 1\n---\na: !Ref b\n", "text.txt": "{" };
  const invalid = { "a.json": '{"a": 1,', "b.YML": "a: 1\nb: [secret\n", "c.yaml": "a: 1\na: 2\n" };
  const { code, problems } = await konsul(`kv sync ${tree({ ...valid, ...invalid })} v1.0 --yes`);
  const named = Array.from(problems.matchAll(/v1.0\/(\S+) is not valid \w+: line \d/g), ([, name]) => name);
  expect([code, named, await values("v1.0/")]).toEqual([0, Object.keys(invalid), { ...valid, ...invalid }]);
  expect(problems).not.toMatch(/secret|PREFIX|ok.json is/);
});

test("--strict names every malformed value with its line, and writes nothing", async () => {
  const invalid = {
    "a.json": ['{\n"a": secret}', 2],
    "alias.yaml": ["a: &a 1\nb: *a\nc: *secret\n", 3],
    "conflict.yaml": ["# hosts\n<<<<<<< HEAD\n- a\n=======\n- b\n>>>>>>> main\n", 2],
    "empty.json": ["", 1],
    "latin.yml": [Buffer.from("a: 1\nb: \xE9\n", "latin1"), 2],
    "second.yaml": ["a: 1\n---\na: 1\na: 2\n", 4],
  };
  const valid = { "ok.json": "{}", "empty.yaml": "", "ok.yaml": "a: &a [1]\nb: *a\nc: |\n  <<<<<<< x\n" };
  const root = tree({ ...valid, ...Object.fromEntries(Object.entries(invalid).map(([name, [text]]) => [name, text])) });
  await konsul(`kv sync ${root} loose --yes`);
  for (const source of [root, "--from-keys loose"])
    for (const flags of ["--yes", "--dry-run", "--dry-run --json", "--check"]) {
      const { code, problems } = await konsul(`kv sync ${source} strict --strict ${flags}`);
      const named = problems.matchAll(/\/(\S+) is not valid \w+: line (\d+)/g);
      expect([code, Array.from(named, ([, name, line]) => [name, Number(line)])]).toEqual([
        1,
        Object.entries(invalid).map(([name, [, line]]) => [name, line]),
      ]);
      expect(problems).not.toContain("secret");
    }
  expect(await entries("strict/")).toEqual([]);
  // Neither a skipped key nor a malformed value that stays is a failure.
  await put("loose/ttl", "1", "&ttl=1h");
  expect((await konsul(`kv sync ${root} loose --strict --prune --exclude a.json --yes`)).code).toBe(0);
  expect((await konsul(`kv sync ${tree(valid)} strict --strict --yes`)).code).toBe(0);
  expect(await values("strict/")).toEqual(valid);
});

test("one line counts the folders of Consul's web UI", async () => {
  for (const name of Object.keys(many(12))) await put(`ui/${name}/`, "");
  await put("ui/value/", "1");
  for (const line of [`kv export ui --dir ${tree()}`, `kv sync ${tree({ a: "1" })} ui --dry-run`]) {
    expect((await konsul(line)).problems).toMatch(/^Skipped 12 keys .* and 2 more\nSkipped ui\/value\/: /);
    expect(JSON.parse((await konsul(`${line} --json`)).out).skipped[0]).toEqual({ key: "ui/k0/", reason: "file_name" });
  }
});

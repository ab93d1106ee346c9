import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrng, shellWord } from "../../src/base/index.ts";
import { startAgent, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { KONSUL } from "../executable.ts";
import { SEED } from "../fuzz.ts";
import { until } from "../until.ts";
import { konsul } from "./command.ts";

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent({ "etcd.port": freePorts(1)[0] });
});
afterAll(stopAgents);

const kv = async (words: readonly string[], input?: string) =>
  konsul(["kv", words[0], "--http-addr", agent.url, ...words.slice(1)], input === undefined ? {} : { input });
const put = async (key: string, value: string, more = "") =>
  (await agent.call(`PUT /kv?key=${encodeURIComponent(key)}${more}`, value)).body.modify_index;

type State = Record<string, string>;

/** Value, flags and TTL of each key. */
async function state(prefix = ""): Promise<State> {
  const { entries } = (await agent.call(`GET /kv/?limit=10000&prefix=${encodeURIComponent(prefix)}`)).body;
  return Object.fromEntries(entries.map(({ key, value, flags, ttl }) => [key, `${value} ${flags} ${ttl ?? "-"}`]));
}

/** Runs a printed command as a user would: in a shell, with nothing but the text. */
async function paste(command: string): Promise<string> {
  const script = `konsul() { ${shellWord(KONSUL)} "$@"; }; ${command}`;
  const child = Bun.spawn(["sh", "-c", script], { env: { PATH: process.env["PATH"] ?? "" }, stderr: "pipe" });
  const problems = await new Response(child.stderr).text();
  expect([command, problems, await child.exited]).toEqual([command, problems, 0]);
  return problems;
}

function countsBetween(before: State, after: State) {
  const [old, young] = [Object.keys(before), Object.keys(after)];
  return {
    created: young.filter((key) => !(key in before)).length,
    changed: young.filter((key) => key in before && before[key] !== after[key]).length,
    deleted: old.filter((key) => !(key in after)).length,
  };
}

const NAMES = ["plain", "it's", "a b", "$(id)`id`", "--json", "-h", '"\\*', "new\nline", "é😀", "a&b=c%20#+", "!;~"];

test(`each bulk command counts what it does, as its dry run did, and its undo undoes it (seed ${SEED})`, async () => {
  const random = createPrng(SEED);
  let serial = 0;
  const someKeys = (prefix: string) =>
    NAMES.filter((_, at) => at === 0 || random.chance(0.4)).map((name) => ({
      key: prefix + name,
      value: `v${serial++}`,
      flags: random.between(0, 3),
      ...(random.chance(0.3) ? { ttl: `${random.between(1, 9)}h` } : {}),
    }));
  const fill = async (prefix: string) => {
    let index = 0;
    for (const { key, value, flags, ttl } of someKeys(prefix))
      index = await put(key, value, `&flags=${flags}${ttl === undefined ? "" : `&ttl=${ttl}`}`);
    return String(index);
  };
  for (const [round, name] of NAMES.entries()) {
    const [from, to] = [`${name}/`, `${random.pick(NAMES)}-${round}/`];
    const index = await fill(from);
    await fill(from);
    await fill(to);
    const file = [...someKeys(from), ...someKeys(to)].map((entry) => JSON.stringify(entry)).join("\n");
    const commands = [
      ["revert", `--prefix=${from}`, "--to", index],
      ["move", "--overwrite", "--", from, to],
      ["delete", "--recurse", "--", from],
      ["import"],
      ["copy", "--overwrite", "--", from, to],
      ["move", "--", `${from}plain`, `${name}-moved`],
    ];
    const [verb, ...rest] = commands[(round + SEED) % commands.length];
    const before = await state();
    const plan = JSON.parse((await kv([verb, "--json", "--dry-run", ...rest], file)).out);
    expect(await state()).toEqual(before);
    const done = JSON.parse((await kv([verb, "--json", ...rest], file)).out);
    const after = await state();
    const counts = countsBetween(before, after);
    expect([verb, plan, done]).toMatchObject([verb, counts, counts]);
    const lifetimes = (keys: State, prefix: string) => NAMES.map((one) => prefix + one in keys && keys[prefix + one]);
    if (rest[0] === "--overwrite")
      expect(lifetimes(after, to)).toEqual(lifetimes(before, from).map((one, at) => one || lifetimes(before, to)[at]));
    expect(done.undo_command).not.toMatch(/\p{Cc}/u);
    await paste(done.undo_command);
    expect(await state()).toEqual(before);
  }
});

test("an undo leaves alone what was written later, and names it", async () => {
  await put("later/a", "1");
  const { problems } = await kv(["move", "later/a", "later/b"]);
  await put("later/b", "2");
  expect(await paste(/^Undo: (.*)$/m.exec(problems)![1])).toContain("Skipped later/b: it has changed since");
  expect(await state("later/")).toEqual({ "later/a": "1 0 -", "later/b": "2 0 -" });
});

test("the undo of a move keeps the copies if a source cannot be brought back", async () => {
  for (const [name, from, to] of [
    ["only/", "only/old/", "only/new/"],
    ["sole/", "sole/old/a", "sole/new/a"],
  ]) {
    await put(`${name}old/a`, "1");
    const { undo_command: undo } = JSON.parse((await kv(["move", "--json", from, to])).out);
    await (name === "only/" ? kv(["erase", `${name}old/a`]) : put(`${name}old/a`, "other"));
    expect(await paste(`${undo}; test $? = 1`)).toContain(`Skipped ${name}old/a`);
    expect(await state(`${name}new/`)).toEqual({ [`${name}new/a`]: "1 0 -" });
  }
});

test("a move to the parent prefix reuses the names that it frees, and overwrites no key that has yet to move", async () => {
  for (const [at, [first, second]] of [
    ["1h", ""],
    ["1h", "2h"],
    ["", "2h"],
    ["", ""],
  ].entries()) {
    await put(`up${at}/b/a`, "1", first && `&ttl=${first}`);
    await put(`up${at}/b/b/a`, "2", second && `&ttl=${second}`);
    expect(await kv(["move", `up${at}/b/`, `up${at}/`])).toMatchObject({ code: 0 });
    expect(await state(`up${at}/`)).toEqual({
      [`up${at}/a`]: `1 0 ${first || "-"}`,
      [`up${at}/b/a`]: `2 0 ${second || "-"}`,
    });
  }
  // The two keys that collide are in different transactions.
  const names = ["b/x", ...Array.from({ length: 40 }, (_, at) => `c${at}`), "x"];
  await kv(["import"], names.map((name) => JSON.stringify({ key: `clash/b/${name}`, value: name })).join("\n"));
  const before = await state("clash/");
  expect((await kv(["move", "--overwrite", "clash/b/", "clash/"])).problems).toContain("before it is moved");
  expect(await state("clash/")).toEqual(before);
});

test.each([
  ["SIGINT", 130],
  ["SIGTERM", 143],
])("after %s during a write, the undo includes that write", async (signal, code) => {
  const lines = Array.from({ length: 200 }, (_, at) => `{"key":"stop/from/${at}","value":"${at}"}`);
  await kv(["import"], lines.join("\n"));
  const before = await state("stop/");
  const temporary = temporaryFolder();
  for (const words of [["move", "stop/from/", "stop/to/"], ["import"]]) {
    let [problems, isSent] = ["", false];
    // Holds back the response to the first write until the command has seen the signal.
    using proxy = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) => {
        const { pathname, search } = new URL(request.url);
        const response = await fetch(new Request(agent.url + pathname + search, request));
        if (pathname + search === "/kv/txn" && !isSent) {
          isSent = true;
          child.kill(signal);
          await until("the command reports the signal", () => problems !== "");
        }
        return response;
      },
    });
    const child = Bun.spawn([KONSUL, "kv", ...words, "--http-addr", proxy.url.origin], {
      stdin: Buffer.from(lines.join("\n").replaceAll("/from/", "/new/")),
      stderr: "pipe",
      env: { TMPDIR: temporary },
    });
    for await (const chunk of child.stderr) problems += Buffer.from(chunk).toString();
    expect([await child.exited, problems]).toEqual([code, expect.stringMatching(/Interrupted. \w+ (32|128) keys/)]);
    await paste(/^Undo: (.*)$/m.exec(problems)![1]);
    expect([await state("stop/"), readdirSync(temporary)]).toEqual([before, []]);
  }
});

test("a revert and a delete of several pages are counted and undone whole", async () => {
  const index = await put("pages/kept", "1");
  const lines = Array.from({ length: 4500 }, (_, at) => `{"key":"pages/${at}","value":"${at}"}`);
  await kv(["import"], lines.join("\n"));
  const before = await state("pages/");
  for (const words of [
    ["revert", "--prefix", "pages/", "--to", String(index)],
    ["delete", "pages/", "--recurse", "--limit", "4500"],
  ]) {
    const done = JSON.parse((await kv([...words, "--json"])).out);
    expect([done.deleted, await state("pages/")]).toEqual([4500, { "pages/kept": "1 0 -" }]);
    await paste(done.undo_command);
    expect(await state("pages/")).toEqual(before);
  }
});

test("a key in the way stops a move before its first write", async () => {
  const lines = Array.from({ length: 40 }, (_, at) => `{"key":"way/from/${at}","value":""}`);
  await kv(["import"], [...lines, '{"key":"way/to/9","value":""}'].join("\n"));
  const before = await state("way/");
  expect(await kv(["move", "way/from/", "way/to/"])).toMatchObject({
    code: 1,
    problems: expect.stringContaining("way/to/9 already exists"),
  });
  expect(await state("way/")).toEqual(before);
});

test("without a history, no undo is offered", async () => {
  const { url, call } = await startAgent({ "history.keep": 0 });
  await call("PUT /kv/a/b", "1");
  const { problems } = await konsul(["kv", "delete", "a/", "--recurse"], { url });
  expect(problems).toBe("Deleted 1 key\nThis cannot be undone: the server retains no history\n");
});

describe("keys that end", () => {
  beforeAll(async () => {
    const session = (await agent.call("POST /sessions", { ttl: "1h", behavior: "delete" })).body.id;
    await put("ends/lock", "me", `&acquire=${session}`);
    await put("ends/ttl", "1", "&ttl=90m&flags=7");
    const { ID } = (await agent.call("POST /v3/lease/grant", { TTL: 3600 })).body;
    await agent.call("POST /v3/kv/put", { key: btoa("ends/leased"), value: btoa("me"), lease: ID });
    expect(Object.keys(await state("ends/"))).toHaveLength(3);
  });
  const SKIPPED = /Skipped ends\/leased: .*lease\nSkipped ends\/lock: .*lock/;

  test("keep their TTL in an export, a list and a copy; locks and leased keys are skipped and named", async () => {
    const exported = await kv(["export", "ends/"]);
    expect(exported.out).toBe('{"key":"ends/ttl","value":"1","flags":7,"ttl":"90m"}\n');
    expect(exported.problems).toMatch(SKIPPED);
    const listed = await kv(["list", "ends/", "--json"]);
    for (const [at, { out }] of [exported, listed].entries()) {
      await kv(["import"], out.replaceAll("ends/", `again${at}/`));
      expect(await state(`again${at}/`)).toEqual({ [`again${at}/ttl`]: "1 7 90m" });
    }
    expect((await kv(["copy", "ends/", "copied/"])).problems).toMatch(SKIPPED);
    expect(await state("copied/")).toEqual({ "copied/ttl": "1 7 90m" });
    expect(await kv(["export", "ends/", "--consul"])).toMatchObject({
      out: expect.not.stringContaining("ends/"),
      problems: expect.stringContaining("Skipped ends/ttl"),
    });
  });

  test("are not moved or overwritten while somebody holds them", async () => {
    const before = await state("ends/");
    expect(await kv(["move", "ends/lock", "elsewhere"])).toMatchObject({ code: 1 });
    const file = '{"key":"ends/leased","value":"old"}\n{"key":"ends/lock","value":"old"}';
    expect((await kv(["import"], file)).problems).toMatch(SKIPPED);
    expect(await state("ends/")).toEqual(before);
  });

  test("with a wrong TTL stop an import before its first write, and the last of two lines counts", async () => {
    for (const ttl of ['"soon"', "60", '"1ms"', "null"]) {
      const { code, problems } = await kv(
        ["import"],
        `{"key":"w/a","value":""}\n{"key":"w/b","value":"","ttl":${ttl}}`,
      );
      expect([code, problems]).toEqual([1, expect.stringContaining('key "w/b": ttl must be')]);
    }
    expect(await state("w/")).toEqual({});
    await kv(["import"], '{"key":"w/a","value":"1","ttl":"1h"}\n{"key":"w/a","value":"2"}');
    expect(await state("w/")).toEqual({ "w/a": "2 0 -" });
  });
});

test("kv history --prefix lists the changes, and the command that it suggests changes nothing", async () => {
  for (const name of ["a", "b"]) await put(`cfg/${name}`, "1");
  await kv(["delete", "cfg/", "--recurse"]);
  const { out, problems } = await kv(["history", "--prefix", "cfg/", "--limit", "3"]);
  expect(out).toMatch(/^TIME .*\n(.* delete +- +cfg\/[ab] +"1" -> \(none\)\n){2}.* set +- +cfg\/b .*\n$/);
  expect(await paste(/konsul kv .*/.exec(problems)![0])).toContain("2 created, 0 changed, 0 deleted");
  expect(await state("cfg/")).toEqual({});
});

test("kv erase removes past values, and says that the current one remains", async () => {
  for (const key of ["secret/a", "secret/b"]) for (const value of ["hunter2", "safe"]) await put(key, value);
  expect((await kv(["erase", "secret/a"])).problems).toContain("A current value remains");
  expect((await kv(["history", "secret/a"])).out).toMatch(/"safe"\n.*\(erased\)/);
  expect((await kv(["history", "secret/b"])).out).toContain("hunter2");
  expect((await kv(["erase", "--prefix", "secret/"])).code).toBe(0);
  for (const words of [["secert/a"], ["--prefix", "secert/"]])
    expect((await kv(["erase", ...words])).problems).toContain("check the name");
  for (const words of [["secret/b"], ["--prefix", "secret/"]])
    expect((await kv(["history", ...words])).out).not.toContain("hunter2");
  expect(await state("secret/")).toEqual({ "secret/a": "safe 0 -", "secret/b": "safe 0 -" });
});

test("every flag for a point in time uses the grammar in the local zone, and prints what it understood", async () => {
  const run = async (words: string, time: string, TZ = "Europe/Berlin") =>
    konsul(["kv", ...words.split(" "), time], { url: agent.url, environment: { TZ } });
  for (const words of ["get a --at", "list --at", "diff --from", "diff --from 1 --to", "revert a --keep-since"]) {
    const flag = words.split(" ").at(-1);
    expect((await run(words, "2020-07-01")).problems).toStartWith(`${flag} is 2020-07-01 00:00:00 +02:00 (`);
    expect(await run(words, "05.12.2026")).toMatchObject({ code: 2, problems: expect.stringContaining("ambiguous") });
  }
  expect((await run("get a --at", "22:00", "CET-1CEST")).problems).toContain('"CET-1CEST" is unknown');
  await put("kept/a", "1");
  expect((await run("revert --prefix kept/ --to", "1h")).code).toBe(1);
  expect(await state("kept/")).toEqual({ "kept/a": "1 0 -" });
});

import { afterAll, afterEach, expect, spyOn, test } from "bun:test";
import { LAST_RUN_FLAGS } from "../../src/base/index.ts";
import { run } from "../../src/cli/run.ts";
import { Transport } from "../../src/client/index.ts";
import { startAgent, startCluster, startMachine, stopAgents } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { forSeeds } from "../fuzz.ts";
import { captured } from "./in-process.ts";

const ROOT = crypto.randomUUID();
const SECURED = { "acl.enabled": true, "acl.initial_management_token": ROOT };
const FLAGS_MAX = "18446744073709551615";
const ETCD_PORT = freePorts(1)[0];
const agent = await startAgent({ ...SECURED, "etcd.port": ETCD_PORT, "history.exclude": ["unrecorded/"] });
let spy;
afterEach(() => spy?.mockRestore());
afterAll(stopAgents);

async function konsul(line, { at = agent, token = ROOT } = {}) {
  const words = [...line.split(" "), "--http-addr", at.url, "--token", token];
  const [code, out, problems] = await captured(async () => run(words));
  return { code, out, problems };
}

async function call(line, body?, at = agent) {
  const [method, path] = line.split(" ");
  const headers = { "x-konsul-token": ROOT, ...(typeof body === "object" && { "content-type": "application/json" }) };
  const response = await fetch(at.url + path, {
    method,
    headers,
    body: typeof body === "object" ? JSON.stringify(body) : body,
  });
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return JSON.parse(text.replaceAll(/"flags":(\d+)/g, '"flags":"$1"'));
}

/** A value is text, or `[text, flags]`; null deletes its key. Returns the index of the last transaction. */
async function write(prefix, values, at = agent) {
  const operations = Object.entries(values).map(([path, one]) => {
    const [value, flags = "0"] = [one].flat();
    return one === null ? { op: "delete", key: prefix + path } : { op: "set", key: prefix + path, value, flags };
  });
  let index = 0;
  for (let from = 0; from < operations.length; from += 128)
    index = (await call("POST /kv/txn", { operations: operations.slice(from, from + 128) }, at)).modify_index;
  return index;
}

/** In the form that `write` takes. */
async function read(prefix, at = agent) {
  const { entries } = await call(`GET /kv/?prefix=${prefix}&limit=10000&consistent=true`, undefined, at);
  return Object.fromEntries(
    entries.map(({ key, value, flags }) => [key.slice(prefix.length), flags === "0" ? value : [value, flags]]),
  );
}

async function tokenWith(rules, options = {}) {
  const name = crypto.randomUUID();
  await konsul(`acl policy set ${name} ${rules.map((rule) => `--rule kv:${rule}`).join(" ")}`, options);
  return (await konsul(`acl token create --policy ${name}`, options)).out.trim();
}

/** Calls `before` ahead of each request of a command. */
function beforeRequests(before) {
  const { value: request } = Object.getOwnPropertyDescriptors(Transport.prototype).request;
  spy = spyOn(Transport.prototype, "request").mockImplementation(async function (given) {
    await before(decodeURIComponent(given.path));
    return request.call(this, given);
  });
}

const many = (count, value = "1") => Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));
const failed = (text, code = 1) => ({ code, problems: expect.stringContaining(text) });
const without = (values, isLeftOut) => Object.fromEntries(Object.entries(values).filter(([path]) => !isLeftOut(path)));

test("with writes to both sides meanwhile, the target gets one state of the source, and loses no write", async () => {
  await forSeeds(16, async (random) => {
    const top = crypto.randomUUID();
    const [source, target] = [`${top}/staging/`, `${top}/prod/`];
    const name = () => random.pick(["a", "é", "a b", "%2F?#", ".env", "", "\n", "\uFFFDFF", "secrets"]);
    const path = () => Array.from({ length: random.between(1, 4) }, name).join("/");
    const value = () => random.pick(["", "1\n", ["1\n", "7"], ["é", FLAGS_MAX]]);
    const content = (count) => Object.fromEntries(Array.from({ length: count }, () => [path(), value()]));
    const isPartial = random.chance(0.3);
    const prunes = !isPartial && random.chance(0.7);
    const filler = !isPartial && random.chance(0.3) ? { ...many(1100), "z-last": "1" } : {};
    const [size, isPast] = [random.pick([10, 150]), random.chance(0.4)];
    let state = { ...content(size), ...filler, kept: "1", "own-ttl": "1" };
    const before = { ...content(size), ...filler, "their-ttl": "old" };
    await write(target, before);
    await call(`PUT /kv/${target}own-ttl?ttl=1h`, "1");
    await call(`PUT /kv/${source}their-ttl?ttl=1h`, "new");
    const states = [{ index: await write(source, state), state }];
    const rival = {};
    const changeSource = async () => {
      const change = { ...content(2), [path()]: null, "z-last": String(states.length) };
      const changed = { ...state, ...change };
      state = without(changed, (one) => changed[one] === null);
      states.push({ index: await write(source, change), state });
    };
    if (isPast) await changeSource();
    const token = await tokenWith([
      `prefix:${source}:read,list`,
      `prefix:${target}:read,list,write,delete`,
      ...(isPartial ? [`prefix:${source}secrets/:deny`] : []),
    ]);
    let isTargetRead = false;
    beforeRequests(async (asked) => {
      isTargetRead ||= asked.includes(source);
      if (random.chance(0.4) && states.length < 30) await changeSource();
      if (!isTargetRead || !random.chance(0.2)) return;
      const change = { [path()]: `rival ${random.between(0, 1000)}` };
      await write(target, change);
      Object.assign(rival, change);
    });
    const flags = `${prunes ? " --prune" : ""}${isPast ? ` --source-at ${states[0].index}` : ""}`;
    const line = `kv sync --from-keys ${source} ${target} --exclude ${random.pick([source, target])}secrets/${flags}`;
    const { code, out, problems } = await konsul(`${line} --yes --json`, { token });
    spy.mockRestore();

    expect(out, problems).toStartWith("{");
    const result = JSON.parse(out);
    if (isPast) expect(result.source_index).toBe(states[0].index);
    const promoted = states.findLast(({ index }) => index <= result.source_index).state;
    const isSpared = (one) => one.startsWith("secrets/") || one.endsWith("-ttl");
    const old = { ...before, "own-ttl": "1" };
    const wanted = { ...without(old, (one) => prunes && !isSpared(one)), ...without(promoted, isSpared) };
    const hasConflict = result.skipped.some(({ reason }) => reason === "changed");
    expect(code).toBe(Number(hasConflict));
    expect(await read(target)).toEqual({ ...(hasConflict && result.atomic ? old : wanted), ...rival });
    expect(without(await read(source), (one) => one === "their-ttl")).toEqual(state);
    if (result.undo_command !== undefined)
      await konsul(/kv revert .*?(?= --http-addr)/.exec(result.undo_command)[0], { token });
    expect(await read(target)).toEqual({ ...old, ...rival });
    for (const flag of ["--yes", "--check"]) expect((await konsul(`${line} ${flag}`, { token })).code).toBe(0);
  });
});

test("the plan shows values and flags, and names the index with which the same state is promoted later", async () => {
  await write("plan/prod/", { port: "80", mode: "a", old: "1" });
  const index = await write("plan/staging/", { port: "81", mode: ["a", FLAGS_MAX] });
  const line = "kv sync --from-keys plan/staging plan/prod --prune";
  for (const [flags, code] of [
    ["", 1],
    [" --dry-run", 0],
    [" --check", 1],
  ]) {
    const result = await konsul(line + flags);
    expect(result).toMatchObject(failed(`Source: plan/staging/ at index ${index}`, code));
    for (const text of [`+ plan/prod/mode "a" (flags ${FLAGS_MAX})`, '+ plan/prod/port "81"', '- plan/prod/old "1"'])
      expect(result.out).toContain(text);
  }
  expect((await konsul(`${line} --dry-run --json`)).out).toMatch(new RegExp(`"flags": ?${FLAGS_MAX}`));
  await write("plan/staging/", { port: "untested", mode: null, added: "1" });
  expect((await konsul(`${line} --source-at ${index} --atomic --yes`)).code).toBe(0);
  expect(await read("plan/prod/")).toEqual({ port: "81", mode: ["a", FLAGS_MAX] });
  expect((await konsul(`${line} --source-at ${index + 1_000_000} --yes`)).code).toBe(1);
  await write("plan/staging/", many(65));
  expect(await konsul(`${line} --atomic --yes`)).toMatchObject(failed("one transaction"));
});

test("what a lock or a TTL holds on either side is neither written nor pruned, also after its holder has ended", async () => {
  const etcd = async (path, body) => {
    const options = { method: "POST", headers: { authorization: ROOT }, body: JSON.stringify(body) };
    return (await fetch(`http://127.0.0.1:${ETCD_PORT}/v3/${path}`, options)).json();
  };
  const { id } = await call("POST /sessions", { ttl: "1h", behavior: "delete" });
  const { ID: lease } = await etcd("lease/grant", { TTL: 3600 });
  for (const side of ["a", "b"]) {
    await call(`PUT /kv/held/${side}/${side}-lock?acquire=${id}`, "held");
    await call(`PUT /kv/held/${side}/${side}-ttl?ttl=1h`, "held");
    await call(`PUT /kv/held/${side}/${side}/last-run?flags=${LAST_RUN_FLAGS}`, "held");
    await etcd("kv/put", { key: btoa(`held/${side}/${side}-lease`), value: btoa("held"), lease });
  }
  await write("held/b/", { "a-lock": "own", "a-ttl": "own", "a/last-run": "own", "a-lease": "own" });
  const before = await read("held/b/");
  expect(Object.keys(before)).toHaveLength(8);
  const index = await write("held/a/", { port: "1" });
  expect((await konsul("kv sync --from-keys held/a held/b --prune --strict --yes")).code).toBe(0);
  expect(await read("held/b/")).toEqual({ ...before, port: "1" });
  for (const differing of ["other", ["held", "7"]]) {
    await write("held/a/", { "b-ttl": differing });
    expect(await konsul("kv sync --from-keys held/a held/b --yes")).toMatchObject(failed('skipped: "held/b/b-ttl"'));
  }
  await call(`DELETE /sessions/${id}`);
  await etcd("lease/revoke", { ID: lease });
  await call("DELETE /kv/held/a/a-ttl");
  const partial = await tokenWith(["prefix:held/:read,list,write", "prefix:held/a/a-ttl/secrets/:deny"]);
  for (const [at, token] of [ROOT, partial].entries()) {
    await konsul(`kv sync --from-keys held/a held/${at} --source-at ${index} --exclude secrets --yes`, { token });
    expect(await read(`held/${at}/`)).toEqual({ port: "1" });
  }
});

test.each(["erased", "unrecorded"])("a source value that is %s stops the sync, unless it is excluded", async (top) => {
  await write(`${top}/b/`, { db: "own" });
  const index = await write(`${top}/a/`, { db: "old", port: "1" });
  await write(`${top}/a/`, { db: "new" });
  if (top === "erased") await konsul("kv erase erased/a/db --yes");
  const partial = await tokenWith([`prefix:${top}/:read,list,write`, `prefix:${top}/a/db-password:deny`]);
  const line = `kv sync --from-keys ${top}/a ${top}/b --source-at ${index} --exclude x --yes`;
  for (const token of [ROOT, partial])
    expect(await konsul(line, { token })).toMatchObject(failed(`no value of "${top}/a/db"`));
  expect(await read(`${top}/b/`)).toEqual({ db: "own" });
  expect((await konsul(`${line} --prune --exclude ${top}/a/db`)).code).toBe(0);
  expect(await read(`${top}/b/`)).toEqual({ db: "own", port: "1" });
});

test("a value that is erased between two pages stops the sync", async () => {
  await write("late/a/", { ...many(1000), z: "old" });
  beforeRequests(async (path) => {
    if (!path.includes("after=late/a/")) return;
    await write("late/a/", { z: "new" });
    await call("DELETE /kv/late/a/z?history");
  });
  expect(await konsul("kv sync --from-keys late/a late/b --yes")).toMatchObject(failed('no value of "late/a/z"'));
  expect(await read("late/b/")).toEqual({});
});

test("the present state needs no history, and a value above the limit is promoted", async () => {
  const forgetful = await startAgent({ ...SECURED, "history.keep": "0" });
  for (const at of [forgetful, agent]) {
    await write("unrecorded/wide/", many(1100), at);
    await call("PUT /kv/unrecorded/wide/large?large=true", "x".repeat(600_000), at);
    expect((await konsul("kv sync --from-keys unrecorded/wide wide --yes --json", { at })).code).toBe(0);
    expect(await read("wide/", at)).toEqual(await read("unrecorded/wide/", at));
  }
});

test("overlapping prefixes, flags that do not go together, and a source without data change nothing", async () => {
  await write("no/", { "b/port": "1", "secret/db": "1", "full/a": "1" });
  await call("PUT /kv/no/ttl/a?ttl=1h", "1");
  for (const [words, expected] of [
    ["--from-keys no/b no/b/", failed("overlap", 2)],
    ["--from-keys no no/b", failed("overlap", 2)],
    ["--from-keys no/b no", failed("overlap", 2)],
    ["--from-keys  no/b", failed("overlap", 2)],
    ["--from-keys no/full no/b --trim-newline", failed("is for files", 2)],
    ["--from-keys no/full no/b --source-at 0", failed("from 1 on", 2)],
    [". no/b --source-at 5", failed("needs --from-keys", 2)],
    ["--from-keys no/typo no/b", failed('no key under "no/typo/"')],
    ["--from-keys no/ttl no/b --prune", failed("has no keys to sync")],
    ["--from-keys no/secret no/b --prune --exclude db", failed("has no keys to sync")],
  ] as const)
    expect(await konsul(`kv sync ${words} --yes`), words).toMatchObject(expected);
  expect(await read("no/b/")).toEqual({ port: "1" });
});

test("a token that reads a part of the source never prunes, and misses no key when deletions shift its pages", async () => {
  await write("part/a/", { "0": "1", "00": "1", ...many(1010), "secrets/db": "1" });
  await write("part/b/", { "secrets/db": "own" });
  const token = await tokenWith(["prefix:part/:read,list,write,delete", "prefix:part/a/secrets/:deny"]);
  const line = "kv sync --from-keys part/a part/b --yes";
  expect(await konsul(line, { token })).toMatchObject(failed("permission"));
  expect(await konsul(`${line} --exclude other --prune`, { token })).toMatchObject(failed("Leave out --prune"));
  expect(await read("part/b/")).toEqual({ "secrets/db": "own" });
  beforeRequests(async (path) => /offset=[1-9]/.test(path) && write("part/a/", { "0": null, "00": null }));
  expect(await konsul(`${line} --exclude secrets`, { token })).toMatchObject(failed("others are not synced", 0));
  expect(await read("part/b/")).toEqual({ "0": "1", "00": "1", ...many(1010), "secrets/db": "own" });
  spy.mockRestore();
  const index = await write("part/a/", { port: "1" });
  await call("DELETE /kv/part/a/k?recurse");
  await konsul(`kv sync --from-keys part/a part/c --exclude secrets --source-at ${index} --yes`, { token });
  expect(await read("part/c/")).toEqual({ ...many(1010), port: "1" });
});

test("tokens with globs promote, list and undo at a follower and a client agent, by host name", async () => {
  const { leader, followers, peers, token: root, untilApplied } = await startCluster({ "acl.enabled": true });
  const admin = { at: leader, token: root };
  const token = await tokenWith(["glob:*/staging/*:read,list", "glob:*/prod/*:read,list,write,delete"], admin);
  const machine = await startMachine(peers);
  await konsul("kv put shop/prod/old 1", admin);
  await untilApplied();
  for (const [port, { url }] of [followers[0], machine].entries()) {
    const own = { at: { url: url.replace("127.0.0.1", "localhost") }, token };
    await konsul(`kv put shop/staging/port ${port}`, admin);
    const line = "kv sync --from-keys shop/staging shop/prod --prune --json";
    const { source_index: index } = JSON.parse((await konsul(`${line} --dry-run`, own)).out);
    await konsul("kv put shop/staging/port untested", admin);
    const { undo_command: undo } = JSON.parse((await konsul(`${line} --source-at ${index} --yes`, own)).out);
    expect((await konsul("kv env shop/prod/", own)).out).toMatch(new RegExp(`^[^\n]*PORT='?${port}'?\n$`));
    expect((await konsul("kv list shop/", own)).code).toBe(1);
    expect((await konsul(/kv revert .*?(?= --http-addr)/.exec(undo)[0], own)).code).toBe(0);
    expect((await konsul("kv get shop/prod/old", own)).code).toBe(0);
  }
});

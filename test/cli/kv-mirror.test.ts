import { readFileSync, writeFileSync } from "node:fs";
import { afterAll, describe, expect, test } from "bun:test";
import { LAST_RUN_FLAGS } from "../../src/base/index.ts";
import { startMachine, stopAgents } from "../api/agent.ts";
import { asAdmin, link, startDatacenter, startLinked } from "../api/linked.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until, untilLogged } from "../until.ts";
import { konsul } from "./command.ts";
import { proxyOf as failingProxy } from "./failing-proxy.ts";
import { killMirrors, startMirror, tokenFiles, untilValues, valuesAt, write } from "./mirror.ts";

const peer = `127.0.0.1:${freePorts(1)[0]}`;
const east = await startDatacenter("east", { "limits.max_recursive_delete": 100 });
const west = await startDatacenter("west", {
  "raft.bootstrap": true,
  "raft.bind_addr": peer,
  "raft.join_tokens": ["secret"],
});
await link(east, west);
afterAll(async () => {
  await killMirrors();
  await stopAgents();
});

const run = async (line, at = west) => konsul(line.split(" "), { url: at.url });
const once = async (words, at = west) => run(`kv mirror ${words} --from east --once`, at);
const many = (prefix, count, value = "v") =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]));
const failed = (text, code = 1) => ({ code, problems: expect.stringContaining(text) });

/** Returns the function that releases the lock, and ends its session. */
async function lock(site, key, behavior = "release") {
  const { id } = (await site.call("POST /sessions", { ttl: "1h", behavior })).body;
  await site.call(`PUT /kv/${key}?acquire=${id}`, "locked");
  return async () => site.call(`DELETE /sessions/${id}`);
}

async function untilService(name, status, output, site = west) {
  const read = async () => (await asAdmin(site, `GET /services/${name}`)).body.instances ?? [];
  const is = (all) =>
    all.some((one) => one.status === status && one.checks.some((check) => check.output.includes(output)));
  return until(`${name} is ${status}`, read, { is });
}

describe.concurrent("one pass", () => {
  test("copies values and flags, follows deletions, overwrites local edits, and can be undone", async () => {
    await write(east, { "one/a": "1", "one/b": "2", "one/c": "3", "one-more": "no" });
    await east.call("PUT /kv/one/bytes?flags=18446744073709551615", new Uint8Array([255, 0]));
    expect(await once("one first")).toMatchObject({ code: 0, problems: expect.stringContaining("4 created") });
    expect((await west.call("GET /kv/first/bytes")).text).toMatch(/"\/wA=".*"flags":18446744073709551615/);
    await write(east, { "one/b": null, "one/bytes": null });
    await write(west, { "first/a": "local", "first/d": "local" });
    const before = await valuesAt(west, "first/");
    expect(await run("kv mirror one first --from east --dry-run")).toMatchObject(failed("Would delete first/b", 0));
    expect(await valuesAt(west, "first/")).toEqual(before);
    const result = JSON.parse((await once("one first --json")).out);
    expect(result).toMatchObject({ mirrored: 4, created: 0, changed: 1, deleted: 3, unchanged: 1 });
    expect(await valuesAt(west, "first/")).toEqual({ a: "1", c: "3" });
    expect(JSON.parse((await once("one first --json")).out).undo_command).toBeUndefined();
    await run(result.undo_command.replace("konsul ", ""));
    expect(await valuesAt(west, "first/")).toEqual(before);
  });

  test("of 126 keys is one transaction, and a larger one deletes last", async () => {
    const indexes = async () =>
      (await west.call("GET /kv/?prefix=txn/&limit=1000")).body.entries.map((one) => one.modify_index);
    await write(east, many("txn/", 126));
    await once("txn");
    expect(new Set(await indexes()).size).toBe(1);
    await write(east, { "txn/0": null, ...many("txn/z", 252) });
    await once("txn");
    const { changes } = (await west.call("GET /changes?prefix=txn/0&limit=1")).body;
    expect(changes[0].modify_index).toBeGreaterThan(Math.max(...(await indexes())));
  });

  test("needs a confirmation for keys without a record, a damaged record, and another source", async () => {
    await write(east, { "own/a": "1", "other/a": "2" });
    await write(west, { "own/a": "mine" });
    expect(await once("own")).toMatchObject(failed("own/ has keys, and is no mirror"));
    const preview = JSON.parse((await once("own --dry-run --json")).out);
    expect(preview).toMatchObject({ changed: 1, needs_confirmation: "own/ has keys, and is no mirror" });
    expect(await valuesAt(west, "own/")).toEqual({ a: "mine" });
    expect((await once("own --yes")).code).toBe(0);
    expect(await once("other own")).toMatchObject(failed("own/ is a mirror of own/@east"));
    await write(west, { "konsul/mirror/own/": "not JSON" });
    expect(await once("own")).toMatchObject(failed("is no mirror"));
    expect([(await once("own --yes")).code, (await once("own")).code]).toEqual([0, 0]);
  });

  test("refuses an empty source, the own datacenter, a chain, a nested copy, and flags that do not go together", async () => {
    await write(west, { "none/a": "stays" });
    expect(await once("none --yes")).toMatchObject(failed("nothing to mirror at none/@east"));
    expect(await run("kv mirror none x --from west --once")).toMatchObject(failed("west is this datacenter"));
    expect(await run("kv mirror none --from north --once")).toMatchObject(failed("Cannot read north"));
    await write(east, { "loop/a/b": "1" });
    await once("loop");
    expect(await run("kv mirror loop/a back --from west --once", east)).toMatchObject(
      failed("has a copy there itself"),
    );
    expect(await once("loop/a --yes")).toMatchObject(failed("overlaps another copy"));
    for (const words of [
      "a --yes",
      "a --json",
      "a --once --service s",
      "a --service s --datacenter west",
      "konsul",
      "a konsul/mirror/b",
    ])
      expect((await run(`kv mirror ${words} --from east`)).code, words).toBe(2);
    expect(await once("a --from-token-file missing")).toMatchObject(failed("missing (--from-token-file)"));
    expect(await run("kv mirror a")).toMatchObject(failed("--from is required", 2));
    expect(await valuesAt(west, "none/")).toEqual({ a: "stays" });
  });

  test("leaves a key alone while a session holds it at either site, and what ends with its holder", async () => {
    await write(east, { "held/config": "1", "held/data": "first", "held/both": "first", "held/gone": "first" });
    await once("held");
    const releases = await Promise.all([
      lock(east, "held/data"),
      lock(east, "held/lock", "delete"),
      lock(west, "held/both"),
      lock(west, "held/gone"),
      lock(west, "held/own-lock", "delete"),
    ]);
    const time = new Date().toISOString();
    await east.call("PUT /kv/held/ttl?ttl=1h", "v");
    await west.call("PUT /kv/held/own-ttl?ttl=1h", "v");
    await write(east, { "held/both": "theirs", "held/gone": null, "held/etl/last-run": time });
    await east.call(`PUT /kv/held/job/last-run?flags=${LAST_RUN_FLAGS}`, time);
    expect((await once("held")).code).toBe(0);
    const stays = { config: "1", "etl/last-run": time, "own-ttl": "v" };
    const held = { data: "first", both: "locked", gone: "locked", "own-lock": "locked" };
    expect(await valuesAt(west, "held/")).toEqual({ ...stays, ...held });
    await Promise.all(releases.map(async (release) => release()));
    expect((await once("held")).code).toBe(0);
    expect(await valuesAt(west, "held/")).toEqual({ ...stays, data: "locked", both: "theirs" });
  });

  test("stops if a move leaves only the key of an election, also after its release", async () => {
    await write(east, { "left/a": "1", "left/b": "2" });
    const release = await lock(east, "left/leader");
    await once("left");
    await run("kv move left/ moved/ --yes", east);
    expect(await once("left")).toMatchObject(failed("was emptied"));
    await release();
    expect(await once("left")).toMatchObject(failed("was emptied"));
    expect(await valuesAt(west, "left/")).toEqual({ a: "1", b: "2" });
    await run("kv move moved/ left/ --yes", east);
    expect((await once("left")).code).toBe(0);
  });

  test("follows a change while the source's oldest key is locked", async () => {
    await write(east, { "oldest/a": "1", "oldest/b": "1" });
    await once("oldest");
    await lock(east, "oldest/a");
    await write(east, { "oldest/b": null, "oldest/c": "1" });
    expect((await once("oldest")).code).toBe(0);
    expect(await valuesAt(west, "oldest/")).toEqual({ a: "1", c: "1" });
  });

  test("does not delete a key that was locked after its plan", async () => {
    await write(east, { "taken/a": "1" });
    await once("taken");
    await Promise.all([write(west, { "taken/leader": "former" }), write(east, { "taken/a": "2" })]);
    let locking;
    using proxy = proxyOf(west, async (url) => {
      if (url.pathname === "/kv/txn") await (locking ??= lock(west, "taken/leader"));
    });
    expect((await once("taken", { url: proxy.url.origin })).code).toBe(0);
    expect(await valuesAt(west, "taken/")).toEqual({ a: "2", leader: "locked" });
  });

  test("leaves excluded keys alone on both sides, and needs a confirmation for other patterns", async () => {
    await write(east, { "part/a": "1", "part/secrets/db": "east's", "part/site/name": "east", "part/b/x.key": "k" });
    await write(west, { "part/site/name": "west" });
    const flags = "--exclude secrets/ --exclude /site --exclude *.key";
    expect((await once(`part ${flags}`)).code).toBe(0);
    expect(await valuesAt(west, "part/")).toEqual({ a: "1", "site/name": "west" });
    expect((await once("part --exclude *.key --exclude /site --exclude secrets/")).code).toBe(0);
    for (const other of ["part", "part --exclude /site"])
      expect(await once(other)).toMatchObject(failed("is a mirror of part/@east without"));
    // Excluded keys do not hide that the source was emptied.
    await write(east, { "part/a": null });
    expect(await once(`part ${flags}`)).toMatchObject(failed("was emptied"));
    expect((await once("part --exclude /site --yes")).code).toBe(0);
    expect(await valuesAt(west, "part/")).toEqual({ "b/x.key": "k", "secrets/db": "east's", "site/name": "west" });
  });

  test("deletes first in a copy that is full", async () => {
    const full = await startDatacenter("full", { "limits.max_state_bytes": "16MiB" });
    await link(east, full);
    const leaked = many("leak/big", 50, "v".repeat(500_000));
    await write(east, { "leak/a": "1" });
    for (const [key, value] of Object.entries(leaked)) await write(east, { [key]: value });
    expect(await once("leak", full)).toMatchObject(failed("limits.max_state_bytes"));
    await write(east, { ...many("leak/big", 50, null), "leak/a": "2", "leak/b": "v".repeat(500_000) });
    expect(await once("leak", full)).toMatchObject({ code: 0 });
    expect(Object.keys(await valuesAt(full, "leak/"))).toEqual(["a", "b"]);
  });

  test("copies a value that exceeds a transaction, and skips a key that the copy rejects", async () => {
    const large = "v".repeat(1_400_000);
    expect((await east.call("PUT /kv/big/large?large=true", large)).status).toBe(200);
    await write(east, { "big/a": "1", "big/z": "2" });
    const [narrow, small] = await Promise.all(
      [{ "limits.max_txn_bytes": "1MiB" }, { "limits.max_value_bytes": "1KiB" }].map(async (limits, at) =>
        startDatacenter(`north${at}`, limits),
      ),
    );
    for (const site of [narrow, small]) await link(east, site);
    expect((await once("big", narrow)).code).toBe(0);
    expect(await valuesAt(narrow, "big/")).toEqual({ a: "1", large, z: "2" });
    expect(await once("big", small)).toMatchObject(failed("Skipped big/large: "));
    expect(await valuesAt(small, "big/")).toEqual({ a: "1", z: "2" });
    const record = async () => (await small.call("GET /kv?key=konsul/mirror/big/")).body.modify_index;
    const before = await record();
    expect([(await once("big", small)).code, await record()]).toEqual([1, before]);
  });

  test("stops for a source that was restored or rebuilt, unless nothing would be lost", async () => {
    const sites = await startLinked();
    await write(sites.east, { "app/a": "old" });
    const snapshot = await (await fetch(`${sites.east.url}/snapshot`)).bytes();
    const restore = async () => {
      const { code, problems } = await konsul(["snapshot", "restore", "-", "--yes"], {
        url: sites.east.url,
        input: snapshot,
      });
      expect(code, problems).toBe(0);
    };
    await once("app", sites.west);
    await restore();
    expect((await once("app", sites.west)).code).toBe(0);
    await write(sites.east, { "app/a": "new" });
    expect((await once("app", sites.west)).code).toBe(0);
    await restore();
    expect(await once("app", sites.west)).toMatchObject(failed("was emptied, restored or replaced"));
    await sites.east.stop();
    await sites.west.call("DELETE /datacenters/east");
    const rebuilt = await startDatacenter("east");
    await write(rebuilt, { "app/a": "rebuilt" });
    await link(rebuilt, sites.west);
    expect(await once("app", sites.west)).toMatchObject(failed("was emptied, restored or replaced"));
    expect(await valuesAt(sites.west, "app/")).toEqual({ a: "new" });
  });

  test("stops for a source whose index is lower than that of the copy", async () => {
    await write(east, { "behind/a": "old" });
    await once("behind");
    const origin = JSON.parse((await west.call("GET /kv?key=konsul/mirror/behind/")).body.value);
    const ahead = (record, index) => ({ "konsul/mirror/behind/": JSON.stringify({ ...record, index }) });
    await write(west, { "behind/a": "new", ...ahead(origin, 1e9) });
    expect(await once("behind")).toMatchObject(failed("was emptied, restored or replaced"));
    // The source's index passes that of the record.
    await write(
      west,
      ahead(JSON.parse((await west.call("GET /kv?key=konsul/mirror/behind/")).body.value), origin.index),
    );
    expect(await once("behind")).toMatchObject(failed("was emptied, restored or replaced"));
    expect(await valuesAt(west, "behind/")).toEqual({ a: "new" });
    expect([(await once("behind --yes")).code, (await once("behind")).code]).toEqual([0, 0]);
  });

  test("writes nothing if the copy is made independent after its plan", async () => {
    await write(east, { "late/a": "1" });
    await once("late");
    await write(east, { "late/a": "2" });
    using proxy = proxyOf(west, async (url) => {
      if (url.pathname === "/kv/txn") await run("kv delete konsul/mirror/late/");
    });
    expect(await once("late", { url: proxy.url.origin })).toMatchObject(failed("late/ has keys, and is no mirror"));
    expect(await valuesAt(west, "late/")).toEqual({ a: "1" });
  });
});

describe.concurrent("a running mirror", () => {
  test("registers its service, stops for an emptied source, and continues after a confirmation", async () => {
    await write(east, { "run/a": "1", "run/b": "2" });
    const mirror = startMirror("run --service mirror-run", west.url);
    expect(await untilService("mirror-run", "passing", "Following run/@east")).toMatchObject([{ port: 0, ttl: "1m" }]);
    expect(west.replica().fsm.registry.instancesOf("mirror-run")).toMatchObject([
      { instance: { deregisterAfterMs: 0 } },
    ]);
    await write(west, { "run/a": "local" });
    await untilLogged(mirror, '0 created, 1 changed, 0 deleted: "run/a"');
    await write(east, { "run/a": null, "run/b": null });
    await untilService("mirror-run", "critical", "2 keys would be changed or deleted");
    expect(await valuesAt(west, "run/")).toEqual({ a: "1", b: "2" });
    await west.call("DELETE /deregister/mirror-run");
    expect((await once("run --yes")).code).toBe(0);
    await untilService("mirror-run", "passing", "Following");
    await write(east, { "run/c": "3" });
    await untilValues(west, "run/", { c: "3" });
  });

  test("stops writing when its record is deleted", async () => {
    await write(east, { "promoted/a": "1" });
    startMirror("promoted --service mirror-promoted", west.url);
    await untilService("mirror-promoted", "passing", "Following");
    expect((await run("kv delete konsul/mirror/promoted/")).code).toBe(0);
    await untilService("mirror-promoted", "critical", "is no mirror");
    await write(east, { "promoted/a": "2" });
    expect([(await once("promoted")).code, await valuesAt(west, "promoted/")]).toEqual([1, { a: "1" }]);
  });

  test("follows no step of a deletion that empties the source", async () => {
    const values = many("", 300);
    await write(east, many("mass/", 300));
    await once("mass");
    await write(east, many("mass/", 30, null));
    let lists = 0;
    using proxy = proxyOf(west, async (url) => {
      // The others go between the first three plans.
      if (!url.search.includes("prefix=konsul") || url.search.includes("dc=")) return;
      lists += 1;
      if (lists === 2 || lists === 3) await write(east, many("mass/", lists * 100, null));
    });
    const mirror = startMirror("mass --service mirror-mass", proxy.url.origin);
    await untilService("mirror-mass", "critical", "300 keys would be");
    expect(await valuesAt(west, "mass/")).toEqual(values);
    expect(mirror.log()).toContain("200 keys would be deleted: waiting");
  });

  test("follows a change while single deletions go on after a large one", async () => {
    await write(east, { ...many("trickle/", 200), "trickle/config": "1" });
    await once("trickle");
    await write(east, { ...many("trickle/", 100, null), "trickle/config": "2" });
    let deleted = 100;
    using proxy = proxyOf(west, async (url) => {
      const isPlan = url.search.includes("prefix=konsul") && !url.search.includes("dc=");
      if (isPlan && deleted < 110) await write(east, { [`trickle/${deleted++}`]: null });
    });
    expect((await once("trickle", { url: proxy.url.origin })).code).toBe(0);
    expect([(await valuesAt(west, "trickle/")).config, deleted]).toEqual(["2", 102]);
  });

  test("passes beside an election at each site, and names once what it leaves out or deletes", async () => {
    await write(east, { "lead/config": "1", "lead/cache": "v" });
    const mirror = startMirror("lead --service mirror-lead", west.url);
    await untilValues(west, "lead/", { config: "1", cache: "v" });
    await lock(west, "lead/leader");
    await lock(east, "lead/leader");
    await east.call("PUT /kv/lead/cache?ttl=1h", "v");
    for (const config of ["2", "3"]) {
      await write(east, { "lead/config": config });
      await untilValues(west, "lead/", { config, leader: "locked" });
    }
    await untilService("mirror-lead", "passing", "Following");
    expect(
      mirror
        .log()
        .match(/Skipped .*/g)
        .toSorted((a, b) => a.localeCompare(b)),
    ).toEqual(["Skipped lead/cache: it has a TTL", "Skipped lead/leader: it is or was a lock of a session"]);
  });

  test("writes no plan that another mirror has overtaken", async () => {
    await write(east, { "race/a": "1" });
    await once("race");
    await write(east, { "race/a": "2" });
    let isFirst = true;
    using proxy = proxyOf(west, async (url) => {
      if (url.pathname !== "/kv/txn" || !isFirst) return;
      isFirst = false;
      await write(east, { "race/a": "3" });
      await once("race");
    });
    await untilLogged(startMirror("race", proxy.url.origin), "Following");
    const { versions } = (await west.call("GET /kv/race/a?versions")).body;
    expect(versions.map(({ value }) => value)).toEqual(["3", "1"]);
  });

  test("at rest sends only blocking queries and heartbeats, also beside other writes", async () => {
    await write(east, { "rest/a": "1" });
    await once("rest");
    const requests = [];
    using proxy = proxyOf(west, (url) => void requests.push(url));
    startMirror("rest --service mirror-rest", proxy.url.origin);
    const kinds = () => requests.map((url) => (url.searchParams.has("wait") ? "wait" : url.pathname));
    const since = () => kinds().slice(kinds().indexOf("wait"));
    await until("it waits", () => kinds().includes("wait"));
    await Promise.all([east, west].map(async (site) => write(site, { "rest-not": "1" })));
    await until("it waits again", () => since().length >= 7);
    expect(since().slice(0, 7).join()).toBe("wait,wait,wait,/health/check/service%3Amirror-rest,wait,wait,wait");
  });

  test("is critical if it fails from its start, and refuses the name of an application", async () => {
    startMirror("missing --service mirror-missing", west.url);
    await untilService("mirror-missing", "critical", "nothing to mirror");
    await west.call("PUT /register", { name: "web", port: 80, ttl: "1h" });
    expect(await run("kv mirror one --from east --service web")).toMatchObject(failed("needs a name of its own", 2));
  });

  test("reports its service at a client agent and at a server together", async () => {
    const statuses = async () => (await west.call("GET /services/mirror-both")).body.instances.map((one) => one.status);
    await write(east, { "both/a": "1" });
    const machine = await startMachine([peer], { datacenter: "west" });
    const other = await startMachine([peer], { datacenter: "west" });
    const first = startMirror("both --service mirror-both", machine.url);
    await untilService("mirror-both", "passing", "Following");
    const rest = [west, other].map(({ url }) => startMirror("both --service mirror-both", url));
    await until("each has its instance", statuses, { equals: ["passing", "passing", "passing"] });
    await write(east, { "both/a": null });
    await until("all are critical", statuses, { equals: ["critical", "critical", "critical"] });
    expect([first, ...rest].map(({ log }) => log()).join()).not.toContain("Cannot update");
  });

  test("is silent during an election, and says once that there is no leader", async () => {
    await write(east, { "elect/a": "1" });
    let [failuresLeft, failedReads] = [0, 0];
    const proxy = failingProxy(west.url, ({ url }) => {
      if (failuresLeft === 0) return undefined;
      failuresLeft -= 1;
      if (!url.includes("wait=")) failedReads += 1;
      return Response.json({ error: "no_leader", message: "No cluster leader" }, { status: 503 });
    });
    const mirror = startMirror("elect --timeout 3s", proxy.url.origin);
    await untilLogged(mirror, "Following");
    const retries = () => Array.from(mirror.log().matchAll(/Retrying.*leader.*/g), ([line]) => line);
    failuresLeft = 1;
    await write(east, { "elect/a": "2" });
    await untilLogged(mirror, "1 changed");
    expect([failuresLeft, retries()]).toEqual([0, []]);
    failuresLeft = Infinity;
    await untilLogged(mirror, "Retrying");
    // That takes more than one pass.
    const enough = failedReads + 12;
    await until("more reads have failed", () => failedReads > enough);
    failuresLeft = 0;
    await until("it follows again", () => mirror.log().match(/Following/g).length, { equals: 2 });
    // The source and the copy each get their line.
    const lines = [
      "Retrying: Cannot read east: No cluster leader (no_leader)",
      "Retrying: No cluster leader (no_leader)",
    ];
    expect(retries().toSorted()).toEqual(lines.filter((line) => retries().includes(line)));
    await mirror.kill();
    void proxy.stop(true);
  });

  test("takes a partial permission for a denial, and reads a replaced token", async () => {
    const sites = await startLinked({ "acl.enabled": true });
    await write(sites.east, { "app/a": "1", "app/hidden/b": "2" });
    const files = await tokenFiles(sites.east, sites.west, ["app", "app"], "mirror-app");
    const flags = `--from-token-file ${files.source} --token-file ${files.copy}`;
    expect(await once(`app ${flags}`, sites.west)).toMatchObject({ code: 0 });
    const whole = readFileSync(files.source);
    const Rules = 'key_prefix "" { policy = "list" } key_prefix "app/hidden/" { policy = "deny" }';
    await asAdmin(sites.east, "PUT /v1/acl/policy", { Name: "partial", Rules });
    writeFileSync(files.source, (await asAdmin(sites.east, "POST /acl/tokens", { policies: ["partial"] })).body.secret);
    const mirror = startMirror(`app ${flags} --service mirror-app`, sites.west.url);
    await untilLogged(mirror, /Cannot read east: .*--from-token-file/);
    expect(await valuesAt(sites.west, "app/")).toEqual({ a: "1", "hidden/b": "2" });
    writeFileSync(files.source, whole);
    await untilService("mirror-app", "passing", "Following", sites.west);
  });
});

/** Calls `before` ahead of each request. */
function proxyOf(site, before) {
  const forward = async (request) => {
    const url = new URL(request.url);
    await before(url);
    return fetch(new Request(site.url + url.pathname + url.search, request), { decompress: false }).catch(() =>
      Response.error(),
    );
  };
  return Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch: forward });
}

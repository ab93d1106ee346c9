// Keys of any bytes: raw in etcd's API, and in one text form everywhere else.
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, spyOn, test } from "bun:test";
import * as nativeRules from "../../src/acl/native-rules.ts";
import { writeBackup } from "../../src/app/index.ts";
import { compareBytes, createPrng, keyBytes, keyText, urlKey, utf8 } from "../../src/base/index.ts";
import { arbitraryKey } from "../../src/base/testing/arbitrary-key.ts";
import { run } from "../../src/cli/run.ts";
import { Konsul } from "../../src/client/package.ts";
import { createKonsulFsm, encodeCommand } from "../../src/fsm/index.ts";
import { captured } from "../cli/in-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { seedsOf } from "../fuzz.ts";
import { until } from "../until.ts";
import { call, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";

const [SEED] = seedsOf(1);
const R = "\uFFFD";
const encoded = encodeURIComponent;
const bytes = (latin1: string) => Uint8Array.from(Buffer.from(latin1, "latin1"));

const etcd = async (agent, path: string, body: object, headers = {}) =>
  call(agent.etcd, `POST /v3/${path}`, body, headers);
const etcdPut = async (agent, key: Uint8Array, value = "v", more = {}) =>
  etcd(agent, "kv/put", { key: key.toBase64(), value: btoa(value), ...more });
const consulTxn = async (agent, Verb: string, Key: string, value = "") =>
  agent.call("PUT /v1/txn", [{ KV: { Verb, Key, Value: btoa(value) } }]);

/** All keys in hexadecimal with their values, as etcd's API has them. */
async function stored(agent) {
  const { kvs = [] } = (await etcd(agent, "kv/range", { key: "AA==", range_end: "AA==" })).body;
  return kvs.map(({ key, value }) => [Uint8Array.fromBase64(key).toHex(), atob(value)]);
}

async function konsul(agent, ...words: string[]) {
  const [code, out, problems] = await captured(async () => run([...words, "--http-addr", agent.url]));
  expect(code, problems).toBe(0);
  return out;
}

describe(`arbitrary keys (seed ${SEED})`, () => {
  const prng = createPrng(SEED);
  // The first is spelled like the text form of the second.
  const given = [utf8(`${R}FF`), bytes("\xff"), bytes("\0"), ...Array.from({ length: 40 }, () => arbitraryKey(prng))];
  const keys = [...new Map(given.map((key) => [key.toHex(), key])).values()].toSorted(compareBytes);
  const names = keys.map((key) => keyText(key));
  const expected = keys.map((key) => [key.toHex(), key.toHex()]);
  const clear = async () => expect((await agents.server.call("DELETE /kv/?recurse")).status).toBe(200);
  const fill = async () => Promise.all(keys.map(async (key) => etcdPut(agents.server, key, key.toHex())));
  let [agents, folder] = [undefined, ""];

  beforeAll(async () => {
    folder = temporaryFolder();
    const { peers, leader } = await startCluster({ "etcd.port": 0, "audit.file": join(folder, "audit") }, 1);
    agents = { server: leader, "client agent": await startMachine(peers, { "etcd.port": freePorts(1)[0] }) };
  });
  afterEach(clear);
  afterAll(stopAgents);

  const WRITERS = {
    "etcd's API": async (agent, key) => etcdPut(agent, key, key.toHex()),
    "the native API": async (agent, key) => agent.call(`PUT /kv?key=${encoded(urlKey(keyText(key)))}`, key.toHex()),
    "a native transaction": async (agent, key) =>
      agent.call("POST /kv/txn", { operations: [{ op: "set", key: keyText(key), value: key.toHex() }] }),
    "Consul's API": async (agent, key) => consulTxn(agent, "set", keyText(key), key.toHex()),
  };

  describe.each(["server", "client agent"])("at a %s", (place) => {
    test.each(Object.keys(WRITERS))("%s stores their bytes", async (writer) => {
      for (const key of keys) expect((await WRITERS[writer](agents[place], key)).status).toBe(200);
      expect(await stored(agents[place])).toEqual(expected);
    });

    test("are listed in the order of their bytes, read and deleted", async () => {
      const agent = agents[place];
      await fill();
      const paged = [];
      for (let after = ""; after !== undefined;) {
        const { body } = await agent.call(`GET /kv/?keys&limit=3&after=${encoded(after)}`);
        paged.push(...body.keys);
        after = body.next;
      }
      expect(paged).toEqual(names);
      expect((await agent.call("GET /v1/kv/?keys")).body).toEqual(names);
      expect((await agent.call("GET /v1/kv/?recurse")).body.map(({ Key }) => Key)).toEqual(names);
      expect((await agent.call("GET /kv/?rows")).body.rows.map(({ key }) => key)).toEqual(names);
      expect((await agent.call("GET /kv/?folders")).body.keys).toBe(names.length);
      expect((await agent.call(`GET /kv/?search=${encoded(`${R}ff`)}`)).body.by_name).toBeGreaterThan(0);
      const client = new Konsul({ addresses: [agent.url] });
      for (const [at, name] of names.entries()) {
        const hex = keys[at].toHex();
        expect(await client.kv.get(name)).toMatchObject({ key: name, value: hex });
        expect((await consulTxn(agent, "get", name)).body.Results[0].KV).toMatchObject({ Key: name, Value: btoa(hex) });
        const under = names.filter((_, other) => keys[other].toHex().startsWith(hex));
        expect((await agent.call(`GET /kv/?keys&prefix=${encoded(name)}`)).body.keys).toEqual(under);
        // Consul's API takes no control characters in a path.
        const isInPath = at % 2 === 0 && !/\p{Cc}|^[./]/u.test(name);
        if (isInPath) expect((await agent.call(`GET /v1/kv/${encoded(name)}?raw`)).text).toBe(hex);
        await (isInPath ? agent.call(`DELETE /v1/kv/${encoded(name)}`) : client.kv.delete(name));
      }
      await client.close();
      expect(await stored(agent)).toEqual([]);
    });
  });

  test("are exported and imported", async () => {
    await fill();
    const file = join(folder, "export");
    writeFileSync(file, await konsul(agents.server, "kv", "export", ""));
    await clear();
    await konsul(agents.server, "kv", "import", file);
    expect(await stored(agents.server)).toEqual(expected);
  });

  test("are in the history, a watch and the audit log, and are reverted", async () => {
    const { server } = agents;
    await fill();
    const index = (await server.call("GET /kv/?keys")).headers.get("x-konsul-index");
    const events = (await fetch(`${server.url}/watch?prefix=`)).body.pipeThrough(new TextDecoderStream());
    await clear();
    let text = "";
    const unseen = () => names.filter((name) => !text.includes(JSON.stringify(name)));
    for await (const part of events) {
      text += part;
      if (unseen().length === 0) break;
    }
    expect(unseen()).toEqual([]);
    const { differences } = (await server.call(`GET /changes?since=${index}&differences`)).body;
    expect(differences.map(({ key }) => key)).toEqual(names);
    expect((await server.call(`GET /changes?since=${index}`)).body.changes.map(({ name }) => name).toSorted()).toEqual(
      names.toSorted(),
    );
    expect((await server.call(`GET /kv/?keys&at=${index}`)).body.keys).toEqual(names);
    for (let from = ""; from !== undefined;)
      from = (await server.call(`PUT /kv/?revert=${index}&limit=7&from=${encoded(from)}`)).body.next;
    expect(await stored(server)).toEqual(expected);
    await until("the audit log has all keys", () => {
      const log = readFileSync(join(folder, "audit"), "utf8");
      const logged = log
        .split("\n")
        .slice(0, -1)
        .flatMap((line) => JSON.parse(line).keys ?? []);
      return names.every((name) => logged.includes(name));
    });
  });

  test("are restored from a backup", async () => {
    const { server } = agents;
    await clear();
    await fill();
    const file = join(folder, "backup");
    await konsul(server, "snapshot", "save", file);
    await clear();
    await konsul(server, "snapshot", "restore", file, "--prefix=", "--yes");
    expect(await stored(server)).toEqual(expected);
    await clear();
    expect((await server.call("PUT /snapshot", readFileSync(file))).status).toBe(200);
    expect(await stored(server)).toEqual(expected);
  });
});

describe("binary keys", () => {
  afterEach(stopAgents);
  const start = async (settings = {}) => startAgent({ "etcd.port": freePorts(1)[0], ...settings });

  test("are judged by their bytes, however a request or a rule spells them", async () => {
    const agent = await start({ "acl.enabled": true });
    const admin = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
    const Rules = JSON.stringify({
      key: { a: { policy: "write" }, "open/é": { policy: "deny" }, "open/\0": { policy: "deny" } },
      key_prefix: {
        "open/": { policy: "write" },
        [`half${R}C3`]: { policy: "write" },
        [`${R}FD`]: { policy: "write" },
      },
    });
    // Only an earlier release accepts a prefix with half a character.
    const validation = spyOn(nativeRules, "toNativeRules").mockReturnValue([]);
    await agent.call("PUT /v1/acl/policy", { Name: "p", Rules }, admin).finally(() => validation.mockRestore());
    const { SecretID } = (await agent.call("PUT /v1/acl/token", { Policies: [{ Name: "p" }] }, admin)).body;
    const as = { "x-konsul-token": SecretID, authorization: SecretID };
    const statuses = async (name: string) => [
      (await etcd(agent, "kv/put", { key: keyBytes(name).toBase64() }, as)).status,
      (await agent.call(`PUT /kv/${encoded(name)}`, "v", as)).status,
      (await agent.call(`PUT /v1/kv/${encoded(name)}`, "v", as)).status,
      (await agent.call("POST /kv/txn", { operations: [{ op: "get", key: name }] }, as)).status,
      (await agent.call("PUT /v1/txn", [{ KV: { Verb: "set", Key: name } }], as)).status,
    ];
    for (const name of ["a", `open/${R}FF`, `half${R}C3`, `${R}FDx`])
      expect(await statuses(name), name).toEqual([200, 200, 200, 200, 200]);
    for (const name of [`a${R}C3`, `open/${R}C3${R}A9`, `open/${R}00`, `half${R}C3${R}A9`])
      expect(await statuses(name), name).toEqual([403, 403, 403, 403, 409]);
    // The bytes of this prefix also begin "halfé", which the rule does not cover.
    await agent.call("PUT /kv/halfé", "secret", admin);
    const half = encoded(`half${R}C3`);
    for (const request of [
      `GET /kv/?prefix=${half}`,
      `DELETE /kv/${half}?recurse`,
      `DELETE /v1/kv/${half}?recurse`,
      `PUT /kv/?revert=1&prefix=${half}`,
    ])
      expect((await agent.call(request, undefined, as)).status, request).toBe(403);
    const { rows } = (await agent.call("GET /kv/?rows&readable", undefined, as)).body;
    expect(rows.map(({ key }) => key)).toEqual(["a", `half${R}C3`, `open/${R}FF`, `${R}FDx`]);
  });

  test("are judged by their bytes in native rules and in explanations", async () => {
    const agent = await start({ "acl.enabled": true });
    const admin = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
    const rules = [
      { resource: "kv", prefix: "open/", capabilities: ["write", "list"] },
      { resource: "kv", exact: `open/${R}C3${R}A9`, capabilities: ["deny"] },
      { resource: "kv", prefix: "open/ü", capabilities: ["deny"] },
      { resource: "kv", prefix: `${R}C3${R}A4/`, capabilities: ["write", "list"] },
    ];
    const policy = await agent.call("PUT /acl/policies/p", { rules }, admin);
    expect(policy.status, policy.text).toBe(200);
    const as = { "x-konsul-token": (await agent.call("POST /acl/tokens", { policies: ["p"] }, admin)).body.secret };
    const explained = async (permission: string, name: string) =>
      (await agent.call(`GET /acl/explain?permission=${permission}&name=${encoded(name)}`, undefined, as)).body.allowed;
    const [allowed, denied] = [
      [`open/${R}FF`, "ä/a", `${R}C3${R}A4/a`],
      ["open/é", `open/${R}C3${R}A9`, `open/${R}C3${R}BCx`],
    ];
    for (const name of [...allowed, ...denied]) {
      const isWritten = (await agent.call(`PUT /kv/${encoded(name)}`, "v", as)).status === 200;
      const decisions = [isWritten, await explained("kv:write", name), await explained("key:write", name)];
      expect(decisions, name).toEqual(Array(3).fill(allowed.includes(name)));
    }
    for (const prefix of [`${R}C3${R}A4/`, `open/${R}C3`]) {
      const { status } = await agent.call(`GET /kv/?keys&prefix=${encoded(prefix)}`, undefined, as);
      expect(await explained("kv:list", prefix), prefix).toBe(status === 200);
    }
  });

  test("are not written under a U+FFFD that may stand for a raw byte, which the clients escape", async () => {
    const agent = await start();
    const { hostname, port, host } = new URL(agent.url);
    for (const target of ["/kv/caf\xe9", "/kv?key=q\xe9", `/kv/caf${encoded(R)}`]) {
      const socket = connect(Number(port), hostname);
      socket.write(bytes(`PUT ${target} HTTP/1.1\r\nHost: ${host}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`));
      expect(Buffer.concat(await socket.toArray()).toString(), target).toContain("invalid_key");
    }
    const latin1 = bytes('{"operations":[{"op":"set","key":"x\xffAB","value":""}]}');
    const headers = { "content-type": "application/json" };
    expect((await fetch(`${agent.url}/kv/txn`, { method: "POST", body: latin1, headers })).status).toBe(400);
    expect(await stored(agent)).toEqual([]);
    const client = new Konsul({ addresses: [agent.url] });
    await client.kv.put(`a${R}`, "v");
    await client.kv.update(`b${R}`, () => "v");
    await client.withLock(`c${R}`, {}, async () => client.kv.get(`c${R}`));
    await client.close();
    await konsul(agent, "kv", "put", `d${R}`, "v", "--ttl=1h");
    await konsul(agent, "kv", "copy", `d${R}`, `e${R}`);
    const file = join(temporaryFolder(), "export");
    writeFileSync(file, await konsul(agent, "kv", "export", ""));
    await agent.call("DELETE /kv/?recurse");
    await konsul(agent, "kv", "import", file);
    const { keys } = (await agent.call("GET /kv/?keys")).body;
    expect(keys).toEqual(expect.arrayContaining(["a", "b", "d", "e"].map((name) => name + R)));
  });

  test("are locked, leased and excluded from the history", async () => {
    const agent = await start({ "history.exclude": [`s${R}FD`] });
    const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
    await agent.call(`PUT /kv/${encoded(`lock${R}FF`)}?acquire=${id}`, "v");
    expect((await agent.call(`GET /sessions/${id}`)).body.keys).toEqual([`lock${R}FF`]);
    await etcd(agent, "lease/grant", { ID: 7, TTL: 3600 });
    await etcdPut(agent, bytes("lease\xff"), "v", { lease: 7 });
    expect((await agent.call("GET /kv/?ending")).body.rows).toMatchObject([{ key: `lease${R}FF` }]);
    for (const value of ["old secret", "new"]) await etcdPut(agent, bytes("s\xfdx"), value);
    const versions = await agent.call(`GET /kv/${encoded(`s${R}FDx`)}?versions`);
    expect([versions.body.versions.length, versions.text.includes("old secret")]).toEqual([2, false]);
    const restored = await agent.call("PUT /snapshot", await (await fetch(`${agent.url}/snapshot`)).bytes());
    expect(restored.body.left_out.locks.names).toEqual([`lock${R}FF`]);
  });

  test("are limited in bytes: to 4,096, and to 1,024 for a native PUT", async () => {
    const agent = await start();
    const key = (size: number) => new Uint8Array(size).fill(0xff);
    const native = async (op: string, size: number, more = {}) =>
      (await agent.call("POST /kv/txn", { operations: [{ op, key: keyText(key(size)), ...more }] })).status;
    expect([(await etcdPut(agent, key(4096))).status, (await etcdPut(agent, key(4097))).status]).toEqual([200, 400]);
    const put = async (size: number) => (await agent.call(`PUT /kv/${encoded(keyText(key(size)))}`, "")).status;
    expect([await put(1024), await put(1025), await native("set", 4097, { value: "" })]).toEqual([200, 400, 400]);
    const file = join(temporaryFolder(), "export");
    writeFileSync(file, await konsul(agent, "kv", "export", ""));
    await agent.call("DELETE /kv/?recurse");
    await konsul(agent, "kv", "import", file);
    expect(await native("get", 4096)).toBe(200);
    const client = new Konsul({ addresses: [agent.url] });
    expect((await client.kv.get(keyText(key(1024)))).value).toBe("");
    await client.close();
  });

  test("are not cut inside an escape by a separator, and a query's raw bytes are not taken for an escape", async () => {
    const agent = await start();
    for (const key of ["d\0a", "d\0b", "d\xff0", "d\xab"]) await etcdPut(agent, bytes(key));
    expect((await agent.call("GET /v1/kv/d?keys&separator=0")).body).toEqual([
      `d${R}00a`,
      `d${R}00b`,
      `d${R}AB`,
      `d${R}FF0`,
    ]);
    expect((await agent.call("GET /v1/kv/d?keys&separator=%00")).body).toEqual([`d${R}00`, `d${R}AB`, `d${R}FF0`]);
    expect((await agent.call("GET /kv/?keys&prefix=d%FFAB")).body.keys).toEqual([]);
    const lone = { operations: [{ op: "get", key: "d\ud800AB" }] };
    expect((await agent.call("POST /kv/txn", lone)).body.error).toBe("invalid_key");
  });

  test("that an earlier release stored as spelled keep that name in Consul's API, and newer ones do not get it", async () => {
    const old = [`old${R}FF`, `dir${R}00/a`, `old${R}C3${R}A9`, "nul\0", `plain${R}`];
    const fsm = createKonsulFsm();
    for (const [at, name] of old.entries())
      fsm.apply({
        index: at + 1,
        time: 0,
        kind: "command",
        data: encodeCommand({ kind: "kv-set", key: utf8(name), value: utf8("old"), flags: 0n }),
      });
    const source = {
      clusterId: "c",
      version: "0.5.0",
      takenAt: new Date(0).toISOString(),
      stateIndex: old.length,
    };
    const backup = await new Response(writeBackup(fsm.freeze(), source, { defer: queueMicrotask })).bytes();
    const { followers, leader } = await startCluster({ "etcd.port": 0 });
    expect((await leader.call("PUT /snapshot", backup)).status).toBe(200);
    const valueOf = async (name: string) => atob((await consulTxn(leader, "get", name)).body.Results[0].KV.Value);
    for (const name of old) expect(await valueOf(name)).toBe("old");
    await etcdPut(followers[0], utf8(`new${R}FF`), "spelled");
    for (const round of ["first", "restored"]) {
      for (const name of [old[0], `new${R}FF`]) await leader.call(`PUT /v1/kv/${encoded(name)}`, round);
      expect(Object.fromEntries(await stored(leader))).toMatchObject({
        [utf8(old[0]).toHex()]: round,
        [utf8(`new${R}FF`).toHex()]: "spelled",
        [bytes("new\xff").toHex()]: round,
      });
      await leader.call("PUT /snapshot", await (await fetch(`${leader.url}/snapshot`)).bytes());
    }
    expect((await leader.call(`GET /v1/kv/${encoded(`dir${R}00/`)}?keys`)).body).toEqual([keyText(utf8(old[1]))]);
    // The way out that the upgrade notes give.
    await consulTxn(leader, "set", `dir${R}00/b`);
    await konsul(leader, "kv", "move", `dir${R}EF${R}BF${R}BD00/`, `dir${R}00/`, "--yes");
    const joined = (await leader.call(`GET /v1/kv/${encoded(`dir${R}00/`)}?keys`)).body;
    expect(joined).toEqual([`dir${R}00/a`, `dir${R}00/b`]);
    for (const name of [...old, ...joined]) await consulTxn(leader, "delete", name);
    expect(await stored(leader)).toHaveLength(2);
  });
});

test("no API or command converts a key as if it were text", () => {
  const root = join(import.meta.dir, "..", "..", "src");
  const conversion =
    /\b(?:fromUtf8|utf8|[dD]ecoder\.decode|DECODER\.decode)\((?:[\w.]+\.)?(?:key|prefix)\)|map\(fromUtf8\)/;
  const files = [...new Bun.Glob("{api,app,acl,cli,replica}/**/*.ts").scanSync(root)].filter(
    (file) => !/\.test\.ts$|testing\//.test(file) && conversion.test(readFileSync(join(root, file), "utf8")),
  );
  // It has the rows of other tables, whose names are text.
  expect(files, "use keyText and keyBytes").toEqual(["app/past/change-description.ts"]);
});

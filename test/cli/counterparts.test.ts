// What one command or route writes, its counterpart reads, or it names the command that does.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runConsul } from "../../src/cli/consul/run.ts";
import { run } from "../../src/cli/run.ts";
import { call, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { captured } from "./in-process.ts";

const [ETCD_PORT] = freePorts(1);
let cluster, machine;
beforeAll(async () => {
  cluster = await startCluster();
  machine = await startMachine(cluster.peers, { "etcd.port": ETCD_PORT });
});
afterAll(stopAgents);

/** Runs a command line or a request. */
async function perform(line: string, file = "", { url } = cluster.leader) {
  const [program, ...words] = line.replace("FILE", file).split(" ");
  if (program === "GET" || program === "PUT") {
    const body = program === "PUT" ? await Bun.file(file).bytes() : undefined;
    const response = await fetch(url + words[0], { method: program, body });
    const out = await response.bytes();
    return { out, problem: response.ok ? undefined : Buffer.from(out).toString() };
  }
  const all = words.toSpliced(program === "consul" ? 2 : words.length, 0, `--http-addr=${url}`);
  const [code, out, problems] = await captured(async () =>
    (program === "consul" ? runConsul : run)(words[1] === "inspect" ? words : all),
  );
  return { out, problem: code === 0 ? undefined : problems };
}

/** What `jq` does to Consul's list. */
const FILTERS = {
  lines: (text) =>
    JSON.parse(text)
      .map((one) => JSON.stringify(one))
      .join("\n"),
  "sorted lines": (text) =>
    JSON.parse(text)
      .map((one) => JSON.stringify(one, ["flags", "key", "value"], 2))
      .join("\n"),
};

async function written(writer: string) {
  const [file, [line, filter]] = [join(temporaryFolder(), "file"), writer.split(" | ")];
  const { out, problem } = await perform(line, file);
  expect(problem).toBeUndefined();
  if (!line.includes("FILE")) writeFileSync(file, FILTERS[filter]?.(out) ?? out);
  return file;
}

const NATIVE_READERS = [
  "konsul snapshot inspect FILE",
  "konsul snapshot restore FILE --dry-run",
  "konsul snapshot restore FILE --yes",
  "konsul snapshot restore FILE --yes --prefix app/",
];
const NATIVE_ROUTES = ["PUT /snapshot?check", "PUT /snapshot"];
const CONSUL_READERS = ["consul snapshot inspect FILE", "consul snapshot restore FILE", "PUT /v1/snapshot"];
const MATRIX = [
  {
    writers: ["konsul snapshot save FILE", "GET /snapshot"],
    readers: [...NATIVE_READERS, ...NATIVE_ROUTES],
    others: CONSUL_READERS,
    advice: "konsul snapshot restore",
  },
  {
    writers: ["consul snapshot save FILE", "GET /v1/snapshot"],
    readers: [...NATIVE_READERS, ...CONSUL_READERS],
    others: NATIVE_ROUTES,
    advice: "konsul snapshot restore",
  },
  {
    writers: ["konsul kv export app/"],
    readers: ["konsul kv import FILE"],
    others: ["consul kv import @FILE"],
    advice: "konsul kv import",
  },
  {
    writers: ["consul kv export app/", "konsul kv export app/ --consul", "GET /v1/kv/app/?recurse"],
    readers: ["konsul kv import FILE", "konsul kv import FILE --consul", "consul kv import @FILE"],
  },
  {
    writers: ["consul kv export app/ | lines", "consul kv export app/ | sorted lines"],
    readers: ["konsul kv import FILE --consul", "consul kv import @FILE"],
    others: ["konsul kv import FILE"],
    advice: "--consul",
  },
];

for (const { writers, readers, others = [], advice } of MATRIX)
  test.each(writers)("the output of %s is read, or its reader is named", async (writer) => {
    // This text is also valid base64.
    await cluster.leader.call("PUT /kv/app/a", "test");
    const file = await written(writer);
    for (const reader of [...readers, ...others]) {
      await cluster.leader.call("PUT /kv/app/a", "later");
      const { problem } = await perform(reader, file);
      const { text } = await cluster.leader.call("GET /kv/app/a?raw");
      if (others.includes(reader)) expect([problem, text], reader).toEqual([expect.stringContaining(advice), "later"]);
      else expect([problem, text], reader).toEqual([undefined, /inspect|check|dry/.test(reader) ? "later" : "test"]);
    }
  });

test("lines that cannot be from Consul stay text, and a damaged archive is rejected", async () => {
  const file = await written("GET /v1/snapshot");
  writeFileSync(file, (await Bun.file(file).bytes()).subarray(0, -20));
  for (const reader of NATIVE_READERS) expect((await perform(reader, file)).problem).toContain("not a valid archive");
  writeFileSync(file, '{"key":"t/a","value":"8080"}\n{"key":"t/b","flags":1,"value":"a b"}');
  await perform("konsul kv import FILE", file);
  expect((await cluster.leader.call("GET /kv/?prefix=t/")).body.entries).toMatchObject([
    { value: "8080" },
    { value: "a b" },
  ]);
});

test("one value that is not base64 shows that all lines with its order of fields are text", async () => {
  const file = join(temporaryFolder(), "file");
  const port = '{"flags":0,"key":"s/port","value":"ODA4MA=="}';
  writeFileSync(file, `${port}\n{"key":"s/host","flags":0,"value":"db.local"}`);
  expect((await perform("konsul kv import FILE", file)).problem).toMatch(/Line 1 .*--consul/);
  expect((await cluster.leader.call("GET /kv/?prefix=s/")).body.entries).toEqual([]);
  writeFileSync(file, `${port}\n{"flags":0,"key":"s/host","value":"db.local"}\n${port}`);
  expect((await perform("konsul kv import FILE", file)).problem).toBeUndefined();
  expect((await cluster.leader.call("GET /kv/s/port?raw")).text).toBe("ODA4MA==");
});

test("the largest value of etcd's API is restored, imported and moved, but no ordinary put takes it", async () => {
  const { leader, followers } = cluster;
  const value = Buffer.alloc(3 * 1024 * 1024 - 32, 0xfe);
  const put = { key: btoa("big/a"), value: value.toString("base64") };
  expect((await call(`http://127.0.0.1:${ETCD_PORT}`, "POST /v3/kv/put", put)).status).toBe(200);
  expect((await leader.call("PUT /kv/big/ttl?ttl=1h&large", "x".repeat(600_000))).status).toBe(200);
  const stored = async () => Bun.hash((await perform("konsul kv export big/")).out);
  const [before, backup, lines] = [
    await stored(),
    await written("GET /snapshot"),
    await written("konsul kv export big/"),
  ];
  expect((await perform("consul kv import @FILE", await written("consul kv export big/"))).problem).toContain(
    "konsul kv import",
  );
  expect((await perform("konsul kv copy big/ copy/")).problem).toBeUndefined();
  for (const [line, file, agent] of [
    ["konsul snapshot restore FILE --prefix big --yes", backup, machine],
    ["konsul kv import FILE", lines, followers[0]],
    ["konsul kv move copy/ big/", "", leader],
  ]) {
    await leader.call("DELETE /kv/big/?recurse");
    expect([(await perform(line, file, agent)).problem, await stored()], line).toEqual([undefined, before]);
  }
  const set = { op: "set", key: "k", value: "x".repeat(600_000) };
  expect((await leader.call("PUT /kv/k", set.value)).status).toBe(413);
  expect((await leader.call("POST /kv/txn", { operations: [set] })).status).toBe(413);
  expect((await leader.call("POST /kv/txn?large", { operations: [set, set] })).status).toBe(413);
});

test.each([
  ["without etcd's API", () => ({}), [413, 200]],
  ["with etcd's API", () => ({ "etcd.port": freePorts(1)[0] }), [200, 200]],
  ["with a lowered limit", () => ({ "limits.max_value_bytes": "500KiB" }), [413, 413]],
])("%s, ?large gives no token more than another route does", async (_, settings, statuses) => {
  const agent = await startAgent({ "acl.enabled": true, ...settings() });
  const root = (await agent.call("POST /acl/bootstrap")).body.secret;
  const asRoot = async (line) => String((await perform(`${line} --token ${root}`, "", agent)).out).trim();
  await asRoot("konsul acl policy set writer --rule kv:prefix:k:write");
  const tokens = [await asRoot("konsul acl token create --policy writer"), root];
  const value = "x".repeat(600_000);
  for (const [at, token] of tokens.entries())
    for (const [line, body] of [
      ["PUT /kv/k?large", value],
      ["POST /kv/txn?large", { operations: [{ op: "set", key: "k", value }] }],
    ] as const)
      expect((await call(agent.url, line, body, { authorization: `Bearer ${token}` })).status).toBe(statuses[at]);
});

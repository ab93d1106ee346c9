// Moves the keys of a running etcd by `konsul migrate --from-etcd`. Where none is installed, another agent stands in.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { grpcClient } from "../../src/api/etcd/index.ts";
import { startAgent, stopAgents } from "../api/agent.ts";
import { answersOf } from "../conformance/etcd/ask.ts";
import { ETCD, startEtcd } from "../conformance/etcd/server.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { konsul } from "./command.ts";

let old;
let next;

async function startOld() {
  if (ETCD !== null) return startEtcd();
  const { etcd } = await startAgent({ "etcd.port": freePorts(1)[0] });
  return { url: etcd, stop: async () => undefined };
}

beforeAll(async () => {
  [old, next] = await Promise.all([startOld(), startAgent({ "etcd.port": freePorts(1)[0] })]);
  const keys = Array.from({ length: 1010 }, (_, at) => `app/${at}`);
  await answersOf(old.url, [
    ...keys.map((key) => ["kv/put", { key, value: key }] as const),
    ["kv/put", { key: "empty", value: "" }],
    ["kv/put", { key: "/registry//a b%/", value: "odd" }],
    ["kv/put", { key: "/registry/large", value: "x".repeat(1_100_000) }],
    ["kv/put", { key: "a\0b", value: "1" }],
    ["lease/grant", { ID: 9, TTL: 1000 }],
    ["kv/put", { key: "leased", value: "1", lease: 9 }],
  ]);
});

afterAll(async () => {
  await old.stop();
  await stopAgents();
});

const move = async (...words: string[]) =>
  konsul(["migrate", "--from-etcd", old.url, "--json", ...words], { url: next.url });

const post = async (url: string, path: string, body: object) =>
  (await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).json();
const read = async (url: string, key: string, more = {}) => post(url, "kv/range", { key: btoa(key), ...more });

test("all keys are copied, and a second run writes what has changed", async () => {
  const first = await move();
  expect([first.code, JSON.parse(first.out)]).toMatchObject([0, { written: 1015, leases: 1, failures: [] }]);
  expect((await next.call("GET /kv/app/999")).body.value).toBe("app/999");
  expect((await read(next.etcd, "leased")).kvs).toMatchObject([{ lease: "9" }]);
  expect((await read(next.etcd, "a\0b")).count).toBe("1");
  await answersOf(old.url, [["kv/put", { key: "app/7", value: "new" }]]);
  expect(JSON.parse((await move()).out)).toMatchObject({ written: 1, same: 1014, deleted: 0 });
  expect((await next.call("GET /kv/app/7")).body.value).toBe("new");
});

test("revisions continue above etcd's, and etcd's count as compacted", async () => {
  const { revision } = (await read(old.url, "app/7")).header;
  const [copy] = (await read(next.etcd, "/registry/large")).kvs;
  expect(atob(copy.value)).toHaveLength(1_100_000);
  expect(Number(copy.mod_revision)).toBeGreaterThan(Number(revision));
  expect((await read(next.etcd, "app/7", { revision })).message).toContain("compacted");
  const body = JSON.stringify({ create_request: { key: btoa("app/7"), start_revision: Number(revision) + 1 } });
  let text = "";
  for await (const part of (await fetch(`${next.etcd}/v3/watch`, { method: "POST", body })).body)
    if ((text += Buffer.from(part).toString()).includes("canceled")) break;
  expect(text).toContain("compact_revision");
});

test("a deletion or a new lease in etcd reaches the copy, unless that was changed in Konsul", async () => {
  await next.call("PUT /kv/app/2", { value: "changed here" });
  await next.call("PUT /kv/own", { value: "never in etcd" });
  await answersOf(old.url, [
    ...["app/1", "app/2", "/registry/large"].map((key) => ["kv/deleterange", { key }] as const),
    ["kv/put", { key: "app/3", value: "app/3", lease: 9 }],
  ]);
  expect(JSON.parse((await move()).out)).toMatchObject({ written: 1, deleted: 2, failures: [] });
  const left = ["app/1", "app/2", "app/3", "own"].map(async (key) => (await next.call(`GET /kv/${key}`)).status);
  expect(await Promise.all(left)).toEqual([404, 200, 200, 200]);
  expect((await read(next.etcd, "app/3")).kvs).toMatchObject([{ lease: "9" }]);
  await answersOf(old.url, [["kv/put", { key: "app/1", value: "again" }]]);
  expect(JSON.parse((await move()).out)).toMatchObject({ written: 1, deleted: 0 });
});

test.if(requires(["etcd", ETCD !== null])).each([
  ["its gateway", []],
  ["gRPC", ["--enable-grpc-gateway=false"]],
])("each key gets its own value, by %s", async (_, flags) => {
  const etcd = await startEtcd(...flags);
  const client = grpcClient(etcd.url, {});
  try {
    await client.call("lease/grant", { ID: 9, TTL: 1000 }, undefined);
    for (const key of ["a", "b", "leased", "z"])
      await client.call("kv/put", { key: btoa(key), value: btoa(key), lease: key === "leased" ? 9 : 0 }, undefined);
    const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
    const { out } = await konsul(["migrate", "--from-etcd", etcd.url, "--json"], { url: agent.url });
    const copies = await Promise.all(
      ["a", "b", "z"].map(async (key) => (await agent.call(`GET /kv/${key}`)).body.value),
    );
    expect([JSON.parse(out).written, copies]).toEqual([4, ["a", "b", "z"]]);
    expect(await post(agent.etcd, "lease/timetolive", { ID: 9 })).toMatchObject({ grantedTTL: "1000" });
  } finally {
    client.close();
    await etcd.stop();
  }
});

test.if(requires(["etcd", ETCD !== null])).each([
  ["its gateway", []],
  ["gRPC", ["--enable-grpc-gateway=false"]],
])("what stays in etcd is named, by %s", async (_, flags) => {
  const etcd = await startEtcd(...flags);
  const client = grpcClient(etcd.url, {});
  try {
    await client.call("auth/user/add", { name: "ada" }, undefined);
    await client.call("auth/role/add", { name: "reader" }, undefined);
    await client.call("lease/grant", { ID: 255, TTL: 1000 }, undefined);
    const { url } = await startAgent();
    const { code, problems } = await konsul(["migrate", "--from-etcd", etcd.url], { url });
    expect([code, problems]).toEqual([
      0,
      expect.stringMatching(/user .*: "ada"\n.*role .*: "reader"\n.*lease .*: "ff"\n/),
    ]);
  } finally {
    client.close();
    await etcd.stop();
  }
});

test("alarms and keys of the v2 API are named, and so are the lists that etcd denies", async () => {
  const denied = () => Response.json({ message: "etcdserver: permission denied" }, { status: 403 });
  const own = {
    "/v3/auth/authenticate": () => Response.json({ message: "authentication is not enabled" }, { status: 400 }),
    "/v3/auth/user/list": denied,
    "/v3/auth/role/list": denied,
    "/v3/maintenance/alarm": () => Response.json({ alarms: [{ memberID: "171", alarm: "CORRUPT" }] }),
    "/v2/keys/": () => Response.json({ node: { dir: true, nodes: [{ key: "/coreos.com", dir: true }] } }),
  };
  await using etcd = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => own[new URL(url).pathname]?.() ?? Response.json({ header: { cluster_id: "1" } }),
  });
  const { url } = await startAgent();
  const { out } = await konsul(["migrate", "--from-etcd", etcd.url.origin, "--json"], { url });
  expect(JSON.parse(out).differences).toEqual([
    expect.stringMatching(/alarm .*: "CORRUPT on member ab"$/),
    expect.stringMatching(/: users, roles\. .*permission denied$/),
    expect.stringMatching(/v2 API .*: "\/coreos.com"$/),
  ]);
});

test("says what is wrong where there is no etcd", async () => {
  const { code, problems } = await konsul(["migrate", "--from-etcd", `${next.url}/kv`], { url: next.url });
  expect([code, problems]).toEqual([1, expect.stringContaining("Cannot read the keys of etcd")]);
  expect((await konsul(["migrate"], { url: next.url })).problems).toContain("--from or --from-etcd is required");
});

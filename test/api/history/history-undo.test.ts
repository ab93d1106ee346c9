import { existsSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call as callAt, startAgent, startCluster, stopAgents, temporaryFolder } from "../agent.ts";

let agent;

beforeAll(async () => {
  agent = await startAgent({ "etcd.port": freePorts(1)[0] });
});
afterAll(stopAgents);

const call = async (route, body?) => agent.call(route, body);
const etcd = async (path, body) => callAt(agent.etcd, `POST /v3/${path}`, body);
const put = async (key, value) => (await call(`PUT /kv/${key}`, value)).body.modify_index;

async function valuesOf(prefix) {
  const { body } = await call(`GET /kv/?prefix=${prefix}&limit=10000`);
  return Object.fromEntries(body.entries.map(({ key, value }) => [key, value]));
}

describe("a revert", () => {
  test("counts what it does, changes nothing in a dry run, and can be undone", async () => {
    await put("count/changed", "1");
    const to = await put("count/created", "1");
    await call("DELETE /kv/count/created");
    await put("count/changed", "2");
    await put("count/deleted", "2");
    const counts = { reverted: 3, created: 1, changed: 1, deleted: 1, to };
    const before = await valuesOf("count/");
    expect((await call(`PUT /kv/?prefix=count/&revert=${to}&dry_run`)).body).toMatchObject(counts);
    expect((await call(`PUT /kv/count/changed?revert=${to}&dry_run`)).body).toMatchObject({ changed: 1 });
    expect((await call("PUT /kv/count/changed?dry_run", "3")).status).toBe(400);
    expect(await valuesOf("count/")).toEqual(before);
    const { body } = await call(`PUT /kv/?prefix=count/&revert=${to}`);
    expect(body).toMatchObject(counts);
    expect(await valuesOf("count/")).toEqual({ "count/changed": "1", "count/created": "1" });
    await call(`PUT /kv/?prefix=count/&revert=${body.undo.to}&until=${body.undo.until}`);
    expect(await valuesOf("count/")).toEqual(before);
  });

  test("to a time before the first change is rejected, and so is a read", async () => {
    await put("young/a", "1");
    for (const route of [
      "PUT /kv/?prefix=young/&revert=",
      "PUT /kv/young/a?revert=",
      "GET /kv/young/a?at=",
      "GET /kv/?at=",
    ])
      expect([route, (await call(`${route}1h`)).body.error]).toEqual([route, "forgotten"]);
    expect(await valuesOf("young/")).toEqual({ "young/a": "1" });
    expect((await call("GET /changes?since=1h&differences&prefix=young/")).body.differences).toHaveLength(1);
  });

  test("goes page by page while others write, and never leaves its prefix", async () => {
    const keys = Array.from({ length: 90 }, (_, at) => `pages/${String(at).padStart(2, "0")}`);
    const to = Math.max(...(await Promise.all(keys.map(async (key) => put(key, "old")))));
    await call("DELETE /kv/pages/?recurse");
    await put("other", "stays");
    let pages = 0;
    for (let from = "a"; from !== undefined; pages += 1) {
      from = (await call(`PUT /kv/?prefix=pages/&revert=${to}&limit=20&from=${from}`)).body.next;
      if (pages === 2) await Promise.all([put("pages/85", "new"), put("pages/85x", "new")]);
    }
    expect(pages).toBe(5);
    expect(await valuesOf("pages/")).toEqual(Object.fromEntries(keys.map((key) => [key, "old"])));
    expect(await valuesOf("other")).toEqual({ other: "stays" });
  });

  test("gives a key its TTL again, and brings back no lock", async () => {
    const { ID: lease } = (await etcd("lease/grant", { TTL: 3600 })).body;
    const lock = `held/lock/${BigInt(lease).toString(16)}`;
    for (const key of [lock, "held/member"]) await etcd("kv/put", { key: btoa(key), value: btoa("1"), lease });
    const { id } = (await call("POST /sessions", { ttl: "1h", behavior: "delete" })).body;
    await call(`PUT /kv/held/leader?acquire=${id}`, "me");
    const to = await put("held/otp?ttl=90s", "1");
    await call(`DELETE /sessions/${id}`);
    await call("DELETE /kv/held/?recurse");
    const { body } = await call(`PUT /kv/?prefix=held/&revert=${to}`);
    // Nothing tells any more whether the first key was to end with its session.
    expect(body.skipped).toEqual([
      { key: "held/leader", reason: "locked", data: true },
      { key: lock, reason: "locked" },
    ]);
    expect((await call("GET /kv/?prefix=held/")).body.entries).toMatchObject([
      { key: "held/member", leased: true },
      { key: "held/otp", ttl: "90s" },
    ]);
    await etcd("lease/revoke", { ID: lease });
    expect((await call(`PUT /kv/held/member?revert=${to}`)).body).toMatchObject({
      error: "conflict",
      reason: "leased",
    });
    await put("held/otp", "1");
    expect((await call(`PUT /kv/held/otp?revert=${to}`)).body).toMatchObject({ changed: 1, ttl: "90s" });
  });

  test("of one key leaves a lock or an etcd lease to its holder", async () => {
    const absent = await put("busy", "1");
    const expiring = await put("busy/job?ttl=1h", "0");
    const plain = Math.max(await put("busy/job", "1"), await put("busy/member", "1"));
    const { id } = (await call("POST /sessions", { ttl: "1h" })).body;
    const held = (await call(`PUT /kv/busy/job?acquire=${id}`, "2")).body.modify_index;
    const lease = (await etcd("lease/grant", { TTL: 3600 })).body.ID;
    await etcd("kv/put", { key: btoa("busy/member"), value: btoa("2"), lease });
    const harmful = { job: ["locked", expiring], member: ["leased", plain, held] };
    for (const [key, [reason, ...indexes]] of Object.entries(harmful))
      for (const query of [absent, `${absent}&dry_run`, ...indexes]) {
        const { status, body } = await call(`PUT /kv/busy/${key}?revert=${query}`);
        expect([key, query, status, body.reason]).toEqual([key, query, 409, reason]);
      }
    expect((await call("GET /kv/?prefix=busy/")).body.entries).toMatchObject([{ session: id }, { leased: true }]);
    // As any write, and as in 0.4.0, it may change the value under a lock.
    for (const [to, value] of [
      [plain, "1"],
      [held, "2"],
    ]) {
      await call(`PUT /kv/busy/job?revert=${to}`);
      expect((await call("GET /kv/busy/job")).body).toMatchObject({ session: id, value });
    }
  });

  test("restores a TTL that alone was changed, which a diff and the versions show", async () => {
    await put("ttl/same?ttl=1h", "1");
    const to = await put("ttl/a?ttl=1h", "1");
    await put("ttl/same?ttl=1h", "1");
    const end = await put("ttl/a?ttl=20m", "1");
    const diff = async () => (await call(`GET /changes?differences&prefix=ttl/&since=${to}&until=${end}`)).body;
    const differences = [{ key: "ttl/a", before: { ttl: "1h" }, after: { ttl: "20m" } }];
    expect(await diff()).toMatchObject({ differences });
    expect((await call(`PUT /kv/?prefix=ttl/&revert=${to}`)).body).toMatchObject({ reverted: 1, changed: 1 });
    await call("DELETE /kv/ttl/same");
    expect(await diff()).toMatchObject({ differences });
    expect((await call("GET /kv/ttl/a?versions")).body.versions.map(({ ttl }) => ttl)).toEqual(["1h", "20m", "1h"]);
  });
});

test("a diff that starts after its end is rejected", async () => {
  const [first, second] = [await put("order", "1"), await put("order", "2")];
  for (const range of [`since=${second}&until=${first}`, "since=1h&until=2h", `since=now&until=${first}`])
    for (const kind of ["keys", "services"]) {
      const { status, text } = await call(`GET /changes?differences&kind=${kind}&${range}`);
      expect([range, status, text]).toEqual([range, 400, expect.stringContaining("is after until")]);
    }
  expect((await call(`GET /changes?differences&since=${second}&until=${second}`)).status).toBe(200);
});

describe("an erasure", () => {
  test("leaves the value in no response, and keeps the current one", async () => {
    const first = await put("erase/key", "harmless");
    const secret = await put("erase/key", "hunter2");
    await put("erase/key-2", "neighbour");
    await put("erase/key-2", "neighbour 2");
    await put("erase/key", "current");
    const range = { key: btoa("erase/key"), revision: secret };
    const watch = async (url, init?) => {
      const reader = (await fetch(url, init)).body.getReader();
      let text = "";
      await until("the watch has caught up", async () => {
        text += new TextDecoder().decode((await reader.read()).value);
        return /current|Y3VycmVudA|compact/.test(text);
      });
      await reader.cancel();
      return text;
    };
    const create = JSON.stringify({ create_request: { key: range.key, start_revision: first } });
    const reads = [
      ...["?versions", "?versions&brief", `?at=${secret}`].map((query) => `/kv/erase/key${query}`),
      `/kv/?prefix=erase/&at=${secret}`,
      ...["", "since=0", `since=${secret}&differences`, `since=${first}&until=${secret}&differences&brief`].map(
        (query) => `/changes?${query}`,
      ),
    ].map((path) => async () => (await call(`GET ${path}`)).text);
    reads.push(
      async () => (await etcd("kv/range", range)).text,
      async () => watch(`${agent.etcd}/v3/watch`, { method: "POST", body: create }),
    );
    const showsSecret = async () => Promise.all(reads.map(async (read) => /hunter2|aHVudGVyMg/.test(await read())));
    expect(await showsSecret()).toEqual(reads.map(() => true));
    expect((await call("DELETE /kv/erase/key?history")).body).toMatchObject({ message: "Erased", current: true });
    expect(await showsSecret()).toEqual(reads.map(() => false));
    expect((await call("GET /kv/erase/key?versions")).body.versions).toMatchObject([
      { value: "current" },
      { erased: true },
      { erased: true },
    ]);
    expect((await call("GET /kv/erase/key-2?versions")).text).toContain('"neighbour"');
    expect((await call(`PUT /kv/?prefix=erase/key&revert=${secret}`)).body.skipped).toEqual([
      { key: "erase/key", reason: "erased" },
    ]);
    expect(await valuesOf("erase/")).toEqual({ "erase/key": "current" });
  });

  test("reaches all servers, and needs more than the permission to delete", async () => {
    const { nodes, followers, token } = await startCluster({ "acl.enabled": true });
    const root = { "x-konsul-token": token };
    const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "list", "write", "delete"] }];
    await followers[0].call("PUT /acl/policies/keys", { rules }, root);
    const { secret } = (await followers[0].call("POST /acl/tokens", { policies: ["keys"] }, root)).body;
    for (const value of ["hunter2", "fine"]) await followers[0].call("PUT /kv/db/password", value, root);
    const erase = async (headers) =>
      (await followers[0].call("DELETE /kv/db/?history&recurse", undefined, headers)).status;
    expect([await erase({ "x-konsul-token": secret }), await erase(root)]).toEqual([403, 200]);
    for (const node of nodes) {
      const { versions } = (await node.call("GET /kv/db/password?versions&consistent", undefined, root)).body;
      expect(versions).toMatchObject([{ value: "fine" }, { erased: true }]);
    }
  });
});

test("history.keep hides old values on an idle server", async () => {
  const short = await startAgent({ "history.keep": "1s" });
  const { modify_index: old } = (await short.call("PUT /kv/port", "old")).body;
  await short.call("PUT /kv/port", "80");
  await until("the old value expires", async () => (await short.call(`GET /kv/port?at=${old}`)).status === 410);
  expect((await short.call("GET /kv/port?versions")).body).toMatchObject({
    versions: [{ value: "80", time: null }],
    complete: false,
  });
  for (const query of ["", "&outages"])
    expect((await short.call(`GET /changes?since=1h${query}`)).body).toMatchObject({ is_complete: false });
});

test("the value from before the history begins is a version, and can be restored", async () => {
  const settings = { data_dir: temporaryFolder() };
  const first = await startAgent({ ...settings, "history.keep": "0" });
  const { modify_index: good } = (await first.call("PUT /kv/port", "80")).body;
  await first.call("PUT /kv/other", "1");
  await first.call("POST /cluster/snapshot");
  await first.stop();
  const second = await startAgent(settings);
  await second.call("PUT /kv/port", "8o");
  const { versions } = (await second.call("GET /kv/port?versions")).body;
  expect(versions).toMatchObject([
    { value: "8o" },
    { value: "80", modify_index: good, time: null, before: versions[0].time },
  ]);
  expect((await second.call(`PUT /kv/port?revert=${good - 1}`)).status).toBe(410);
  await second.call(`PUT /kv/port?revert=${good}`);
  expect((await second.call("GET /kv/port")).body.value).toBe("80");
});

test("a start with the history disabled deletes its file, and logs that", async () => {
  const settings = { data_dir: temporaryFolder() };
  await (await startAgent(settings)).stop();
  const file = `${settings.data_dir}/history.db`;
  expect(existsSync(file)).toBe(true);
  const second = await startAgent({ ...settings, "history.keep": "0s" });
  expect([existsSync(file), second.log()]).toEqual([false, expect.stringContaining("Deleted the history")]);
});

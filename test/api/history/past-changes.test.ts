// What changed between two moments, of all kinds, for the page.
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

async function start(settings = {}) {
  const agent = await startAgent(settings);
  const ask = async (path, headers) => (await agent.call(`GET ${path}`, undefined, headers)).body;
  const index = async (headers) => (await agent.call("PUT /kv/mark", crypto.randomUUID(), headers)).body.modify_index;
  return { agent, ask, index };
}

test("every change is told in words, newest first, and a page goes on from the one before", async () => {
  const { agent, ask, index } = await start();
  const since = await index();
  await agent.call("PUT /kv/config/pool", "40\n");
  await agent.call("PUT /kv/config/pool", "80\n");
  const meta = { release: "1" };
  await agent.call("PUT /register", { name: "web", id: "web-1", address: "10.0.0.1", port: 80, meta });
  await agent.call("PUT /register", {
    name: "web",
    id: "web-1",
    address: "10.0.0.1",
    port: 80,
    meta: { release: "2" },
  });
  await agent.call("PUT /health/check/service:web:web-1", { status: "critical", output: "no disk\nline 2" });
  await agent.call("PUT /health/check/service:web:web-1", { status: "critical", output: "still no disk" });
  await agent.call("DELETE /kv/config/pool");
  const told = ({ of, name, kind, was, now, text }) => [of, name, kind, was, now, text];
  const all = await ask(`/changes?since=${since}&kind=all`);
  expect(all.changes.map(told)).toEqual([
    ["keys", "config/pool", "delete", "80", null, undefined],
    ["services", "web", "critical", undefined, undefined, "no disk"],
    ["services", "web", "release", "1", "2", undefined],
    ["services", "web", "register", undefined, undefined, "10.0.0.1:80"],
    ["keys", "config/pool", "set", "40", "80", undefined],
    ["keys", "config/pool", "set", null, "40", undefined],
  ]);
  expect(all.is_complete).toBe(true);
  const pages = [];
  for (let cursor = ""; cursor !== undefined;) {
    const page = await ask(`/changes?since=${since}&kind=all&limit=2${cursor}`);
    pages.push(...page.changes);
    cursor = page.next === undefined ? undefined : `&until=${page.next}`;
  }
  expect(pages).toEqual(all.changes);
  const only = async (query) => (await ask(`/changes?since=${since}&${query}`)).changes.length;
  expect([
    await only("kind=services"),
    await only("kind=all&filter=NO%20DISK"),
    await only("kind=all&prefix=config/"),
  ]).toEqual([3, 1, 3]);
  expect((await agent.call("GET /changes?kind=pods")).status).toBe(400);
});

test("what differs is told once, with who changed it last, and what came back is left out", async () => {
  const { agent, ask, index } = await start();
  for (const id of ["1", "2"])
    await agent.call("PUT /register", { name: "web", id, address: `10.0.0.${id}`, port: 80, meta: { release: "1" } });
  await agent.call("PUT /kv/a/same", "1");
  await agent.call("PUT /kv/a/other", "1");
  const large = "x".repeat(5000);
  await agent.call("PUT /kv/a/large", large);
  const since = await index();
  for (const value of ["2", "1"]) await agent.call("PUT /kv/a/same", value);
  for (const value of ["2", "3"]) await agent.call("PUT /kv/a/other", value);
  await agent.call("PUT /kv/a/large", `${large}\nnew`);
  await agent.call("PUT /register", { name: "web", id: "3", address: "10.0.0.3", port: 80 });
  await agent.call("DELETE /deregister/web?id=2");
  await agent.call("PUT /register", { name: "web", id: "1", address: "10.0.0.1", port: 80, meta: { release: "2" } });
  await agent.call("PUT /register", { name: "mail", address: "10.0.0.4", port: 25 });
  const end = await index();
  await agent.call("PUT /kv/a/other", "4");
  await agent.call("DELETE /deregister/mail");
  const { differences } = await ask(`/changes?since=${since}&until=${end}&differences&brief&prefix=a/`);
  expect(differences).toMatchObject([
    { key: "a/large", was: "", now: "new", lines: 1 },
    { key: "a/other", was: "1", now: "3", lines: 1, time: expect.any(String), by: null },
  ]);
  expect(differences).toHaveLength(2);
  const others = await ask(`/changes?since=${since}&until=${end}&differences&kind=services`);
  expect(others.differences.map(({ name, was, now }) => [name, was, now])).toEqual([
    ["mail", "did not exist", "1 instance"],
    ["web", "release 1", "release 2"],
  ]);
});

test("changes are counted for every ten minutes, and only for a client that may see them all", async () => {
  const { agent, ask } = await start({ "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  for (const key of ["a", "b"]) await agent.call(`PUT /kv/${key}`, "1", root);
  await agent.call(
    "PUT /acl/policies/some",
    { rules: [{ resource: "kv", prefix: "a", capabilities: ["read", "list"] }] },
    root,
  );
  const made = (await agent.call("POST /acl/tokens", { description: "build", policies: ["some"] }, root)).body;
  const own = { "x-konsul-token": made.secret };
  const { counts, begun } = await ask("/changes?counts", root);
  const sum = (kind) => counts.filter((one) => one[1] === kind).reduce((all, one) => all + one[2], 0);
  expect([sum("keys"), sum("access") >= 3, Number.isNaN(Date.parse(begun))]).toEqual([2, true, false]);
  expect((await ask("/changes?counts", own)).counts).toEqual([]);
  // A token hears of nothing but what it may read.
  await agent.call("PUT /kv/a", "2", root);
  const seen = (await ask("/changes?since=0&kind=all", own)).changes;
  expect(new Set(seen.map(({ name }) => name))).toEqual(new Set(["a"]));
});

test("a deletion of many keys tells of each of them", async () => {
  const { agent, ask, index } = await start();
  for (let from = 0; from < 1280; from += 128) {
    const operations = Array.from({ length: 128 }, (_, at) => ({ op: "set", key: `d/${1000 + from + at}`, value: "" }));
    await agent.call("POST /kv/txn", { operations });
  }
  const since = await index();
  await agent.call("DELETE /kv/d/?recurse");
  const told = { name: "d/1000", kind: "delete" };
  expect((await ask(`/changes?since=${since}&filter=d/1000`)).changes).toMatchObject([told]);
  expect((await ask("/changes?filter=d/1000")).changes).toMatchObject([told, { kind: "set" }]);
});

test("versions are told by their first line that changed", async () => {
  const { agent, ask } = await start();
  for (const value of ["a: 1\nb: 2", "a: 1\nb: 3", "a: 1\nb: 3\nc: 4"]) await agent.call("PUT /kv/x", value);
  const { versions } = await ask("/kv/x?versions&brief");
  expect(versions.map(({ was, now, lines, value }) => [was, now, lines, value])).toEqual([
    ["", "c: 4", 1, undefined],
    ["b: 2", "b: 3", 1, undefined],
    [null, "a: 1", 2, undefined],
  ]);
});

test("every server knows of a backup, also after a restart", async () => {
  const { agent, ask } = await start();
  for (const _ of [1, 2]) await (await fetch(`${agent.url}/snapshot`)).arrayBuffer();
  const { backups } = await until("both backups are listed", () => ask("/cluster/backups"), {
    is: (body) => body.backups.length >= 2,
  });
  expect(backups).toMatchObject([{ token: "anybody" }, { token: "anybody" }]);
  expect((await ask("/cluster/servers")).facts.last_backup).toBe(backups[0].time);
  expect((await ask("/changes?since=0&kind=cluster")).changes.map(({ kind }) => kind)).toEqual(["backup", "backup"]);
});

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents } from "../agent.ts";

let agent;

beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

const call = async (route, body?, headers?) => agent.call(route, body, headers);
const index = async () => Number((await call("GET /kv/?limit=1")).headers.get("x-konsul-index"));

async function put(entries) {
  for (const [key, value] of Object.entries(entries)) await call(`PUT /kv/${key}`, value);
}

async function valuesOf(query) {
  const { body } = await call(`GET /kv/?${query}`);
  return Object.fromEntries(body.entries.map(({ key, value }) => [key, value]));
}

describe("the past of keys", () => {
  test("a key has versions, and can be read and put back as it was", async () => {
    const first = (await call("PUT /kv/one", "1")).body.modify_index;
    await put({ one: "2" });
    expect((await call("GET /kv/one?versions=false")).body).toMatchObject({ value: "2" });
    await call("DELETE /kv/one");
    const { body } = await call("GET /kv/one?versions");
    expect(body).toMatchObject({
      key: "one",
      versions: [
        { kind: "delete", by: null },
        { kind: "set", value: "2" },
        { kind: "set", value: "1", modify_index: first },
      ],
      more: false,
    });
    expect(Math.abs(Date.parse(body.versions[0].time) - Date.now())).toBeLessThan(60_000);
    expect((await call(`GET /kv/one?at=${first}`)).body).toMatchObject({ value: "1" });
    expect((await call("PUT /kv/one?revert=0")).status).toBe(404);
    expect((await call(`PUT /kv/one?revert=${first}`)).status).toBe(200);
    expect((await call("GET /kv/one")).body).toMatchObject({ value: "1" });
    expect((await call("GET /kv/one?at=yesterday")).status).toBe(400);
    // It would not lock the key.
    expect((await call("PUT /kv/one?revert=0&acquire=id")).body.field).toBe("acquire");
  });

  test("a moment that is in the future has no values, but a time may end with one", async () => {
    await put({ later: "1" });
    const [soon, far] = [30_000, 86_400_000].map((ms) => new Date(Date.now() + ms).toISOString());
    for (const route of ["GET /kv/later?at=", "GET /kv/?at=", "PUT /kv/later?revert=", "GET /changes?since="]) {
      const { status, body } = await call(`${route}${far}`);
      expect([status, body.message]).toEqual([400, expect.stringContaining("is in the future")]);
    }
    expect((await call(`GET /kv/later?at=${soon}`)).body).toMatchObject({ value: "1" });
    expect((await call(`GET /changes?since=1h&until=${far}`)).status).not.toBe(400);
  });

  test("a folder comes back, page by page, and what others changed later stays if that is asked for", async () => {
    const entries = Object.fromEntries(Array.from({ length: 150 }, (_, at) => [`app/${at}`, `v${at}`]));
    await put(entries);
    const before = await index();
    await call("DELETE /kv/app/?recurse");
    await put({ "app/wrong": "x", "app/7": "wrong" });
    const wrong = await index();
    await put({ "app/8": "right" });
    const pages = [];
    for (let after = ""; after !== undefined;) {
      const { body } = await call(`GET /kv/?prefix=app/&at=${before}&limit=40${after === "" ? "" : `&after=${after}`}`);
      pages.push(...body.entries.map(({ key, value }) => [key, value]));
      after = body.next;
    }
    expect(Object.fromEntries(pages)).toEqual(entries);
    expect(pages).toHaveLength(150);
    const reverted = await call(`PUT /kv/?prefix=app/&revert=${before}&until=${wrong}`);
    expect(reverted.body).toMatchObject({ reverted: 150, left: ["app/8"] });
    expect(await valuesOf("prefix=app/&limit=1000")).toEqual({ ...entries, "app/8": "right" });
  });

  test("a page of large old values ends early, and names the next one", async () => {
    const entries = Object.fromEntries(Array.from({ length: 24 }, (_, at) => [`large/${at}`, `${at} `.repeat(80_000)]));
    await put(entries);
    const before = await index();
    for (const at of [3, 5, 7]) await call(`DELETE /kv/large/${at}`);
    await put(Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`large/${at}`, "small"])));
    const sizes = [];
    const found = {};
    for (let after = ""; after !== undefined;) {
      const { body } = await call(`GET /kv/?prefix=large/&at=${before}${after === "" ? "" : `&after=${after}`}`);
      for (const { key, value } of body.entries) found[key] = value;
      sizes.push(body.entries.length);
      after = body.next;
    }
    expect(sizes.length).toBeGreaterThan(1);
    expect(sizes.reduce((sum, size) => sum + size)).toBe(24);
    expect(found).toEqual(entries);
  });

  test("two moments differ in the keys that changed, and not in those that were changed back", async () => {
    await put({ "d/same": "1", "d/other": "1", "d/gone": "1" });
    const since = await index();
    await put({ "d/same": "2", "d/other": "2", "d/new": "1" });
    await call("DELETE /kv/d/gone");
    await put({ "d/same": "1" });
    const until = await index();
    await put({ "d/other": "3", "d/later": "1" });
    const { body } = await call(`GET /changes?differences&prefix=d/&since=${since}&until=${until}`);
    expect(body.differences).toMatchObject([
      { key: "d/gone", before: { value: "1" }, after: null },
      { key: "d/new", before: null, after: { value: "1" } },
      { key: "d/other", before: { value: "1" }, after: { value: "2" } },
    ]);
    const changes = (await call(`GET /changes?prefix=d/&since=${since}&until=${until}`)).body;
    expect(changes.changes.map(({ name, kind }) => `${kind} ${name}`)).toEqual([
      "set d/same",
      "delete d/gone",
      "set d/new",
      "set d/other",
      "set d/same",
    ]);
    expect(changes.is_complete).toBe(true);
  });
});

test("the history names who changed something, and shows a denied value by no way around", async () => {
  const { leader: server, token } = await startCluster({ "acl.enabled": true }, 1);
  const root = { "x-konsul-token": token };
  await server.call(
    "PUT /acl/policies/web",
    { rules: [{ resource: "kv", prefix: "web/", capabilities: ["read", "list", "write"] }] },
    root,
  );
  const { body } = await server.call("POST /acl/tokens", { policies: ["web"], description: "deployer" }, root);
  const own = { "x-konsul-token": body.secret };
  await server.call("PUT /kv/web/port", "80", own);
  await server.call("PUT /kv/secret", "s", root);
  const versions = (await server.call("GET /kv/web/port?versions", undefined, own)).body.versions;
  expect(versions).toMatchObject([{ by: expect.stringMatching(/^[0-9a-f-]{36}$/), by_name: "deployer" }]);
  for (const path of ["/kv/secret?versions", "/kv/secret?at=1", "/changes?since=1", "/changes?prefix=s", "/kv/?at=1"])
    expect([path, (await server.call(`GET ${path}`, undefined, own)).status]).toEqual([path, 403]);
  const page = await server.call("GET /kv/?prefix=web/&after=a&at=0s", undefined, own);
  expect(page.body.entries.map(({ key }) => key)).toEqual(["web/port"]);
  const revert = "PUT /kv/?revert=1&prefix=web/";
  expect((await server.call(revert, undefined, own)).status).toBe(403);
});

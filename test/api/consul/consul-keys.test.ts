import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const agent = await startAgent();

async function session(): Promise<string> {
  return (await agent.call("POST /sessions", { ttl: "60s", lock_delay: "0s" })).body.id;
}

test("a key comes back with its value in base64, its flags to the last digit, and its indexes", async () => {
  const put = await agent.call("PUT /v1/kv/web/port?flags=18446744073709551615", "80");
  expect([put.status, put.text]).toEqual([200, "true"]);
  const got = await agent.call("GET /v1/kv/web/port");
  expect(got.text).toContain('"Flags":18446744073709551615,"Value":"ODA="');
  expect(got.body).toMatchObject([{ LockIndex: 0, Key: "web/port", ModifyIndex: got.body[0].CreateIndex }]);
  expect(got.body[0]).not.toHaveProperty("Session");
  expect(got.headers.get("x-consul-index")).toBe(String(got.body[0].ModifyIndex));
  for (const [name, value] of [
    ["x-consul-knownleader", "true"],
    ["x-consul-lastcontact", "0"],
    ["x-consul-effective-consistency", "leader"],
    ["x-consul-query-backend", "blocking-query"],
    ["x-consul-default-acl-policy", "allow"],
    ["vary", "Accept-Encoding"],
  ] as const) {
    expect([name, got.headers.get(name)]).toEqual([name, value]);
  }
});

test("an empty value is null, and an absent key is an empty 404 with an index", async () => {
  await agent.call("PUT /v1/kv/empty", "");
  expect((await agent.call("GET /v1/kv/empty")).body[0].Value).toBeNull();
  const absent = await agent.call("GET /v1/kv/absent");
  expect([absent.status, absent.text]).toEqual([404, ""]);
  expect(Number(absent.headers.get("x-consul-index"))).toBeGreaterThan(0);
});

test("keys are listed by the text that they begin with, as rows or as names", async () => {
  for (const key of ["list/a", "list/b/1", "list/b/2", "list/bc", "listing"])
    await agent.call(`PUT /v1/kv/${key}`, key);
  const rows = await agent.call("GET /v1/kv/list/b?recurse");
  expect(rows.body.map(({ Key }) => Key)).toEqual(["list/b/1", "list/b/2", "list/bc"]);
  expect((await agent.call("GET /v1/kv/list?keys&separator=/")).body).toEqual(["list/", "listing"]);
  expect((await agent.call("GET /v1/kv/list/?keys=&seperator=/")).body).toEqual(["list/a", "list/b/", "list/bc"]);
  expect((await agent.call("GET /v1/kv/nothing/?recurse")).status).toBe(404);
  expect((await agent.call("GET /v1/kv/nothing/?keys")).status).toBe(404);
});

test("raw bytes come back as they are, for browsers to do nothing with", async () => {
  const bytes = Uint8Array.of(0, 0xff, 0x3c);
  await agent.call("PUT /v1/kv/raw", bytes);
  const answer = await fetch(`${agent.url}/v1/kv/raw?raw`);
  expect(new Uint8Array(await answer.arrayBuffer())).toEqual(bytes);
  expect(answer.headers.get("content-type")).toBe("text/plain");
  expect(answer.headers.get("content-security-policy")).toBe("sandbox");
});

test("cas writes and deletes a key only at the index that the client knows", async () => {
  expect((await agent.call("PUT /v1/kv/cas?cas=0", "1")).text).toBe("true");
  expect((await agent.call("PUT /v1/kv/cas?cas=0", "2")).text).toBe("false");
  const index = (await agent.call("GET /v1/kv/cas")).body[0].ModifyIndex;
  expect((await agent.call(`PUT /v1/kv/cas?cas=${index}`, "3")).text).toBe("true");
  expect((await agent.call(`DELETE /v1/kv/cas?cas=${index}`)).text).toBe("false");
  expect((await agent.call("DELETE /v1/kv/cas?cas=0")).text).toBe("false");
  expect((await agent.call("DELETE /v1/kv/cas")).text).toBe("true");
  expect((await agent.call("DELETE /v1/kv/cas?cas=7")).text).toBe("true");
});

test("a write that changes nothing keeps the ModifyIndex", async () => {
  await agent.call("PUT /v1/kv/same?flags=7", "1");
  const [before] = (await agent.call("GET /v1/kv/same")).body;
  await agent.call("PUT /v1/kv/same?flags=7", "1");
  expect((await agent.call("GET /v1/kv/same")).body).toEqual([before]);
  await agent.call("PUT /v1/kv/same", "1");
  expect((await agent.call("GET /v1/kv/same")).body[0].ModifyIndex).toBeGreaterThan(before.ModifyIndex);
});

test("LockIndex counts acquisitions from 1, a release writes its body, and locks do not protect", async () => {
  const [first, second] = [await session(), await session()];
  const lock = async () => (await agent.call("GET /v1/kv/lock")).body[0];
  expect((await agent.call(`PUT /v1/kv/lock?acquire=${first}`, "a")).text).toBe("true");
  expect(await lock()).toMatchObject({ LockIndex: 1, Session: first });
  expect((await agent.call(`PUT /v1/kv/lock?acquire=${first}`, "b")).text).toBe("true");
  expect(await lock()).toMatchObject({ LockIndex: 1, Value: "Yg==" });
  expect((await agent.call(`PUT /v1/kv/lock?acquire=${second}`, "c")).text).toBe("false");
  expect((await agent.call("PUT /v1/kv/lock", "d")).text).toBe("true");
  expect(await lock()).toMatchObject({ LockIndex: 1, Session: first, Value: "ZA==" });
  expect((await agent.call(`PUT /v1/kv/lock?release=${second}`, "e")).text).toBe("false");
  expect((await agent.call(`PUT /v1/kv/lock?release=${first}`, "f")).text).toBe("true");
  expect(await lock()).not.toHaveProperty("Session");
  expect(await lock()).toMatchObject({ LockIndex: 1, Value: "Zg==" });
  expect((await agent.call(`PUT /v1/kv/lock?acquire=${second}`, "g")).text).toBe("true");
  expect(await lock()).toMatchObject({ LockIndex: 2, Session: second });
});

test("one store: the native API sees the lock of a Consul client, and its fencing token rises", async () => {
  const id = await session();
  await agent.call(`PUT /v1/kv/shared?acquire=${id}`, "a");
  const seen = (await agent.call("GET /kv/shared")).body;
  expect(seen).toMatchObject({ value: "a", session: id });
  await agent.call(`PUT /kv/shared?release=${id}`, "b");
  const next = await session();
  const taken = await agent.call(`PUT /kv/shared?acquire=${next}`, "c");
  expect(taken.body.lock_index).toBeGreaterThan(seen.lock_index);
  expect((await agent.call("GET /v1/kv/shared")).body[0]).toMatchObject({ LockIndex: 2, Session: next });
});

test("a lock without a session that is there is rejected with the messages that clients match", async () => {
  const gone = await agent.call("PUT /v1/kv/lock2?acquire=4d0c", "a");
  expect([gone.status, gone.text]).toEqual([500, 'invalid session "4d0c"']);
  expect((await agent.call("PUT /v1/kv/lock2?acquire=", "a")).text).toBe("missing session");
  const both = await agent.call("PUT /v1/kv/lock2?acquire=4d0c&cas=1", "a");
  expect([both.status, both.text]).toEqual([400, "Conflicting flags: cas&acquire"]);
});

test("keys may hold any letter and a percent-encoded slash, but no control character", async () => {
  for (const key of ["ç", "a%20b", "x%2Fy", "trailing/", "a+b", "%25"]) {
    expect([key, (await agent.call(`PUT /v1/kv/names/${key}`, "1")).text]).toEqual([key, "true"]);
    expect((await agent.call(`GET /v1/kv/names/${key}`)).body[0].Key).toBe(`names/${decodeURIComponent(key)}`);
  }
  expect((await agent.call("PUT /v1/kv/names/a%0ab", "1")).status).toBe(400);
  expect((await agent.call("PUT /v1/kv/names/a%2F..%2Fb", "1")).status).toBe(400);
  expect((await agent.call("GET /v1/kv/")).text).toBe("Missing key name");
});

test("a value may have 524288 bytes and not one more", async () => {
  expect((await agent.call("PUT /v1/kv/large", "a".repeat(524_288))).text).toBe("true");
  const refused = await agent.call("PUT /v1/kv/large", "a".repeat(524_289));
  expect(refused.status).toBe(413);
  expect(refused.text).toBe("Request body is too large (524289 bytes), max size: 524288 bytes.");
});

test("a compressed value is rejected, as readers would get the compressed bytes", async () => {
  const headers = { "Content-Encoding": "gzip" };
  const refused = await agent.call("PUT /v1/kv/gz", Bun.gzipSync(Buffer.from("text")), headers);
  expect([refused.status, refused.text]).toEqual([415, expect.stringContaining("The body is encoded as gzip")]);
  expect((await agent.call("GET /v1/kv/gz")).status).toBe(404);
  expect((await agent.call("PUT /v1/kv/gz", "text", { "Content-Encoding": "identity" })).text).toBe("true");
});

test("more keys than one step reads come whole, in order and of one moment", async () => {
  const names = Array.from({ length: 5120 }, (_, at) => `many/${String(at).padStart(5, "0")}/x`);
  for (let at = 0; at < names.length; at += 128) {
    const operations = names.slice(at, at + 128).map((Key) => ({ KV: { Verb: "set", Key, Value: "MQ==" } }));
    expect((await agent.call("PUT /v1/txn", operations)).status).toBe(200);
  }
  const [rows, keys, folders] = await Promise.all([
    agent.call("GET /v1/kv/many/?recurse"),
    agent.call("GET /v1/kv/many/?keys"),
    agent.call("GET /v1/kv/many/?keys&separator=/"),
  ]);
  expect(rows.body.map(({ Key }) => Key)).toEqual(names);
  expect(rows.headers.get("content-type")).toBe("application/json");
  expect(keys.body).toEqual(names);
  expect(folders.body).toEqual(names.map((name) => name.slice(0, -1)));
  expect((await agent.call("GET /v1/kv/man?keys&separator=/")).body).toEqual(["many/"]);
});

test("a recursive delete takes a prefix, or everything", async () => {
  for (const key of ["tree/a", "tree/b/c", "trees"]) await agent.call(`PUT /v1/kv/${key}`, key);
  expect((await agent.call("DELETE /v1/kv/tree/?recurse")).text).toBe("true");
  expect((await agent.call("GET /v1/kv/tree?keys")).body).toEqual(["trees"]);
  expect((await agent.call("DELETE /v1/kv/")).status).toBe(400);
  expect((await agent.call("DELETE /v1/kv/?recurse")).text).toBe("true");
  expect((await agent.call("GET /v1/kv/?keys")).body).toEqual([]);
  expect((await agent.call("GET /v1/kv/?recurse")).status).toBe(404);
});

test("a plain read of a key has the same response as one that takes the longer way", async () => {
  const holder = await session();
  await agent.call(`PUT /v1/kv/way/locked?acquire=${holder}&flags=3304740253564472344`, "v");
  await agent.call("PUT /v1/kv/way/empty", "");
  await agent.call("PUT /v1/kv/way/large", "a".repeat(5000));
  for (const name of ["locked", "empty", "large", "none"]) {
    const [plain, long] = await Promise.all(
      ["", "?leader"].map(async (query) =>
        agent.call(`GET /v1/kv/way/${name}${query}`, undefined, { "x-request-id": "mine", "accept-encoding": "gzip" }),
      ),
    );
    expect([plain.status, plain.text]).toEqual([long.status, long.text]);
    const headers = (answer) => [...answer.headers].filter(([header]) => header !== "date");
    expect(headers(plain)).toEqual(headers(long));
    expect(plain.headers.get("x-request-id")).toBe("mine");
  }
  const scoped = await agent.call("GET /v1/kv/way/locked", undefined, { "x-consul-namespace": "other" });
  expect(scoped.status).toBe(400);
});

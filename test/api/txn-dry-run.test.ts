import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "./agent.ts";

afterAll(stopAgents);

const set = (key: string, value: string) => ({ op: "set", key, value });

test("a dry run of a transaction gives the effect of each operation, and writes nothing", async () => {
  const { call } = await startAgent();
  for (const key of ["same", "other", "gone", "ttl?ttl=1h"]) await call(`PUT /kv/${key}`, "1");
  const session = (await call("POST /sessions", { ttl: "1h" })).body.id;
  await call(`PUT /kv/lock?acquire=${session}`, "1");
  const before = (await call("GET /kv/")).body.entries;
  const operations = [
    set("new", "1"),
    set("new", "2"),
    set("same", "1"),
    set("other", "2"),
    set("ttl", "1"),
    set("lock", "2"),
    ...["gone", "gone"].map((key) => ({ op: "delete", key })),
  ];
  const { results } = (await call("POST /kv/txn?dry_run", { operations })).body;
  expect(results.map(({ effect }) => effect).join(" ")).toBe(
    "created changed unchanged changed changed changed deleted unchanged",
  );
  expect(results.filter(({ locked }) => locked).map(({ key }) => key)).toEqual(["lock"]);
  expect((await call("POST /kv/txn?dry_run", { operations: [{ op: "get", key: "same" }] })).status).toBe(400);
  expect((await call("GET /kv/")).body.entries).toEqual(before);
});

test("a list and a read give the TTL of a key", async () => {
  const { call } = await startAgent();
  await call("PUT /kv/a?ttl=90s", "1");
  const expected = { ttl: "90s" };
  expect((await call("GET /kv/a")).body).toMatchObject(expected);
  expect((await call("GET /kv/")).body.entries).toMatchObject([expected]);
});

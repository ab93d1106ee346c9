import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { konsul } from "./command.ts";

let agent: TestAgent;
beforeAll(async () => {
  agent = await startAgent();
});
afterAll(stopAgents);

const run = async (...words) => konsul(["kv", ...words], { url: agent.url });

async function put(entries) {
  let index = 0;
  for (const [key, value] of Object.entries(entries))
    index = (await agent.call(`PUT /kv/${key}`, value)).body.modify_index;
  return String(index);
}

async function under(prefix) {
  const { body } = await agent.call(`GET /kv/?prefix=${prefix}&limit=1000`);
  return Object.fromEntries(body.entries.map(({ key, value }) => [key, value]));
}

describe("the past of keys", () => {
  test("is shown and brought back, key by key", async () => {
    const first = await put({ a: "1" });
    await put({ a: "2" });
    const shown = await run("history", "a");
    expect(shown.out).toMatch(/^TIME +INDEX +KIND +BY +VALUE\n.* set +- +"2"\n.* set +- +"1"\n$/);
    expect((await run("get", "a", "--at", first)).out).toStartWith("1");
    expect(await run("revert", "a")).toMatchObject({ code: 0, problems: expect.stringContaining("Reverted 1 key") });
    expect(await under("a")).toEqual({ a: "1" });
    expect(await run("revert", "a", "--to", "0")).toMatchObject({
      code: 0,
      problems: expect.stringContaining("deleted"),
    });
    expect(await run("revert")).toMatchObject({ code: 2 });
    // A folder is no key, and each command says what does the same for one.
    expect((await run("history", "app/")).problems).toContain("No changes of app/ are known");
    expect((await run("revert", "app/")).problems).toEndWith("konsul kv history --prefix app/\n");
    expect(await run("get", "a", "--at", "soon")).toMatchObject({ code: 2, problems: expect.stringContaining("--at") });
  });

  test("a plain revert skips the versions that are identical to the current one", async () => {
    for (const value of ["good", "typo", "typo", "typo"]) await put({ twice: value });
    await run("revert", "twice");
    expect(await under("twice")).toEqual({ twice: "good" });
    for (const ttl of ["2h", "1h", "1h"]) await put({ [`twice?ttl=${ttl}`]: "good" });
    expect((await run("revert", "twice")).problems).toContain("Its TTL of 2h starts again");
    for (const value of ["1", "1"]) await put({ same: value });
    expect(await run("revert", "same")).toMatchObject({ code: 1, problems: expect.stringContaining("are identical") });
  });

  test("a plain revert undoes a write that was made under a lock", async () => {
    await put({ guarded: "100" });
    const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
    await put({ [`guarded?acquire=${id}`]: "100" });
    await put({ guarded: "150" });
    await put({ [`guarded?release=${id}`]: "150" });
    expect(await run("revert", "guarded")).toMatchObject({ code: 0 });
    expect(await under("guarded")).toEqual({ guarded: "100" });
  });

  test("a folder that was deleted, and into which the wrong file was imported, comes back with one command", async () => {
    const entries = Object.fromEntries(Array.from({ length: 120 }, (_, at) => [`app/${at}`, `v${at}`]));
    const before = await put(entries);
    await run("delete", "app/", "--recurse");
    const wrong = await put({ "app/1": "wrong", "app/x": "wrong" });
    await put({ "app/2": "of others", other: "1" });
    const diff = await run("diff", "app/", "--from", before, "--to", wrong);
    expect(diff.out).toContain('- app/1 "v1"\n+ app/1 "wrong"\n');
    const reverted = await run("revert", "--prefix", "app/", "--to", before, "--keep-since", wrong);
    expect(reverted).toMatchObject({ code: 0, problems: expect.stringContaining("app/2") });
    expect(await under("app/")).toEqual({ ...entries, "app/2": "of others" });
    const old = await run("list", "app/", "--at", wrong);
    expect(old.out).toBe("app/1\napp/x\n");
  });
});

describe("a folder", () => {
  test("is copied and moved whole, and replaces nothing unless that is wanted", async () => {
    const entries = Object.fromEntries(Array.from({ length: 70 }, (_, at) => [`from/${at}`, String(at)]));
    await put(entries);
    expect(await run("copy", "from/", "to/")).toMatchObject({
      code: 0,
      problems: expect.stringContaining("Copied 70 keys:"),
    });
    const copied = Object.fromEntries(
      Object.entries(entries).map(([key, value]) => [key.replace("from", "to"), value]),
    );
    expect(await under("to/")).toEqual(copied);
    expect(await run("move", "from/", "to/")).toMatchObject({
      code: 1,
      problems: expect.stringContaining("--overwrite"),
    });
    expect(await run("move", "from/", "to/", "--overwrite")).toMatchObject({ code: 0 });
    expect(await under("from/")).toEqual({});
    expect(await run("move", "to/1", "one")).toMatchObject({
      code: 0,
      problems: expect.stringContaining("Moved 1 key:"),
    });
    expect(await under("one")).toEqual({ one: "1" });
    for (const [from, to] of [
      ["to/", "one"],
      ["to/", "to/sub/"],
      ["one", "one"],
    ])
      expect(await run("copy", from, to)).toMatchObject({ code: 2 });
    expect(await run("copy", "none/", "x/")).toMatchObject({ code: 1, problems: expect.stringContaining("none/") });
  });
});

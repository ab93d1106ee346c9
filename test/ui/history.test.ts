import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("history and TTLs in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  async function under(prefix: string) {
    const { entries } = (await node.call(`GET /kv/?prefix=${prefix}`)).body;
    return entries.map(({ key, value, ttl = "-" }) => `${key} ${value} ${ttl}`);
  }

  test("a revert shows its counts first, and can be undone", async () => {
    for (const key of ["a", "b"]) await node.call(`PUT /kv/all/${key}`, "1");
    const since = (await node.call("GET /changes?prefix=all/")).body.changes[0].time;
    const now = async () => Date.parse((await node.call("GET /cluster/attention")).body.now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    await node.call("DELETE /kv/all/a");
    for (const key of ["b", "c"]) await node.call(`PUT /kv/all/${key}`, "2");
    const page = await openTab();
    await page.goto(`${node.url}/ui/history?since=${since}&q=all/`);
    await page.getByRole("button", { name: /^Revert all 3 keys/ }).click();
    await sees(page, /Result: 1 created, 1 changed, 1 deleted/);
    expect(await under("all/")).toEqual(["all/b 2 -", "all/c 2 -"]);
    await page.getByRole("button", { name: "Revert 3 keys" }).click();
    await sees(page, "No differences");
    expect(await under("all/")).toEqual(["all/a 1 -", "all/b 1 -"]);
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    expect(await under("all/")).toEqual(["all/b 2 -", "all/c 2 -"]);
  });

  test("a move, its undo and an import keep TTLs, and skip a lock by name", async () => {
    const session = (await node.call("POST /sessions", { ttl: "1h" })).body.id;
    for (const key of ["a", "b?ttl=1h", "c", `lock?acquire=${session}`]) await node.call(`PUT /kv/old/${key}`, "1");
    const before = await under("old/");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=old/`);
    await page.getByRole("button", { name: "Move or copy…" }).click();
    await page.getByLabel("New name").fill("new/");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await sees(page, /Skipped: old\/lock \(a lock\)/);
    expect(await under("new/")).toEqual(["new/a 1 -", "new/b 1 1h", "new/c 1 -"]);
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    expect([await under("old/"), await under("new/")]).toEqual([before, []]);
    await page.getByRole("button", { name: "Dismiss" }).click();
    const buffer = Buffer.from('{"key":"old/a","value":"1","flags":0,"ttl":"2h"}\n{"key":"old/lock","value":"x"}');
    await page.locator("input[type=file]").setInputFiles({ name: "f", mimeType: "application/json", buffer });
    await sees(page, /Skipped: old\/lock/);
    await page.getByRole("button", { name: "Import", exact: true }).click();
    await sees(page, "Imported 1 key. Skipped: old/lock (a lock).");
    expect(await under("old/")).toEqual(["old/a 1 2h", ...before.slice(1)]);
  });

  test("an erased version is shown as erased, and cannot be reverted to", async () => {
    const { modify_index: index } = (await node.call("PUT /kv/secret", "hunter2")).body;
    await node.call("PUT /kv/secret", "safe");
    expect((await node.call("DELETE /kv/secret?history")).status).toBe(200);
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=secret&at=${index}`);
    await sees(page, "This version was erased");
    expect(await page.content()).not.toContain("hunter2");
  });

  test("each version shows its own value, and a change marks the words that differ", async () => {
    const url = (host) => `postgres://orders@${host}.eu-central.internal:5432/<b>shop</b>`;
    for (const value of [url("db-1"), url("db-2")]) await node.call("PUT /kv/marks/url", value);
    for (const value of ["token=a", "token=b"]) await node.call("PUT /kv/marks/login", value);
    const page = await openTab({ width: 1440 });
    const marks = async () => page.locator("mark:visible").allTextContents();
    await page.goto(`${node.url}/ui/key?name=marks/url`);
    await sees(page, /^Current, since/);
    expect(await page.locator(".versions small").allTextContents()).toEqual([url("db-2"), `new: ${url("db-1")}`]);
    await page.locator(".versions a").nth(1).click();
    await sees(page, "Reverting changes 1 line");
    expect(await marks()).toEqual(["2", "1"]);

    await page.goto(`${node.url}/ui/history?every=1&q=marks/`);
    await sees(page, `${url("db-1")} → ${url("db-2")}`);
    expect(await marks()).toEqual(["1", "2"]);
    expect(await page.locator("main").textContent()).not.toContain("token=");
    await page.getByRole("button", { name: "Show secret" }).first().click();
    await until("the secret is marked", marks, { equals: ["a", "b", "1", "2"] });
  });

  test("a version that removes a line or the key is not shown as an empty value", async () => {
    for (const value of ["a\nb", "a"]) await node.call("PUT /kv/shrinks", value);
    await node.call("DELETE /kv/shrinks");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=shrinks`);
    await sees(page, "1 line removed");
    expect(await page.locator(".versions small").allTextContents()).toEqual([
      "deleted",
      "1 line removed",
      "new, 2 lines",
    ]);
  });

  test("a dropped version is shown as dropped", async () => {
    const small = await startAgent({ "history.max_bytes": "1MiB" });
    // The history's limit counts compressed bytes.
    const value = () => crypto.getRandomValues(Buffer.alloc(225_000)).toString("base64");
    const put = async (key) => (await small.call(`PUT /kv/${key}`, value())).body.modify_index;
    const index = await put("large/a");
    await put("large/b");
    await small.call("DELETE /kv/large/?recurse");
    await small.call("PUT /kv/large/a", "new");
    const page = await openTab();
    await page.goto(`${small.url}/ui/key?name=large/a&at=${index}`);
    await sees(page, "This version was dropped from the history");
  });

  test("versions without a time, and the end of the known ones, are shown as such", async () => {
    await node.call("PUT /kv/stable", "1");
    const page = await openTab();
    const version = { kind: "set", time: null, was: null, now: "1", lines: 1 };
    const versions = [
      { ...version, modify_index: 2, before: "2020-05-01T10:00:00Z" },
      { ...version, modify_index: 1, before: null },
    ];
    await page.route(/versions/, async (route) => route.fulfill({ json: { versions, more: false, complete: false } }));
    await page.goto(`${node.url}/ui/key?name=stable`);
    for (const text of [/before 1 May 2020/, "unknown time", "Older versions are not retained."])
      await sees(page, text);
  });

  test("the address takes a time in the browser's zone, and names the cause of a wrong one", async () => {
    const page = await openTab({ zone: "Europe/Berlin" });
    await page.goto(`${node.url}/ui/history?since=Jul 1 2020 22:00`);
    expect(await page.locator("input[type=datetime-local]").first().inputValue()).toBe("2020-07-01T20:00");
    await page.goto(`${node.url}/ui/history?since=2020-10-25 02:30`);
    await sees(page, /occurs twice in Europe\/Berlin/);
  });
});

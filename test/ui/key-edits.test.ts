import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";
import { click, holdWrites } from "./held-writes.ts";

describe.if(requires(BROWSER))("edits of a key in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  const read = async (key: string) => (await node.call(`GET /kv/${key}`)).body;
  const has = async (key: string, value: string) =>
    until(`${key} is written`, async () => (await read(key)).value, { equals: value });
  const open = async (key: string): Promise<Page> => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=${key}`);
    return page;
  };

  test("a save and its undo keep the TTL, the flags and, after cut and paste, the line ends", async () => {
    await node.call("PUT /kv/kept?ttl=1h&flags=18446744073709551615", "a\r\nb");
    const page = await open("kept");
    await sees(page, /Flags 18446744073709551615\. TTL 1h/);
    await click(page, "Edit");
    for (const last of ["c", "d"]) {
      await page.getByLabel("Value of kept").fill("");
      await page.getByLabel("Value of kept").fill(`a\n${last}`);
      await click(page, "Save");
      await has("kept", `a\r\n${last}`);
      await sees(page, /^Saved at/);
      expect((await read("kept")).ttl).toBe("1h");
    }
    await click(page, "Undo");
    await has("kept", "a\r\nc");
    expect((await node.call("GET /kv/kept")).text).toMatch(/18446744073709551615.*"ttl": ?"1h"/s);
  });

  test("a permanent key gets a TTL and flags, but not over a change that came after the dialog opened", async () => {
    await node.call("PUT /kv/plain", "one");
    const page = await open("plain");
    await click(page, "TTL and flags…");
    await page.getByLabel("TTL").fill("12");
    await click(page, "Set");
    await sees(page, "Add a unit to 12");
    await page.getByLabel("TTL").fill("12h");
    await node.call("PUT /kv/plain", "theirs");
    await sees(page, "theirs");
    await click(page, "Set");
    await sees(page, "It has changed in the meantime");
    await click(page, "TTL and flags…");
    await page.getByLabel("TTL").fill("2h");
    await page.getByLabel("Flags").fill("7");
    await click(page, "Set");
    await sees(page, /Flags 7\. TTL 2h/);
    expect(await read("plain")).toMatchObject({ value: "theirs", flags: 7, ttl: "2h" });
    await page.goto(`${node.url}/ui/history?every=1&q=plain`);
    await sees(page, "same value");
  });

  test("an upload asks first, keeps the TTL, and can be undone", async () => {
    await node.call("PUT /kv/blob?ttl=1h", Uint8Array.of(255));
    const page = await open("blob");
    for (const size of [2, 3]) {
      const file = { name: "new.bin", mimeType: "application/octet-stream", buffer: Buffer.alloc(size, 255) };
      await page.getByLabel("File with the new value").setInputFiles(file);
      await click(page, "Upload");
      await sees(page, `Binary, ${size} B`);
    }
    expect(await read("blob")).toMatchObject({ value_base64: "////", ttl: "1h" });
    await click(page, "Undo");
    await sees(page, /^Undone/);
    expect(await read("blob")).toMatchObject({ value_base64: "//8=", ttl: "1h" });
  });

  test("text typed during a save stays, and an editor without an edit follows the key", async () => {
    await node.call("PUT /kv/typed", "one");
    const page = await open("typed");
    const field = page.getByLabel("Value of typed");
    const writes = await holdWrites(page);
    await click(page, "Edit");
    await field.fill("two");
    await page.getByRole("button", { name: "Save" }).dblclick();
    await writes.arrived();
    await field.fill("three");
    writes.release();
    await click(page, "Save");
    await has("typed", "three");
    await sees(page, /^Saved at/);
    await node.call("PUT /kv/typed", "theirs");
    await until("the editor follows", async () => field.inputValue(), { equals: "theirs" });
    expect([writes.count(), await page.getByRole("alert").count()]).toEqual([2, 0]);
  });

  test("an overwrite that fails says so, and keeps the text", async () => {
    await node.call("PUT /kv/fails", "one");
    const page = await open("fails");
    await click(page, "Edit");
    await page.getByLabel("Value of fails").fill("mine");
    await node.call("PUT /kv/fails", "theirs");
    await page.route(/\/kv\?.*cas=/, async (route) => route.abort(), { times: 1 });
    for (const result of ["No response", /^Saved at/]) {
      await click(page, "Save only mine…");
      await click(page, "Overwrite");
      await sees(page, result);
    }
    await has("fails", "mine");
  });

  test("a deleted key is restored with a value that was written with a lock", async () => {
    const { id } = (await node.call("POST /sessions", { ttl: "1h" })).body;
    await node.call("PUT /kv/held", "old");
    await node.call(`PUT /kv/held?acquire=${id}`, "new");
    await node.call(`DELETE /sessions/${id}`);
    await node.call("DELETE /kv/held");
    const page = await open("held");
    await sees(page, "unlocked");
    await sees(page, "This was its last value");
    expect(await page.getByRole("region", { name: "Value" }).innerText()).toMatch(/^new\s*$/);
    await click(page, "Restore key");
    await has("held", "new");
  });

  test("the versions reload after a change of their key, and of no other", async () => {
    await node.call("PUT /kv/quiet", "one");
    const page = await open("quiet");
    await sees(page, "new: one");
    const asked: string[] = [];
    page.on("request", (request) => asked.push(request.url()));
    const reread = page.waitForResponse(/kv\?key=quiet&consistent/);
    await node.call("PUT /kv/other", "1");
    await reread;
    await node.call("PUT /kv/quiet", "two");
    await page.locator(".versions").getByText("two").waitFor();
    expect(asked.filter((url) => url.includes("&versions"))).toHaveLength(1);
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, faultsOf, openTab, sees } from "./browser.ts";
import { click } from "./held-writes.ts";

async function choose(page: Page, prefix: string, count: number): Promise<void> {
  const lines = Array.from({ length: count }, (_, at) => JSON.stringify({ key: `${prefix}k${at}`, value: "1" }));
  const file = { name: "f", mimeType: "text/plain", buffer: Buffer.from(lines.join("\n")) };
  await page.getByLabel("File to import").setInputFiles(file);
}

/** The matching request with this number waits for `release`. */
async function hold(page: Page, url: string | RegExp, number: number) {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  let count = 0;
  await page.route(url, async (route) => {
    count += 1;
    if (count === number) await promise;
    await route.fallback();
  });
  return { release, arrived: async () => until("the request is sent", () => count >= number) };
}

const runningWork = (page: Page) => page.getByRole("complementary", { name: "Running work" });

describe.if(requires(BROWSER))("long work in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
    await node.call("PUT /kv/first", "1");
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  const open = async (path: string, agent = node): Promise<Page> => {
    const page = await openTab({ width: 390, isDark: true });
    await page.goto(`${agent.url}/ui/${path}`);
    return page;
  };
  const countUnder = async (prefix: string, agent = node) =>
    (await agent.call(`GET /kv/?rows&prefix=${prefix}`)).body.total;

  test("neither a late preview nor a result takes the focus from a field", async () => {
    await node.call("PUT /kv/typed/old", "1");
    const page = await open("kv?prefix=typed/");
    const search = page.getByRole("searchbox");
    const preview = await hold(page, /dry_run/, 1);
    await click(page, "Delete prefix…");
    await preview.arrived();
    await search.focus();
    preview.release();
    await sees(page, "Delete 1 key?");
    await page.keyboard.type("a b");
    expect(await search.inputValue()).toBe("a b");
    const write = await hold(page, "**/kv/txn", 1);
    await click(page, "Delete");
    await write.arrived();
    await search.fill("c");
    write.release();
    await sees(page, /^Deleted 1 key at/);
    await page.keyboard.type(" d");
    expect([await search.inputValue(), await countUnder("typed/")]).toEqual(["c d", 0]);
  });

  test("a maintenance stays visible on another page, and stops at its Cancel there", async () => {
    for (const id of ["1", "2", "3", "4"])
      await node.call("PUT /register", { name: "pay", id, address: "127.10.0.1", port: 80 });
    const page = await open("service?name=pay");
    const second = await hold(page, /\/maintenance/, 2);
    await click(page, "Start maintenance…");
    await click(page, "Start maintenance");
    await second.arrived();
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await runningWork(page).getByText("1 of 4 instances so far").waitFor();
    expect(await faultsOf(page)).toEqual([]);
    await click(page, "Cancel");
    await sees(page, "Stopping: Start maintenance");
    second.release();
    await sees(page, "Started the maintenance of 2 of 4 instances");
    await runningWork(page).waitFor({ state: "detached" });
    expect((await node.call("GET /services/pay?passing")).body.instances).toHaveLength(2);
  });

  test("an export can be cancelled on its own page, and then reads no further keys", async () => {
    for (let at = 0; at < 70; at += 1) await node.call(`PUT /kv/out/k${at}`, "1");
    const page = await open("kv?prefix=out/");
    let readCount = 0;
    page.on("request", (request) => (readCount += Number(request.url().includes("/kv?key="))));
    await page.getByLabel("Select out/k0", { exact: true }).check();
    await page.getByLabel(/^Select all/).check();
    await sees(page, "70 keys selected");
    const first = await hold(page, /\/kv\?key=/, 1);
    const selection = page.locator(".selection");
    await selection.getByRole("button", { name: "Export" }).click();
    await first.arrived();
    await click(page, "Cancel export");
    first.release();
    await selection.getByRole("button", { name: "Export", exact: true }).waitFor();
    expect(readCount).toBeLessThan(70);
  });

  test("an import into an empty store stays visible, and so does its undo, which can be stopped and repeated", async () => {
    const empty = await startAgent();
    const page = await open("kv", empty);
    const third = await hold(page, "**/kv/txn", 3);
    await choose(page, "new/", 300);
    await click(page, "Import");
    await third.arrived();
    await runningWork(page).getByText("128 keys so far").waitFor();
    await click(page, "Cancel");
    third.release();
    await sees(page, "Imported 192 keys. Stopped early: Cancelled");
    const first = await hold(page, "**/kv/txn", 1);
    await click(page, "Undo");
    await first.arrived();
    await click(page, "Dismiss");
    await sees(page, "Still running: Undo");
    await click(page, "Cancel");
    first.release();
    await sees(page, "The undo was stopped before its end");
    expect(await countUnder("new/", empty)).toBe(128);
    await page.keyboard.press("z");
    await click(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await countUnder("new/", empty)).toBe(0);
  });
});

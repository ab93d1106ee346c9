import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

const SERVICES = 1000;
const KEYS = 3840;
/** More than a screen of rows, and far fewer than there are. */
const ROWS_MAX = 250;

const named = (name: string, place: number) => `${name}-${String(place).padStart(4, "0")}`;

/** The names of the drawn rows from top to bottom, and how many of their elements are new since the last call. */
async function rows(page: Page) {
  return page.locator("main [data-row]").evaluateAll((links) => ({
    names: links.map((link) => (link.getAttribute("title") ?? link.textContent).replace(/ \d+$/, "")),
    seen: links.filter((link) => link.getBoundingClientRect().top < innerHeight && link.checkVisibility()).length,
    made: links.filter((link) => !("isKnown" in link) && Object.assign(link, { isKnown: true })).length,
  }));
}

async function jumpTo(page: Page, share: number) {
  await page.evaluate((part) => scrollTo(0, document.documentElement.scrollHeight * part), share);
}

describe.if(requires(BROWSER))("long lists in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
    const register = async (_: unknown, place: number) =>
      node.call("PUT /register", { name: named("service", place), address: "127.10.0.1", port: 80 });
    await Promise.all(Array.from({ length: SERVICES }, register));
    for (let from = 0; from < KEYS; from += 128) {
      const operations = Array.from({ length: 128 }, (_, at) => ({
        op: "set",
        key: named("key", from + at),
        value: "1",
      }));
      await node.call("POST /kv/txn", { operations });
    }
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  for (const [path, name, count] of [
    ["services", "service", SERVICES],
    ["kv", "key", KEYS],
  ] as const) {
    test(`of ${count} rows in ${path} only the visible ones exist, and a jump uses their elements again`, async () => {
      const page = await openTab();
      await page.goto(`${node.url}/ui/${path}`);
      await sees(page, named(name, 0));
      await jumpTo(page, 0.3);
      await page.locator(`[data-row][title="${named(name, Math.round(count * 0.3))}"]`).waitFor();
      await rows(page);
      for (const share of [0.7, 0.5, 0.9]) {
        await jumpTo(page, share);
        await page.locator(`[data-row][title="${named(name, Math.round(count * share))}"]`).waitFor();
        const { names, seen, made } = await rows(page);
        expect(made).toBe(0);
        expect(names.length).toBeLessThan(ROWS_MAX);
        expect(seen).toBeGreaterThan(20);
        const first = Number(names[0]?.split("-")[1]);
        expect(names).toEqual(names.map((_, at) => named(name, first + at)));
      }
    });
  }

  test("keys that come above the window move no row that is seen", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, named("key", 0));
    await jumpTo(page, 0.5);
    const seen = named("key", Math.round(KEYS / 2) + 4);
    const row = page.locator(`[data-row][title="${seen}"]`);
    const before = await row.boundingBox();
    const names = ["above-1", "above-2", "above-3"];
    const operations = [...names, seen].map((key) => ({ op: "set", key, value: "newer" }));
    await node.call("POST /kv/txn", { operations });
    await row.getByText("newer").waitFor();
    expect((await row.boundingBox())?.y).toBe(before?.y ?? 0);
    await node.call("POST /kv/txn", { operations: names.map((key) => ({ op: "delete", key })) });
  });

  test("the dialog for selected keys is at the bottom of the window, and the list stays where it is", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await page.getByLabel(`Select ${named("key", 2)}`).check();
    // A click of Playwright scrolls by itself.
    await page.getByRole("button", { name: "Delete…" }).dispatchEvent("click");
    await sees(page, "Delete 1 key?");
    expect(await page.evaluate(() => scrollY)).toBe(0);
    await page.keyboard.press("Escape");
    await page.getByText("Delete 1 key?").waitFor({ state: "detached" });
    expect(await page.evaluate(() => [scrollY, document.activeElement?.textContent])).toEqual([0, "Delete…"]);
  });

  test("the dialog of one of many sessions never moves to another", async () => {
    const open = async (_: unknown, place: number) =>
      node.call("POST /sessions", { name: named("job", place), ttl: "1h" });
    await Promise.all(Array.from({ length: 300 }, open));
    const page = await openTab();
    await page.goto(`${node.url}/ui/sessions`);
    const first = page.getByRole("button", { name: /^Destroy session/ }).first();
    const name = (await first.getAttribute("aria-label"))?.replace("Destroy session ", "") ?? "";
    await first.click();
    await sees(page, `Destroy session ${name}?`);
    await page.evaluate(() => document.activeElement instanceof HTMLElement && document.activeElement.blur());
    await jumpTo(page, 0.9);
    await page.getByText(name, { exact: true }).first().waitFor({ state: "detached" });
    expect(await page.locator("tr.attached").count()).toBe(0);
    expect(await page.locator("main tbody tr").count()).toBeLessThan(ROWS_MAX);
    // The place of each row is reckoned from this height.
    const heights = page
      .locator("tr.one-line")
      .evaluateAll((all) => all.map((row) => row.getBoundingClientRect().height));
    expect(new Set(await heights)).toEqual(new Set([32]));
  });

  test("a row that has the focus does not pass it on to another row", async () => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/services`);
    await sees(page, named("service", 0));
    await page.keyboard.press("j");
    expect(await page.evaluate(() => document.activeElement?.getAttribute("title"))).toBe(named("service", 0));
    await jumpTo(page, 0.7);
    await page.locator(`[data-row][title="${named("service", 700)}"]`).waitFor();
    expect(await page.evaluate(() => document.activeElement?.tagName)).toBe("BODY");
  });
});

import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("the first view in the browser", () => {
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("a view requests its data once, before the cluster status is known", async () => {
    const node = await startAgent();
    await node.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
    const page = await openTab();
    const asked: string[] = [];
    const answer = Promise.withResolvers<void>();
    page.on("request", (request) => asked.push(request.url().slice(node.url.length)));
    await page.route("**/cluster/attention", async (route) => {
      await answer.promise;
      await route.continue();
    });
    const isShown = Promise.withResolvers<boolean>();
    await page.route("**/services/*", async (route) => {
      isShown.resolve(await page.locator("h1").isVisible());
      await route.continue();
    });
    await page.goto(`${node.url}/ui/services`);
    expect(await isShown.promise).toBe(false);
    answer.resolve();
    await sees(page, "All 1");
    // Two polls, neither of which tells of a change.
    await until("the page has polled again", () => asked.filter((path) => path === "/cluster/attention").length, {
      is: (latest) => latest >= 3,
    });
    expect(asked.filter((path) => path.startsWith("/services/"))).toEqual([expect.stringMatching("detail")]);
    expect(asked.filter((path) => path.startsWith("/ui/"))).toHaveLength(3);
    await node.call("PUT /register", { name: "mail", address: "127.10.0.1", port: 25 });
    await sees(page, "All 2");
  });

  test("the header is painted before the script loads, which reuses it", async () => {
    const node = await startAgent();
    const page = await openTab();
    const isSeen = Promise.withResolvers<void>();
    await page.route("**/ui/*.js", async (route) => {
      await isSeen.promise;
      await route.continue();
    });
    await page.goto(`${node.url}/ui/`, { waitUntil: "commit" });
    const head = page.getByRole("banner");
    await head.getByText("Konsul", { exact: true }).waitFor();
    const early = await head.elementHandle();
    isSeen.resolve();
    await sees(page, "If it stops, the cluster stops.");
    expect(await head.evaluate((element, old) => element === old, early)).toBe(true);
  });

  test("a change that came after the data, and before the first poll, is seen", async () => {
    const node = await startAgent();
    const page = await openTab();
    const answer = Promise.withResolvers<void>();
    await page.route("**/cluster/attention", async (route) => {
      await answer.promise;
      await route.continue();
    });
    const read = page.waitForResponse(/\/services\/\?/);
    await page.goto(`${node.url}/ui/services`);
    await read;
    await node.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
    answer.resolve();
    await sees(page, "All 1");
  });

  for (const [path, data] of [
    ["key?name=a", "**/kv?key=a"],
    ["service?name=web", "**/services/web?*"],
  ] as const) {
    test(`the permissions for buttons are requested together with the data of ${path}`, async () => {
      const node = await startAgent();
      await node.call("PUT /kv/a", "the value");
      await node.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
      const page = await openTab();
      const isAsked = page.waitForRequest(/acl\/may/);
      await page.route(data, async (route) => {
        await isAsked;
        await route.continue();
      });
      await page.goto(`${node.url}/ui/${path}`);
      await page.getByRole("button", { name: /Edit|Maintenance/ }).waitFor();
    });
  }

  test("keys are read once, and once more after a change", async () => {
    const node = await startAgent();
    await node.call("PUT /kv/a", "before");
    const page = await openTab();
    const asked: string[] = [];
    page.on("request", (request) => asked.push(request.url().slice(node.url.length)));
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, "before");
    const count = (): number => asked.filter((path) => path.includes("&rows&")).length;
    expect(count()).toBe(1);
    await node.call("PUT /kv/a", "after");
    await sees(page, "after");
    expect(count()).toBe(2);
  });

  test("an older list that all tabs share gives way to the new one, and a tab's own change needs none", async () => {
    const node = await startAgent();
    await node.call("PUT /kv/a", "before");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, "before");
    const old = await node.call("GET /kv/?prefix=&rows&offset=0&limit=100");
    const ages: number[] = [];
    // The server is busy: it answers twice with a list from before the change.
    await page.route("**/kv/?prefix=&rows*", async (route) => {
      ages.push(Number.parseInt(new URL(route.request().url()).searchParams.get("max_age") ?? ""));
      const headers = { "X-Konsul-Index": old.headers.get("x-konsul-index") ?? "" };
      if (ages.length <= 2) await route.fulfill({ body: old.text, contentType: "application/json", headers });
      else await route.continue();
    });
    await node.call("PUT /kv/a", "after");
    await sees(page, "after");
    expect([ages.length > 2, ...new Set(ages)]).toEqual([true, 5000]);
    // No poll tells of the tab's own change before its answer is there.
    const answered = page.waitForResponse("**/kv/txn");
    await page.route("**/cluster/attention", async (route) => {
      await answered;
      await route.continue();
    });
    await page.evaluate(async () => {
      document.querySelector<HTMLInputElement>("input[type=checkbox]")?.click();
      return Promise.resolve();
    });
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await sees(page, "No keys yet");
    // Younger than the tab's own change.
    expect(Math.min(...ages)).toBeLessThan(5000);
  });

  test("a hidden tab loads no lists, and catches up when it is shown", async () => {
    const node = await startAgent();
    await node.call("PUT /kv/a", "before");
    const page = await openTab();
    const asked: string[] = [];
    page.on("request", (request) => asked.push(request.url().slice(node.url.length)));
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, "before");
    const look = async (isHidden) =>
      page.evaluate((hidden) => {
        Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
      }, isHidden);
    await look(true);
    asked.length = 0;
    await node.call("PUT /kv/a", "after");
    await page.waitForRequest(/attention/);
    await page.waitForResponse(/attention/);
    await page.evaluate(async () => new Promise((done) => setTimeout(done, 50)));
    expect(asked.filter((path) => path.startsWith("/kv"))).toEqual([]);
    await look(false);
    await sees(page, "after");
  });

  test("an expensive query, such as a history comparison, is not repeated after each change", async () => {
    const node = await startAgent();
    await node.call("PUT /kv/a", "1");
    const page = await openTab();
    await page.addInitScript(() => localStorage.setItem("konsul-visits", `1 ${Date.now() - 3_600_000}`));
    const asked: string[] = [];
    page.on("request", (request) => asked.push(request.url().slice(node.url.length)));
    await page.goto(`${node.url}/ui/`);
    await sees(page, /^Since your last visit/);
    const count = (): number => asked.filter((path) => path.includes("differences")).length;
    const before = count();
    for (const value of ["2", "3"]) {
      await node.call("PUT /kv/a", value);
      const polls = asked.filter((path) => path === "/cluster/attention").length;
      await until("the page has polled again", () => asked.filter((path) => path === "/cluster/attention").length, {
        is: (latest) => latest >= polls + 2,
      });
    }
    expect([before > 0, count()]).toEqual([true, before]);
  });
});

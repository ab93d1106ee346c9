import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("the state of the cluster in the browser", () => {
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    await stopAgents();
  });
  afterAll(closeBrowser);

  test("an empty node shows the first steps", async () => {
    const node = await startAgent();
    const page = await openTab();
    await page.goto(node.url);
    expect(page.url()).toBe(`${node.url}/ui/`);
    await sees(page, "If it stops, the cluster stops.");
    await page.getByRole("link", { name: "Services" }).click();
    await sees(page, "No services yet");
    await page.getByRole("link", { name: "Keys" }).click();
    await sees(page, "No keys yet");
    const buffer = Buffer.from('[{ "key": "web/port", "flags": 0, "value": "ODA=" }]');
    await page.locator("input[type=file]").setInputFiles({ name: "consul.json", mimeType: "text/plain", buffer });
    await sees(page, /consul.json adds 1 key/);
    await page.getByRole("button", { name: "Import", exact: true }).click();
    await sees(page, "1 key in total");
    await sees(page, /^80$/);
    await page.getByRole("button", { name: "Locked" }).click();
    await page.getByRole("link", { name: "All sessions" }).click();
    await sees(page, "No sessions");
  });

  test("the timelines of a young cluster show ten minutes, and a longer span once their data is older", async () => {
    const { leader: node } = await startCluster();
    const page = await openTab();
    const expectSpan = async (name, startLabel) => {
      await sees(page, `${name}. Thick: leader`);
      await sees(page, startLabel);
      const timelines = page.getByRole("img", { name: new RegExp(`^${name}: `) });
      await until("all rows have the span", async () => timelines.count(), { equals: 3 });
    };
    await page.goto(`${node.url}/ui/`);
    await expectSpan("Last 10 minutes", "10 min ago");
    await node.call("PUT /register", { name: "web", address: "10.0.0.1", port: 80 });
    await page.goto(`${node.url}/ui/service?name=web`);
    const bar = async () => page.locator(".timeline .passing").getAttribute("d");
    const first = await bar();
    await until("the timeline advances without a change", bar, { is: (seen) => seen !== first });

    await page.route("**/cluster/servers*", async (route) => {
      const json = await (await route.fetch()).json();
      json.servers[1].day[0][1] -= 2 * 3_600_000;
      await route.fulfill({ json });
    });
    await page.goto(`${node.url}/ui/`);
    await expectSpan("Last 6 hours", "6 h ago");
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("a time is in UTC, and after a click on the clock by the browser's own", async () => {
    const node = await startAgent();
    const page = await openTab({ zone: "Asia/Kolkata" });
    await (await fetch(`${node.url}/snapshot`)).arrayBuffer();
    await page.goto(`${node.url}/ui/`);
    const time = page.locator("main time").first();
    const at = new Date((await time.getAttribute("datetime")) ?? "");
    const by = (timeZone: string): string =>
      new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", timeZone }).format(at);
    expect(await time.textContent()).toBe(by("UTC"));
    await page.locator(".clock").click();
    await sees(page, "GMT+5:30");
    expect(await time.textContent()).toBe(by("Asia/Kolkata"));
    expect(await time.getAttribute("title")).toContain(`${by("Asia/Kolkata")}:`);
  });

  test("times are the cluster's, whatever the browser's clock says", async () => {
    const node = await startAgent();
    const page = await openTab();
    await page.clock.setFixedTime(Date.now() + 5 * 3_600_000);
    const clock = (): string => new Date().toISOString().slice(11, 16);
    const early = clock();
    await node.call("PUT /kv/a", "1");
    // The first question for the time gets no answer. Nothing may be told by the browser's clock meanwhile.
    await page.route("**/cluster/attention*", (route) => route.abort(), { times: 1 });
    await page.goto(`${node.url}/ui/key?name=a`);
    await sees(page, "Modified at");
    const stopped = /\d\d:\d\d/.exec((await page.locator(".clock").textContent()) ?? "")?.[0];
    expect([undefined, early, clock()]).toContain(stopped);
    for (const place of [".clock", ".description"]) await page.locator(place, { hasText: /\d\d:\d\d/ }).waitFor();
    const shown = [await page.locator(".clock").textContent(), await page.locator(".description").textContent()];
    const times = shown.map((text) => /\d\d:\d\d/.exec(text ?? "")?.[0] ?? "");
    const late = clock();
    expect(times.filter((time) => time !== early && time !== late)).toEqual([]);
  });

  test("the leader dies: the UI shows the failure tolerance, and a follower keeps serving", async () => {
    const { leader, followers } = await startCluster();
    await followers[0].call("PUT /kv/a", "1");
    const page = await openTab();
    await page.goto(`${followers[0].url}/ui/`);
    await sees(page, /failure tolerance 1/);
    await leader.stop();
    // The tab's title shows the problem, too.
    await until("the title shows the outage", async () => (await page.title()).startsWith("■ "));
    await page
      .locator("th", { hasText: /unreachable/ })
      .first()
      .waitFor({ state: "attached" });
    await page.getByRole("link", { name: "Keys" }).click();
    await page.locator(".keys a").click();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("2");
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved at/);
  });

  test("the UI's server is partitioned: it says so, and reads continue", async () => {
    const { leader, followers } = await startCluster();
    await leader.call("PUT /kv/a", "still here");
    const page = await openTab();
    await page.goto(`${followers[0].url}/ui/kv`);
    await sees(page, "still here");
    await Promise.all([leader.stop(), followers[1].stop()]);
    await sees(page, "No leader, no writes");
    await page.locator(".keys a").click();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("not written");
    await page.keyboard.press("Control+s");
    await page.getByRole("alert").waitFor();
    expect(await page.locator("textarea").inputValue()).toBe("not written");
    expect((await followers[0].call("GET /kv/a?raw&consistent=false")).text).toBe("still here");
  });

  test("the UI's server dies: the data stays visible, and updates resume when it is back", async () => {
    const [port = 0] = freePorts(1);
    const node = await startAgent({ port });
    await node.call("PUT /kv/a", "first");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv`);
    await sees(page, "first");
    await node.stop();
    await sees(page, /is not responding/);
    await sees(page, /Retrying every second/);
    await sees(page, "first");
    const again = await startAgent({ port });
    await again.call("PUT /kv/a", "second");
    await sees(page, "second");
    await page.getByText(/is not responding/).waitFor({ state: "detached" });
  });
});

import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, untilBody } from "../api/agent.ts";
import { konsul } from "../cli/command.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, faultsOf, openTab, sees } from "./browser.ts";

const HOUR_MS = 3_600_000;

/** An agent with the service `pg`. */
async function startService() {
  const node = await startAgent();
  await untilBody(node, "GET /cluster/times", ({ times }) => times.length > 0);
  await node.call("PUT /register", { name: "pg", port: 80 });
  /** Null deletes the key. */
  const write = async (key, ...values) => {
    for (const value of values) await node.call(`${value === null ? "DELETE" : "PUT"} /kv/${key}`, value ?? undefined);
  };
  const report = async (status) => {
    await Bun.sleep(3);
    await node.call("PUT /health/check/service:pg", { status });
    await Bun.sleep(3);
  };
  return { node, write, report };
}

/** Waits until the list with this title has these visible rows: each a key, its links, and its buttons. */
async function untilRows(page, title, rows) {
  const list = page.locator(".changes", { hasText: title }).locator(".change-row").filter({ visible: true });
  const read = async () =>
    list.evaluateAll((all) =>
      all.map((row) => Array.from(row.querySelectorAll("a, button"), (one) => one.textContent)),
    );
  await until(`the rows of "${title}"`, read, { equals: rows });
}

describe.if(requires(BROWSER))("past outages in the browser", () => {
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("a past outage is in History with the changes around it, in its chart, and on the overview since the last visit", async () => {
    const node = await startAgent();
    const report = async (service, status, output) =>
      node.call(`PUT /health/check/service:${service}:${service}`, { status, output });
    for (const name of ["web", "mail", "pay"])
      await node.call("PUT /register", { name, address: "10.0.0.1", port: 80 });
    for (const timeout of ["5s", "50ms"])
      await node.call("PUT /kv/config/web/app.yaml", `port: 80\ntimeout: ${timeout}`);
    for (const name of ["web", "mail", "pay"]) await report(name, "critical", "10.0.4.155:5432: connection refused");
    await node.call("PUT /kv/config/web/app.yaml", "port: 80\ntimeout: 5s");
    for (const name of ["web", "mail", "pay"]) await report(name, "passing", "");
    const page = await openTab();
    await page.addInitScript(() => localStorage.setItem("konsul-visits", `1 ${Date.now() - 3_600_000}`));
    await page.goto(`${node.url}/ui/`);
    await sees(page, /^Since your last visit/);
    const outage = page.getByRole("listitem").filter({ hasText: "connection refused" });
    await outage.waitFor();
    // One row for one cause.
    expect([await outage.count(), await outage.locator(".names").textContent()]).toEqual([
      1,
      "3 services down: mail, pay, web",
    ]);
    await page.goto(`${node.url}/ui/history`);
    await page.getByRole("button", { name: "Last hour" }).click();
    await outage.waitFor();
    const diffs = async () => outage.locator(".hunks > div").allTextContents();
    const timeouts = ["−timeout: 5s", "+timeout: 50ms", "−timeout: 50ms", "+timeout: 5s"];
    // The changes are loaded after the outage.
    const untilDiffsAreShown = async () =>
      until("the diffs are shown", diffs, { is: (shown) => timeouts.every((line) => shown.includes(line)) });
    await untilDiffsAreShown();
    expect(await outage.locator(".now mark").allTextContents()).toContain("50ms");
    const look = await outage
      .locator("mark")
      .first()
      .evaluate((mark) => {
        const { textDecorationLine, fontWeight, backgroundColor } = getComputedStyle(mark);
        return [textDecorationLine, fontWeight, backgroundColor];
      });
    // A marked word must not look like a link.
    expect(look).toEqual(["none", "600", expect.stringMatching(/^rgb\(/)]);
    // Fails unless there is exactly one.
    await page.locator(".range-chart .down").waitFor({ state: "attached" });
    await page.goto(`${node.url}/ui/service?name=web`);
    // The page's status changes name the same cause.
    await outage.filter({ hasText: "Checks failed" }).waitFor();
    await untilDiffsAreShown();
  });

  test("each key has one row, a single edit comes first, and only the CLI's undos are offered", async () => {
    const { node, write, report } = await startService();
    await write("pg/pool", "50", "5");
    await write("pg/new", "1");
    await write("pg/failover", "to pg2", null);
    await write("pg/status", ...Array.from({ length: 20 }, (_, at) => `${at}`));
    await write("mail/port", "1", "2", "3");
    await report("critical");
    const { problems } = await konsul(["service", "get", "pg"], { url: node.url });
    expect(problems.match(/(?<=Undo: konsul kv revert )\S+/g)).toEqual(["pg/pool", "pg/new"]);
    const page = await openTab();
    for (const path of ["", "history", "service?name=pg"]) {
      await page.goto(`${node.url}/ui/${path}`);
      await untilRows(page, "Changes before the", [
        ["pg/pool", "Revert…"],
        ["pg/status", "At least 5 earlier changes", "Versions"],
        ["pg/failover", "At least 1 earlier change", "Versions"],
        ["pg/new", "Delete…"],
      ]);
      await sees(page, "1+ other keys");
    }
    await page.getByRole("link", { name: "At least 5 earlier changes" }).click();
    await page.getByRole("heading", { name: "Versions" }).waitFor();
  });

  test("every environment has a row before any has a second", async () => {
    const { node, write, report } = await startService();
    await write("pg/prod/new", "1");
    for (const name of "abcdef") await write(`pg/dev/${name}`, "1");
    await write("pg/dev/edit", "1", "2");
    await report("critical");
    const page = await openTab();
    await page.goto(node.url + "/ui/");
    await untilRows(page, "Changes before the", [
      ["pg/dev/edit", "Revert…"],
      ...["prod/new", "dev/f", "dev/e", "dev/d", "dev/c"].map((name) => [`pg/${name}`, "Delete…"]),
    ]);
  });

  test("a key's changes get no undo when the start or the end of an outage separates them", async () => {
    const { node, write, report } = await startService();
    await write("pg/request", "to pg2");
    await report("critical");
    await write("pg/request", null);
    await write("pg/later", "to pg1");
    await write("pg/repair", "1");
    await report("passing");
    await write("pg/later", null);
    await write("pg/pool", "5");
    const page = await openTab();
    await page.goto(`${node.url}/ui/service?name=pg`);
    await untilRows(page, "Changes before the", [["pg/request", "Versions"]]);
    // The last row shows that the permissions for the buttons have arrived.
    await untilRows(page, "Keys of pg", [
      ["pg/later", "1 earlier change", "Versions"],
      ["pg/pool", "Delete…"],
    ]);
    await page.waitForResponse("**/cluster/attention");
    await untilRows(page, "Changes during the", [["pg/request"], ["pg/repair"], ["pg/later"]]);
  });

  test.each([1280, 390])(
    "ongoing outages and the three newest are open, and the others unfold, at %d pixels",
    async (width) => {
      const { node } = await startService();
      const check = async (id, Status) =>
        node.call(`PUT /v1/agent/check/update/${id}`, { Status, Output: `${id} is full` });
      const disks = ["first", "second", "third", "fourth", "fifth", "sixth"];
      for (const ID of disks)
        await node.call("PUT /v1/agent/service/register", {
          Name: "pg",
          ID,
          Check: { CheckID: ID, TTL: "1h", Status: "passing" },
        });
      for (const id of disks) {
        await check(id, "critical");
        await Bun.sleep(3);
        if (id !== "first") await check(id, "passing");
      }
      const page = await openTab({ width });
      const outages = page.getByRole("listitem").filter({ hasText: "A check of pg" });
      const open = async () =>
        outages
          .getByText(/is full$/)
          .filter({ visible: true })
          .allTextContents();
      const outputsOf = (...ids) => ids.map((id) => `${id} is full`);
      for (const path of ["history", "service?name=pg"]) {
        await page.goto(`${node.url}/ui/${path}`);
        await until("the open outages", open, { equals: outputsOf("sixth", "fifth", "fourth", "first") });
        expect(await outages.count()).toBe(disks.length);
        await outages.locator("summary").last().click();
        expect(await open()).toEqual(outputsOf("sixth", "fifth", "fourth", "second", "first"));
        expect(await faultsOf(page)).toEqual([]);
      }
    },
  );

  test("History's chart has the shortest length that holds the history, and leaves the range alone", async () => {
    const node = await startAgent();
    const page = await openTab();
    let ageHours = 0;
    await page.route("**/changes?counts*", async (route) =>
      route.fulfill({ json: { counts: [], begun: new Date(Date.now() - ageHours * HOUR_MS).toISOString() } }),
    );
    /** The hours between the clock times of two labels, which are a quarter of the chart apart. */
    const stepHours = async () => {
      const labels = await page.locator(".chart-axis span").allTextContents();
      const [first, second] = labels.map((label) => Date.parse(`2024-01-01T${label.slice(-5)}Z`) / 60_000);
      return ((second - first) / 60 + 24) % 24;
    };
    for (const [age, since, length] of [
      [0.5, "", 1],
      [2, "", 6],
      [7, "", 24],
      [0.5, "?since=2024-01-02T03:04:00Z", 168],
      [0.5, "?since=3h", 1],
    ]) {
      ageHours = age;
      await page.goto(`${node.url}/ui/history${since}`);
      await sees(page, "History is retained since");
      const from = Date.parse(`${await page.locator("input[type=datetime-local]").first().inputValue()}Z`);
      expect([await stepHours(), new URL(page.url()).search]).toEqual([(length / 4) % 24, since]);
      expect(Date.now() - from).toBeGreaterThanOrEqual((since === "" ? 24 : 3) * HOUR_MS);
    }
  });
});

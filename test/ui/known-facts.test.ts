// A page shows what the API knows, and claims no more.
import { afterAll, afterEach, describe, expect, test } from "bun:test";
import {
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilBody,
  untilCaughtUp,
} from "../api/agent.ts";
import { requires } from "../requires.ts";
import { press } from "./acl-admin.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";

async function open(agent: { readonly url: string }, path: string, look = {}) {
  const page = await openTab(look);
  await page.goto(`${agent.url}/ui/${path}`);
  return page;
}

describe.if(requires(BROWSER))("what a page knows", () => {
  afterEach(async () => {
    expect(await closeTabs()).toEqual([]);
    await stopAgents();
  });
  afterAll(closeBrowser);

  test("a service matches if one instance matches all words, and its page keeps the filter", async () => {
    const agent = await startAgent();
    for (const [id, tag] of [
      ["first", "v1"],
      ["second", "v2"],
      ["third", "v2"],
    ])
      await agent.call("PUT /register", { name: "shop", id, address: "10.0.0.1", port: 80, tags: [tag] });
    await agent.call("PUT /health/check/service:shop:first", { status: "critical" });
    await agent.call("PUT /health/check/service:shop:second", { status: "warning" });
    await agent.call("PUT /services/shop/maintenance?id=third&enable=true");
    const page = await open(agent, "services");
    for (const filter of ["status:maintenance", "status:warning tag:v2", "third", "status:degraded shop tag:v1"]) {
      await page.getByRole("searchbox").fill("status:critical tag:v2");
      await sees(page, "No service matches");
      await page.getByRole("searchbox").fill(filter);
      await page.getByRole("link", { name: "shop", exact: true }).waitFor();
    }
    await page.getByRole("link", { name: "shop", exact: true }).click();
    await sees(page, "Instances: 1 of 3");
    await sees(page, "first");
  });

  test("a row of a long list has its status icon on a phone", async () => {
    const agent = await startAgent();
    await Promise.all(
      Array.from({ length: 260 }, async (_, at) =>
        agent.call("PUT /v1/catalog/register", {
          Node: "host",
          Address: "10.0.0.1",
          Service: { Service: "fleet", ID: `i${at}` },
          Check: { CheckID: `c${at}`, Name: "c", ServiceID: `i${at}`, Status: "critical" },
        }),
      ),
    );
    const page = await open(agent, "service?name=fleet", { width: 390 });
    await page.locator("tr[aria-rowindex='101']").scrollIntoViewIfNeeded();
    const isDrawn = await page
      .locator("tr.one-line .status-icon")
      .first()
      .evaluate((icon) => {
        icon.scrollIntoView({ block: "center" });
        const { x, y, width, height } = icon.getBoundingClientRect();
        const row = icon.closest("tr").getBoundingClientRect();
        return y > row.top && y < row.bottom && document.elementFromPoint(x + width / 2, y + height / 2) === icon;
      });
    expect(isDrawn).toBe(true);
  });

  test("a download is a backup only once the browser has it", async () => {
    const agent = await startAgent();
    const page = await open(agent, "backups");
    const isSent = Promise.withResolvers<void>();
    await page.route("**/snapshot", async (route) => route.fetch().then(() => isSent.resolve()), { times: 1 });
    await press(page, "Download backup");
    await isSent.promise;
    await press(page, "Cancel");
    await press(page, "Download backup");
    await sees(page, "The last backup file was saved");
    const { backups } = (await agent.call("GET /cluster/backups")).body;
    expect(backups).toEqual([expect.objectContaining({ index: expect.any(Number) })]);
    expect(backups[0].index).toBeGreaterThan(0);
  });

  test("History shows the time in which no server ran", async () => {
    const first = await startAgent({ data_dir: temporaryFolder() });
    await first.stop();
    await Bun.sleep(6000);
    const second = await first.again();
    await untilBody(second, "GET /changes?outages&since=1h", (body) => body.gaps);
    const page = await open(second, "history");
    await sees(page, "Nothing is known about this time");
    await sees(page, "The list may be incomplete");
  });

  test("a session of Consul's API names its machine", async () => {
    const agent = await startAgent();
    await agent.call("PUT /v1/catalog/register", { Node: "app-7", Address: "10.0.0.7" });
    await agent.call("PUT /v1/session/create", { Name: "Consul API Lock", Node: "app-7", NodeChecks: [] });
    await sees(await open(agent, "sessions?q=app-7%20"), "Consul API Lock on app-7");
  });

  test("a client agent without servers shows its cache", async () => {
    const { leader, peers } = await startCluster({}, 1);
    const machine = await startMachine(peers);
    await leader.call("PUT /register", { name: "shop", id: "first", address: "10.0.0.1", port: 80 });
    await untilCaughtUp(machine);
    await leader.stop();
    const page = await open(machine, "services", { width: 390 });
    await sees(page, "This is the agent's local cache");
    await page.getByRole("link", { name: "shop" }).click();
    await sees(page, "10.0.0.1:80");
    expect(await faultsOf(page)).toEqual([]);
  });

  test("a rejected request is not retried, and a deleted version says what it is", async () => {
    const agent = await startAgent();
    await agent.call("PUT /kv/a", "1");
    const { modify_index: index } = (await agent.call("DELETE /kv/a")).body;
    await agent.call("PUT /kv/a", "2");
    const page = await open(agent, `key?name=a&at=${index}`);
    await sees(page, "The key was deleted in this version");
    await page.goto(`${agent.url}/ui/history?since=2999-01-02T00:00:00Z&until=2999-01-01T00:00:00Z`);
    await sees(page, "Failed to load");
    const untilPolled = async () => page.waitForResponse("**/cluster/attention");
    await untilPolled();
    const rejected: string[] = [];
    page.on("response", (response) => {
      if (response.status() >= 400) rejected.push(response.url());
    });
    for (let poll = 0; poll < 3; poll += 1) await untilPolled();
    expect([rejected, await page.getByText("Retrying").count()]).toEqual([[], 0]);
  });

  test("Konsul's own export is not taken for base64", async () => {
    const agent = await startAgent();
    await agent.call("PUT /kv/other", "1");
    const page = await open(agent, "kv");
    const buffer = Buffer.from('{"key":"a","value":"true","flags":0}\n');
    await page.getByLabel("File to import").setInputFiles({ name: "f", mimeType: "text/plain", buffer });
    await sees(page, "f adds 1 key");
    await page.getByLabel("All values are base64").check();
    await sees(page, "has the format of Konsul's export, whose values are not base64");
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";
import { click, holdWrites } from "./held-writes.ts";

describe.if(requires(BROWSER))("dialogs in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  const valueOf = async (key: string) => (await node.call(`GET /kv/${key}`)).body.value;
  const open = async (path: string): Promise<Page> => {
    const page = await openTab();
    await page.goto(`${node.url}/ui/${path}`);
    return page;
  };
  const register = async (name: string, ids: readonly string[]) =>
    Promise.all(ids.map(async (id) => node.call("PUT /register", { name, id, address: "127.10.0.1", port: 80 })));

  test("a deletion spares a value that was saved after its dialog opened, and runs once", async () => {
    await node.call("PUT /kv/doomed", "one");
    const page = await open("key?name=doomed");
    await click(page, "Delete…");
    await node.call("PUT /kv/doomed", "theirs");
    await sees(page, "theirs");
    await click(page, "Delete");
    await sees(page, "It has changed in the meantime");
    expect(await valueOf("doomed")).toBe("theirs");
    await click(page, "Delete…");
    const writes = await holdWrites(page);
    await page.getByRole("button", { name: "Delete", exact: true }).dblclick();
    await writes.arrived();
    writes.release();
    await sees(page, "This was its last value");
    expect(writes.count()).toBe(1);
    await click(page, "Undo");
    await sees(page, /^Undone/);
    expect(await valueOf("doomed")).toBe("theirs");
  });

  test("a revert in History spares a newer value, and its Undo outlives the row", async () => {
    for (const key of ["past/a", "past/b"]) await node.call(`PUT /kv/${key}`, "one");
    const page = await open("history?q=past/");
    await click(page, "Delete past/a");
    await sees(page, "Delete past/a, which");
    await node.call("PUT /kv/past/a", "theirs");
    // The tab's own write refreshes the list.
    await click(page, "Delete past/b");
    await sees(page, "Delete past/b, which");
    await page.getByRole("button", { name: "Delete", exact: true }).last().click();
    await sees(page, "1 key differs");
    await sees(page, "theirs");
    await click(page, "Delete");
    await sees(page, "It has changed in the meantime");
    await click(page, "Undo");
    await sees(page, /^Undone/);
    expect([await valueOf("past/a"), await valueOf("past/b")]).toEqual(["theirs", "one"]);
  });

  test("a dialog that starts a maintenance does not end one that somebody else has started", async () => {
    await register("shop", ["shop"]);
    const page = await open("service?name=shop");
    await click(page, "Maintenance of shop");
    await node.call("PUT /services/shop/maintenance?enable=true");
    await sees(page, "1 in maintenance");
    await click(page, "Start maintenance");
    await sees(page, "Started the maintenance of shop");
    expect((await node.call("GET /services/shop")).text).toContain("_service_maintenance");
  });

  test("a service's maintenance covers the filtered instances, stops at Cancel, and ends for a part", async () => {
    await register("pay", ["east-1", "east-2", "east-3", "west-1"]);
    const page = await open("service?name=pay&q=east");
    const writes = await holdWrites(page);
    await click(page, "Start maintenance…");
    await sees(page, "Start maintenance of 3 instances?");
    await click(page, "Start maintenance");
    await writes.arrived();
    await click(page, "Cancel");
    writes.release();
    await sees(page, "Started the maintenance of 1 of 3 instances");
    await sees(page, "Partly in maintenance. 4 instances: 1 in maintenance, 3 passing");
    await click(page, "Start maintenance…");
    await click(page, "Start maintenance");
    await sees(page, "3 in maintenance, 1 passing");
    await click(page, "End maintenance…");
    await click(page, "End maintenance");
    await sees(page, "4 instances: 4 passing");
    expect(writes.count()).toBe(6);
  });

  test("Sessions follows locks, and does not destroy a session with a lock that its dialog did not show", async () => {
    const { id } = (await node.call("POST /sessions", { name: "deploy", ttl: "1h" })).body;
    const page = await open("sessions");
    await click(page, "Destroy session deploy");
    await sees(page, "It holds no lock");
    await node.call(`PUT /kv/locks/late?acquire=${id}`, "1");
    await page.getByRole("link", { name: "locks/late" }).waitFor();
    await click(page, "Destroy session");
    await sees(page, "has acquired locks/late meanwhile");
    await click(page, "Cancel");
    await click(page, "Destroy session deploy");
    await sees(page, "1 lock can be acquired");
    await click(page, "Destroy session");
    await sees(page, "Destroyed session deploy");
  });

  test("each chosen backup has a dialog of its own, and a damaged one has none", async () => {
    const save = async (value: string): Promise<Buffer> => {
      await node.call("PUT /kv/saved", value);
      return Buffer.from(await (await fetch(`${node.url}/snapshot`)).arrayBuffer());
    };
    const files = { A: await save("A"), B: await save("B") };
    const page = await open("backups");
    const choose = async (name: string, buffer: Buffer) =>
      page.getByLabel("Backup to restore").setInputFiles({ name, mimeType: "application/octet-stream", buffer });
    for (const [name, buffer] of Object.entries(files)) {
      await choose(name, buffer);
      await page.getByLabel(/^Type/).fill("dc1");
      await click(page, "Replace everything");
      await sees(page, `Restored ${name} at`);
      expect(await valueOf("saved")).toBe(name);
    }
    await choose("A", files.A);
    await page.getByLabel(/^Type/).fill("dc1");
    await choose("damaged", files.A.subarray(0, 40));
    await page.getByRole("alert").waitFor();
    expect(await page.getByRole("button", { name: "Replace everything" }).count()).toBe(0);
  });

  test("a token that may only back up can, and a restore that removes the user's token says that it succeeded", async () => {
    const settings = { "acl.enabled": true, "acl.initial_management_token": "root", "acl.initial_policies": true };
    const { call, url } = await startAgent(settings);
    const logIn = async (policy: string): Promise<Page> => {
      const { secret } = (await call("POST /acl/tokens", { policies: [policy] }, { "x-konsul-token": "root" })).body;
      const page = await openTab();
      await page.goto(`${url}/ui/`);
      await page.getByLabel("Token").fill(secret);
      await page.keyboard.press("Enter");
      await page.getByRole("link", { name: "Backups", exact: true }).click();
      return page;
    };
    const narrow = await logIn("backup");
    const download = narrow.waitForEvent("download");
    await click(narrow, "Download backup");
    const file = await (await download).path();
    const admin = await logIn("global-management");
    await admin.getByLabel("Backup to restore").setInputFiles(file);
    await admin.getByLabel(/^Type/).fill("dc1");
    await click(admin, "Replace everything");
    await sees(admin, "Your token has expired or was deleted");
    await sees(admin, /^Restored /);
  });

  test("an address that only an instance has leads to that instance", async () => {
    const Service = { ID: "pod-1", Service: "pod", Address: "10.9.0.7", Port: 80 };
    await node.call("PUT /v1/catalog/register", { Node: "host-1", Address: "10.0.4.1", Service });
    const page = await open("machine?name=10.9.0.7");
    await page.getByRole("link", { name: "pod-1" }).click();
    await sees(page, "Healthy. 1 instance");
  });
});

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, startCluster, startMachine, stopAgents, untilBody, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, faultsOf, openTab, sees } from "./browser.ts";
import { click } from "./held-writes.ts";

const choose = async (page: Page, keys: readonly string[]) => {
  const buffer = Buffer.from(keys.map((key) => JSON.stringify({ key, value: "new" })).join("\n"));
  await page.getByLabel("File to import").setInputFiles({ name: "f", mimeType: "text/plain", buffer });
};

describe.if(requires(BROWSER))("what the browser says before and after it acts", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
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
  const put = async (path: string, value: string | Uint8Array) =>
    (await node.call(`PUT /kv/${path}`, value)).body.modify_index;
  const maintained = async (name: string) =>
    (await node.call(`GET /services/${name}?detail`)).body.instances.some(({ status }) => status === "maintenance");

  test("a restore names the tokens that come back and those that stop working, also on a phone", async () => {
    const agent = await startAgent({ "acl.enabled": true, "acl.initial_management_token": "root" });
    const root = { "x-konsul-token": "root" };
    const create = async (description: string) =>
      (await agent.call("POST /acl/tokens", { description, policies: ["global-management"] }, root)).body;
    const leaked = await create("leaked");
    const buffer = Buffer.from(await (await fetch(`${agent.url}/snapshot`, { headers: root })).arrayBuffer());
    await agent.call(`DELETE /acl/tokens/${leaked.accessor_id}`, undefined, root);
    await create("successor");
    await agent.call("PUT /kv/later", "1", root);
    for (const id of ["1", "2", "3"]) await agent.call("PUT /register", { name: "web", id, port: 80 }, root);
    const page = await open("backups", agent);
    await page.getByLabel("Token").fill("root");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Restore…" }).waitFor();
    await page.getByLabel("Backup to restore").setInputFiles({ name: "b", mimeType: "text/plain", buffer });
    await sees(page, `Tokens that will work again: leaked (${leaked.accessor_id})`);
    await sees(page, "Tokens that will stop working: successor");
    await sees(page, "0 created or changed, 1 deleted");
    await page.getByRole("row", { name: /^Instances [34] [01]$/ }).waitFor();
    expect(await faultsOf(page)).toEqual([]);
  });

  test("a version is identical only with the same bytes, flags and TTL", async () => {
    const expiring = await put("version/a?ttl=1h&flags=7", "same");
    await put("version/a", "same");
    const page = await open(`key?name=version/a&at=${expiring}`);
    await sees(page, "The key gets a TTL of 1h, after which it expires. The flags change from 0 to 7.");
    await sees(page, "The value is the same as the current one");
    expect(await faultsOf(page)).toEqual([]);
    await page.getByText("Versions", { exact: true }).click();
    await sees(page, "same value, flags changed, TTL removed");
    await put("version/a?ttl=2h&flags=7", "same");
    await sees(page, "The TTL changes from 2h to 1h.");
    await sees(page, "same value, flags changed, TTL set");
    await click(page, "Revert to this version");
    await sees(page, "Flags 7. TTL 1h.");

    const empty = await put("version/b", "");
    const binary = await put("version/b", Uint8Array.of(255));
    await put("version/b", Uint8Array.of(254));
    await page.goto(`${node.url}/ui/key?name=version/b&at=${empty}`);
    await sees(page, "Reverting replaces 1 byte of binary data with 0 bytes of text");
    await page.getByRole("button", { name: "Revert to this version" }).waitFor();
    await page.goto(`${node.url}/ui/key?name=version/b&at=${binary}`);
    await sees(page, "Reverting replaces 1 byte of binary data with 1 byte of binary data");
    await put("version/b", Uint8Array.of(255));
    await sees(page, "Identical to the current version");
  });

  test("History shows a TTL that a revert brings back, and offers no revert that is refused", async () => {
    await put("past/a?ttl=1h", "same");
    await put("past/held", "1");
    const since = (await node.call("GET /changes?prefix=past/held")).body.changes[0].time;
    const now = async () => Date.parse((await node.call("GET /cluster/attention")).body.now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    await put("past/a", "same");
    const { id } = (await node.call("POST /sessions", { ttl: "1h" })).body;
    await put(`past/lock?acquire=${id}`, "1");
    const page = await open(`history?since=${since}&q=past/`);
    await sees(page, "same value, TTL removed");
    await click(page, "Revert past/a");
    await sees(page, "The key gets a TTL of 1h");
    await click(page, "Delete past/lock");
    await sees(page, /that would end the lock .* Nothing was changed/);
    await page.getByRole("button", { name: /^Revert all/ }).click();
    await sees(page, /Revert 1 key with the prefix past\/ to their state at \d\d:\d\d:\d\d\?.* the flags and the TTL/);
  });

  test("a move says how many keys it takes, and a key keeps its name in another prefix", async () => {
    for (const name of ["a", "b", "c"]) await put(`app/${name}`, "1");
    const page = await open("kv?prefix=app/");
    await page.getByLabel("Select app/a").check();
    await click(page, "Move or copy…");
    await sees(page, "Move all 3 keys under app/? A selection or a search does not limit that.");
    await page.goto(`${node.url}/ui/key?name=app/a`);
    await click(page, "Move or copy…");
    await page.getByLabel("New name").fill("dest/");
    await sees(page, "The new name is dest/a.");
    await click(page, "Move");
    await sees(page, /^Moved 1 key to dest\/a at/);
    expect((await node.call("GET /kv/?keys&prefix=dest")).body.keys).toEqual(["dest/a"]);
  });

  test("an import names its keys, and many in the page's prefix do not hide one outside it", async () => {
    const many = Array.from({ length: 12 }, (_, at) => `staging/k${at}`);
    for (const key of [...many, "prod/port"]) await put(key, "old");
    const page = await open("kv?prefix=staging/");
    await choose(page, [...many, "staging/new", "prod/port"]);
    await sees(
      page,
      /Changes outside staging\/: prod\/port\. Changes: staging\/k0, .* and 2 more\.\s+Adds: staging\/new\./,
    );
    expect(await faultsOf(page)).toEqual([]);
  });

  test("the TTL field takes the word that it suggests", async () => {
    await put("lasting?ttl=1h", "1");
    const page = await open("key?name=lasting");
    await click(page, "TTL and flags…");
    await page.getByLabel("TTL", { exact: true }).fill("none");
    await click(page, "Set");
    await sees(page, /^Set the TTL and flags at/);
    expect((await node.call("GET /kv/lasting")).body.ttl).toBeUndefined();
  });

  test.each([
    ["an instance", "service?name=one", "Maintenance of one-1", "one"],
    ["a machine's instance", "machine?name=two-1", "Maintenance of two-1", "two"],
    ["the filtered instances", "service?name=three&q=three-1", "Start maintenance…", "three"],
    ["a machine", "machine?name=four-1", "Start maintenance…", "four"],
  ])("the maintenance of %s asks again if it has become the last one", async (_, path, button, Service) => {
    const register = async (ID: string, Status: string) =>
      node.call("PUT /v1/catalog/register", {
        Node: ID,
        Address: "10.0.4.1",
        Service: { ID, Service },
        Check: { CheckID: "alive", Name: "alive", ServiceID: ID, Status },
      });
    for (const at of [1, 2]) await register(`${Service}-${at}`, "passing");
    const page = await open(path);
    await click(page, button);
    await page.getByLabel("Reason").waitFor();
    await register(`${Service}-2`, "critical");
    await click(page, "Start maintenance");
    await sees(page, `This now takes the last usable instance of ${Service}. Nothing was changed.`);
    await sees(page, "will have no usable instance");
    expect(await maintained(Service)).toBe(false);
    await click(page, "Start maintenance");
    await sees(page, /^Started the maintenance/);
    expect(await maintained(Service)).toBe(true);
  });

  test("without servers, a client agent's own maintenance is pending, and a machine's fails with its reason", async () => {
    const { peers, nodes } = await startCluster({}, 1);
    const machine = await startMachine(peers, { "raft.node_name": "m1" });
    await machine.call("PUT /register", { name: "web", port: 80 });
    await untilBody(machine, "GET /machines/m1", ({ instances }) => instances?.length === 1);
    const own = await open("service?name=web", machine);
    const whole = await open("machine?name=m1", machine);
    await click(own, "Maintenance of web");
    await click(whole, "Start maintenance…");
    await nodes[0].stop();
    for (const page of [own, whole]) {
      await click(page, "Start maintenance");
      await sees(page, /^Cannot tell whether a service loses its last usable instance: .* Nothing was changed/);
      await click(page, "Start maintenance");
    }
    await sees(own, /^The change is pending, and not in effect yet/);
    expect(await own.getByRole("button", { name: "Cancel" }).count()).toBe(0);
    expect(await own.getByText("Started the maintenance").count()).toBe(0);
    const { text } = await machine.call("PUT /v1/catalog/register", { Node: "m1", SkipNodeUpdate: true });
    await whole.getByRole("alert").getByText(`${text.trim()}.`, { exact: true }).waitFor();
  });
});

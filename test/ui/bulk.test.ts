import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, faultsOf, INSECURE_HOST, openTab, sees } from "./browser.ts";
import { holdWrites } from "./held-writes.ts";

const press = async (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).last().click();
const choose = async (page: Page, text: string | Buffer) =>
  page.locator("input[type=file]").setInputFiles({ name: "f", mimeType: "text/plain", buffer: Buffer.from(text) });
const lines = (entries: readonly object[]) => entries.map((one) => JSON.stringify(one)).join("\n");
const numbered = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => ({ key: `${prefix}k${String(at).padStart(4, "0")}`, value: `v${at}` }));

/** The write of a revert's second page, and not its dry run. */
const LATER_PAGE = /revert=.*from=(?!.*dry_run)/;

async function move(page: Page, to: string, verb = "Move"): Promise<void> {
  await press(page, "Move or copy…");
  await page.getByLabel("New name").fill(to);
  await page.getByLabel("Keep the original").setChecked(verb === "Copy");
  await press(page, verb);
}

/** The agent applies the write with this number, and its response is lost. */
async function loseResponse(page: Page, number: number): Promise<void> {
  let count = 0;
  await page.route("**/kv/txn", async (route) => {
    if ((count += 1) !== number) return route.continue();
    await route.fetch();
    return route.abort();
  });
}

describe.if(requires(BROWSER))("changes of many keys in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent({ "limits.max_value_bytes": "1KiB" });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  const under = async (prefix: string, agent = node) =>
    (await agent.call(`GET /kv/?limit=10000&prefix=${prefix}`)).body.entries.map(({ key, value }) => ({ key, value }));
  async function fill(entries: readonly object[]): Promise<void> {
    for (let at = 0; at < entries.length; at += 100)
      await node.call("POST /kv/txn", {
        operations: entries.slice(at, at + 100).map((one) => ({ op: "set", ...one })),
      });
  }
  async function open(path: string, width = 1280): Promise<Page> {
    const page = await openTab({ width });
    await page.goto(`${node.url}/ui/${path}`);
    return page;
  }

  test("an existing target and an oversized value are rejected before the first write", async () => {
    const before = [...numbered("way/a/", 300), { key: "way/b/k0250", value: "theirs" }];
    await fill(before);
    const page = await open("kv?prefix=way/a/");
    await move(page, "way/b/");
    await sees(page, "way/b/k0250 already exists.");
    await choose(page, lines([...numbered("way/c/", 200), { key: "way/c/large", value: "x".repeat(1025) }]));
    await sees(page, /^Line 201 of f, key "way\/c\/large": .* Nothing was changed/);
    expect(await under("way/")).toEqual(before);
  });

  test.each(["Move", "Copy"])("%s continues after a lost response, and one Undo takes back all of it", async (verb) => {
    const before = numbered(`${verb}/a/`, 200);
    await fill(before);
    const page = await open(`kv?prefix=${verb}/a/`);
    await loseResponse(page, 2);
    await move(page, `${verb}/b/`, verb);
    await sees(page, /Stopped early: No response/);
    await move(page, `${verb}/b/`, verb);
    await sees(page, /^(Moved|Copied) 200 keys to \S+ at/);
    expect(await under(`${verb}/b/`)).toEqual(numbered(`${verb}/b/`, 200));
    await node.call(`PUT /kv/${verb}/b/k0100`, "theirs");
    await press(page, "Undo");
    await sees(page, `Not brought back: ${verb}/b/k0100 (changed later).`);
    expect(await under(`${verb}/`)).toEqual([...before, { key: `${verb}/b/k0100`, value: "theirs" }]);
  });

  test("a phone shows the whole dialog of a deletion, whose undo does not touch the keys that it never reached", async () => {
    const prefix = "production/eu-west/checkout-service/";
    await fill(numbered(prefix, 100));
    const last = async () => (await node.call(`GET /kv/${prefix}k0099`)).body;
    const [before, page] = [await last(), await open(`kv?prefix=${prefix}`, 375)];
    let count = 0;
    const json = { error: "no_leader", message: "No leader" };
    await page.route("**/kv/txn", async (route) =>
      (count += 1) === 2 ? route.fulfill({ status: 503, json }) : route.continue(),
    );
    await press(page, "Delete prefix…");
    await sees(page, `Delete 100 keys? Under ${prefix}: k0000, k0001,`);
    expect((await page.locator(".dialog").boundingBox())!.height).toBeLessThan(400);
    await press(page, "Delete");
    await sees(page, "Deleted 64 keys. Stopped early: No leader");
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await under(prefix)).toEqual(numbered(prefix, 100));
    expect(await last()).toEqual(before);
  });

  test("a copy starts again if the keys of its stopped attempt are gone", async () => {
    await fill(numbered("again/a/", 200));
    const page = await open("kv?prefix=again/a/");
    await loseResponse(page, 2);
    await move(page, "again/b/", "Copy");
    await sees(page, /Stopped early/);
    await node.call("DELETE /kv/again/b/k0000");
    await move(page, "again/b/", "Copy");
    await sees(page, "again/b/k0001 already exists.");
    await node.call("DELETE /kv/again/b/?recurse");
    await press(page, "Copy");
    await sees(page, /^Copied 200 keys to \S+ at/);
    expect(await under("again/b/")).toEqual(numbered("again/b/", 200));
  });

  test("an import spares the keys that changed after it was shown, and a key's last line wins", async () => {
    const before = ["changed", "same", "twice"].map((name) => ({ key: `seen/${name}`, value: "old" }));
    await fill([...before, ...numbered("seen/x/", 1100)]);
    const page = await open("kv?prefix=seen/");
    const mine = ["changed", "new", "twice"].map((name) => ({ key: `seen/${name}`, value: "mine" }));
    const many = numbered("seen/x/", 1100).map(({ key }) => ({ key, value: "mine" }));
    await choose(page, lines([...mine, ...before.slice(1), ...many]));
    await sees(page, "adds 1 key");
    const theirs = ["changed", "new", "same"].map((name) => ({ key: `seen/${name}`, value: "theirs" }));
    await fill(theirs);
    await press(page, "Import");
    await sees(page, "Skipped: seen/changed (changed later), seen/new (changed later).");
    expect(await under("seen/")).toEqual([...theirs, before[2], ...many]);
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await under("seen/")).toEqual([...theirs, before[2], ...numbered("seen/x/", 1100)]);
  });

  test("a running import shows its progress, keeps its format, and stops at Cancel", async () => {
    const page = await open("kv?prefix=slow/");
    await choose(page, lines(numbered("slow/", 300)));
    let count = 0;
    const second = Promise.withResolvers<void>();
    await page.route("**/kv/txn", async (route) => ((count += 1) === 2 && (await second.promise), route.continue()));
    await press(page, "Import");
    await sees(page, "64 keys so far");
    await until("the second write is sent", () => count, { equals: 2 });
    expect(await page.getByLabel("All values are base64").isDisabled()).toBe(true);
    await press(page, "Cancel");
    second.resolve();
    await sees(page, "Imported 128 keys. Stopped early: Cancelled");
    expect(await under("slow/")).toHaveLength(128);
  });

  test("a narrow token deletes its selection among all keys, and a logout stops that without a trace", async () => {
    const agent = await startAgent({ "acl.enabled": true });
    const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
    const rules = [{ resource: "kv", prefix: "own/", capabilities: ["read", "list", "write", "delete"] }];
    await agent.call("PUT /acl/policies/own", { rules }, root);
    await agent.call("PUT /acl/tokens/anonymous", { policies: ["own"] }, root);
    const { secret } = (await agent.call("POST /acl/tokens", { policies: ["own"] }, root)).body;
    await agent.call("POST /kv/txn", { operations: numbered("own/", 100).map((one) => ({ op: "set", ...one })) });
    const page = await openTab();
    await page.goto(`${agent.url}/ui/kv`);
    await press(page, "Log in");
    await page.getByLabel("Token", { exact: true }).fill(secret);
    await page.keyboard.press("Enter");
    await page.getByLabel("Select all listed keys").click();
    await press(page, "Delete…");
    await sees(page, "Delete 100 keys?");
    const writes = await holdWrites(page);
    await press(page, "Delete");
    await writes.arrived();
    await page.getByRole("link", { name: "Access", exact: true }).click();
    await press(page, "Log out");
    writes.release();
    await sees(page, "A change of many keys stopped with its login");
    expect(await page.getByRole("button", { name: "Undo" }).count()).toBe(0);
    expect(await under("own/", agent)).toHaveLength(36);
  });

  test("the second click of a double click presses no button that the first has put there", async () => {
    await fill(numbered("double/", 2));
    const page = await open("kv?prefix=double/");
    await page.getByLabel("Select double/k0000").check();
    await press(page, "Delete…");
    await press(page, "Delete");
    await page.getByRole("button", { name: "Undo" }).hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await node.call("PUT /kv/double/k0000?cas=0", "theirs");
    await press(page, "Undo");
    await sees(page, "Not brought back: double/k0000 (changed later).");
  });

  test("an import into an empty store shows where it stopped, and can be undone", async () => {
    const [empty, page] = [await startAgent(), await openTab()];
    await page.goto(`${empty.url}/ui/kv`);
    await loseResponse(page, 3);
    await choose(page, lines(numbered("new/", 300)));
    await press(page, "Import");
    await sees(page, "192 keys in total");
    await sees(page, /^Imported 128 keys\. Stopped early/);
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await under("", empty)).toEqual([]);
  });

  test("a file is read as the CLI reads it, also with a narrow token and without HTTPS", async () => {
    const agent = await startAgent({ "acl.enabled": true });
    const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
    const rules = [{ resource: "kv", prefix: "file/", capabilities: ["read", "list", "write"] }];
    await agent.call("PUT /acl/policies/file", { rules }, root);
    await agent.call("PUT /acl/tokens/anonymous", { policies: ["file"] }, root);
    await agent.call("PUT /kv/file/same", "80");
    const page = await openTab();
    await page.goto(`${agent.url.replace("127.0.0.1", INSECURE_HOST)}/ui/kv?prefix=file/`);
    await choose(page, '{"key":"file/a","val":"x"}');
    await sees(page, /"val" is not a known field/);
    await choose(page, Buffer.from('\uFEFF{"key":"file/a","value":"x"}', "utf16le"));
    await sees(page, "f is UTF-16: convert it to UTF-8 first");
    await choose(page, '[{"key":"file/port","value":"8080"}]');
    await sees(page, /the values may be text, or base64/);
    await choose(page, '[{"key":"file/same","value":"ODA="},{"key":"file/empty","value":""}]');
    await page.getByLabel("All values are base64").check();
    await sees(page, "adds 1 key and changes 0. 1 is unchanged");
    await press(page, "Import");
    await sees(page, /^Imported 2 keys at/);
    await choose(page, '{"key":"file/port","value":"8080"}');
    await press(page, "Import");
    await sees(page, /^Imported 1 key at/);
    expect((await under("file/", agent)).map(({ value }) => value)).toEqual(["", "8080", "80"]);
  });

  test("a deletion names the keys of other prefixes, and spares a key that changed after it was shown", async () => {
    await fill([...numbered("pick/old/", 1), ...numbered("pick/new/", 2)]);
    const page = await open("kv?prefix=pick/");
    await page.getByLabel("Select pick/old/k0000").check();
    await page.locator(".tree").getByRole("link", { name: /^new/ }).click();
    await sees(page, "2 keys in total");
    for (const name of ["k0000", "k0001"]) await page.getByLabel(`Select pick/new/${name}`).check();
    await press(page, "Delete…");
    await sees(page, "Delete 3 keys? Outside pick/new/: pick/old/k0000.");
    await node.call("PUT /kv/pick/new/k0001", "theirs");
    await press(page, "Delete");
    await sees(page, "Deleted 2 keys. Skipped: pick/new/k0001 (changed later).");
    expect(await under("pick/")).toEqual([{ key: "pick/new/k0001", value: "theirs" }]);
  });

  test("the undo of a deleted prefix restores a locked key's data, and names what ends with its holder", async () => {
    for (const behavior of ["release", "delete"]) {
      const { id } = (await node.call("POST /sessions", { ttl: "1h", behavior })).body;
      await node.call(`PUT /kv/held/${behavior}?acquire=${id}`, "41");
    }
    const page = await open("kv?prefix=held/");
    await press(page, "Delete prefix…");
    await sees(page, "Undo cannot bring back: held/delete (a lock).");
    await press(page, "Delete");
    await sees(page, /^Deleted 2 keys at/);
    await press(page, "Undo");
    await sees(page, "Not brought back: held/delete (a lock).");
    expect(await under("held/")).toEqual([{ key: "held/release", value: "41" }]);
    expect((await node.call("GET /kv/held/release")).body.session).toBeUndefined();
  });

  test("a phone selects all listed keys, or those of a search", async () => {
    await fill(numbered("all/", 1200));
    const page = await open("kv?prefix=all/", 375);
    await page.getByLabel("Select all/k0002").check();
    await page.getByLabel("Select all listed keys").click();
    await sees(page, /^1\D?200 keys selected/);
    await page.getByLabel("Select all/k0001").uncheck();
    expect(await faultsOf(page)).toEqual([]);
    await press(page, "Delete…");
    await press(page, "Delete");
    await sees(page, /^Deleted 1\D?199 keys at/);
    expect(await under("all/")).toEqual([{ key: "all/k0001", value: "v1" }]);
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    await page.getByRole("searchbox").fill("k119");
    await sees(page, "10 by name");
    await page.getByLabel("Select all listed keys").click();
    await sees(page, "10 keys selected");
  });

  test("a key that ends with a slash moves alone", async () => {
    await fill(["fold/", "fold/a"].map((key) => ({ key, value: "1" })));
    const page = await open("key?name=fold/");
    await move(page, "folder/");
    await sees(page, /^Moved 1 key to folder\/ at/);
    expect((await under("fold")).map(({ key }) => key)).toEqual(["fold/a", "folder/"]);
  });

  test("more differences than are listed can be reverted, and the undo spares a write between the pages or says what is unknown", async () => {
    const agent = await startAgent();
    await agent.call("PUT /kv/other", "1");
    const since = (await agent.call("GET /changes?prefix=other")).body.changes[0].time;
    const now = async () => Date.parse((await agent.call("GET /cluster/attention")).body.now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    const all = numbered("many/", 2600);
    for (let at = 0; at < all.length; at += 100)
      await agent.call("POST /kv/txn", { operations: all.slice(at, at + 100).map((one) => ({ op: "set", ...one })) });
    const page = await openTab();
    await page.goto(`${agent.url}/ui/history?since=${since}&q=many/`);
    await press(page, "Revert all keys…");
    await sees(page, /Delete 2\D?600 keys with the prefix many\/, which did not exist at \d/);
    await page.route(LATER_PAGE, async (route) => (await agent.call("PUT /kv/many/a", "theirs"), route.continue()), {
      times: 1,
    });
    await press(page, /^Delete 2\D?600 keys/);
    await sees(page, /^Reverted 2\D?600 keys/);
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await under("many/", agent)).toEqual([{ key: "many/a", value: "theirs" }, ...all]);

    // Without the response to a page, no Undo is exact.
    await agent.call("DELETE /kv/many/a");
    await page.reload();
    await press(page, "Revert all keys…");
    await sees(page, /Delete 2\D?600 keys with the prefix many\/, which did not exist at \d/);
    await page.route(LATER_PAGE, async (route) => (await route.fetch(), route.abort()), { times: 1 });
    await press(page, /^Delete 2\D?600 keys/);
    await sees(page, /^Reverted an unknown number of keys.* The outcome of a write is unknown.* Stopped early/);
    const [, start] = /konsul kv revert --prefix=many\/ --to (\d+)/.exec(await page.locator(".result").innerText())!;
    expect(await page.getByRole("button", { name: "Undo" }).count()).toBe(0);
    await agent.call(`PUT /kv/?prefix=many/&revert=${start}`);
    expect(await under("many/", agent)).toEqual(all);
  });
});

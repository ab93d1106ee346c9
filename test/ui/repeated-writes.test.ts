// Every write of the UI, through a proxy that makes the browser send it twice. The page's message must agree with the state.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { expectListed } from "../listed.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { aclAdmin, button, field, openWith, press, RULES } from "./acl-admin.ts";
import { BROWSER, sees } from "./browser.ts";
import { startCuttingProxy } from "./cutting-proxy.ts";

/** The functions of the UI that send a write, each with its request. A test below must have it repeated. */
const WRITES = {
  putKey: /^PUT \/kv\?key=(?!.*revert)/,
  deleteKey: /^DELETE \/kv\?key=/,
  revertKey: /^PUT \/kv\?key=.*revert/,
  exchange: /^POST \/kv\/txn/,
  revertPage: /^PUT \/kv\/\?prefix=/,
  destroySession: /^DELETE \/sessions\//,
  setInstanceMaintenance: /^PUT \/services\/.*\/maintenance/,
  setMachineMaintenance: /^PUT \/v1\/catalog\//,
  createToken: /^POST \/acl\/tokens/,
  updateToken: /^PUT \/acl\/tokens\//,
  writePolicy: /^PUT \/acl\/policies\//,
  writeRole: /^PUT \/acl\/roles\//,
  writeAuthMethod: /^PUT \/acl\/auth-methods\//,
  writeBindingRule: /^P\w+ \/acl\/binding-rules/,
  deleteAclObject: /^DELETE \/acl\//,
  deleteOwnToken: /^POST \/acl\/logout/,
  recordBackup: /^POST \/snapshot\/saved/,
  restoreBackup: /^PUT \/snapshot$/,
};
const NOT_REPEATED = {
  completeOidcLogin:
    "the provider redeems a code once, so the tab gets no token, and the page says that the login failed",
};

/** The top-level functions that name a method which writes, or pass one on, without marking it as a read. */
function writersInSource(): readonly string[] {
  const root = join(import.meta.dir, "../../src/ui");
  return [...new Bun.Glob("**/*.{ts,tsx}").scanSync(root)]
    .filter((path) => !path.endsWith(".test.ts") && path !== "api/request.ts")
    .flatMap((path) => readFileSync(join(root, path), "utf8").split(/^(?=\S.*(?:function|const|class) )/m))
    .filter((text) => /method: "(PUT|POST|DELETE|PATCH)"(?!,\s+isRead)|send\(.*\bkind\b|\.onRepeat\?/.test(text))
    .map((text) => /(?:function|const|class) (\w+)/.exec(text)[1]);
}

test("every write of the UI is listed", () => {
  expectListed(
    "WRITES in test/ui/repeated-writes.test.ts",
    Object.keys({ ...WRITES, ...NOT_REPEATED }),
    writersInSource(),
  );
});

describe.if(requires(BROWSER))("a write that the browser has repeated", () => {
  const admin = aclAdmin();
  let proxy: Awaited<ReturnType<typeof startCuttingProxy>>;
  beforeAll(async () => void (proxy = await startCuttingProxy(admin.node.url)));
  afterAll(() => proxy.stop());
  const open = async (path: string, secret = admin.secret) => openWith(secret, `${proxy.url}/ui/${path}`);
  const read = async (path: string) => admin.node.call(`GET ${path}`, undefined, { "x-konsul-token": admin.secret });
  const countUnder = async (prefix: string) => (await read(`/kv/?prefix=${prefix}&keys&limit=10000`)).body.keys.length;
  const succeeds = async (page: Page, text: string | RegExp) => {
    await page.getByText(text).or(page.getByRole("alert")).filter({ visible: true }).first().waitFor();
    expect(await page.getByRole("alert").allInnerTexts()).toEqual([]);
  };

  /** Creates keys, and returns the path of the History page that can revert them. */
  async function createKeys(prefix: string, count: number): Promise<string> {
    await admin.call(`PUT /kv/before/${prefix}`, "1");
    const since = (await admin.call(`GET /changes?prefix=before/${prefix}`)).changes[0].time;
    const now = async () => Date.parse((await admin.call("GET /cluster/attention")).now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    const all = Array.from({ length: count }, (_, at) => ({ op: "set", key: `${prefix}${at}`, value: "1" }));
    for (let at = 0; at < count; at += 100) await admin.call("POST /kv/txn", { operations: all.slice(at, at + 100) });
    return `history?since=${since}&q=${prefix}`;
  }

  test("of one key is a success, with an undo that works", async () => {
    const page = await open("new-key");
    await page.locator("#name").fill("one");
    await page.locator("textarea").fill("first");
    await press(page, "Save");
    await succeeds(page, "TTL and flags…");
    await press(page, "TTL and flags…");
    await field(page, "TTL").fill("1h");
    await press(page, "Set");
    await succeeds(page, "Set the TTL and flags at");
    await sees(page, "TTL 1h");
    await press(page, "Edit");
    await page.locator("textarea").fill("second");
    await press(page, "Save");
    await succeeds(page, "Saved at");
    await press(page, "Close");
    await page.locator("main").getByText("second").first().waitFor();
    expect((await read("/kv/one")).body).toMatchObject({ value: "second", ttl: "1h" });
    await page.reload();
    await press(page, "Delete…");
    await press(page, "Delete");
    await succeeds(page, /^Deleted at .*\.$/);
    expect((await read("/kv/one")).status).toBe(404);
    await press(page, "Undo");
    await succeeds(page, "Undone at");
    expect((await read("/kv/one")).body.value).toBe("second");
  });

  test("of many keys has its true count and an exact undo", async () => {
    await createKeys("gone/", 3);
    const page = await open("kv?prefix=gone/");
    await press(page, "Delete prefix…");
    await press(page, "Delete");
    await succeeds(page, "Deleted 3 keys");
    expect(await countUnder("gone/")).toBe(0);
    await press(page, "Undo");
    await succeeds(page, "Undone at");
    expect(await countUnder("gone/")).toBe(3);
  });

  test.each([3, 2100])("of a revert of %i keys has an unknown count, and no undo", async (count) => {
    const prefix = `reverted-${count}/`;
    const page = await open(await createKeys(prefix, count));
    await page.getByRole("button", { name: /^(Revert|Delete) all/ }).click();
    await page.getByRole("button", { name: /^Delete \d/ }).click();
    await succeeds(page, "Reverted an unknown number of keys");
    expect(await page.getByLabel("Result").locator("b").innerText()).toMatch(/^Reverted [^.]* at [\d:]+\.$/);
    expect([await countUnder(prefix), await button(page, "Undo").count()]).toEqual([0, 0]);
  });

  test("of a session or a maintenance is a success", async () => {
    await admin.call("POST /sessions", { name: "job", ttl: "1h" });
    await admin.call("PUT /v1/catalog/register", { Node: "app", Address: "10.0.0.1", Service: { Service: "web" } });
    const statusOf = async () => (await admin.call("GET /machines/app")).instances[0].status;
    const page = await open("sessions");
    await press(page, "Destroy session job");
    await press(page, "Destroy session");
    await succeeds(page, "Destroyed session job");
    expect((await admin.call("GET /sessions")).sessions).toEqual([]);
    for (const [path, start, end] of [
      ["service?name=web", "Maintenance of web", "End maintenance of web"],
      ["machine?name=app", "Start maintenance…", "End maintenance…"],
    ]) {
      await page.goto(`${proxy.url}/ui/${path}`);
      for (const [opener, confirmation, status] of [
        [start, "Start maintenance", "maintenance"],
        [end, "End maintenance", "passing"],
      ]) {
        await press(page, opener);
        await press(page, confirmation);
        await button(page, confirmation).waitFor({ state: "detached" });
        expect([await page.getByRole("alert").count(), await statusOf()]).toEqual([0, status]);
      }
    }
  });

  const rule = { auth_method: "people", bind_type: "service", bind_name: "twice" };
  test.each([
    { kind: "policy", query: "view=policies", list: "policies", fields: () => ({ rules: RULES }) },
    { kind: "role", query: "view=roles", list: "roles", fields: () => ({ policies: ["config"] }) },
    {
      kind: "auth method",
      query: "view=methods",
      list: "auth-methods",
      fields: () => ({ type: "jwt", config: admin.methodConfig }),
    },
    { kind: "binding rule", query: "view=methods&method=people", list: "binding-rules", fields: () => rule, id: "id" },
    { kind: "token", query: "", list: "tokens", fields: () => ({ policies: ["config"] }), id: "accessor_id" },
  ])("of the $kind is a success, as is its deletion", async ({ kind, query, list, fields, id }) => {
    const body = { ...fields(), description: "twice" };
    const created = await admin.call(id ? `POST /acl/${list}` : `PUT /acl/${list}/twice`, body);
    const path = `/acl/${list}/${id ? created[id] : "twice"}`;
    const page = await open(`access?${query}`);
    await page.getByRole("button", { name: new RegExp(`^Edit ${kind} .*twice`) }).click();
    await field(page, kind === "token" ? "Name" : "Description").fill("twice edited");
    await press(page, `Save ${kind}`);
    await button(page, `Save ${kind}`).waitFor({ state: "detached" });
    expect((await read(path)).body.description).toBe("twice edited");
    await page.goto(`${proxy.url}/ui/access?${query}`);
    await page.getByRole("button", { name: new RegExp(`^Delete ${kind} .*twice`) }).click();
    await press(page, "Delete");
    await succeeds(page, `Deleted ${kind}`);
    expect((await read(path)).status).toBe(404);
  });

  test("of a new token shows a secret that works, and a logout ends its token", async () => {
    const page = await open("access");
    await page.getByLabel("Token name").fill("quick");
    await field(page, "Prefix").fill("quick/");
    await press(page, "Create token");
    await succeeds(page, "Token quick created");
    const [secret] = /[\w-]{43}/.exec(await page.locator(".note").innerText());
    const statusWith = async (token: string, path: string) =>
      (await admin.node.call(`GET ${path}`, undefined, { "x-konsul-token": token })).status;
    expect(await statusWith(secret, "/kv/?prefix=quick/")).toBe(200);

    await admin.call("POST /acl/binding-rules", { auth_method: "people", bind_type: "policy", bind_name: "config" });
    const login = await admin.call("POST /acl/login", { auth_method: "people", bearer_token: admin.jwt() });
    const other = await open("access", login.secret);
    await other.locator("main").getByRole("button", { name: "Log out" }).click();
    await field(other, "Token").waitFor();
    expect(await statusWith(login.secret, "/acl/tokens/self")).toBe(401);
  });

  test("of a backup and a restore is a success", async () => {
    const page = await open("backups");
    const download = page.waitForEvent("download");
    await press(page, "Download backup");
    const file = await (await download).path();
    await succeeds(page, "The last backup file was saved");
    await admin.call("PUT /kv/later", "1");
    await page.getByLabel("Backup to restore").setInputFiles(file);
    await page.getByLabel(/^Type/).fill("dc1");
    await press(page, "Replace everything");
    await succeeds(page, /^Restored /);
    expect((await read("/kv/later")).status).toBe(404);
  });

  test("a proxy's timeout says that the change may have been applied", async () => {
    await admin.call("PUT /kv/slow", "1");
    const page = await openWith(admin.secret, `${admin.node.url}/ui/key?name=slow`);
    await page.route(/cas=/, async (route) => route.fulfill({ status: 504, body: "<html></html>" }));
    await press(page, "Delete…");
    await press(page, "Delete");
    await sees(page, /status 504.*may or may not have been applied/);
  });

  test("a revert that continues an interrupted one has one undo for both, which names no other key", async () => {
    const page = await openWith(admin.secret, `${admin.node.url}/ui/${await createKeys("two/", 2100)}`);
    const json = { error: "no_leader", message: "No leader" };
    await page.route(/revert=.*from=(?!.*dry_run)/, async (route) => route.fulfill({ status: 503, json }), {
      times: 1,
    });
    await press(page, "Revert all keys…");
    await page.getByRole("button", { name: /^Delete 2\D?100 keys/ }).click();
    await sees(page, /^Reverted 2\D?000 keys.*Stopped early/);
    await press(page, "Delete all 100 new keys…");
    await press(page, "Delete 100 keys");
    await sees(page, /^Reverted 2\D?100 keys/);
    await admin.call("PUT /kv/two/untouched", "1");
    await press(page, "Undo");
    await sees(page, /^Undone at/);
    expect(await countUnder("two/")).toBe(2101);
  });

  test("the tests above have had every listed write repeated", () => {
    const missing = Object.keys(WRITES).filter((name) => !proxy.repeated.some((line) => WRITES[name].test(line)));
    expect(missing).toEqual([]);
  });
});

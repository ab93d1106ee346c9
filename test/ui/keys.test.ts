import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("keys in the browser", () => {
  let node: TestAgent;
  beforeAll(async () => {
    node = await startAgent();
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  const put = async (key: string, value: string | Uint8Array) =>
    node.call(`PUT /kv?key=${encodeURIComponent(key)}`, value);
  const valueOf = async (key: string) => (await node.call(`GET /kv?raw&key=${encodeURIComponent(key)}`)).text;

  test("a search finds names in total and values, and is part of the address", async () => {
    await put("find/a/b/c/timeout", "5s");
    await put("find/d", "the longest timeout of all");
    await put("find/e", "nothing");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=find/`);
    await sees(page, "3 keys in total");
    await page.getByRole("searchbox").fill("TIMEOUT");
    await sees(page, "1 by name, 1 by value");
    expect(await page.locator(".keys li").count()).toBe(2);
    expect(page.url()).toContain("q=TIMEOUT");
    const other = await openTab();
    await other.goto(page.url());
    await sees(other, "1 by name, 1 by value");
    await other.getByRole("searchbox").fill("no such text");
    await sees(other, "No name or value contains “no such text”");
  });

  test("a change shows without reloading", async () => {
    await put("live/a", "before");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=live/`);
    await sees(page, "before");
    await put("live/a", "after");
    await put("live/b", "new");
    await sees(page, "after");
    await sees(page, "2 keys in total");
  });

  test("an address of the earlier list of changes shows every change", async () => {
    const page = await openTab();
    await put("changes/a", "25%");
    await page.goto(`${node.url}/ui/history?every=1&q=changes/`);
    await page.getByRole("link", { name: "changes/a" }).waitFor();
    expect(page.url()).toContain("/ui/history?");
    await put("changes/b", "50%");
    await page.getByRole("link", { name: "changes/b" }).waitFor();
  });

  test("names and values of users stay text", async () => {
    const name = `text/<img src=x onerror="document.title='broken'">`;
    await put(name, "<script>document.title = 'broken'</script>");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=text/`);
    await page.locator(".keys a").click();
    await sees(page, "<script>document.title = 'broken'</script>");
    await sees(page, `<img src=x onerror="document.title='broken'">`);
    expect(await page.title()).toContain(name);
  });

  test("a name that no path could hold is shown and edited", async () => {
    const name = "odd/../a//b c?&=#%2F+é";
    await put(name, "1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=odd/`);
    await page.locator(".keys a").click();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("2");
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved at/);
    expect(await valueOf(name)).toBe("2");
  });

  test("a binary key is listed, edited and deleted under its text form", async () => {
    const name = "binary/dir\uFFFD00file\uFFFDFD";
    await put(name, "1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=binary/`);
    await page.locator(".keys a", { hasText: "dir\uFFFD00file\uFFFDFD" }).click();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("2");
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved at/);
    expect((await node.call("GET /kv/?prefix=binary/dir%00file%FD")).body.entries).toMatchObject([{ value: "2" }]);
    await page.reload();
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await sees(page, /^Deleted at/);
    expect((await node.call("GET /kv/?keys&prefix=binary/")).body.keys).toEqual([]);
  });

  test("an edit shows its difference, keeps the flags, and goes on after saving", async () => {
    await node.call("PUT /kv/edit/a.yaml?flags=18446744073709551615", "a: 1\nb: 2\nc: 3");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=edit/a.yaml`);
    await page.getByRole("button", { name: "Edit" }).waitFor();
    await page.keyboard.press("e");
    const field = page.locator("textarea");
    await field.fill("a: 1\nb: [2\nc: 3");
    await sees(page, "Your change: 1 line");
    await sees(page, /Invalid YAML, line \d/);
    await field.fill("a: 1\nb: 22\nc: 3");
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await sees(page, /^Saved at/);
    await field.fill("a: 1\nb: 222\nc: 3");
    await sees(page, "Your change: 1 line");
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved at/);
    expect(await valueOf("edit/a.yaml")).toBe("a: 1\nb: 222\nc: 3");
    expect((await node.call("GET /kv/edit/a.yaml")).text).toContain('"flags":18446744073709551615');
  });

  test("an undo after two quick saves gives back the value between them", async () => {
    await put("quick/a", "1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=quick/a`);
    await page.getByRole("button", { name: "Edit" }).click();
    const isSaved = Promise.withResolvers<void>();
    await page.route("**/kv?key=quick%2Fa", async (route) => {
      await isSaved.promise;
      await route.continue();
    });
    for (const value of ["2", "3"]) {
      await page.locator("textarea").fill(value);
      await sees(page, "Your change: 1 line");
      await page.keyboard.press("Control+s");
      await sees(page, /^Saved at/);
    }
    isSaved.resolve();
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    expect([await valueOf("quick/a"), await page.locator("textarea").inputValue()]).toEqual(["2", "2"]);
  });

  test("a text from Windows keeps its line ends, and one changed line is one change", async () => {
    await put("edit/windows.ini", "a=1\r\nb=2\r\nc=3\r\n");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=edit/windows.ini`);
    await page.getByRole("button", { name: "Edit" }).click();
    await page.keyboard.press("End");
    await page.keyboard.type("0");
    await page.keyboard.type("0");
    await sees(page, "Your change: 1 line");
    expect((await page.locator(".lines").innerText()).trim()).toBe("1\n2\n3\n4");
    expect(await page.locator(".lines b").allTextContents()).toEqual(["1"]);
    await page.keyboard.press("Control+s");
    await sees(page, /^Saved at/);
    expect(await valueOf("edit/windows.ini")).toBe("a=100\r\nb=2\r\nc=3\r\n");
  });

  test("on a phone the button that saves stays in sight beside the end of a long text", async () => {
    await put("edit/long", "line\n".repeat(200));
    const page = await openTab({ width: 390 });
    await page.goto(`${node.url}/ui/key?name=edit/long`);
    await page.getByRole("button", { name: "Edit" }).click();
    await page.keyboard.press("Control+End");
    await page.keyboard.type("last");
    const box = await page.getByRole("button", { name: "Save", exact: true }).boundingBox();
    const isSeen = page.locator("textarea").evaluate(() => scrollY > 1000);
    expect([await isSeen, (box?.y ?? -1) > 0, (box?.y ?? 800) < 700]).toEqual([true, true, true]);
  });

  test("a change of the same line, made the moment before saving, is a conflict and not lost", async () => {
    await put("race/a", "1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=race/a`);
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("mine");
    await page.route(
      "**/kv?key=race%2Fa&flags=*",
      async (route) => {
        await put("race/a", "theirs");
        await route.continue();
      },
      { times: 1 },
    );
    // The moment after the choices appear lasts until the test goes on.
    const browser = await page.context().newCDPSession(page);
    await browser.send("Animation.enable");
    await browser.send("Animation.setPlaybackRate", { playbackRate: 0 });
    await page.keyboard.press("Control+s");
    await sees(page, "The changes conflict.");
    expect(await valueOf("race/a")).toBe("theirs");
    // A tap that was meant for "Save", which stood here before, does nothing.
    const mine = page.getByRole("button", { name: "Save only mine…" });
    await mine.click({ force: true });
    expect(await page.getByRole("button", { name: "Overwrite" }).count()).toBe(0);
    await browser.send("Animation.setPlaybackRate", { playbackRate: 1 });
    await mine.click();
    await page.getByRole("button", { name: "Overwrite" }).click();
    await sees(page, /^Saved at/);
    expect(await valueOf("race/a")).toBe("mine");
  });

  test("a key that is deleted during an edit can be created again", async () => {
    await put("gone/a", "1");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=gone/a`);
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill("2");
    await node.call("DELETE /kv/gone/a");
    await sees(page, "This key was deleted while you were editing");
    await page.getByRole("button", { name: "Recreate key" }).click();
    await sees(page, /^Saved at/);
    expect(await valueOf("gone/a")).toBe("2");
  });

  test("a new key does not take the place of one that exists", async () => {
    await put("new/taken", "old");
    const page = await openTab();
    await page.goto(`${node.url}/ui/new-key?prefix=new/`);
    await page.locator("#name").fill("new/taken");
    // Nothing but the word in it shows where the value goes: its field is larger than one line.
    await page.getByPlaceholder("Value").click({ position: { x: 100, y: 90 } });
    await page.keyboard.type("text");
    await page.getByRole("button", { name: "Save" }).click();
    await sees(page, "This key already exists. Nothing was changed.");
    expect(await valueOf("new/taken")).toBe("old");
    await page.locator("#name").fill("new/free");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByRole("button", { name: "Edit" }).waitFor();
    expect(await valueOf("new/free")).toBe("text");
  });

  test("an old version is reverted to, and that is undone", async () => {
    await put("versions/a", "a: 1\nb: 2\nc: 3");
    await put("versions/a", "a: 1\nb: 3\nc: 3");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=versions/a`);
    await page.locator(".versions a").nth(1).click();
    await sees(page, "Reverting changes 1 line");
    await page.getByRole("button", { name: "Revert to this version" }).click();
    await sees(page, /^Reverted at/);
    expect(await valueOf("versions/a")).toBe("a: 1\nb: 2\nc: 3");
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    expect(await valueOf("versions/a")).toBe("a: 1\nb: 3\nc: 3");
  });

  test("a key that changes while an old version is read is not overwritten: the rest can be reverted", async () => {
    await put("versions/b", "1\n2\n3\n4\n5");
    await put("versions/b", "one\n2\n3\n4\n5");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=versions/b`);
    await page.locator(".versions a").nth(1).click();
    await sees(page, "Reverting changes 1 line");
    await put("versions/b", "one\n2\n3\n4\nfive");
    await sees(page, "This key changed while you were viewing it");
    await page.getByRole("button", { name: "Revert, but keep this change" }).click();
    await sees(page, /^Reverted at/);
    expect(await valueOf("versions/b")).toBe("1\n2\n3\n4\nfive");
  });

  test("a deleted key shows its last value, and comes back", async () => {
    await put("versions/c", "the value");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=versions/c`);
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await sees(page, /^Deleted at \d\d:\d\d:\d\d/);
    const other = await openTab();
    await other.goto(`${node.url}/ui/key?name=versions/c`);
    await sees(other, "This was its last value");
    await other.getByRole("button", { name: "Restore key" }).click();
    await sees(other, /^Reverted at/);
    expect(await valueOf("versions/c")).toBe("the value");
  });

  test("a binary value is saved as a file, and replaced by one", async () => {
    const bytes = new Uint8Array([0, 255, 254, 10]);
    await put("binary/a.bin", bytes);
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=binary/a.bin`);
    await sees(page, "The value is binary");
    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Download" }).click();
    expect(await Bun.file(await (await download).path()).bytes()).toEqual(bytes);
    const buffer = Buffer.from([1, 255]);
    await page.locator("input[type=file]").setInputFiles({ name: "b", mimeType: "application/octet-stream", buffer });
    await page.getByRole("button", { name: "Upload", exact: true }).click();
    await sees(page, /^Binary, 2 bytes/);
  });

  test("several keys are exported, deleted and imported again", async () => {
    for (const name of ["a", "b", "c"]) await put(`many/${name}`, `value ${name}`);
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=many/`);
    await page.getByLabel("Select many/a").check();
    await page.getByLabel("Select many/c").check();
    await sees(page, "2 keys selected");
    const download = page.waitForEvent("download");
    await page.locator(".selection").getByRole("button", { name: "Export" }).click();
    const file = await (await download).path();
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await sees(page, "1 key in total");
    await put("many/a", "other");
    await page.locator("input[type=file]").setInputFiles(file);
    await sees(page, /adds 1 key and changes 1\. 0 are unchanged/);
    const isSeen = Promise.withResolvers<void>();
    await page.route("**/kv/txn", async (route) => {
      await isSeen.promise;
      await route.continue();
    });
    await page.getByRole("button", { name: "Import", exact: true }).click();
    // Whoever closes the tab now is asked first.
    const question = page.waitForEvent("dialog");
    await page.close({ runBeforeUnload: true });
    await (await question).dismiss();
    isSeen.resolve();
    await sees(page, "3 keys in total");
    expect([await valueOf("many/a"), await valueOf("many/c")]).toEqual(["value a", "value c"]);
  });

  test("deleted, imported and moved keys come back with one button, or one letter", async () => {
    for (const name of ["a", "b"]) await put(`undo/${name}`, `value ${name}`);
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=undo/`);
    for (const name of ["a", "b"]) await page.getByLabel(`Select undo/${name}`).check();
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await sees(page, /^Deleted 2 keys at/);
    expect(await valueOf("undo/a")).toContain("not_found");
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    await sees(page, "2 keys in total");
    expect(await valueOf("undo/a")).toBe("value a");
    await page.getByRole("button", { name: "Dismiss" }).click();
    const buffer = Buffer.from('{"key":"undo/a","value":"new"}\n{"key":"undo/c","value":"new"}');
    await page.locator("input[type=file]").setInputFiles({ name: "f", mimeType: "application/json", buffer });
    await page.getByRole("button", { name: "Import", exact: true }).click();
    await sees(page, /^Imported 2 keys at/);
    expect(await valueOf("undo/c")).toBe("new");
    await page.getByRole("button", { name: "Undo" }).click();
    await sees(page, /^Undone at/);
    expect([await valueOf("undo/a"), await valueOf("undo/c")]).toEqual([
      "value a",
      expect.stringContaining("not_found"),
    ]);
    await page.getByRole("button", { name: "Move or copy…" }).click();
    await page.getByLabel("New name").fill("undone/");
    await page.getByRole("button", { name: "Move", exact: true }).click();
    await sees(page, /^Moved 2 keys to undone\/ at/);
    expect([await valueOf("undo/a"), await valueOf("undone/a")]).toEqual([
      expect.stringContaining("not_found"),
      "value a",
    ]);
    await page.getByRole("link", { name: "Open" }).click();
    await sees(page, "2 keys in total");
    await page.keyboard.press("z");
    await page.getByRole("complementary", { name: "Undo" }).getByRole("button", { name: "Undo" }).click();
    await sees(page, "No keys with this prefix");
    expect(await valueOf("undo/a")).toBe("value a");
  });

  test("a key is copied, but never over another one", async () => {
    await put("copy/a", "mine");
    await put("copy/b", "theirs");
    const page = await openTab();
    await page.goto(`${node.url}/ui/key?name=copy/a`);
    await page.getByRole("button", { name: "Move or copy…" }).click();
    await page.getByLabel("Keep the original").check();
    await page.getByLabel("New name").fill("copy/b");
    await page.getByRole("button", { name: "Copy", exact: true }).last().click();
    await sees(page, "copy/b already exists.");
    expect(await valueOf("copy/b")).toBe("theirs");
    await page.getByLabel("New name").fill("copy/c");
    await page.getByRole("button", { name: "Copy", exact: true }).last().click();
    await sees(page, /^Copied 1 key to copy\/c at/);
    expect([await valueOf("copy/a"), await valueOf("copy/c")]).toEqual(["mine", "mine"]);
  });

  test("filters show locked keys with their holder, and expiring keys, whose TTL can be removed", async () => {
    await until("the cluster is upgraded", async () => (await node.call("GET /cluster/upgrade")).body.cluster_version, {
      is: (seen) => seen >= 3,
    });
    const { id } = (await node.call("POST /sessions", { name: "deploy", ttl: "1h" })).body;
    await node.call(`PUT /kv/few/lock?acquire=${id}`, "x");
    await node.call("PUT /kv/few/later?ttl=48h", "x");
    await node.call("PUT /kv/few/soon?ttl=2h", "still here");
    await put("few/stays", "x");
    const page = await openTab();
    await page.goto(`${node.url}/ui/kv?prefix=few/`);
    await page.getByRole("button", { name: "Locked" }).click();
    await sees(page, "deploy");
    expect(await page.locator("main table a.code, main table td.code a").allTextContents()).toEqual(["few/lock"]);
    await page.getByRole("button", { name: "Expiring" }).click();
    await page.getByRole("link", { name: /soon/ }).waitFor();
    expect(await page.locator(".keys li a").evaluateAll((rows) => rows.map((row) => row.title))).toEqual([
      "few/soon",
      "few/later",
    ]);
    await page.getByRole("link", { name: /soon/ }).click();
    // Late in the evening it ends "on" the next day.
    const end = page.getByText(/Expires .*, in \d+ (h|min)/);
    await end.waitFor();
    await page.getByRole("button", { name: "TTL and flags…" }).click();
    await page.getByLabel("TTL").fill("");
    await page.getByRole("button", { name: "Set", exact: true }).click();
    await end.waitFor({ state: "detached" });
    const { body } = await node.call("GET /kv/few/soon");
    expect([body.value, body.expires]).toEqual(["still here", undefined]);
  });

  test("a search that ended after a second goes on at request", async () => {
    await put("rest/a", "needle");
    await put("rest/b", "needle");
    const page = await openTab();
    // The server is slow: it looks at one key in a second.
    await page.route("**/kv/?prefix=rest%2F&search=*", async (route) => {
      const isRest = route.request().url().includes("after=");
      const key = isRest ? "rest/b" : "rest/a";
      const row = { key, size: 6, text: "needle", modify_index: 1, found_in: "value" };
      const found = { rows: [row], by_name: 0, by_value: 1, searched: isRest ? 2 : 1, total: 2 };
      await route.fulfill({ json: isRest ? found : { ...found, next: key } });
    });
    await page.goto(`${node.url}/ui/kv?prefix=rest/&q=needle`);
    await sees(page, "1 of 2 keys were searched");
    await page.getByRole("button", { name: "Continue search" }).click();
    await sees(page, "0 by name, 2 by value");
    expect(await page.locator(".keys li").count()).toBe(2);
  });
});

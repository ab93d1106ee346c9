// The UI shows every field of every dry run of the API, or this file says why not. A field counts as shown if the
// page's text changes when only that field of the response does.
import { generateKeyPairSync } from "node:crypto";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { startAgent, stopAgents, type TestAgent } from "../api/agent.ts";
import { expectListed } from "../listed.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { closeBrowser, closeTabs, BROWSER, openTab } from "./browser.ts";
import { click } from "./held-writes.ts";
import { DOCUMENT, fieldsOf, modelOf, sampleOf, withOtherValue, withValues } from "./schema-samples.ts";

const PUBLIC_KEY = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
const FILE = { name: "f", mimeType: "text/plain", buffer: Buffer.from('{"key":"a/new","value":"1"}') };
const OF_ANY_REVERT = {
  message: "it is always `Dry run`",
  to: "the request names this index, and the page shows its time",
  to_time: "the UI reverts to an index, so there is none",
  reverted: "it is the sum of the other counts",
  undo: "a dry run has none",
};

/** The text of the dialog once it is ready to be confirmed. It is then closed. */
async function dialogText(page: Page, selector = "form.dialog"): Promise<string> {
  const dialog = page.locator(selector);
  const text = await dialog.innerText();
  await dialog.getByRole("button", { name: "Cancel" }).dispatchEvent("click");
  await dialog.waitFor({ state: "detached" });
  return text;
}

/**
 * By the name of the response. `show` makes the page at `path`, by default History, send `request`, and returns what it says then. `cases`: the values
 * that differ from the sample's, for each case that is tried. `ignored`: the reason for each field that is not shown.
 */
const PREVIEWS = {
  RestorePreview: {
    path: "backups",
    request: /\/snapshot\?check/,
    show: async (page: Page) => {
      await page.getByLabel("Backup to restore").setInputFiles(FILE);
      return dialogText(page, "section:has(#confirmation)");
    },
    ignored: { index: "`taken_at` identifies the backup for a person, and a restore has no effect that depends on it" },
  },
  TransactionPreview: {
    path: "kv?prefix=a/",
    request: /\/kv\/txn\?dry_run/,
    show: async (page: Page) => {
      await page.getByLabel("File to import").setInputFiles(FILE);
      return dialogText(page);
    },
    cases: [
      {
        "results.0.effect": "changed",
        "results.0.locked": false,
        "results.0.leased": false,
        "results.0.record": undefined,
      },
    ],
    ignored: {
      "results.0.op": "it repeats the request",
      "results.0.key": "it repeats the request, whose key is shown",
    },
  },
  KeyReverted: {
    request: /\/kv\?key=.*dry_run/,
    show: async (page: Page) => {
      await click(page, "Revert a/old");
      return dialogText(page);
    },
    cases: [{ deleted: 0 }],
    ignored: {
      ...OF_ANY_REVERT,
      key: "it repeats the request, whose key is shown",
      modify_index: "a dry run has none",
      created: "the row beside the dialog says that the key is deleted",
      changed: "one key that is not deleted is changed or created",
    },
  },
  PrefixReverted: {
    request: /\/kv\/\?prefix=.*dry_run/,
    show: async (page: Page) => {
      await page.getByRole("button", { name: /^Revert all/ }).click();
      return dialogText(page);
    },
    cases: [{ next: undefined }],
    ignored: {
      ...OF_ANY_REVERT,
      left: "it repeats the keys of `skipped`",
      "skipped.0.data": "the key is named as skipped in both cases; the field makes the result a failure",
      next: "the UI follows it, and shows the sums of all pages",
    },
  },
  PolicyPreview: {
    path: "access",
    request: /\/acl\/preview/,
    show: async (page: Page) => {
      await page.reload();
      await page.getByLabel("Prefix", { exact: true }).fill("a/");
      return page.locator(".token-preview").innerText();
    },
    cases: [{ "keys.total": 20, "services.total": 20 }],
    ignored: {},
  },
  LoginDryRun: {
    path: "access?view=methods&method=ci",
    request: /\/acl\/login\/dry-run/,
    show: async (page: Page) => {
      const input = page.getByLabel("A JWT, or claims as JSON");
      await input.fill("{}");
      await click(page, "Test login");
      const result = page.getByRole("status").filter({ hasText: "The login would" });
      const text = await result.innerText();
      await input.fill("");
      await result.waitFor({ state: "detached" });
      return text;
    },
    cases: [{ allowed: true }, { allowed: false }],
    ignored: { "rules.0.id": "the UI knows a binding rule by its selector and its binding, which are shown" },
  },
};

/** The other responses of the operations that have a dry run. */
const NOT_PREVIEWED = {
  KeyWritten: "it is the response to a write",
  LockWritten: "it is the response to a write",
  TransactionResult: "it is the response to a write",
  Restored: "it is the response to a write",
  Deregistered: "the UI deregisters no instance",
  "post /v1/acl/templated-policy/preview/{name}": "it is Consul's route, which the UI does not call",
};

/** An operation without a named response stands for itself. */
function responsesOfDryRuns(): readonly string[] {
  return Object.entries(DOCUMENT.paths).flatMap(([path, operations]) =>
    Object.entries(operations).flatMap(([method, { parameters = [], responses }]) => {
      const names = [path, ...parameters.filter((one) => one.in === "query").map(({ name }) => name)];
      if (method === "get" || !names.some((name) => /preview|dry.?run|^check$/.test(name))) return [];
      const schema = responses[200]?.content?.["application/json"]?.schema ?? {};
      return (schema.anyOf ?? [schema]).map((one) => modelOf(one) ?? `${method} ${path}`);
    }),
  );
}

test("every dry run of the API is listed", () => {
  const listed = Object.keys({ ...PREVIEWS, ...NOT_PREVIEWED });
  expectListed("PREVIEWS or NOT_PREVIEWED in test/ui/previews.test.ts", listed, responsesOfDryRuns());
});

describe.if(requires(BROWSER))("previews in the browser", () => {
  let node: TestAgent;
  let history: string;
  beforeAll(async () => {
    node = await startAgent({ "acl.enabled": true, "acl.initial_management_token": "root" });
    const call = async (request: string, body?: unknown) => node.call(request, body, { "x-konsul-token": "root" });
    const config = { jwt_validation_pub_keys: [PUBLIC_KEY], bound_audiences: ["konsul"] };
    expect((await call("PUT /acl/auth-methods/ci", { type: "jwt", config })).body).not.toHaveProperty("error");
    await call("PUT /kv/a/old", "1");
    const since = (await call("GET /changes?prefix=a/old")).body.changes[0].time;
    const now = async () => Date.parse((await call("GET /cluster/attention")).body.now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    for (const key of ["a/old", "a/other"]) await call(`PUT /kv/${key}`, "2");
    history = `history?since=${since}&q=a/`;
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test.each(Object.keys(PREVIEWS))("each field of %s is shown, or ignored for a reason", async (model) => {
    const { path = history, request, show, cases = [{}], ignored } = PREVIEWS[model];
    const schema = DOCUMENT.components.schemas[model];
    const page = await openTab();
    let json: unknown;
    await page.route(request, async (route) => route.fulfill({ json }));
    await page.goto(`${node.url}/ui/${path}`);
    await page.getByLabel("Token", { exact: true }).fill("root");
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "Access", exact: true }).waitFor();
    const textOf = async (response: unknown): Promise<string> => {
      json = response;
      return show(page);
    };
    const fields = fieldsOf(schema);
    const isWithin = (field, name: string) => `${field.path}.`.startsWith(`${name}.`);
    expect(Object.keys(ignored).filter((name) => !fields.some((field) => isWithin(field, name)))).toEqual([]);
    const unseen = new Set(fields.filter((field) => !Object.keys(ignored).some((name) => isWithin(field, name))));
    for (const values of cases) {
      const sample = withValues(sampleOf(schema), values);
      const usual = await textOf(sample);
      for (const field of unseen) if ((await textOf(withOtherValue(sample, field))) !== usual) unseen.delete(field);
      // A text that varies by itself would make every field count as shown.
      expect(await textOf(sample)).toBe(usual);
    }
    expect([...unseen].map((field) => field.path)).toEqual([]);
  });
});

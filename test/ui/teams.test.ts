// What a team does in the UI, with the company data set.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { createCompany } from "../company/company.ts";
import { loadCompany, register, send } from "../company/load.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, faultsOf, openTab, sees } from "./browser.ts";
import { overlapsOf } from "./overlaps.ts";

const ROOT = crypto.randomUUID();
const COMPANY = createCompany({ scale: 0.02 });
const YAML = "payments/api/prod/application.yaml";
const FLAG = "search/ranking/staging/flags/feature-3";
/** Both sides of each breakpoint, and common screens. */
const WIDTHS = [
  390, 480, 600, 759, 760, 830, 899, 900, 1023, 1024, 1199, 1200, 1279, 1280, 1360, 1400, 1440, 1600, 1920,
];

async function overlapsAtAllWidths(page) {
  const faults = [];
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 900 });
    await page.evaluate(
      "scrollTo(0, 0); new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))",
    );
    faults.push(...(await overlapsOf(page)).slice(0, 4).map((fault) => `${width}: ${fault}`));
  }
  return faults;
}

describe.if(requires(BROWSER))("a team in the browser", () => {
  let url;
  let tokens;
  beforeAll(async () => {
    ({ url } = await startAgent({
      "acl.enabled": true,
      "acl.initial_management_token": ROOT,
      datacenter: "eu-central-prod",
    }));
    tokens = await loadCompany({ url, token: ROOT }, COMPANY);
    const payments = { url, token: tokens.payments };
    await send(payments, `PUT /kv/${YAML}`, { value: "timeout: 50ms\n" });
    await send({ url, token: tokens.search }, `PUT /kv/${FLAG}`, { value: "on" });
    await Bun.sleep(3);
    const [first] = COMPANY.teams[0].instances;
    await register(payments, first, { status: "critical", output: "no free database connection" });
    for (let number = 1; number <= 300; number += 1) {
      const meta = { version: number % 100 === 0 ? "1.5.0" : "1.4.2", commit: `c${number}` };
      const instance = { ...first, service: "payments-web", id: `web-${number}`, port: 9000 + number, tags: [], meta };
      await register(payments, instance, number === 20 ? { status: "critical", output: "full" } : undefined);
    }
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  async function open(path, token = tokens.payments, tab) {
    const page = tab ?? (await openTab());
    await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), token);
    await page.goto(`${url}/ui/${path}`);
    return page;
  }

  test.each(["", "service?name=payments-api"])("another team's change is folded away on /ui/%s", async (path) => {
    const page = await open(path, ROOT);
    // Until the outages have loaded, a service's page lists this key among its recent changes.
    const ofOutage = page.locator(".changes", { hasText: "Changes before the" }).filter({ hasText: YAML }).first();
    await ofOutage.waitFor();
    await sees(page, YAML);
    const shown = await page.locator(".change-row").filter({ visible: true }).allTextContents();
    expect(shown.filter((row) => !row.startsWith("payments/"))).toEqual([]);
    await ofOutage.locator("summary").click();
    await sees(page, FLAG);
  });

  test.each(["history", "history?every=1&status=keys"])("/ui/%s lists the keys of the team alone", async (path) => {
    const page = await open(path);
    await page.locator("table").getByText("application.yaml").first().waitFor();
    expect(await page.locator("main").innerText()).not.toMatch(/Permission denied|search\/ranking/);
  });

  test("a secret is hidden until it is clicked, except on its key's page", async () => {
    const payments = { url, token: tokens.payments };
    for (const value of ["hunter2-old", "hunter2-new"]) {
      await send(payments, "PUT /kv/payments/payments-vault/db-password", { value });
      await send(payments, "PUT /kv/payments/payments-vault/db", {
        value: `postgres://a-user-with-a-long-name:${value}@db/x`,
      });
      await send(payments, "PUT /kv/payments/payments-vault/app.yaml", { value: `port: 80\npassword: ${value}\n` });
    }
    await Bun.sleep(3);
    const instance = { ...COMPANY.teams[0].instances[0], service: "payments-vault", id: "vault-1", port: 8200 };
    await register(payments, { ...instance, meta: { token: "hunter2" } }, { status: "critical", output: "sealed" });
    const page = await open("key?name=payments/payments-vault/db-password");
    await sees(page, "hunter2-old");
    const hidden = page.getByText("Show secret").filter({ visible: true });
    expect(await hidden.count()).toBe(0);
    const keys = "kv?prefix=payments/payments-vault/";
    const histories = ["history?q=payments/payments-vault/", "history?every=1&q=vault"];
    for (const path of ["", "service?name=payments-vault", keys, `${keys}&q=-new`, ...histories]) {
      await page.goto(`${url}/ui/${path}`);
      await hidden.nth(1).waitFor();
      for (const revert of await page
        .getByRole("button", { name: /^Revert .*db-password/ })
        .all()
        .then((all) => all.slice(0, 1)))
        await revert.click();
      expect(await page.content(), path).not.toContain("hunter2");
      await hidden.first().click();
      await sees(page, /hunter2|2-new/);
      expect(page.url()).toContain(`/ui/${path.split("?")[0]}`);
    }
    await page.goto(`${url}/ui/services`);
    await page.locator("button.find").click();
    await page.getByRole("combobox").fill("2-new");
    await hidden.nth(2).waitFor();
    expect(await page.content()).not.toContain("hunter2");
    await send(payments, "DELETE /deregister/payments-vault?all");
  });

  test("instances are in natural order after the failing ones, can be filtered, and open to their details", async () => {
    const page = await open("service?name=payments-web");
    const ids = async () => page.locator("table [data-row]").allTextContents();
    await sees(page, "web-20");
    expect((await ids()).slice(0, 12)).toEqual([20, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11].map((one) => `web-${one}`));
    for (const [words, found] of [
      ["version=1.5.0", ["web-100", "web-200", "web-300"]],
      ["critical", ["web-20"]],
      ["tag:none", []],
      [":9299 WEB", ["web-299"]],
    ]) {
      await page.getByRole("searchbox", { name: "Filter instances" }).fill(words);
      await sees(page, `Instances: ${found.length} of 300`);
      expect(await ids()).toEqual(found);
    }
    await page.reload();
    await page.getByRole("button", { name: "web-299", exact: true }).click();
    const details = await page.getByRole("group", { name: "Details of web-299" }).innerText();
    expect(details).toMatch(/commit\s+c299[^]*reported: passing\s+GET \/health: 200 OK/);
    expect(await faultsOf(page)).toEqual([]);
    // The instances that the filter hides still serve.
    await page.getByRole("button", { name: "Maintenance of web-299" }).click();
    expect(await page.locator(".dialog").innerText()).not.toMatch(/last|no usable/i);
  });

  test("a slow agent accepts a valid token", async () => {
    const page = await open("service?name=payments-api", "");
    await page.getByLabel("Token").waitFor();
    const seen = Promise.withResolvers();
    await page.route("**/cluster/attention", async (route) => {
      await Promise.all([Bun.sleep(4000), seen.promise]);
      await route.continue().catch(() => undefined);
    });
    await page.getByLabel("Token").fill(tokens.payments);
    await page.keyboard.press("Enter");
    await sees(page, "Checking the token");
    seen.resolve();
    expect(await page.getByRole("alert").count()).toBe(0);
    await page.getByLabel("Token").waitFor({ state: "detached" });
    await sees(page, "eu-central-prod");
  });

  test.each([
    ["payments/a.json", '{"a": 1,', '{"a": 2}'],
    ["payments/a.yaml", "a: [1", "a: 2"],
  ])("Ctrl S saves %s only if it is valid, also right after typing", async (key, invalid, valid) => {
    await send({ url, token: ROOT }, `PUT /kv/${key}`, { value: "{}" });
    const page = await open(`key?name=${key}`);
    const written = [];
    page.on("request", (request) => void (request.method() === "PUT" && written.push(request.postData())));
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator("textarea").fill(invalid);
    await page.keyboard.press("Control+s");
    await sees(page, "Save anyway");
    await page.keyboard.press("Control+s");
    await page.locator("textarea").fill(valid);
    await page.keyboard.press("Control+s");
    await sees(page, "Saved at");
    expect(written).toHaveLength(1);
    await page.locator("textarea").fill(invalid);
    await page.getByRole("button", { name: "Save anyway" }).click();
    await until("the button saves", async () => (await send({ url, token: ROOT }, `GET /kv/${key}`)).value, {
      equals: invalid,
    });
  });

  test("in JSON, the values are coloured, and the names are not", async () => {
    const value = String.raw`{"host": "db", "a\": 1" : ["x:", -2.5], "true":null}`;
    await send({ url, token: ROOT }, "PUT /kv/payments/colours.json", { value });
    const page = await open("key?name=payments/colours.json");
    await page.locator(".is-text").first().waitFor();
    expect(await page.locator(".is-text, .is-number").allTextContents()).toEqual(['"db"', '"x:"', "-2.5", "null"]);
  });

  test.each([
    ["", "Needs attention"],
    ["services", "payments-web"],
    ["service?name=payments-api", "Outages"],
    ["service?name=payments-web", "Outages"],
    ["kv?prefix=payments/api/prod/", "application.yaml"],
    [`key?name=${YAML}`, "50ms"],
    ["history", "payments-api"],
    ["machines", "Machines"],
    ["access", "team-payments"],
    ["backups", "Backups"],
  ])("nothing on /ui/%s overlaps or is cut off between 390 and 1,920 pixels", async (path, text) => {
    const page = await openTab();
    // The header is fullest with the name of a login.
    await page.route("**/acl/tokens/self", async (route) => {
      const own = await (await route.fetch()).json();
      await route.fulfill({ json: { ...own, auth_method: "sso", subject: "ada.lovelace@example.com" } });
    });
    await open(path, ROOT, page);
    await page.locator(".account").waitFor();
    await page.locator("main").getByText(text).filter({ visible: true }).first().waitFor();
    if (path.startsWith("service?")) await page.locator(".opener").nth(1).click();
    expect(await overlapsAtAllWidths(page)).toEqual([]);
  });

  test.each(["", "services"])("nor on /ui/%s while the agent does not respond", async (path) => {
    const page = await open(path, ROOT);
    await page.locator("main").getByText("payments-web").filter({ visible: true }).first().waitFor();
    await page.route("**/cluster/attention*", async (route) => route.abort());
    await page.locator(".clock", { hasText: "Last update" }).waitFor();
    expect(await overlapsAtAllWidths(page)).toEqual([]);
  });
});

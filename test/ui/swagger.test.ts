import { afterAll, expect, test } from "bun:test";
import type { Locator, Page } from "playwright-core";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, openTab } from "./browser.ts";

afterAll(async () => {
  await closeTabs();
  await closeBrowser();
  await stopAgents();
});

const group = (page: Page, name: string) => page.locator(`.opblock-tag[data-tag="${name}"]`);

test.if(requires(BROWSER))(
  "/swagger opens as a table of contents, whose first screen leads to the status",
  async () => {
    const { url } = await startAgent();
    // What a browser's window leaves of a small laptop's screen.
    const height = 620;
    const page = await openTab({ height });
    await page.goto(`${url}/swagger`);
    const box = await group(page, "Cluster").boundingBox();
    expect(box.y + box.height).toBeLessThanOrEqual(height);
    expect(await page.locator(".opblock").count()).toBe(0);
    await group(page, "Cluster").click();
    const status = page.locator('.opblock-get:has([data-path="/cluster/status"])');
    expect(await execute(status)).toMatchObject({ state: "healthy", voters: 1 });
  },
);

test.if(requires(BROWSER))("/swagger groups by resource, shows only POST of /kv/txn, and sends requests", async () => {
  const { url } = await startAgent();
  const page = await openTab();
  await page.goto(`${url}/swagger`);
  await group(page, "Keys").click();
  const read = page.locator("#operations-Keys-getAllKv");
  await read.getByText("Lists keys in byte order").click();
  const methods = page.locator('.opblock:has([data-path="/kv/txn"]) .opblock-summary-method');
  expect(await methods.allTextContents()).toEqual(["POST"]);
  await read.getByRole("button", { name: "Try it out" }).click();
  await read.getByRole("button", { name: "Execute" }).click();
  expect(await read.locator(".live-responses-table tbody .response-col_status").textContent()).toBe("200");
  expect(await page.locator(".errors-wrapper").count()).toBe(0);
});

async function tryOut(page: Page, operationId: string, key?: string) {
  return execute(page.locator(`.opblock[id$="-${operationId}"]`), key);
}

/** Executes an operation as prefilled, or with this key, and returns the body of its successful response. */
async function execute(operation: Locator, key?: string) {
  await operation.locator(".opblock-summary-method").click();
  await operation.getByRole("button", { name: "Try it out" }).click();
  if (key !== undefined) await operation.locator('[data-param-name="key"] input').fill(key);
  await operation.getByRole("button", { name: "Execute" }).click();
  const response = operation.locator(".live-responses-table tbody");
  const body = await response.locator(".highlight-code pre").innerText();
  expect([await response.locator(".response-col_status").textContent(), body]).toEqual(["200", body]);
  // Swagger UI renders only the operations near the viewport.
  await operation.locator(".opblock-summary-method").click();
  return JSON.parse(body);
}

test.if(requires(BROWSER))('"Try it out" writes and reads a key with what is prefilled', async () => {
  const agent = await startAgent();
  const page = await openTab();
  await page.goto(`${agent.url}/swagger`);
  await group(page, "Keys").click();
  await tryOut(page, "putKvByKey");
  expect(await tryOut(page, "getKvByKey")).toMatchObject({ key: "example/greeting", value: "hello" });
  await tryOut(page, "putKv", "plain");
  expect(await tryOut(page, "getKv", "plain")).toMatchObject({ key: "plain", value: "hello" });
  for (const key of ["example/greeting", "plain"]) expect((await agent.call(`GET /kv/${key}?raw`)).text).toBe("hello");
});

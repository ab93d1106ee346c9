import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, openTab } from "./browser.ts";

afterAll(async () => {
  await closeTabs();
  await closeBrowser();
  await stopAgents();
});

test.if(requires(BROWSER))("/swagger groups by resource, shows only POST of /kv/txn, and sends requests", async () => {
  const { url } = await startAgent();
  const page = await openTab();
  await page.goto(`${url}/swagger`);
  const read = page.locator("#operations-Keys-getAllKv");
  await read.getByText("Lists keys in byte order").click();
  const methods = page.locator('.opblock:has([data-path="/kv/txn"]) .opblock-summary-method');
  expect(await methods.allTextContents()).toEqual(["POST"]);
  await read.getByRole("button", { name: "Try it out" }).click();
  await read.getByRole("button", { name: "Execute" }).click();
  expect(await read.locator(".live-responses-table tbody .response-col_status").textContent()).toBe("200");
  expect(await page.locator(".errors-wrapper").count()).toBe(0);
});

// The UI of a documented cluster: by plain HTTP at a server's address, with the DNS policy on the anonymous token.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, closeTabs, INSECURE_HOST, openTab, sees } from "./browser.ts";

describe.if(requires(BROWSER))("an anonymous visitor, without a secure context", () => {
  let [root, ui] = ["", ""];
  beforeAll(async () => {
    const node = await startAgent({ "acl.enabled": true });
    root = (await node.call("POST /acl/bootstrap")).body.secret;
    ui = `${node.url.replace("127.0.0.1", INSECURE_HOST)}/ui`;
    const send = async (request, body) =>
      expect((await node.call(request, body, { "x-konsul-token": root })).status).toBe(200);
    const rules = ["service", "health"].map((resource) => ({ resource, prefix: "", capabilities: ["read"] }));
    await send("PUT /acl/policies/dns", { rules });
    await send("PUT /acl/tokens/anonymous", { policies: ["dns"] });
    await send("PUT /register", { name: "web", address: "127.10.0.1", port: 80, ttl: "1h" });
    await send("PUT /heartbeat/web", undefined);
    await send("PUT /kv/config/web", "1");
    await send("PUT /health/check/service:web", { status: "critical", output: "bad setting" });
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  for (const width of [1440, 390])
    test(`can log in from the header at ${width} pixels, and keeps the page`, async () => {
      const page = await openTab({ width });
      await page.goto(`${ui}/key?name=config/web`);
      expect(await page.evaluate("isSecureContext")).toBe(false);
      const logIn = page.getByRole("banner").getByRole("button", { name: "Log in" });
      await logIn.click();
      await page.getByRole("button", { name: "Continue without a token" }).click();
      await sees(page, "may not view keys");
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
      await logIn.click();
      await page.getByLabel("Token").fill(root);
      await page.keyboard.press("Enter");
      await page.getByRole("button", { name: "Edit" }).waitFor();
      expect(await logIn.count()).toBe(0);
    });

  test("is told what is hidden, instead of an all-clear or a failure", async () => {
    const page = await openTab();
    await page.goto(`${ui}/`);
    await sees(page, "Your token may not read keys");
    await page.getByRole("link", { name: "Access" }).click();
    await sees(page, "Your token may not list tokens");
  });
});

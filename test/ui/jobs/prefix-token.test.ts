import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

/** An agent with keys of several owners, and the secret of a token with these rules. */
async function startWith(rules) {
  const agent = await startAgent({ "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  for (const key of ["config/web/port", "config/web/live/size", "config/mail/port", "other"])
    await agent.call(`PUT /kv/${key}`, "80", root);
  await agent.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 }, root);
  expect((await agent.call("PUT /acl/policies/build", { rules }, root)).status).toBe(200);
  const { secret } = (await agent.call("POST /acl/tokens", { description: "build", policies: ["build"] }, root)).body;
  return { agent, root, secret };
}

testJob("a token for one prefix, used by its owner", {
  work: async (open) => {
    const capabilities = ["read", "list", "write"];
    const { agent, root, secret } = await startWith([{ resource: "kv", prefix: "config/web/", capabilities }]);
    const page = await open(`${agent.url}/ui/`);
    await page.getByLabel("Token").fill(secret);
    await page.keyboard.press("Enter");
    await sees(page, "2 keys in total");
    expect(await page.getByText("mail").count()).toBe(0);
    const tabs = page.getByRole("navigation", { name: "Pages" }).getByRole("link").filter({ visible: true });
    expect(await tabs.allTextContents()).toEqual(["Keys", "History", "Access"]);
    await page.getByRole("link", { name: "New key" }).click();
    await page.waitForFunction(() => document.querySelector<HTMLInputElement>("#name")?.value === "config/web/");
    await page.keyboard.press("End");
    await page.keyboard.type("host");
    await page.getByLabel("Value of the new key").fill("a.example");
    await page.keyboard.press("Control+s");
    await page.waitForURL("**/ui/key?name=config/web/host");
    expect((await agent.call("GET /kv/config/web/host?raw", undefined, root)).text).toBe("a.example");
  },
});

testJob("a view that a token may not see says what it may do instead", {
  work: async (open) => {
    const { agent, secret } = await startWith([
      { resource: "kv", prefix: "config/web/", capabilities: ["read", "list"] },
      { resource: "service", exact: "web", capabilities: ["read"] },
    ]);
    const page = await open(`${agent.url}/ui/machines`);
    await page.getByLabel("Token").fill(secret);
    await page.keyboard.press("Enter");
    await sees(page, "build may not view machines");
    await sees(page, "It may read keys with the prefix config/web/, and read services with the prefix web.");
    await page.getByRole("link", { name: "Services" }).click();
    await sees(page, "All 1");
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Search" }).waitFor();
    await page.keyboard.type("size");
    await sees(page, /1 key found. All 2 were searched/);
  },
});

testJob("maintenance of a machine with a token that cannot read its services", {
  work: async (open) => {
    const { agent, root, secret } = await startWith([{ resource: "cluster", capabilities: ["read", "admin"] }]);
    const node = { Node: "app-13", Address: "10.0.4.13", Service: { Service: "mail" } };
    await agent.call("PUT /v1/catalog/register", node, root);
    const page = await open(`${agent.url}/ui/machine?name=app-13`);
    await page.getByLabel("Token").fill(secret);
    await page.keyboard.press("Enter");
    await sees(page, "No services that your token can read");
    await page.getByRole("button", { name: "Start maintenance…" }).click();
    await sees(page, "Your token cannot read all services");
    expect(await page.getByText(/No service loses|0 instances|mail/).count()).toBe(0);
  },
});

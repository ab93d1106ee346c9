import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

testJob("maintenance of a service from anywhere", {
  work: async (open) => {
    const agent = await startAgent();
    for (const id of ["pay-1", "pay-2"])
      await agent.call("PUT /register", { name: "payments-api", id, address: "127.10.0.1", port: 80 });
    const page = await open(`${agent.url}/ui/`);
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Search" }).waitFor();
    await page.keyboard.type("maint pay");
    await page.getByRole("option", { name: /Start maintenance of payments-api…/ }).waitFor();
    await page.keyboard.press("Enter");
    await page.getByLabel("Reason").fill("new disk");
    await page.keyboard.press("Enter");
    await sees(page, "2 instances: 2 in maintenance");
    await page.getByRole("button", { name: "End maintenance…" }).waitFor();
  },
});

testJob("maintenance of a machine, and its end", {
  work: async (open) => {
    const agent = await startAgent();
    for (const Service of ["mail", "web"])
      await agent.call("PUT /v1/catalog/register", { Node: "app-13", Address: "10.0.4.13", Service: { Service } });
    const statuses = async () => (await agent.call("GET /machines/app-13")).body.instances.map(({ status }) => status);
    const page = await open(`${agent.url}/ui/machine?name=app-13`);
    await page.getByRole("button", { name: "Start maintenance…" }).click();
    await sees(page, "2 services will have no usable instance: mail, web");
    await page.keyboard.type("new disk");
    await page.keyboard.press("Enter");
    await sees(page, /No usable instance: mail, web/);
    expect(await statuses()).toEqual(["maintenance", "maintenance"]);
    await page.getByRole("link", { name: "Overview" }).click();
    await sees(page, "Node app-13 is in maintenance");
    await page.getByRole("link", { name: "Show app-13" }).click();
    await page.getByRole("button", { name: "End maintenance…" }).click();
    await page.getByRole("button", { name: "End maintenance", exact: true }).click();
    await sees(page, /^This node has no client agent/);
    expect(await statuses()).toEqual(["passing", "passing"]);
  },
});

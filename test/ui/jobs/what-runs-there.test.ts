import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

testJob("what runs on 10.0.4.13", {
  work: async (open) => {
    const agent = await startAgent();
    for (const [Service, Port] of [
      ["mail", 25],
      ["web", 80],
    ] as const)
      await agent.call("PUT /v1/catalog/register", {
        Node: "app-13",
        Address: "10.0.4.13",
        Service: { Service, Port, Address: "10.0.4.13" },
      });
    await agent.call("PUT /register", { name: "far", address: "10.0.4.14", port: 80 });
    await agent.call("PUT /health/check/service:mail:mail", { status: "critical", output: "no disk" });
    const page = await open(`${agent.url}/ui/`);
    await sees(page, "mail is down: its instance is critical");
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Search" }).waitFor();
    await page.keyboard.type("10.0.4.13");
    await page.getByRole("option", { name: "10.0.4.13 instances at this address" }).click();
    await page.getByRole("heading", { name: "Instances" }).waitFor();
    await sees(page, "no disk");
    for (const name of ["mail", "web"]) await page.getByRole("link", { name, exact: true }).waitFor();
  },
});

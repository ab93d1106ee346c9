import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

testJob("why is it down", {
  // The reason of a failure stands there without a click.
  clicksMax: 0,
  work: async (open) => {
    const agent = await startAgent();
    const names = ["checkout", "orders", "web"];
    await agent.call("PUT /register", { name: "postgres", address: "10.0.4.77", port: 5432 });
    for (const name of names) await agent.call("PUT /register", { name, address: "10.0.4.13", port: 80 });
    for (const size of ["16GB", "160GB"]) await agent.call("PUT /kv/config/postgres/shared_buffers", size);
    await agent.call("PUT /health/check/service:postgres", { status: "critical", output: "cannot map memory" });
    for (const name of names)
      await agent.call(`PUT /health/check/service:${name}`, {
        status: "critical",
        output: "tcp 10.0.4.77:5432: connection refused",
      });
    const page = await open(`${agent.url}/ui/`);
    await sees(page, "4 services down");
    await sees(page, /10\.0\.4\.77:5432/);
    await sees(page, /cannot map memory/);
    await sees(page, "config/postgres/shared_buffers");
    await page.getByRole("button", { name: "Revert config/postgres/shared_buffers" }).waitFor();
  },
});

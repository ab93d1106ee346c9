import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

testJob("free a lock", {
  work: async (open) => {
    const agent = await startAgent();
    const { body } = await agent.call("POST /sessions", { name: "deploy", ttl: "1h", lock_delay: "0s" });
    await agent.call(`PUT /kv/locks/a?acquire=${body.id}`, "1");
    const page = await open(`${agent.url}/ui/key?name=locks/a`);
    await page.getByRole("link", { name: "session", exact: true }).click();
    await page.getByRole("button", { name: "Destroy session deploy" }).click();
    await sees(page, /1 lock can be acquired immediately/);
    expect((await agent.call("GET /sessions")).body.sessions).toHaveLength(1);
    await page.getByRole("button", { name: "Destroy session", exact: true }).click();
    await sees(page, "No sessions");
    expect((await agent.call("GET /kv/locks/a")).body.session).toBeUndefined();
  },
});

import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

testJob("back up, and restore once the name of the cluster is typed", {
  work: async (open) => {
    const agent = await startAgent({ datacenter: "eu-central" });
    await agent.call("PUT /kv/a", "saved");
    const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
    await agent.call(`PUT /kv/leader?acquire=${id}`, "me");
    const page = await open(`${agent.url}/ui/backups`);
    const download = page.waitForEvent("download");
    await page.getByRole("button", { name: "Download backup" }).click();
    const file = await (await download).path();
    await agent.call("DELETE /kv/a");
    const chooser = page.waitForEvent("filechooser");
    await page.getByRole("button", { name: "Restore…" }).click();
    await (await chooser).setFiles(file);
    const replace = page.getByRole("button", { name: "Replace everything" });
    await replace.waitFor();
    await sees(page, /Not restored: Locks .*: leader/);
    expect(await replace.isDisabled()).toBe(true);
    await page.getByLabel(/^Type/).fill("eu-central");
    await replace.click();
    await sees(page, /^Restored /);
    expect((await agent.call("GET /kv/a?raw")).text).toBe("saved");
  },
});

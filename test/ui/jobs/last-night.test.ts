import { expect } from "bun:test";
import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { until } from "../../until.ts";
import { testJob } from "./job.ts";

testJob("what changed last night, and all back to how it was", {
  work: async (open) => {
    const agent = await startAgent();
    const put = async (value) => {
      for (const key of ["a", "b"]) await agent.call(`PUT /kv/night/${key}`, value);
    };
    await put("1");
    const { changes } = (await agent.call("GET /changes?since=1h&prefix=night/")).body;
    // The cluster's own time, behind which the next changes are.
    const since = changes[0].time;
    const now = async () => Date.parse((await agent.call("GET /cluster/attention")).body.now);
    await until("the clock has advanced", now, { is: (seen) => seen > Date.parse(since) });
    await put("2");
    const page = await open(`${agent.url}/ui/history?since=${since}`);
    await sees(page, "2 keys differ");
    await page.getByRole("link", { name: "night/a" }).waitFor();
    await page.getByRole("button", { name: /^Revert all 2 keys/ }).click();
    await page.getByRole("button", { name: "Revert 2 keys" }).click();
    await sees(page, "No differences");
    for (const key of ["a", "b"]) expect((await agent.call(`GET /kv/night/${key}?raw`)).text).toBe("1");
  },
});

testJob("a time in an address may be one ago, and a wrong one is named", {
  work: async (open) => {
    const agent = await startAgent();
    await agent.call("PUT /kv/night/a", "1");
    const page = await open(`${agent.url}/ui/history?since=2h`);
    await page.getByRole("link", { name: "night/a" }).waitFor();
    await page.goto(`${agent.url}/ui/history?since=yesterday`);
    await sees(page, "“yesterday” is not a valid time");
  },
});

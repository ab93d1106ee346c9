import { startAgent } from "../../api/agent.ts";
import { sees } from "../browser.ts";
import { testJob } from "./job.ts";

const KEYS = 100_000;
/** The most operations of a transaction. */
const TOGETHER = 128;

testJob("find a word in a value among 100,000 keys", {
  work: async (open) => {
    const agent = await startAgent();
    for (let from = 0; from < KEYS; from += TOGETHER * 8) {
      const part = async (_: unknown, place: number) => {
        const first = from + place * TOGETHER;
        const length = Math.max(0, Math.min(TOGETHER, KEYS - first));
        const operations = Array.from({ length }, (__, at) => ({
          op: "set",
          key: `config/app-${(first + at) % 300}/${first + at}`,
          value: first + at === 77_777 ? "host: kafka.example" : `number ${first + at}`,
        }));
        if (length > 0) await agent.call("POST /kv/txn", { operations });
      };
      await Promise.all(Array.from({ length: 8 }, part));
    }
    const page = await open(`${agent.url}/ui/`);
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Search" }).waitFor();
    await page.keyboard.type("kafka");
    const hit = page.getByRole("option", { name: /77777/ });
    await hit.waitFor();
    await page.keyboard.press("Enter");
    await page.waitForURL("**/77777");
    await sees(page, "kafka.example");
  },
});

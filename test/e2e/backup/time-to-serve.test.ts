// Prints the time from the start of three empty servers until all are ready. BACKUP_KEYS changes the numbers of keys.
import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp, SHORT_TIMEOUTS } from "../agent-process.ts";
import { Site } from "./site.ts";

const COUNTS = (process.env["BACKUP_KEYS"] ?? "100000,1000000").split(",").map(Number);

afterEach(cleanUp);

test.if(requires("--long"))(
  "large states come back",
  async () => {
    const seconds = [];
    for (const count of COUNTS) {
      const site = await Site.create(3, SHORT_TIMEOUTS);
      await site.untilShipped(await site.fill(count));
      await site.destroy();
      const startedAt = performance.now();
      await site.start();
      await site.untilReady();
      seconds.push((performance.now() - startedAt) / 1000);
      const cpu = site.servers.map(async ({ child }) => child.exited.then(() => child.resourceUsage()));
      expect(await site.keyCount()).toBe(count + 1);
      await cleanUp();
      const usage = await Promise.all(cpu);
      const cpuSeconds = usage.reduce((sum, { cpuTime }) => sum + Number(cpuTime.total), 0) / 1e6;
      const peaks = usage.map(({ maxRSS }) => Math.round(maxRSS / 2 ** 20)).join(", ");
      const cost = `${cpuSeconds.toFixed(1)} s of CPU time, peak memory ${peaks} MiB`;
      console.log(`figure: ${count} keys are served after ${seconds.at(-1).toFixed(1)} s, with ${cost}`);
    }
    console.log(`figure: the ratio of the times is ${(seconds.at(-1) / seconds[0]).toFixed(1)}`);
  },
  1_800_000,
);

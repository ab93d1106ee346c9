import { konsul } from "../e2e/agent-process.ts";
import { say, type Bench } from "./bench.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { setting } from "./options.ts";
import { konsulSystem, startKonsul } from "./systems.ts";

const KEYS = setting("KEYS", 100_000);
const TRANSACTION = 125;

/** Whether the cost of undoing a mistake grows with its size, and no faster. */
export const revert: Bench = {
  name: "revert",
  summary: "the server's CPU time for kv diff and kv revert of a deleted prefix, at two sizes; KEYS=100000",
  run: async () => {
    const [small, large] = [await measure(KEYS / 10), await measure(KEYS)];
    for (const command of ["diff", "revert"] as const) {
      const [few, many] = [small[command], large[command]];
      const ratio = `${(many / few).toFixed(1)} times (aim: at most 12)`;
      say(`kv ${command}: ${few.toFixed(2)} s for ${KEYS / 10} keys, ${many.toFixed(2)} s for ${KEYS}: ${ratio}`);
    }
    record("revert", { keys: KEYS, small, large });
  },
};

async function measure(count: number) {
  const server = await startKonsul(1);
  try {
    const url = await server.leader();
    const cpuFor = async (...words: string[]) => {
      const before = cpuOf(server.pidOf(0));
      const { code, problems } = await konsul(["kv", ...words], { url });
      if (code !== 0) throw new Error(problems);
      return cpuOf(server.pidOf(0)) - before;
    };
    const names = Array.from({ length: count }, () => `app/${crypto.randomUUID()}`);
    for (let from = 0; from < count; from += TRANSACTION)
      await konsulSystem.load(url, names.slice(from, from + TRANSACTION));
    const index = (await fetch(`${url}/kv/?limit=1`)).headers.get("x-konsul-index") ?? "";
    await cpuFor("delete", "app/", "--recurse");
    return {
      diff: await cpuFor("diff", "app/", "--from", index),
      revert: await cpuFor("revert", "--prefix", "app/", "--to", index),
    };
  } finally {
    await server.stop();
  }
}

import { KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { compare, inTurn, type Contender } from "./contest.ts";
import { setUp } from "./konsul-cluster.ts";
import { rounds, warmUp } from "./options.ts";
import { FEATURES } from "./rivals.ts";
import { runNodes } from "./running.ts";
import { konsulCalls, seed } from "./systems.ts";
import { missingTools } from "./tools.ts";
import { wrk } from "./wrk.ts";

/** A single server needs no round trip, so its default read should cost no more than a stale one. */
export async function singleServerReads(seconds: number): Promise<object> {
  if (missingTools(["wrk"]).length > 0) return {};
  const { flags, admin, createClient } = await setUp(FEATURES);
  const [folder, [port]] = [temporaryFolder(), freePorts(1)];
  const url = `${admin.tls ? "https" : "http"}://127.0.0.1:${port}`;
  const running = await runNodes({
    folder,
    commands: [[KONSUL, "agent", `--data-dir=${folder}/n0`, `--port=${port}`, "--dns-port=0", ...flags]],
    urls: [url],
    tls: admin.tls,
    readyPath: "/health/ready",
    leaderAt: async () => ((await fetch(`${url}/health/ready`, admin)).ok ? 0 : undefined),
    term: async () => 0,
  });
  const calls = konsulCalls(await createClient(await running.leader()));
  await seed(calls, running);
  const contender = (name: string, query: string): Contender => {
    const read = { ...calls.defaultRead, path: `${calls.defaultRead.path} .. "${query}"` };
    return { ...running, name, load: async (shape) => wrk(url, read, shape) };
  };
  const pair = [contender("default", ""), contender("stale", "?consistent=false")] as const;
  for (const { load } of pair) await load({ clients: 64, seconds: warmUp(3) });
  const lines: Record<string, unknown> = {};
  for (const clients of [1, 64]) {
    const samples = await inTurn(pair, { clients, seconds, rounds: rounds(3) });
    lines[`read-single-${clients}`] = compare(`Default read at a single server, ${clients}`, {
      pair,
      samples,
      aim: 0.9,
    }).line;
  }
  await running.stop();
  return lines;
}

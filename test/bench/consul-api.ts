import { startAgent } from "../e2e/agent-process.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import type { Requests } from "./systems.ts";
import { missingTools } from "./tools.ts";
import { wrk } from "./wrk.ts";

interface Pair {
  readonly figure: string;
  readonly consul: Requests;
  readonly native: Requests;
}

const KEY = '"/kv/" .. math.random(1000)';
const VALUE = '("v"):rep(100)';

const PAIRS: readonly Pair[] = [
  {
    figure: "reads of one key",
    consul: { method: "GET", path: '"/v1/kv/k"' },
    native: { method: "GET", path: '"/kv/k"' },
  },
  {
    figure: "the instances of a service",
    consul: { method: "GET", path: '"/v1/health/service/web"' },
    native: { method: "GET", path: '"/services/web"' },
  },
  {
    figure: "writes of keys",
    consul: { method: "PUT", path: `"/v1" .. ${KEY}`, body: VALUE },
    native: { method: "PUT", path: KEY, body: VALUE },
  },
];

/** Compares both APIs of one process in turn, so that chance affects them alike. */
export const consulApi: Bench = {
  name: "consul-api",
  summary: "Consul's API beside the native one, 64 clients, one node",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("consul-api: SKIPPED, there is no wrk");
    const node = await startAgent(["--dev"]);
    await fetch(`${node.url}/kv/k`, { method: "PUT", body: "v".repeat(100) });
    const web = { name: "web", address: "127.10.0.5", port: 80 };
    await fetch(`${node.url}/register`, { method: "PUT", body: JSON.stringify(web) });
    const contender = (name: string, requests: Requests): Contender => ({
      name,
      pids: () => [node.child.pid],
      term: async () => Promise.resolve(0),
      load: async (shape) => wrk(node.url, requests, shape),
    });
    const lines: Record<string, unknown> = {};
    for (const { figure, consul, native } of PAIRS) {
      const pair = [contender("Consul's API", consul), contender("native API", native)] as const;
      await warm(pair);
      const samples = await inTurn(pair, { clients: 64, seconds: seconds(), rounds: rounds() });
      lines[figure] = compare(figure, { pair, samples, aim: 0.8 }).line;
    }
    record("consul-api", { rounds: rounds(), seconds: seconds(), ...lines });
  },
};

import type { Figure } from "./against-etcd.ts";
import { say, type Bench } from "./bench.ts";
import { httpContender } from "./cluster.ts";
import { compare, inTurn, warm } from "./contest.ts";
import { goContender } from "./etcd-calls.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { announce, canUseGrpc, startOwn, startRival } from "./rivals.ts";
import { seed } from "./systems.ts";
import { missingTools } from "./tools.ts";

const FIGURES: readonly Figure[] = [
  { name: "writes, 64 clients", kind: "write", at: "leader", clients: 64, aim: 2.25 },
  { name: "writes, 256 clients", kind: "write", at: "leader", clients: 256, aim: 2.25 },
  { name: "writes, 1 client", kind: "write", at: "leader", clients: 1, aim: 1 },
  { name: "linearizable reads", kind: "consistentRead", at: "leader", clients: 64, aim: 2.5 },
];

/** Each system through its best interface: Konsul's native API, and etcd's gRPC with its Go client. */
export const grpc: Bench = {
  name: "grpc",
  summary: "the native API's writes and linearizable reads beside etcd over gRPC, three nodes each; needs Go",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("grpc: SKIPPED, there is no wrk");
    if (!canUseGrpc("grpc")) return;
    const line: Record<string, unknown> = { ...announce("grpc"), rounds: rounds(), seconds: seconds() };
    const [konsul, etcd] = [await startOwn(), await startRival()];
    for (const cluster of [konsul, etcd]) await seed(cluster.calls, cluster);
    for (const [place, figure] of FIGURES.entries()) {
      const load = figure.kind === "write" ? "load-put" : "load-range";
      const pair = [httpContender(konsul, figure), goContender(etcd, load)] as const;
      if (place === 0 || figure.kind !== "write") await warm(pair);
      const samples = await inTurn(pair, { clients: figure.clients, seconds: seconds(), rounds: rounds() });
      line[figure.name] = compare(figure.name, { pair, samples, aim: figure.aim }).line;
    }
    record("grpc", line);
  },
};

import type { Figure } from "./against-etcd.ts";
import { say, type Bench } from "./bench.ts";
import { httpContender } from "./cluster.ts";
import { compare, inTurn, warm } from "./contest.ts";
import { goContender } from "./etcd-calls.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { announce, canUseGrpc, startBaseline, startOwn, startRival } from "./rivals.ts";
import { seed } from "./systems.ts";
import { missingTools } from "./tools.ts";

const FIGURES: readonly Figure[] = [
  { name: "writes, 64 clients", kind: "write", at: "leader", clients: 64, aim: 2.25 },
  { name: "writes, 256 clients", kind: "write", at: "leader", clients: 256, aim: 2.25 },
  { name: "writes, 1 client", kind: "write", at: "leader", clients: 1, aim: 1 },
  { name: "linearizable reads", kind: "defaultRead", at: "leader", clients: 64, aim: 3 },
];

/** Each system through its best interface: Konsul's native API, and etcd's gRPC with its Go client. */
export const grpc: Bench = {
  name: "grpc",
  summary: "the native API's writes and linearizable reads beside etcd over gRPC, three nodes each; needs Go",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("grpc: SKIPPED, there is no wrk");
    if (!canUseGrpc("grpc")) return;
    const line: Record<string, unknown> = { ...announce("grpc"), rounds: rounds(), seconds: seconds() };
    const [konsul, etcd, baseline] = [await startOwn(), await startRival(), await startBaseline()];
    for (const cluster of [konsul, etcd, baseline]) if (cluster !== undefined) await seed(cluster.calls, cluster);
    for (const [place, figure] of FIGURES.entries()) {
      const load = figure.kind === "write" ? "load-put" : "load-range";
      const pair = [httpContender(konsul, figure), goContender(etcd, load)] as const;
      const before = baseline && httpContender(baseline, figure);
      const all = before === undefined ? pair : [...pair, before];
      if (place === 0 || figure.kind !== "write") await warm(all);
      const samples = await inTurn(all, { clients: figure.clients, seconds: seconds(), rounds: rounds() });
      line[figure.name] = compare(figure.name, { pair, samples, aim: figure.aim }).line;
      if (before !== undefined) compare(figure.name, { pair: [pair[0], before], samples, aim: 1 });
    }
    record("grpc", line);
  },
};

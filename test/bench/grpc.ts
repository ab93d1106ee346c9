import { contender, type Figure } from "./against-etcd.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm } from "./contest.ts";
import { goContender, usableEtcd } from "./etcd-calls.ts";
import { startEtcdServers } from "./etcd-servers.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { konsulSystem, seed } from "./systems.ts";
import { missingTools } from "./tools.ts";

/** The writes come first, and create the keys that etcd's reads find. */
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
    const etcdVersion = usableEtcd("grpc");
    if (etcdVersion === undefined) return;
    const [konsul, etcd] = [await konsulSystem.start(), await startEtcdServers(false)];
    const line: Record<string, unknown> = { etcdVersion, rounds: rounds(), seconds: seconds() };
    try {
      await seed(konsulSystem, konsul);
      for (const [place, figure] of FIGURES.entries()) {
        const load = figure.kind === "write" ? "load-put" : "load-range";
        const pair = [contender(konsulSystem, konsul, figure), goContender(etcd, load)] as const;
        if (place === 0 || figure.kind !== "write") await warm(pair);
        const samples = await inTurn(pair, { clients: figure.clients, seconds: seconds(), rounds: rounds() });
        line[figure.name] = compare(figure.name, { pair, samples, aim: figure.aim }).line;
      }
    } finally {
      await konsul.stop();
      await etcd.running.stop();
    }
    record("grpc", line);
  },
};

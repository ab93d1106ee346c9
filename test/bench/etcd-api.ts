import { say, type Bench } from "./bench.ts";
import { contenderOf, type Cluster } from "./cluster.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { buildGrpcClient, grpcLoad } from "./grpc-client.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { announce, hasEtcd, startOwn, startRival } from "./rivals.ts";

const WATCHES = 1000;
const CLIENTS = 64;

/** What the same client gets from both, over gRPC. */
const FIGURES = [
  ["durable writes over gRPC", {}],
  ["linearizable reads over gRPC", { read: true }],
  [`writes that ${WATCHES} watches hear of`, { watches: WATCHES }],
] as const;

/** Konsul's API for etcd's clients, beside etcd's own. */
export const etcdApi: Bench = {
  name: "etcd-api",
  summary: `etcd's own client on Konsul and on etcd: writes, reads, ${WATCHES} watches; three nodes each; needs Go`,
  run: async () => {
    if (!hasEtcd()) return say("etcd-api: SKIPPED, there is no etcd");
    const client = buildGrpcClient();
    if (client === undefined) return;
    const line: Record<string, unknown> = { ...announce("etcd-api"), rounds: rounds(), seconds: seconds() };
    const [konsul, etcd] = [await startOwn("etcd port"), await startRival()];
    for (const [figure, terms] of FIGURES) {
      const contender = (cluster: Cluster): Contender =>
        contenderOf(cluster, async (shape) => grpcLoad(client, await cluster.clientFlags(), { ...shape, ...terms }));
      const pair = [contender(konsul), contender(etcd)] as const;
      if (!("watches" in terms)) await warm(pair);
      const samples = await inTurn(pair, { clients: CLIENTS, seconds: seconds(), rounds: rounds() });
      line[figure] = compare(figure, { pair, samples, aim: 1 }).line;
    }
    record("etcd-api", line);
  },
};

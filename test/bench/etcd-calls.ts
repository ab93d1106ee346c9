import { startGoCase } from "../conformance/etcd/go-client.ts";
import type { Bench } from "./bench.ts";
import { contenderOf, type Cluster } from "./cluster.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { announce, canUseGrpc, startOwn, startRival } from "./rivals.ts";
import { seed } from "./systems.ts";

const IN_FLIGHT = 64;
const AIM = 1.75;
const LOADS = { Put: "load-put", Range: "load-range" };

/** The same Go client on both systems, in turns. */
export const etcdCalls: Bench = {
  name: "etcd-calls",
  summary: "Put and linearizable Range by etcd's Go client 3.7 beside etcd; needs Go",
  run: async () => {
    if (!canUseGrpc("etcd-calls")) return;
    const line: Record<string, unknown> = { ...announce("etcd-calls"), rounds: rounds(), seconds: seconds() };
    const [konsul, etcd] = [await startOwn("etcd port"), await startRival()];
    for (const cluster of [konsul, etcd]) await seed(cluster.calls, cluster);
    for (const [name, load] of Object.entries(LOADS)) {
      const pair = [goContender(konsul, load), goContender(etcd, load)] as const;
      await warm(pair);
      const samples = await inTurn(pair, { clients: IN_FLIGHT, seconds: seconds(), rounds: rounds() });
      line[name] = compare(name, { pair, samples, aim: AIM }).line;
    }
    record("etcd-calls", line);
  },
};

export function goContender(cluster: Cluster, load: string): Contender {
  return contenderOf(cluster, async (shape) => {
    const flags = { ...(await cluster.clientFlags()), "in-flight": shape.clients, duration: `${shape.seconds}s` };
    const client = await startGoCase(load, flags);
    return { ...(await client.finish()), cpuMicros: client.cpuMicros() };
  });
}

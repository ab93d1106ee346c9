import { startGoCase, type GoFlags } from "../conformance/etcd/go-client.ts";
import { until } from "../until.ts";
import { median, say, spread, type Bench } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { rounds, seconds, setting, warmUp } from "./options.ts";
import { announce, canUseGrpc, startBaseline, startOwn, startRival } from "./rivals.ts";
import { seed } from "./systems.ts";

const RATES = { writes: setting("WRITES", 100, 0), reads: setting("READS", 500, 0) };
/** Slower requests overlap and share their work, so the CPU time is lower than on a machine that keeps up. */
const MEAN_MS_MAX = 10;

/**
 * The load of most clusters, at which few requests share a batch. The systems take turns: together, they can saturate
 * two cores.
 */
export const steady: Bench = {
  name: "steady",
  summary:
    "CPU time of three servers at a paced load with 100 watches, beside etcd over gRPC; needs Go; WRITES=100, READS=500",
  run: async () => {
    if (!canUseGrpc("steady")) return;
    const configuration = announce("steady");
    // At this pace, code becomes hot slowly, and the runtime compiles for minutes.
    const own = await measure(await startOwn(), "steady-native", nativeFlags, warmUp(180));
    const baseline = await startBaseline();
    if (baseline !== undefined) {
      const before = await measure(baseline, "steady-native", nativeFlags, warmUp(180));
      say(`baseline ${spread(before)} % of a core, ratio to it ${(median(own) / median(before)).toFixed(2)}`);
    }
    const other = await measure(await startRival(), "steady-grpc", async (etcd) => etcd.clientFlags(), warmUp(10));
    const ratio = median(own) / median(other);
    say(`CPU time of three servers, % of a core: konsul ${spread(own)}, etcd ${spread(other)}`);
    say(`ratio ${ratio.toFixed(2)} (aim ≤ 1)`);
    record("steady", { ...configuration, ...RATES, konsul: median(own), etcd: median(other), ratio });
  },
};

/** Returns the CPU time of each round, and stops the cluster. */
async function measure(
  cluster: Cluster,
  load: string,
  flagsOf: (cluster: Cluster) => Promise<GoFlags>,
  warmUpSeconds: number,
): Promise<number[]> {
  await seed(cluster.calls, cluster);
  const finish = await startLoad(cluster, load, await flagsOf(cluster));
  await Bun.sleep(warmUpSeconds * 1000);
  const shares: number[] = [];
  for (let round = 0; round < rounds(); round += 1) shares.push(await percentOfCore(cluster));
  await finish();
  await cluster.stop();
  return shares;
}

async function nativeFlags(cluster: Cluster): Promise<GoFlags> {
  const { ca, user } = await cluster.clientFlags();
  return { endpoints: await cluster.leader(), ca, token: String(user).replace("app:", "") };
}

/** Returns a function that ends the load, prints what it was, and throws if its figures do not count. */
async function startLoad(cluster: Cluster, name: string, flags: GoFlags): Promise<() => Promise<void>> {
  const term = await cluster.term();
  const client = await startGoCase(name, { ...flags, ...RATES, timeout: "24h" });
  await until("the watches are established, or the load has failed", client.log);
  if (!client.log().startsWith("watching")) throw new Error(`The load on ${cluster.calls.name}: ${client.log()}`);
  return async () => {
    const done = await client.finish();
    const [writes, reads] = [done.writes, done.reads].map((count) => (count / done.seconds).toFixed(0));
    say(`${cluster.calls.name}: ${writes} writes and ${reads} linearizable reads a second, ${done.events} events`);
    const meanMs = done.waitedMicros / 1000 / (done.writes + done.reads);
    const caveat = meanMs > MEAN_MS_MAX ? ": the machine is too busy, so the figures do not count" : "";
    say(`${cluster.calls.name}: ${meanMs.toFixed(1)} ms a request on average${caveat}`);
    if (done.events !== done.writes) throw new Error(`The watches got ${done.events} events of ${done.writes} writes`);
    if ((await cluster.term()) !== term) throw new Error(`The leader of ${cluster.calls.name} has changed`);
  };
}

/** Of all servers, during one round. */
async function percentOfCore(cluster: Cluster): Promise<number> {
  const used = (): number => cluster.pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  const [before, from] = [used(), performance.now()];
  await Bun.sleep(seconds(10) * 1000);
  return (100 * (used() - before)) / ((performance.now() - from) / 1000);
}

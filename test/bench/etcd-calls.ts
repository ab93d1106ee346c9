import { startGoCase } from "../conformance/etcd/go-client.ts";
import { ETCD } from "../conformance/etcd/server.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { startEtcdServers, startKonsulServers, type EtcdServers } from "./etcd-servers.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";

const IN_FLIGHT = 64;

const SETUPS = [
  { suffix: "", isSecure: false, aim: 1.75 },
  { suffix: ", TLS and ACLs", isSecure: true, aim: 1.4 },
];
/** The writes come first, and create the keys that are read. */
const LOADS = { Put: "load-put", Range: "load-range" };

/** The same Go client on both systems, in turns. `ETCD` names etcd's executable, which must be 3.5.8 or later. */
export const etcdCalls: Bench = {
  name: "etcd-calls",
  summary: "Put and linearizable Range by etcd's Go client 3.7 beside etcd, also with TLS and ACLs; needs Go",
  run: async () => {
    const etcdVersion = usableEtcd("etcd-calls");
    if (etcdVersion === undefined) return;
    const line: Record<string, unknown> = { etcdVersion, rounds: rounds(), seconds: seconds() };
    for (const { suffix, isSecure, aim } of SETUPS) {
      const [konsul, etcd] = [await startKonsulServers(isSecure), await startEtcdServers(isSecure)];
      try {
        for (const [name, load] of Object.entries(LOADS)) {
          const pair = [goContender(konsul, load), goContender(etcd, load)] as const;
          await warm(pair);
          const samples = await inTurn(pair, { clients: IN_FLIGHT, seconds: seconds(), rounds: rounds() });
          line[name + suffix] = compare(name + suffix, { pair, samples, aim }).line;
        }
      } finally {
        await konsul.running.stop();
        await etcd.running.stop();
      }
    }
    record("etcd-calls", line);
  },
};

/** etcd's version. Undefined, with a message: the benchmark cannot run. */
export function usableEtcd(bench: string): string | undefined {
  const help = ETCD === null ? undefined : Bun.spawnSync([ETCD, "--help"]);
  const isRecent = `${help?.stdout.toString()}${help?.stderr.toString()}`.includes("listen-client-http-urls");
  const [version] =
    isRecent && Bun.which("go") !== null ? Bun.spawnSync([ETCD, "--version"]).stdout.toString().split("\n") : [];
  say(version ?? `${bench}: SKIPPED, it needs Go, and etcd 3.5.8 or later on the PATH or in ETCD`);
  return version;
}

export function goContender({ name, running, clientFlags }: EtcdServers, load: string): Contender {
  return {
    name,
    pids: () => running.pids(),
    term: async () => running.term(),
    load: async (shape) => {
      const flags = { ...(await clientFlags()), "in-flight": shape.clients, duration: `${shape.seconds}s` };
      const client = await startGoCase(load, flags);
      return { ...(await client.finish()), cpuMicros: client.cpuMicros() };
    },
  };
}

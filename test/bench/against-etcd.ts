import { say, type Bench } from "./bench.ts";
import { httpContender, type HttpLoad } from "./cluster.ts";
import { compare, inTurn, warm, type Contender } from "./contest.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { announce, hasEtcd, startOwn, startRival } from "./rivals.ts";
import type { Running } from "./running.ts";
import { seed, type System } from "./systems.ts";
import { missingTools } from "./tools.ts";
import { wrk } from "./wrk.ts";

export interface Figure extends HttpLoad {
  readonly name: string;
  readonly clients: number;
  /** The lowest acceptable ratio to the other system's figure. */
  readonly aim: number;
}

const FIGURES: readonly Figure[] = [
  { name: "durable writes, 64 clients", kind: "write", at: "leader", clients: 64, aim: 4 },
  { name: "durable writes, 256 clients", kind: "write", at: "leader", clients: 256, aim: 4 },
  { name: "linearizable reads, leader", kind: "consistentRead", at: "leader", clients: 64, aim: 5 },
  { name: "linearizable reads, follower", kind: "consistentRead", at: "follower", clients: 64, aim: 5 },
];

/**
 * Both systems have three nodes on this machine and take turns on the same disk. Each write is synced before its
 * answer.
 */
export const againstEtcd: Bench = {
  name: "etcd",
  summary: "writes and linearizable reads beside etcd's HTTP interface, three nodes each",
  run: async () => {
    if (!hasEtcd() || missingTools(["wrk"]).length > 0) return say("etcd: SKIPPED, it needs etcd and wrk");
    const line: Record<string, unknown> = { ...announce("etcd"), rounds: rounds(), seconds: seconds() };
    const [konsul, etcd] = [await startOwn(), await startRival()];
    for (const cluster of [konsul, etcd]) await seed(cluster.calls, cluster);
    for (const [place, figure] of FIGURES.entries()) {
      const pair = [httpContender(konsul, figure), httpContender(etcd, figure)] as const;
      if (place === 0 || figure.kind !== "write") await warm(pair);
      const shape = { clients: figure.clients, seconds: seconds(), rounds: rounds() };
      line[figure.name] = compare(figure.name, { pair, samples: await inTurn(pair, shape), aim: figure.aim }).line;
    }
    record("etcd", line);
  },
};

export function contender(system: System, running: Running, { kind, at }: Figure): Contender {
  return {
    name: system.name,
    pids: () => running.pids(),
    term: async () => running.term(),
    load: async (shape) => wrk(await running[at](), system[kind], shape),
  };
}

import { goCase } from "../conformance/etcd/go-client.ts";
import { percentile, say, type Bench } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { measureCriticalService } from "./critical-service.ts";
import { record } from "./history.ts";
import { choice, rounds, seconds, warmUp } from "./options.ts";
import { announce, canUseGrpc, startOwn, startRival } from "./rivals.ts";

interface Row {
  readonly title: string;
  readonly load: "grpc" | "native" | "consul" | "lock";
  /** Servers, counted from the leader. */
  readonly writers: readonly number[];
  readonly watchAt: number;
  readonly watchers?: number;
  readonly aim?: number;
}

const ROWS: Readonly<Record<string, Row>> = {
  leader: { title: "Watcher at the leader", load: "grpc", writers: [0], watchAt: 0, aim: 1.25 },
  follower: { title: "Watcher at a follower", load: "grpc", writers: [0], watchAt: 1, aim: 1.25 },
  followers: { title: "Writer and watcher at two followers", load: "grpc", writers: [2], watchAt: 1, aim: 1.25 },
  many: { title: "500 watchers at a follower", load: "grpc", writers: [0], watchAt: 1, watchers: 500, aim: 0.4 },
  lock: { title: "A contended lock changes hands", load: "lock", writers: [0, 1, 2], watchAt: 0, aim: 0.2 },
  native: { title: "Native watch at a follower", load: "native", writers: [0], watchAt: 1 },
  consul: { title: "Consul's blocking query at a follower", load: "consul", writers: [0], watchAt: 1 },
};
const WANTED = choice("ROWS", [...Object.keys(ROWS), "agents"]);

/** The time from the start of a write until a watcher has it, with one write every 30 ms. */
export const reaction: Bench = {
  name: "reaction",
  summary: "until watchers and client agents have a change, beside etcd; needs Go; ROWS=follower,agents AGENTS=100",
  run: async () => {
    if (!canUseGrpc("reaction")) return;
    const line: Record<string, unknown> = { ...announce("reaction") };
    const [konsul, etcd] = [await startOwn("etcd port"), await startRival()];
    for (const [name, row] of Object.entries(ROWS))
      if (WANTED.includes(name)) line[name] = await compare(row, konsul, etcd);
    await etcd.stop();
    if (WANTED.includes("agents"))
      for (const [title, delays] of Object.entries(await measureCriticalService(konsul))) {
        say(`${title.padEnd(38)} konsul ${figures(delays)} (aim: p50 ≤ 20 ms)`);
        line[title] = percentile(delays, 0.5);
      }
    record("reaction", line);
  },
};

/** etcd is always called through gRPC, its best interface. */
async function compare(row: Row, konsul: Cluster, etcd: Cluster) {
  const inTurn = async (duration: number, period: string) => [
    await delaysOf(konsul, row, { duration: `${duration}s`, period }),
    await delaysOf(etcd, { ...row, load: row.load === "lock" ? "lock" : "grpc" }, { duration: `${duration}s`, period }),
  ];
  await inTurn(warmUp(5), "0");
  const all = [];
  for (let round = 0; round < rounds(); round += 1) all.push(await inTurn(seconds(2), "30ms"));
  const [own, other] = [0, 1].map((side): number[] => all.flatMap((pair) => pair[side]));
  const ratio = percentile(own, 0.5) / percentile(other, 0.5);
  const aim = row.aim === undefined ? "" : ` (aim ≤ ${row.aim})`;
  say(
    `${row.title.padEnd(38)} konsul ${figures(own)}; etcd ${figures(other)}; ratio of p50 ${ratio.toFixed(2)}, of the mean ${(mean(own) / mean(other)).toFixed(2)}${aim}`,
  );
  return { konsul: percentile(own, 0.5), etcd: percentile(other, 0.5), ratio };
}

async function delaysOf(cluster: Cluster, { load, writers, watchAt, watchers = 1 }: Row, pace): Promise<number[]> {
  const [{ ca, user }, leader, term] = [await cluster.clientFlags(), await cluster.leaderAt(), await cluster.term()];
  const isHttp = load === "native" || load === "consul";
  const urlOf = (offset: number) => (isHttp ? cluster.urls : cluster.grpcUrls)[(leader + offset) % 3];
  const access = isHttp ? { ca, token: String(user).replace("app:", "") } : { ca, user };
  const places = { endpoints: writers.map(urlOf).join(), "watch-at": urlOf(watchAt) };
  const delays = await goCase(`reaction-${load}`, { ...access, ...places, ...pace, watchers });
  if ((await cluster.term()) !== term) throw new Error(`The leader of ${cluster.calls.name} has changed`);
  await cluster.settle();
  return delays;
}

/** A median hides that etcd's lock waiters stall for up to 100 ms at some handovers. */
function mean(delays: readonly number[]): number {
  return delays.reduce((sum, one) => sum + one) / delays.length;
}

function figures(delays: readonly number[]): string {
  return `p50 ${percentile(delays, 0.5).toFixed(2)}, p99 ${percentile(delays, 0.99).toFixed(2)}, mean ${mean(delays).toFixed(2)} ms`;
}

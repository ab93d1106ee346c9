import { readFileSync } from "node:fs";
import { median, say, spread, type Bench } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { loadKeys, overwriteKeys } from "./load-keys.ts";
import { rounds, seconds, setting } from "./options.ts";
import { announce, hasEtcd, startOwn, startRival } from "./rivals.ts";
import { missingTools } from "./tools.ts";
import { wrk } from "./wrk.ts";

const KEYS = setting("KEYS", 0);
const SIZES = KEYS === 0 ? [100_000, 1_000_000] : [KEYS];
const REST_SECONDS = setting("REST_SECONDS", 90);
/** Key and value of each write of the load. */
const WRITE_BYTES = 106;
const MIB = 1024 * 1024;

/** The results of all rounds, by the figure's name. Memory has one result, as the keys are loaded once. */
type Figures = Readonly<Record<string, readonly number[]>>;

/** Memory and disk use of a cluster, and the restart time of a node with many keys. */
export const footprint: Bench = {
  name: "footprint",
  summary:
    "memory with 100,000 and 1,000,000 keys, loaded and overwritten, restart time, and disk written per acknowledged " +
    "byte, beside etcd's; KEYS=another number, REST_SECONDS=90",
  run: async () => {
    if (missingTools(["wrk"]).length > 0) return say("footprint: SKIPPED, there is no wrk");
    const starts = hasEtcd() ? [startOwn, startRival] : [startOwn];
    const line = { ...announce("footprint"), rounds: rounds(), seconds: seconds() };
    if (starts.length === 1) say("footprint: the comparison is SKIPPED, there is no etcd");
    for (const keys of SIZES) {
      // One system rests while the next is loaded.
      const found: Figures[] = [];
      const rests: Promise<Figures>[] = [];
      for (const start of starts) {
        const cluster = await start();
        const leader = await cluster.leaderAt();
        found.push(await withKeys(cluster, leader, keys));
        rests.push(restAndStop(cluster, leader));
      }
      const all = (await Promise.all(rests)).map((rested, at) => ({ ...found[at], ...rested }));
      say(`footprint: three nodes, ${keys} keys of 20 bytes, values of 100; memory is the leader's`);
      record("footprint", { ...line, keys, ...compare(all) });
    }
    const written: Figures[] = [];
    for (const start of starts) written.push(await diskOf(await start()));
    record("footprint", { ...line, ...compare(written) });
  },
};

/** Prints Konsul's figures beside etcd's, if there are any, and returns them for the history. */
function compare([own, other]: readonly Figures[]): Record<string, unknown> {
  const line: Record<string, unknown> = {};
  for (const [name, mine] of Object.entries(own)) {
    const theirs = other?.[name] ?? [];
    const ratio = median(mine) / median(theirs);
    line[name] = { konsul: median(mine), etcd: median(theirs), ratio };
    const beside = theirs.length > 0 ? `, etcd ${shown(theirs)}, ratio ${ratio.toFixed(2)}` : "";
    say(`${name.padEnd(56)} konsul ${shown(mine)}${beside}`);
  }
  return line;
}

function shown(values: readonly number[]): string {
  return values.length === 1 ? values[0].toFixed(0) : spread(values);
}

/** Loads the keys in order, and overwrites each once. */
async function withKeys(cluster: Cluster, leader: number, keys: number): Promise<Figures> {
  const [url, pid] = [cluster.urls[leader], cluster.pidOf(leader)];
  await loadKeys(cluster.calls, url, keys);
  await cluster.settle();
  // Gives the processes time to collect the garbage of the load.
  await Bun.sleep(3000);
  const loaded = residentOf(pid, "loaded");
  const restarts = await restartsOf(cluster);
  if ((await cluster.leaderAt()) !== leader) say(`footprint: the leader of ${cluster.calls.name} has changed`);
  await overwriteKeys(cluster.calls, url, keys);
  await cluster.settle();
  return { ...restarts, ...loaded, ...residentOf(pid, "overwritten") };
}

/** The peak is read last, as a snapshot may outlast the overwrites. */
async function restAndStop(cluster: Cluster, leader: number): Promise<Figures> {
  const pid = cluster.pidOf(leader);
  await Bun.sleep(REST_SECONDS * 1000);
  const figures = { ...residentOf(pid, `${REST_SECONDS} s later`), "peak, MiB": [memoryOf(pid, "VmHWM") / MIB] };
  await cluster.stop();
  return figures;
}

function residentOf(pid: number, when: string): Figures {
  return {
    [`${when}, MiB`]: [memoryOf(pid) / MIB],
    [`${when}, anonymous MiB`]: [memoryOf(pid, "RssAnon") / MIB],
  };
}

async function restartsOf(cluster: Cluster): Promise<Figures> {
  const [ms, cpuMs]: number[][] = [[], []];
  for (let round = 0; round < rounds(); round += 1) {
    const follower = ((await cluster.leaderAt()) + 1) % 3;
    await cluster.kill(follower);
    const at = performance.now();
    await cluster.restart(follower);
    ms.push(performance.now() - at);
    cpuMs.push(cpuOf(cluster.pidOf(follower)) * 1000);
  }
  return { "restart of a follower right after it got these keys, ms": ms, "CPU of that restart, ms": cpuMs };
}

/** Stops the cluster at the end. */
async function diskOf(cluster: Cluster): Promise<Figures> {
  const [of64, of1]: number[][] = [[], []];
  for (let round = 0; round < rounds(); round += 1) {
    of64.push(await writtenPerByte(cluster, 64));
    of1.push(await writtenPerByte(cluster, 1));
  }
  await cluster.stop();
  return {
    "disk written per acknowledged byte, 64 clients": of64,
    "disk written per acknowledged byte, one client": of1,
  };
}

/** Bytes written to disk by all three nodes, per byte of the clients. */
async function writtenPerByte(cluster: Cluster, clients: number): Promise<number> {
  const before = diskWritten(cluster);
  const { requests, failures } = await wrk(await cluster.leader(), cluster.calls.write, {
    clients,
    seconds: seconds(),
  });
  await cluster.settle();
  return (diskWritten(cluster) - before) / ((requests - failures) * WRITE_BYTES);
}

function diskWritten(cluster: Cluster): number {
  return [0, 1, 2].reduce((sum, at) => {
    const text = readFileSync(`/proc/${cluster.pidOf(at)}/io`, "utf8");
    return sum + Number(/^write_bytes: (\d+)$/m.exec(text)?.[1] ?? NaN);
  }, 0);
}

/** Resident bytes: now, at the peak, or those that no file backs. */
export function memoryOf(pid: number, field: "VmRSS" | "VmHWM" | "RssAnon" = "VmRSS"): number {
  const text = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(text)?.[1] ?? NaN) * 1024;
}

import { startGoCase, type GoFlags } from "../conformance/etcd/go-client.ts";
import { cleanUp, KONSUL } from "../e2e/agent-process.ts";
import { buildReleased } from "../e2e/released-build.ts";
import { SickDisk } from "../e2e/sick-disk.ts";
import { median, say, type Bench } from "./bench.ts";
import type { Inside } from "./cluster.ts";
import { consulVersion } from "./consul-cluster.ts";
import { compare, inTurn, type Contender, type Sample } from "./contest.ts";
import { cpuOf } from "./cpu.ts";
import { memoryOf } from "./footprint.ts";
import { record } from "./history.ts";
import { choice, loadSecondsMin, options, rounds, seconds, warmUp } from "./options.ts";
import { CONSUL_ROWS, CONSUL_SEED, ETCD_ROWS, ETCD_SEED, type Row, type Seed, type Step } from "./request-rows.ts";
import {
  SlowSyncs,
  startConsul,
  startEtcd,
  startKonsulForGrpc,
  startKonsulForHttp,
  type Build,
  type Target,
} from "./request-targets.ts";
import { announce, BASELINE, canUseGrpc } from "./rivals.ts";
import { singleServerReads } from "./single-server-reads.ts";

const WANTED = choice("REQUESTS", [...[...ETCD_ROWS, ...CONSUL_ROWS].map(({ id }) => id), "read-single"]);
const SECONDS = seconds(loadSecondsMin(options));
const SEEDING_CLIENTS = 32;
/** Fewer writes would measure the compiler. A short `--warm-up` takes fewer. */
const WARM_WRITES = Math.min(100_000, warmUp(20) * 5000);
const COLD_AIM = 0.5;
/** A system is at rest when it takes less than this share of a core. */
const REST = { share: 0.25, ms: 200, tries: 25 };
/** The aims of the rows are relative to etcd and Consul. Beside an earlier release, all rows have this one. */
const PEER_AIM = 0.9;
const SHOWN_ERRORS_MAX = 3;

/** The rows of one API, and the systems that serve it. */
interface Api {
  readonly rows: readonly Row[];
  readonly seed: Seed;
  readonly startKonsul: (build: Build, inside: Inside) => Promise<Target>;
  readonly startRival: (inside: Inside) => Promise<Target>;
  /** If it is false, it prints why. */
  readonly hasRival: () => boolean;
}

const APIS: readonly Api[] = [
  {
    rows: ETCD_ROWS,
    seed: ETCD_SEED,
    startKonsul: startKonsulForGrpc,
    startRival: startEtcd,
    hasRival: () => canUseGrpc("requests"),
  },
  {
    rows: CONSUL_ROWS,
    seed: CONSUL_SEED,
    startKonsul: startKonsulForHttp,
    startRival: startConsul,
    hasRival: hasConsul,
  },
];

/** How often each error occurred. Null: there was none. */
type Errors = Readonly<Record<string, number>> | null;

/** What the load generator reports besides the figures of every load. */
interface RequestSample extends Sample {
  readonly errors?: Errors;
  readonly neighbour?: { readonly tookMs: readonly number[]; readonly errors: Errors };
}

/** The same client on both systems, in turns. */
export const requests: Bench = {
  name: "requests",
  summary:
    "lists, counts, large values and transactions beside etcd and Consul, or an earlier release; needs Go; REQUESTS=count,health CONSUL=FILE BASELINE=FILE",
  run: async () => {
    if (Bun.which("go") === null) return say("requests: SKIPPED, it needs Go");
    if (options.syncDelayMs && !SickDisk.isPossible()) throw new Error("--sync-delay needs cc and Linux 5.19");
    const line: Record<string, unknown> = { configuration: announceAll(), rounds: rounds(3), seconds: SECONDS };
    const peer = options.peer && { name: options.peer.version, executable: buildReleased(options.peer) };
    for (const api of APIS) {
      if (!api.rows.some(isWanted) || (peer === undefined && !api.hasRival())) continue;
      Object.assign(line, await measure(api, peer));
      await cleanUp();
    }
    if (WANTED.includes("read-single")) Object.assign(line, await singleServerReads(SECONDS));
    record("requests", { ...line, consul: peer === undefined ? consulVersion() : undefined });
  },
};

/** Prints the configuration. The history compares only runs for which this returns the same text. */
function announceAll(): string {
  const { peer, syncDelayMs, neighbourPerSecond } = options;
  const { configuration } = announce("requests", peer && `Konsul ${peer.version}`);
  const conditions = [
    ...(syncDelayMs ? [`syncs take ${syncDelayMs} ms longer`] : []),
    ...(neighbourPerSecond ? [`a neighbour writes ${neighbourPerSecond} times a second`] : []),
  ];
  if (conditions.length > 0) say(`requests: ${conditions.join(", and ")}`);
  return [configuration, ...(peer ? [`beside ${peer.version}`] : []), ...conditions].join(", ");
}

function hasConsul(): boolean {
  const version = consulVersion();
  if (version === undefined) say("requests: SKIPPED beside Consul, it needs Consul on the PATH or in CONSUL");
  else say(`requests: beside ${version}; each list follows one change`);
  return version !== undefined;
}

function isWanted({ id }: Row): boolean {
  return WANTED.includes(id);
}

async function measure({ rows, seed, startKonsul, startRival }: Api, peer: Build | undefined): Promise<object> {
  const syncs = new SlowSyncs();
  const own = await startKonsul({ name: "konsul", executable: KONSUL }, syncs.inside);
  const other = peer === undefined ? await startRival(syncs.inside) : await startKonsul(peer, syncs.inside);
  const baselines = BASELINE ? [await startKonsul({ name: "baseline", executable: BASELINE }, syncs.inside)] : [];
  const targets = [own, other, ...baselines];
  const lines: Record<string, unknown> = await prepare(targets, seed);
  syncs.begin();
  for (const row of rows.filter(isWanted)) {
    const { id, title, clients, aim, steps, nativeSteps = steps } = row;
    const pair = [contender(own, nativeSteps), contender(other, peer ? nativeSteps : steps, row.isCached)] as const;
    const earlier = baselines.map((target) => contender(target, nativeSteps));
    // etcd and Consul have no code to compile.
    await pair[1].load({ clients, seconds: peer ? warmUp(3) : 1 });
    for (const build of [...earlier, pair[0]]) await build.load({ clients, seconds: warmUp(3) });
    const samples = await inTurn([...pair, ...earlier], { clients, seconds: SECONDS, rounds: rounds(3) });
    const { line } = compare(title, { pair, samples, aim: peer ? PEER_AIM : aim });
    for (const build of earlier)
      lines[`${id} baseline`] = compare("  beside the baseline", {
        pair: [pair[0], build],
        samples,
        aim: PEER_AIM,
      }).line;
    for (const [name, taken] of samples)
      sayErrors(
        `${name}: FAILED`,
        taken.map(({ errors }: RequestSample) => errors),
      );
    lines[id] = options.neighbourPerSecond ? { ...line, neighbourMs: compareNeighbours(samples) } : line;
  }
  for (const { name, pids } of targets) {
    const peaks = pids().map((pid) => Math.round(memoryOf(pid, "VmHWM") / 2 ** 20));
    say(`Peak memory of ${name}: ${peaks.join(", ")} MiB`);
  }
  return lines;
}

/** Writes the data, and warms the systems up. Returns the figures of the first writes, which also pay for compiling. */
async function prepare(targets: readonly Target[], [first, ...rest]: Seed): Promise<Record<string, unknown>> {
  const write = ({ flags, ...target }: Target, [total, step]: Seed[number]): Contender => ({
    ...target,
    load: async () => load(target, { ...(await flags([step])), total, "in-flight": SEEDING_CLIENTS, timeout: "10m" }),
  });
  const shape = { clients: SEEDING_CLIENTS, seconds: 0 };
  const writers = targets.map((target) => write(target, first));
  const pair = [writers[0], writers[1]] as const;
  const samples = await inTurn(writers, { ...shape, rounds: 1 });
  const { line } = compare(`Cold start: ${first[0]} puts`, { pair, samples, aim: COLD_AIM });
  for (const target of targets) {
    for (const one of rest) await write(target, one).load(shape);
    for (let count = first[0]; count < WARM_WRITES; count += first[0]) await write(target, first).load(shape);
  }
  return { [`cold ${first[1].kind}`]: line };
}

/** Prints the latency of the neighbour's writes in all rounds, and returns its median for each system. */
function compareNeighbours(samples: ReadonlyMap<string, readonly RequestSample[]>): Record<string, number> {
  const medians: Record<string, number> = {};
  for (const [name, taken] of samples) {
    const tookMs = taken.flatMap(({ neighbour }) => neighbour.tookMs);
    medians[name] = median(tookMs);
    say(
      `  neighbour at ${name}: p50 ${medians[name].toFixed(2)} ms, longest ${Math.max(0, ...tookMs).toFixed(1)} ms, ${tookMs.length} writes`,
    );
    sayErrors(
      `neighbour at ${name}: FAILED`,
      taken.map(({ neighbour }) => neighbour.errors),
    );
  }
  const [own, other] = Object.values(medians);
  say(`  neighbour: ${(own / other).toFixed(2)} times the latency`);
  return medians;
}

function sayErrors(subject: string, ofRounds: readonly (Errors | undefined)[]): void {
  const counts = new Map<string, number>();
  for (const [error, count] of ofRounds.flatMap((errors) => Object.entries(errors ?? {})))
    counts.set(error, (counts.get(error) ?? 0) + count);
  const sorted = [...counts].toSorted(([, one], [, other]) => other - one);
  for (const [error, count] of sorted.slice(0, SHOWN_ERRORS_MAX)) say(`  ${subject} ${count} times: ${error.trim()}`);
  const restCount = sorted.slice(SHOWN_ERRORS_MAX).reduce((sum, [, count]) => sum + count, 0);
  if (restCount > 0) say(`  ${subject} ${restCount} times with other errors`);
}

function contender(target: Target, steps: readonly Step[], isCached?: boolean): Contender {
  const perSecond = options.neighbourPerSecond;
  return {
    ...target,
    load: async (shape) =>
      load(target, {
        ...(await target.flags(steps, isCached)),
        ...(perSecond && { neighbour: JSON.stringify({ ...(await target.neighbour()), perSecond }) }),
        "in-flight": shape.clients,
        duration: `${shape.seconds}s`,
        timeout: `${shape.seconds + 120}s`,
      }),
  };
}

/** Work that follows a load, such as a snapshot, counts for its own system and does not slow the other. */
async function load({ pids }: Pick<Target, "pids">, flags: GoFlags) {
  const client = await startGoCase("requests", flags);
  const result = { ...(await client.finish()), cpuMicros: client.cpuMicros() };
  const cpu = (): number => pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  for (
    let tries = 0, before = -Infinity;
    tries < REST.tries && cpu() - before > (REST.share * REST.ms) / 1000;
    tries += 1
  ) {
    before = cpu();
    await Bun.sleep(REST.ms);
  }
  return result;
}

import { createPrng, type Prng } from "../../../src/base/index.ts";
import { checkHistory } from "../../linearizability/check-history.ts";
import { versionedKv } from "../../linearizability/index.ts";
import { until } from "../../until.ts";
import type { Namespaces } from "../three-namespaces.ts";
import { inject } from "./faults.ts";
import { ask, runClient, type Recorded } from "./workload.ts";

const CLIENTS = 10;
const CHECK_MS_MAX = 20_000;

export interface RunOptions {
  readonly network: Namespaces;
  readonly prng: Prng;
  /** Distinguishes the clients and keys of this run. */
  readonly run: number;
  readonly faults: number;
  readonly faultMs: number;
  readonly calmMs: number;
}

export interface RunResult {
  readonly operations: number;
  readonly unknown: number;
  readonly injected: readonly string[];
  readonly verdict: string;
  /** The contradiction in words; empty: there is none. */
  readonly counterexample: string;
  /** The check rejected local reads that were passed off as linearizable. */
  readonly areLocalReadsCaught: boolean;
}

/** Runs ten clients during the faults, then judges all their answers. */
export async function runFaults({ network, prng, run, faults, faultMs, calmMs }: RunOptions): Promise<RunResult> {
  const recorded: Recorded = { operations: [], localReads: [], unknown: 0 };
  const end = performance.now() + faults * (faultMs + calmMs);
  const clients = Array.from({ length: CLIENTS }, async (_, client) =>
    runClient(run * CLIENTS + client, createPrng(prng.next()), { urls: network.urls, until: end, recorded }),
  );
  const injected: string[] = [];
  for (let fault = 0; fault < faults; fault += 1) {
    injected.push(inject(prng, network));
    await Bun.sleep(faultMs);
    network.heal();
    await Bun.sleep(calmMs);
  }
  await Promise.all(clients);
  const result = checkHistory(versionedKv, recorded.operations, { timeLimitMs: CHECK_MS_MAX });
  const all = [...recorded.operations, ...recorded.localReads];
  const withLocal = checkHistory(versionedKv, all, { timeLimitMs: CHECK_MS_MAX });
  return {
    operations: recorded.operations.length,
    unknown: recorded.unknown,
    injected,
    verdict: result.verdict,
    counterexample: result.verdict === "violation" ? result.counterexample.text : "",
    areLocalReadsCaught: withLocal.verdict === "violation",
  };
}

/** Deletes all keys, as each run begins without any. */
export async function empty(network: Namespaces): Promise<void> {
  for (const url of network.urls)
    await until("a read succeeds", async () => (await ask(`${url}/kv/probe?consistent`, "GET"))?.status, {
      equals: 404,
    });
  await until("the keys are deleted", async () => (await ask(`${network.urls[0]}/kv/?recurse`, "DELETE"))?.status, {
    equals: 200,
  });
}

export async function untilReady(network: Namespaces): Promise<void> {
  for (const url of network.urls)
    await until("the node is ready", async () => (await ask(`${url}/health/ready`, "GET"))?.status, { equals: 200 });
}

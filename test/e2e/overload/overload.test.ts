// The same abuse on every port of a cluster's leader, with the default limits for 512 MiB.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { budgetLimits } from "../../../src/agent/agent-budget.ts";
import { openFilesMax } from "../../../src/check/index.ts";
import { flagOf, loadConfig, SETTINGS } from "../../../src/config/index.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, startAgent, stopAtCleanUp, temporaryFolder, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { startThreeNodes, type ThreeNodes } from "../three-nodes.ts";
import { KINDS, LARGE_KEY, LARGE_VALUE_BYTES, MIB } from "./abuse.ts";
import { createMemoryCap, type MemoryCap } from "./memory-cap.ts";
import { PORTS, type PortEntry } from "./ports.ts";
import { listeningSockets, peakMib } from "./process-facts.ts";
import { SteadyClient } from "./steady-client.ts";

const CAP_MIB = 512;
const TOKEN = "7f6c5d1e-0b0a-4c55-9a53-6f1d2f3e4a5b";
const AUTHORIZED = { Authorization: `Bearer ${TOKEN}` };
const JOIN_TOKEN = "for-client-agents";
/** `startThreeNodes` chooses these. */
const GIVEN = new Set(["port", "raft.bind_addr"]);

let cap: MemoryCap | undefined;
let cluster: ThreeNodes;
let leaderPorts: Record<string, number>;
let client: SteadyClient;
let terms: number[];

// Only with `--long`: on a machine with far more work than cores, the load on etcd's port can cause an election.
describe.if(requires("--long", "linux", ["20,000 open files", openFilesMax() >= 20_000]))(
  "a cluster with 512 MiB",
  () => {
    beforeAll(start);
    afterAll(async () => {
      const pid = cluster?.leader.child.pid;
      if (existsSync(`/proc/${pid}`)) console.log(`note: the overloaded leader's peak was ${peakMib(pid)} MiB`);
      await cleanUp();
      cap?.remove();
    });

    test("listens on no socket without an entry", () => {
      const entries = PORTS.map(({ protocol, setting }) => `${protocol} ${leaderPorts[setting]}`);
      expect(listeningSockets(cluster.leader.child.pid)).toEqual(entries.toSorted());
    });

    test.each([
      [60, "blocking query"],
      [430, "blocking query"],
      [60, "read"],
      [430, "read"],
    ])("withstands %d KiB of pipelined requests behind each %s", async (kib, first) => {
      const target = { port: leaderPorts["port"], token: TOKEN, aclToken: TOKEN };
      await underLoad(["pipelining-load.ts", JSON.stringify(target), String(kib), first], async (lines) => {
        const progress = () => (lines().at(-1) ?? "").split(" ").map(Number);
        await until("2 GB are sent", () => progress()[0] > 2e9);
        const [bytes, ms] = progress();
        console.log(`note: ${Math.round(bytes / ms / 1000)} MB/s were pipelined`);
      });
    });

    for (const entry of PORTS) {
      const { setting, protocol, exceeds } = entry;
      const token = entry.budget === "peer" ? JOIN_TOKEN : TOKEN;
      test(`withstands abuse of ${setting} (${protocol}) without a token`, async () =>
        abuse(entry, "", exceeds.anonymous));
      const { withToken } = exceeds;
      if (withToken !== undefined)
        test(`withstands abuse of ${setting} (${protocol}) with a token`, async () => abuse(entry, token, withToken));
    }
  },
);

async function start(): Promise<void> {
  cap = createMemoryCap(CAP_MIB * MIB, 3);
  if (cap === undefined)
    console.log("SKIP: a memory cap requires a writable control group; the peak is checked instead");
  const chosen = SETTINGS.filter(({ key }) => PORTS.some(({ setting }) => setting === key) && !GIVEN.has(key));
  const ports = [0, 1, 2].map(() => freePorts(chosen.length));
  const flagsOf = (at: number): string[] => [
    "--acl-enabled",
    `--acl-initial-management-token=${TOKEN}`,
    ...chosen.map((setting, index) => `--${flagOf(setting)}=${ports[at][index]}`),
    ...(cap === undefined ? limitsForCap() : []),
  ];
  const environment = {
    KONSUL_AGENTS_JOIN_TOKENS: JOIN_TOKEN,
    ...(cap === undefined ? { BUN_JSC_forceRAMSize: String(CAP_MIB * MIB) } : {}),
  };
  cluster = await startThreeNodes(flagsOf, async () => TOKEN, cap?.executable, environment);
  const { leader, nodes, peerPorts } = cluster;
  const at = nodes.indexOf(leader);
  leaderPorts = {
    port: Number(new URL(leader.url).port),
    "raft.bind_addr": peerPorts[at],
    ...Object.fromEntries(chosen.map(({ key }, index) => [key, ports[at][index]])),
  };
  const values = { [LARGE_KEY]: "v".repeat(LARGE_VALUE_BYTES), unchanged: "1", steady: "1" };
  for (const [key, body] of Object.entries(values))
    expect((await fetch(`${leader.url}/kv/${key}`, { method: "PUT", body, headers: AUTHORIZED })).ok).toBe(true);
  const { url: clientAgentUrl } = await startAgent([
    "--client",
    `--data-dir=${temporaryFolder()}`,
    `--join=127.0.0.1:${peerPorts[at]}`,
    `--join-token=${JOIN_TOKEN}`,
    "--dns-port=0",
    "--node-name=steady",
  ]);
  terms = await termsNow();
  client = new SteadyClient({ ports: leaderPorts, clientAgentUrl, token: TOKEN });
  stopAtCleanUp(() => client.stop());
}

/** What an agent under the cap would derive. */
function limitsForCap(): string[] {
  const { limits } = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: "{}" } }).value;
  const limitOf = budgetLimits(limits, { memoryBytes: CAP_MIB * MIB, filesMax: openFilesMax() });
  return (["connections", "streams", "buffered_bytes"] as const).map(
    (resource) => `--limit-max-${resource.replace("_", "-")}=${limitOf(resource)}`,
  );
}

async function abuse(entry: PortEntry, token: string, limits: readonly string[]): Promise<void> {
  const { leader } = cluster;
  const rejections = async (): Promise<number[]> => {
    const text = await metricsOf(leader.url);
    return limits.map((limit) => valueOf(text, "konsul_budget_rejections_total", `"${entry.budget}"`, `"${limit}"`));
  };
  const before = await rejections();
  const unreached = async (): Promise<string[]> => {
    const now = await rejections();
    return limits.filter((_, at) => now[at] === before[at]);
  };
  const target = { entry: PORTS.indexOf(entry), port: leaderPorts[entry.setting], token, aclToken: TOKEN };
  await underLoad(["load.ts", JSON.stringify(target)], async (lines) => {
    await until("all kinds of load are in place", lines, { equals: KINDS });
    await client.untilServed();
    await until("the load has exceeded the limits", unreached, { equals: [] });
  });
}

/** Runs the script until `wait` has ended, which gets its output. The cluster must stay whole and serve its client. */
async function underLoad([script, ...args]: string[], wait: (lines: () => string[]) => Promise<void>): Promise<void> {
  const { nodes } = cluster;
  const command = [process.execPath, join(import.meta.dir, script), ...args];
  const load = tracked(Bun.spawn(command, { stdin: "pipe", stdout: "pipe", stderr: "inherit" }));
  let printed = "";
  void load.stdout.pipeTo(new WritableStream({ write: (bytes) => void (printed += Buffer.from(bytes).toString()) }));
  const lines = (): string[] => {
    throwIfEnded();
    if (load.exitCode !== null) throw new Error("The load has failed");
    return printed.trim().split("\n");
  };
  try {
    await wait(lines);
  } finally {
    load.kill("SIGKILL");
    await load.exited;
  }
  // The end of so many requests is a load too.
  await client.untilServed();
  throwIfEnded();
  expect(await termsNow()).toEqual(terms);
  expect(client.failures.splice(0)).toEqual([]);
  if (cap === undefined) for (const { child } of nodes) expect(peakMib(child.pid)).toBeLessThan(CAP_MIB);
}

function throwIfEnded(): void {
  for (const { child, log } of cluster.nodes) {
    const end = child.exitCode ?? child.signalCode;
    if (end !== null) throw new Error(`A server has ended with ${end} (SIGKILL: out of memory)\n${log().slice(-2000)}`);
  }
}

async function termsNow(): Promise<number[]> {
  return Promise.all(cluster.urls.map(async (url) => valueOf(await metricsOf(url), "konsul_raft_term")));
}

async function metricsOf(url: string): Promise<string> {
  const scrape = async (): Promise<string> => {
    const response = await fetch(`${url}/metrics`, { headers: AUTHORIZED }).catch(() => undefined);
    throwIfEnded();
    return response?.ok === true ? response.text() : "";
  };
  return until("the metrics are served", scrape);
}

function valueOf(metrics: string, name: string, ...labels: readonly string[]): number {
  const line = metrics.split("\n").find((one) => one.startsWith(name) && labels.every((label) => one.includes(label)));
  if (line === undefined) throw new Error(`There is no metric ${name} ${labels.join(" ")}`);
  return Number(line.split(" ").at(-1));
}

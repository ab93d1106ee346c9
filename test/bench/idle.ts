import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { run } from "../e2e/network.ts";
import { median, say, type Bench } from "./bench.ts";
import type { Cluster } from "./cluster.ts";
import { record } from "./history.ts";
import { startKonsulCluster } from "./konsul-cluster.ts";
import { setting } from "./options.ts";
import { announce, BASELINE, FEATURES, hasEtcd, startRival } from "./rivals.ts";
import { missingTools } from "./tools.ts";

const IDLE_SECONDS = setting("IDLE_SECONDS", 45);
const COMMAND_ROUNDS = 41;

/** Process IDs by the name of their row. */
type Processes = Record<string, number>;

export const idle: Bench = {
  name: "idle",
  summary:
    "memory of idle servers and client agents, and the time of konsul kv get beside etcdctl get; IDLE_SECONDS=45, " +
    "BASELINE=another executable",
  run: async () => {
    if (!hasEtcd() || missingTools(["etcdctl"]).length > 0) return say("idle: SKIPPED, it needs etcd and etcdctl");
    const { configuration } = announce("idle");
    const [konsul, etcd] = [await startKonsulCluster(FEATURES, uncachedCopy(KONSUL)), await startRival()];
    const processes: Processes = {
      ...(await startPair("features off", KONSUL)),
      ...(BASELINE === undefined ? {} : await startPair("baseline", BASELINE)),
      [`leader of three, ${configuration}`]: konsul.pidOf(await konsul.leaderAt()),
      [`leader of three, ${configuration}, etcd`]: etcd.pidOf(await etcd.leaderAt()),
    };
    await Bun.sleep(IDLE_SECONDS * 1000);
    const line: Record<string, unknown> = { configuration };
    for (const [name, pid] of Object.entries(processes)) {
      const memory = memoryOf(pid);
      say(`idle ${name}: ${memory.residentMb} MiB resident, ${memory.anonymousMb} MiB anonymous`);
      line[name] = memory;
    }
    record("idle", { ...line, ...(await timeCommands(konsul, etcd)) });
  },
};

/**
 * The kernel also maps cached pages next to those in use, so a file that was just written, or that other processes
 * run, adds up to 6 MiB to the resident set. This copy is read from the disk, as after a boot.
 */
export function uncachedCopy(executable: string): string {
  const copy = join(temporaryFolder(), "konsul");
  run("dd", `if=${executable}`, `of=${copy}`, "bs=1M", "conv=fsync");
  run("dd", `if=${copy}`, "iflag=nocache", "count=0");
  chmodSync(copy, 0o755);
  return copy;
}

async function startPair(label: string, original: string): Promise<Processes> {
  const executable = uncachedCopy(original);
  const [peer, ...dns] = freePorts(3);
  const start = async (name: string, ...more: readonly string[]): Promise<number> => {
    const flags = [`--node-name=${name}`, `--data-dir=${temporaryFolder()}`, `--dns-port=${dns.pop()}`, ...more];
    const agent = await startAgent([...flags, "--join-token=idle"], {}, { isReadyAwaited: true, executable });
    return agent.child.pid;
  };
  return {
    [`server, ${label}`]: await start("server", "--bootstrap", `--raft-bind-addr=127.0.0.1:${peer}`),
    [`client agent, ${label}`]: await start("client", "--client", `--join=127.0.0.1:${peer}`),
  };
}

export function memoryOf(pid: number) {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  const megabytes = (field: string) => Math.round(Number(new RegExp(`^${field}: +(\\d+)`, "m").exec(text)?.[1]) / 1024);
  return { residentMb: megabytes("Rss"), anonymousMb: megabytes("Anonymous") };
}

/** Whole processes, in turns. */
async function timeCommands(konsul: Cluster, etcd: Cluster) {
  const [own, other] = [await konsul.clientFlags(), await etcd.clientFlags()];
  const given = (flags: object): string[] =>
    Object.entries(flags).flatMap(([name, value]) => (value === "" ? [] : [`--${name}=${value}`]));
  const token = String(own["user"]).replace("app:", "");
  const ownFlags = given({ "http-addr": await konsul.leader(), "ca-cert": own["ca"], token });
  const otherFlags = given({ endpoints: other["endpoints"], cacert: other["ca"], user: other["user"] });
  const tools = [
    (...words: string[]) => [KONSUL, "kv", ...words, ...ownFlags],
    (...words: string[]) => ["etcdctl", ...otherFlags, ...words],
  ];
  const time = (command: string[]): number => {
    const from = performance.now();
    run(...command);
    return performance.now() - from;
  };
  for (const tool of tools) time(tool("put", "key", "value"));
  const rounds = Array.from({ length: COMMAND_ROUNDS }, () => tools.map((tool) => time(tool("get", "key"))));
  const [konsulMs, etcdctlMs] = [0, 1].map((at) => median(rounds.map((round) => round[at])));
  const ratio = median(rounds.map(([ownMs, otherMs]) => ownMs / otherMs));
  say(
    `konsul kv get ${konsulMs.toFixed(1)} ms, etcdctl get ${etcdctlMs.toFixed(1)} ms: ratio ${ratio.toFixed(2)} (aim ≤ 1.3)`,
  );
  return { konsulMs, etcdctlMs, ratio };
}

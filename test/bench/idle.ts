import { readFileSync } from "node:fs";
import { startEtcd } from "../conformance/etcd/server.ts";
import { KONSUL, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { median, say, type Bench } from "./bench.ts";
import { ALLOCATOR } from "./environment.ts";
import { record } from "./history.ts";
import { missingTools } from "./tools.ts";

const IDLE_MS = 45_000;
const COMMAND_ROUNDS = 41;

export const idle: Bench = {
  name: "idle",
  summary: "memory of an idle server and client agent, and the time of konsul kv get beside etcdctl get",
  run: async () => {
    const missing = missingTools(["etcd", "etcdctl"]);
    if (missing.length > 0) return say(`idle: SKIPPED, there is no ${missing.join(" and no ")}`);
    const pairs = { "default allocator": await startPair({}), "retaining allocator": await startPair(ALLOCATOR) };
    await Bun.sleep(IDLE_MS);
    const line: Record<string, unknown> = {};
    for (const [allocator, pair] of Object.entries(pairs))
      for (const [role, { child }] of Object.entries(pair)) {
        const memory = memoryOf(child.pid);
        say(`idle ${role}, ${allocator}: ${memory.residentMb} MiB resident, ${memory.anonymousMb} MiB anonymous`);
        line[`${role}, ${allocator}`] = memory;
      }
    record("idle", { ...line, ...(await timeCommands(pairs["default allocator"].server.url)) });
    for (const pair of Object.values(pairs)) for (const agent of Object.values(pair)) await agent.end("SIGKILL");
  },
};

async function startPair(environment: Readonly<Record<string, string>>) {
  const [peer, ...dns] = freePorts(3);
  const flags = (name: string) => [
    `--node-name=${name}`,
    `--data-dir=${temporaryFolder()}`,
    `--dns-port=${dns.pop()}`,
    "--join-token=idle",
  ];
  const server = await startAgent(
    [...flags("server"), "--bootstrap", `--raft-bind-addr=127.0.0.1:${peer}`],
    environment,
  );
  return {
    server,
    "client agent": await startAgent([...flags("client"), "--client", `--join=127.0.0.1:${peer}`], environment),
  };
}

function memoryOf(pid: number) {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  const megabytes = (field: string) => Math.round(Number(new RegExp(`^${field}: +(\\d+)`, "m").exec(text)?.[1]) / 1024);
  return { residentMb: megabytes("Rss"), anonymousMb: megabytes("Anonymous") };
}

/** Whole processes, in turns. */
async function timeCommands(konsulUrl: string) {
  const etcd = await startEtcd();
  const konsul = (...words: string[]) => [KONSUL, "kv", ...words, `--http-addr=${konsulUrl}`];
  const etcdctl = (...words: string[]) => ["etcdctl", `--endpoints=${etcd.url}`, ...words];
  const time = (command: string[]) => {
    const from = performance.now();
    if (!Bun.spawnSync(command).success) throw new Error(`${command.join(" ")} failed`);
    return performance.now() - from;
  };
  for (const tool of [konsul, etcdctl]) time(tool("put", "key", "value"));
  const rounds = Array.from({ length: COMMAND_ROUNDS }, () =>
    [konsul, etcdctl].map((tool) => time(tool("get", "key"))),
  );
  await etcd.stop();
  const [konsulMs, etcdctlMs] = [0, 1].map((at) => median(rounds.map((round) => round[at])));
  const ratio = median(rounds.map(([own, other]) => own / other));
  say(
    `konsul kv get ${konsulMs.toFixed(1)} ms, etcdctl get ${etcdctlMs.toFixed(1)} ms: ratio ${ratio.toFixed(2)} (aim ≤ 1.3)`,
  );
  return { konsulMs, etcdctlMs, ratio };
}

import { join } from "node:path";
import { konsul, startAgent, temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { KONSUL } from "../executable.ts";
import { until } from "../until.ts";
import { say, spread, type Bench } from "./bench.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { rounds } from "./options.ts";
import { base64, sent } from "./systems.ts";

const { ETCD = "etcd", ETCDCTL = "etcdctl" } = process.env;
const VALUE = "v".repeat(100);
const TRANSACTION = 100;

/** Two single servers on disk. */
interface Pair {
  readonly pids: readonly number[];
  readonly command: readonly string[];
  put(keys: readonly string[], value: string): Promise<unknown>;
  copied(key: string): Promise<string | undefined>;
}

export const mirror: Bench = {
  name: "mirror",
  summary: "kv mirror beside etcdctl make-mirror: the CPU time of the first copy, and the delay of a later change",
  run: async () => {
    if (Bun.which(ETCD) === null || Bun.which(ETCDCTL) === null) return say("mirror: SKIPPED, there is no etcd");
    const figures = {};
    for (const count of [200, 2000, 20_000]) {
      const [own, peer] = [await measure(await konsulPair(), count), await measure(await etcdPair(), count)];
      const ratio = `${(own.cpu / peer.cpu).toFixed(2)} times (aim from 2,000 keys: at most 0.2)`;
      say(
        `${count} keys, first copy: ${own.cpu.toFixed(2)} s of CPU time, make-mirror ${peer.cpu.toFixed(2)} s: ${ratio}`,
      );
      say(`${count} keys, one change: ${spread(own.delays)} ms, make-mirror ${spread(peer.delays)} ms`);
      figures[count] = { own, peer };
    }
    record("mirror", figures);
  },
};

async function measure(pair: Pair, count: number) {
  const keys = Array.from({ length: count }, (_, at) => `app/${String(at).padStart(6, "0")}`);
  for (let at = 0; at < count; at += TRANSACTION) await pair.put(keys.slice(at, at + TRANSACTION), VALUE);
  const cpuOfAll = (pids: readonly number[]) => pids.reduce((sum, pid) => sum + cpuOf(pid), 0);
  const before = cpuOfAll(pair.pids);
  const child = tracked(Bun.spawn([...pair.command], { stdout: "ignore", stderr: "ignore" }));
  const untilCopied = async (value: string, everyMs: number) =>
    until("the last key is copied", async () => pair.copied(keys.at(-1)), {
      equals: value,
      everyMs,
      withinMs: 600_000,
    });
  await untilCopied(VALUE, 100);
  const cpu = cpuOfAll([...pair.pids, child.pid]) - before;
  const delays: number[] = [];
  for (let round = 0; round < rounds(); round += 1) {
    // Until the mirror is at rest.
    await Bun.sleep(500 + count / 5);
    await pair.put(keys.slice(-1), String(round));
    const writtenAt = performance.now();
    await untilCopied(String(round), 2);
    delays.push(performance.now() - writtenAt);
  }
  for (const pid of [child.pid, ...pair.pids]) process.kill(pid, "SIGKILL");
  return { cpu, delays };
}

async function konsulPair(): Promise<Pair> {
  const start = async (name: string) =>
    startAgent([`--datacenter=${name}`, `--data-dir=${temporaryFolder()}`, "--dns-port=0"]);
  const [east, west] = [await start("east"), await start("west")];
  const { invitation } = await sent(`${east.url}/datacenters/west/invitation`, {}, {});
  await sent(`${west.url}/datacenters`, { invitation }, {});
  await until("the link is up", async () => (await konsul(["kv", "list", "--datacenter=east"], west)).code === 0);
  return {
    pids: [east.child.pid, west.child.pid],
    command: [KONSUL, "kv", "mirror", "app/", "--from=east", `--http-addr=${west.url}`],
    put: async (keys, value) =>
      sent(`${east.url}/kv/txn`, { operations: keys.map((key) => ({ op: "set", key, value })) }, {}),
    copied: async (key) => (await (await fetch(`${west.url}/kv/${key}`)).json()).value,
  };
}

async function etcdPair(): Promise<Pair> {
  const start = async () => {
    const [url, peer] = freePorts(2).map((port) => `http://127.0.0.1:${port}`);
    const urls = {
      "listen-client-urls": url,
      "advertise-client-urls": url,
      "listen-peer-urls": peer,
      "initial-advertise-peer-urls": peer,
    };
    const flags = { ...urls, "initial-cluster": `default=${peer}`, "data-dir": join(temporaryFolder(), "etcd") };
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const { pid } = tracked(Bun.spawn([ETCD, ...words], { stdout: "ignore", stderr: "ignore" }));
    await until("etcd is healthy", async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok);
    return { url, pid };
  };
  const [from, to] = [await start(), await start()];
  const putOf = (key: string, value: string) => ({ request_put: { key: base64(key), value: base64(value) } });
  return {
    pids: [from.pid, to.pid],
    command: [ETCDCTL, `--endpoints=${from.url}`, "make-mirror", "--prefix=app/", to.url],
    put: async (keys, value) => sent(`${from.url}/v3/kv/txn`, { success: keys.map((key) => putOf(key, value)) }, {}),
    copied: async (key) => atob((await sent(`${to.url}/v3/kv/range`, { key: base64(key) }, {})).kvs?.[0].value ?? ""),
  };
}

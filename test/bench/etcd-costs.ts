// What watches, leases and locks cost one server, beside etcd. Usage: ETCD=path/to/etcd bun test/bench/etcd-costs.ts
import { readdirSync, readFileSync } from "node:fs";
import { goCase, startGoCase } from "../conformance/etcd/go-client.ts";
import { ETCD, startEtcd } from "../conformance/etcd/server.ts";
import { cleanUp, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { untilLogged } from "../until.ts";

interface Server {
  readonly url: string;
  readonly pid: number;
  readonly stop: () => Promise<void>;
}

const PUTS = 2000;

async function startKonsul(): Promise<Server> {
  const [port] = freePorts(1);
  const { child } = await startAgent([`--data-dir=${temporaryFolder()}`, `--etcd-port=${port}`, "--dns-port=0"]);
  return { url: `http://127.0.0.1:${port}`, pid: child.pid, stop: cleanUp };
}

async function cpuMsOf({ pid }: Server, work: () => Promise<unknown>): Promise<number> {
  const read = (): number =>
    readdirSync(`/proc/${pid}/task`).reduce(
      (sum, thread) => sum + Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10) / 1e6,
      0,
    );
  const before = read();
  await work();
  return read() - before;
}

async function whileRunning<T>(name: string, { url }: Server, many: number, work: () => Promise<T>): Promise<T> {
  const client = await startGoCase(name, { endpoints: url, many });
  await untilLogged(client, "started");
  const result = await work();
  await client.finish();
  return result;
}

async function putRatio(server: Server): Promise<number> {
  const puts = async (): Promise<number> =>
    cpuMsOf(server, async () => goCase("puts", { endpoints: server.url, many: PUTS }));
  let [alone, beside] = [0, 0];
  for (let round = 0; round < 3; round += 1) await puts();
  for (let round = 0; round < 3; round += 1) {
    alone += await puts();
    beside += await whileRunning("idle-streams", server, 3000, puts);
  }
  return beside / alone;
}

async function lockQueue({ url }: Server, count: number): Promise<void> {
  const post = async (path: string, body: object): Promise<object> =>
    Object(await (await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).json());
  const lock = async (): Promise<object> => post("lock/lock", { name: btoa("lock") });
  await Promise.all(Array.from({ length: count }, async () => post("lock/unlock", await lock())));
}

const MEASURES: Readonly<Record<string, (server: Server) => Promise<number>>> = {
  "CPU time of a put beside 3,000 idle streams / alone": putRatio,
  "Peak memory with 90 stalled watchers, MB": async (server) =>
    whileRunning(
      "stalled-watchers",
      server,
      90,
      async () => Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))?.[1]) / 1000,
    ),
  "300 watches resume with prev_kv, CPU ms": async (server) => {
    await goCase("puts", { endpoints: server.url, many: PUTS });
    return cpuMsOf(server, async () => goCase("resume-watches", { endpoints: server.url }));
  },
  "100 waiters for a lock, CPU ms": async (server) => cpuMsOf(server, async () => lockQueue(server, 100)),
  "200 waiters for a lock, CPU ms": async (server) => cpuMsOf(server, async () => lockQueue(server, 200)),
  "8 s of renewals of 4,000 leases, CPU ms": async (server) => {
    const client = await startGoCase("keep-leases", { endpoints: server.url, many: 4000 });
    await untilLogged(client, "started");
    return cpuMsOf(server, client.finish);
  },
};

const systems = Object.entries({ Konsul: startKonsul, ...(ETCD === null ? {} : { etcd: startEtcd }) });
for (const [name, measure] of Object.entries(MEASURES).filter(([one]) => one.includes(process.argv[2] ?? ""))) {
  const results: string[] = [];
  for (const [system, start] of systems) {
    const server = await start();
    try {
      results.push(`${system} ${Number((await measure(server)).toPrecision(3))}`);
    } finally {
      await server.stop();
    }
  }
  console.log(`${name}: ${results.join(", ")}`);
}

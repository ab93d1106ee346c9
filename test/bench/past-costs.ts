import { RELEASES, buildReleased } from "../e2e/released-build.ts";
import { KONSUL } from "../executable.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { median, say, type Bench } from "./bench.ts";
import { consulVersion, startConsulCluster } from "./consul-cluster.ts";
import { threadsCpuOf } from "./cpu.ts";
import { rounds, setting } from "./options.ts";
import { pauseSinceLast } from "./pause.ts";
import { base64, sent, startKonsul } from "./systems.ts";

const CHANGES = setting("CHANGES", 1_000_000);
const TRANSACTION = 125;

interface Server {
  readonly url: string;
  readonly etcd: string;
  readonly pid: number;
  readonly executable: string;
}

/** By the name of the figure, in ms. */
type Figures = Record<string, number>;

/** Costs that grow with the history or the store, beside the last release. */
export const pastCosts: Bench = {
  name: "past-costs",
  summary: "the past of a large key and of a small prefix, etcd's old pages, and Consul's folders; CHANGES=1000000",
  run: async () => {
    const release = RELEASES.at(-1);
    const [before, now] = [await figuresOf(buildReleased(release)), await figuresOf(KONSUL)];
    say(`${"ms".padEnd(56)}${String(release?.version).padStart(9)}${"this".padStart(9)}${"ratio".padStart(7)}`);
    for (const [name, ms] of Object.entries(now)) {
      const cells = [before[name], ms].map((one) => one.toFixed(1).padStart(9));
      say(`${name.padEnd(56)}${cells.join("")}${(ms / before[name]).toFixed(2).padStart(7)}`);
    }
    if (consulVersion() === undefined) return say("Consul is not installed");
    const consul = await startConsulCluster(false);
    await using _ = { [Symbol.asyncDispose]: async () => consul.stop() };
    const ms = await folderListMs(await consul.leader());
    say(`Consul's own folder list: ${ms.toFixed(1)} ms, ratio ${(now[FOLDERS] / ms).toFixed(2)}`);
  },
};

const FOLDERS = "Consul's list of 20 folders with 50,000 keys";

async function figuresOf(executable: string): Promise<Figures> {
  const figures: Figures = {};
  for (const measure of [largeKey, smallPrefix, oldPages, searches]) {
    const [port] = freePorts(1);
    const running = await startKonsul(1, [`--etcd-port=${port}`], [executable]);
    const server = { url: await running.leader(), etcd: `http://127.0.0.1:${port}`, pid: running.pidOf(0), executable };
    await using _ = { [Symbol.asyncDispose]: async () => running.stop() };
    Object.assign(figures, await measure(server));
  }
  return figures;
}

async function largeKey({ url }: Server): Promise<Figures> {
  const lines = Array.from({ length: 14_000 }, (_, at) => `    "resource_${at}": "value ${at}",`);
  for (let version = 0; version < 50; version += 1)
    await get(`${url}/kv/state`, { method: "PUT", body: [version, ...lines, version].join("\n").slice(-490_000) });
  const figures: Figures = {};
  for (const [name, path] of [
    ["versions", "/kv/state?versions&brief&limit=50"],
    ["changes", "/changes?kind=all&limit=200"],
  ]) {
    figures[`longest pause: ${name} of a key of 490 KB`] = await medianOf(async () => {
      await pauseSinceLast(url);
      await get(url + path);
      await Bun.sleep(200);
      return pauseSinceLast(url);
    });
  }
  return figures;
}

async function smallPrefix(server: Server): Promise<Figures> {
  const { url, etcd } = server;
  const index = await write(url, names("cfg/", 20), "1");
  await write(url, names("cfg/", 3), "2");
  for (let done = 0; done < CHANGES; done += 50_000) await write(url, names("busy/", 50_000), String(done).padEnd(100));
  const command = (line: string) => async () => run(server, line);
  const asked = {
    "kv diff": command(`kv diff cfg/ --from ${index}`),
    "kv history": command("kv history --prefix cfg/"),
    "kv list --at": command(`kv list cfg/ --at ${index}`),
    "kv revert": command(`kv revert --prefix cfg/ --to ${index} --dry-run`),
    "etcd's range": async () => sent(`${etcd}/v3/kv/range`, { ...rangeOf("cfg/"), revision: index }, {}),
    "changes of services": async () => get(`${url}/changes?kind=services`),
    "kv erase": command("kv erase --prefix cfg/ --yes"),
  };
  const figures: Figures = {};
  for (const [name, ask] of Object.entries(asked))
    figures[`CPU: ${name}, 20 keys beside ${CHANGES}`] = await cpuMs(server, ask);
  return figures;
}

async function oldPages(server: Server): Promise<Figures> {
  const keys = names("pods/", 30_000);
  const index = await write(server.url, keys, "1".repeat(100));
  await write(server.url, keys, "2".repeat(100));
  // Each round reads another revision, as a repeated read would find the last one's search.
  let revision = index;
  const read = async (at: number): Promise<void> => {
    for (let page = rangeOf("pods/"), more = true; more;) {
      const found = await sent(`${server.etcd}/v3/kv/range`, { ...page, limit: 500, revision: at }, {});
      [page, more] = [{ ...page, key: base64(`${atob(found.kvs.at(-1).key)}\0`) }, found.more];
    }
  };
  return {
    "CPU: etcd's pages of 30,000 keys, current": await cpuMs(server, async () => read(0)),
    "CPU: the same at an old revision": await cpuMs(server, async () => read((revision += 1))),
    [FOLDERS]: await folderListMs(server.url),
  };
}

async function searches(server: Server): Promise<Figures> {
  const figures: Figures = {};
  for (const size of [900, 1500]) {
    for (const value of "12") await write(server.url, names(`v${size}/`, 20_000), value.repeat(size));
    const search = async () => get(`${server.url}/changes?kind=all&filter=zzz`);
    figures[`CPU: search of changes, values of ${size} bytes`] = await cpuMs(server, search);
  }
  for (const value of "12") await write(server.url, names("app/", 5000), value);
  const table = async () => run(server, "kv history --prefix app/ --limit 5000");
  return { ...figures, "CPU: kv history of 5,000 overwrites": await cpuMs(server, table) };
}

/** Through Consul's API. A write precedes each list, so that no cached response is timed. */
async function folderListMs(url: string): Promise<number> {
  const keys = names("", 50_000).map((name, at) => `folders/${at % 20}/${name}`);
  for (let from = 0; from < keys.length; from += 64) {
    const operations = keys.slice(from, from + 64).map((Key) => ({ KV: { Verb: "set", Key, Value: base64("1") } }));
    await sent(`${url}/v1/txn`, operations, {}, "PUT");
  }
  return medianOf(async () => {
    await get(`${url}/v1/kv/folders/0/x`, { method: "PUT", body: crypto.randomUUID() });
    const start = performance.now();
    await get(`${url}/v1/kv/folders/?keys&separator=/`);
    return performance.now() - start;
  });
}

function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => prefix + String(at).padStart(8, "0"));
}

function rangeOf(folder: string) {
  return { key: base64(folder), range_end: base64(`${folder.slice(0, -1)}0`) };
}

/** Returns the index of the last write. */
async function write(url: string, keys: readonly string[], value: string): Promise<number> {
  for (let from = 0; from < keys.length; from += TRANSACTION) {
    const operations = keys.slice(from, from + TRANSACTION).map((key) => ({ op: "set", key, value }));
    await sent(`${url}/kv/txn`, { operations }, {});
  }
  return JSON.parse(await get(`${url}/v1/kv/${keys.at(-1)}?consistent`))[0].ModifyIndex;
}

async function get(url: string, request?: RequestInit): Promise<string> {
  const response = await fetch(url, request);
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${await response.text()}`);
  return response.text();
}

async function run({ executable, url }: Server, line: string): Promise<void> {
  const command = Bun.spawn([executable, ...line.split(" "), "--http-addr", url], { stdout: "ignore", stderr: "pipe" });
  if ((await command.exited) !== 0) throw new Error(`${line}: ${await command.stderr.text()}`);
}

async function cpuMs({ pid }: Server, work: () => Promise<unknown>): Promise<number> {
  return medianOf(async () => {
    const before = threadsCpuOf(pid);
    await work();
    return (threadsCpuOf(pid) - before) * 1000;
  });
}

async function medianOf(measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  for (let round = 0; round < rounds(); round += 1) values.push(await measure());
  return median(values);
}

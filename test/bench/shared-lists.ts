import { startAgent } from "../e2e/agent-process.ts";
import { median, say, spread, type Bench } from "./bench.ts";
import { cpuOf } from "./cpu.ts";
import { record } from "./history.ts";
import { rounds, setting } from "./options.ts";
import { pauseSinceLast } from "./pause.ts";

const SERVICES = setting("SERVICES", 10_000);
const READERS = setting("READERS", 50);
const AIM_MORE_MS = 20;
const IN_TXN = 64;
const NODE = "machine";
const PATH = "/v1/catalog/services";

/** A long list for which many clients wait, as Prometheus, Traefik and consul-template do. */
export const sharedLists: Bench = {
  name: "shared-lists",
  summary: "event-loop pauses while 50 readers wait for a list of 10,000 services; SERVICES=10000 READERS=50",
  run: async () => {
    const { url, child } = await startAgent(["--dev"]);
    for (let from = 0; from < SERVICES; from += IN_TXN) await change(url, from, Math.min(SERVICES, from + IN_TXN));
    const calm = await measured(url, child.pid);
    const end = new AbortController();
    const readers = Array.from({ length: READERS }, async () => read(url, end.signal));
    const busy = await measured(url, child.pid);
    end.abort();
    const lists = (await Promise.all(readers)).reduce((sum, count) => sum + count, 0);
    const pauses = busy.map(({ pauseMs }) => pauseMs);
    const calmPauses = calm.map(({ pauseMs }) => pauseMs);
    const above = median(pauses) - median(calmPauses);
    const cpuMs = median(busy.map((one) => one.cpuMs)) - median(calm.map((one) => one.cpuMs));
    say(`shared-lists: ${SERVICES} services, ${READERS} readers, ${busy.length} changes, one a second`);
    say(`lists that were read   ${lists}`);
    say(`longest pause          without readers ${spread(calmPauses)} ms, with them ${spread(pauses)} ms`);
    say(`more with readers      ${above.toFixed(1)} ms (aim: at most ${AIM_MORE_MS})`);
    say(`CPU time of a change   ${cpuMs.toFixed(0)} ms more with readers`);
    record("shared-lists", { services: SERVICES, readers: READERS, pauseMs: median(pauses), aboveMs: above, cpuMs });
  },
};

interface Second {
  readonly pauseMs: number;
  readonly cpuMs: number;
}

/** The longest pause and the CPU time of each second, in which one service changes. */
async function measured(url: string, pid: number): Promise<readonly Second[]> {
  const found: Second[] = [];
  // The code is not compiled yet in the first seconds.
  for (let second = -3; second < 2 * rounds(); second += 1) {
    const cpu = cpuOf(pid);
    await change(url, 0, 1);
    await Bun.sleep(1000);
    const pauseMs = await pauseSinceLast(url);
    if (second >= 0) found.push({ pauseMs, cpuMs: (cpuOf(pid) - cpu) * 1000 });
  }
  return found;
}

/** Reads the list after each change, and counts. */
async function read(url: string, signal: AbortSignal): Promise<number> {
  let [count, index] = [0, "0"];
  while (!signal.aborted) {
    const answer = await fetch(`${url}${PATH}?index=${index}&wait=60s`, { signal }).catch(() => undefined);
    if (answer === undefined) break;
    await answer.arrayBuffer();
    index = answer.headers.get("x-consul-index") ?? "0";
    count += 1;
  }
  return count;
}

/** Registers services with another port than before. */
async function change(url: string, from: number, to: number): Promise<void> {
  const services = Array.from({ length: to - from }, (_, at) => {
    const name = `service-${from + at}`;
    const service = { ID: name, Service: name, Port: 1 + Math.floor(Math.random() * 65_000) };
    return { Service: { Verb: "set", Node: NODE, Service: service } };
  });
  const operations = [{ Node: { Verb: "set", Node: { Node: NODE, Address: "10.0.0.1" } } }, ...services];
  const answer = await fetch(`${url}/v1/txn`, { method: "PUT", body: JSON.stringify(operations) });
  if (!answer.ok) throw new Error(`Cannot register services: ${await answer.text()}`);
}

// Compares the answers of agents whose caches are warm with those of the plain path.
import { until } from "../../until.ts";
import { withoutCaches } from "./probes.ts";
import type { Read } from "./reads.ts";
import { ROWS } from "./rows.ts";
import type { World } from "./world.ts";

/** An answer is not that of the plain path, or is older than its row allows. Any other error is the test's own. */
export class WrongAnswer extends Error {}

/** How long an answer that may lag has to follow. A run with a fault need not wait as long as a busy machine does. */
const LAG_MS_MAX = process.env["CACHES_FAULT"] === undefined ? 30_000 : 4000;
const LAGGING = Object.values(ROWS).flatMap(({ lags }) => lags ?? []);
const CONTEXT_CHARACTERS = 200;

/**
 * Sends each read to its warm agents, and then to the plain server. A server's answer must be equal at once, unless its
 * row lets it lag. A client agent's must become equal, as nothing tells when it has heard of changed permissions.
 */
export async function compare(world: World, reads: readonly Read[]): Promise<void> {
  let open = reads.flatMap((read) => {
    const server = world.servers[Bun.hash.crc32(read.name) % 4 === 0 ? 1 : 0];
    return (read.isForServers === true ? [server] : [server, world.client]).map((agent) => ({ read, agent }));
  });
  let wrong;
  const isDecided = async () => {
    const index = world.stateIndex();
    await world.settle();
    open = await differences(world, open);
    // The cluster also writes by itself.
    if (world.stateIndex() !== index) return open.length === 0;
    wrong = open.find(({ read, agent }) => agent !== world.client && !LAGGING.some((lags) => lags.test(read.name)));
    return open.length === 0 || wrong !== undefined;
  };
  await isDecided();
  if (open.length > 0 && wrong === undefined)
    await until("the answers follow", isDecided, { withinMs: LAG_MS_MAX }).catch((cause) => {
      if (!cause.message.startsWith("Timed out")) throw cause;
    });
  if (open.length === 0) return;
  const { read, agent, warm, plain } = wrong ?? open[0];
  expectAnswer(`${read.name} at ${agent.settings["raft.node_name"]}`, warm, plain);
}

async function differences(world: World, asked) {
  const warm = await inBatches(asked, async ({ read, agent }) => read.send(agent));
  const reads = [...new Set(asked.map(({ read }) => read))];
  const plain = await plainAnswers(world, reads);
  return asked
    .map((one, at) => ({ ...one, warm: warm[at], plain: plain[reads.indexOf(one.read)] }))
    .filter((one) => one.warm !== one.plain);
}

export async function plainAnswers(world: World, reads: readonly Read[]): Promise<string[]> {
  return withoutCaches(async () => inBatches(reads, async (read) => read.send(world.plain())));
}

/** Concurrent reads share lists and scans. Too many would meet the limits of one address. */
async function inBatches(items, send) {
  const answers = [];
  for (let at = 0; at < items.length; at += 16)
    answers.push(...(await Promise.all(items.slice(at, at + 16).map(send))));
  return answers;
}

/** @throws WrongAnswer that shows the first difference */
export function expectAnswer(what: string, got: string, wanted: string): void {
  if (got === wanted) return;
  let at = 0;
  while (got[at] === wanted[at]) at += 1;
  const excerpt = (text) => text.slice(Math.max(0, at - CONTEXT_CHARACTERS), at + CONTEXT_CHARACTERS);
  throw new WrongAnswer(`${what}\n  got:    ${excerpt(got)}\n  wanted: ${excerpt(wanted)}`);
}

import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import { say, spread, type Bench } from "./bench.ts";
import { rounds } from "./options.ts";
import { sent, startKonsul } from "./systems.ts";

const NODES = 2_500;
const NODES_IN_TRANSACTION = 5;

export const storedCatalog: Bench = {
  name: "stored-catalog",
  summary: "a client agent stores 10,000 instances: the file's size, and the slowest DNS query meanwhile",
  run: async () => {
    const server = await startKonsul(1, ["--join-token=agents"]);
    try {
      const url = await server.leader();
      for (let from = 0; from < NODES; from += NODES_IN_TRANSACTION) {
        const operations = Array.from({ length: NODES_IN_TRANSACTION }, (_, at) => registrationOf(from + at));
        await sent(`${url}/v1/txn`, operations.flat(), {}, "PUT");
      }
      await measure(server.joinAddresses);
    } finally {
      await server.stop();
    }
  },
};

/** A node with four instances, each with a check. */
function registrationOf(number: number) {
  const Node = `host-${number}`;
  const instances = [0, 1, 2, 3].flatMap((at) => {
    const ID = crypto.randomUUID();
    const Service = { ID, Service: `service-${(4 * number + at) % 1000}`, Port: 8000 + at, Tags: ["blue"] };
    const Check = { Node, CheckID: ID, Name: "http", ServiceID: ID, Status: "passing", Output: "200 OK" };
    return [{ Service: { Verb: "set", Node, Service } }, { Check: { Verb: "set", Check } }];
  });
  return [{ Node: { Verb: "set", Node: { Node, Address: `10.1.${number >> 8}.${number & 255}` } } }, ...instances];
}

async function measure(peers: string): Promise<void> {
  const directory = temporaryFolder();
  const tokenFile = join(temporaryFolder(), "tokens");
  const [port] = freePorts(1);
  writeFileSync(tokenFile, "agents");
  const flags = ["--client", "--node-name=real", `--join=${peers}`, `--data-dir=${directory}`, `--dns-port=${port}`];
  const agent = await startAgent(flags, { KONSUL_RAFT_JOIN_TOKEN_FILE: tokenFile });
  const stats = () => statSync(join(directory, "catalog.bin"), { throwIfNoEntry: false });
  const resolve = async () => resolverOf(`127.0.0.1:${port}`).resolve4("service-1.service.consul");
  const slowestUntil = async (isOver: () => boolean): Promise<number> => {
    let slowestMs = 0;
    const query = async () => {
      const startedAt = performance.now();
      await resolve();
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
      return isOver();
    };
    await until("the round is over", query, { everyMs: 1 });
    return slowestMs;
  };
  await until("the catalog is stored", stats);
  await resolve();
  const resting: number[] = [];
  const writing: number[] = [];
  for (let round = 0; round < rounds(); round += 1) {
    const end = performance.now() + 1_500;
    resting.push(await slowestUntil(() => performance.now() > end));
    const before = stats().mtimeMs;
    // A new join token makes the agent write the whole file.
    writeFileSync(tokenFile, `token-${round}\nagents`);
    writing.push(await slowestUntil(() => stats().mtimeMs !== before));
  }
  say(`stored-catalog: ${4 * NODES} instances in ${Math.round(stats().size / 1024)} KiB`);
  say(`slowest DNS query  ${spread(writing)} ms during a write (aim: 50 ms), ${spread(resting)} ms at rest`);
  await agent.end("SIGTERM");
}

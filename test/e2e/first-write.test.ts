import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, launchAgent, SHORT_TIMEOUTS, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { readPages } from "./runbooks/pages.ts";
import { untilVoters } from "./site.ts";

const ROUNDS = process.env["KONSUL_LONG"] === "1" ? 50 : 3;
const SERVERS = [1, 2, 3];

afterEach(cleanUp);

/** The README's three-node cluster, with free ports and in a directory of its own. */
function readmeCluster() {
  const { text } = readPages().find(({ tags }) => tags.get("run") === "three-nodes");
  const command = /konsul agent (.*) > /.exec(text.replaceAll("\\\n", " "))[1];
  const folder = temporaryFolder();
  const free = freePorts(3 * SERVERS.length);
  const portOf = (port) => free[["888", "860", "700"].indexOf(port.slice(0, 3)) * 3 + Number(port[3]) - 1];
  const flagsOf = (n) =>
    command
      .replaceAll("$1", String(n))
      .replaceAll(/\b(?:888|860|700)\d\b/g, portOf)
      .replace("./", `${folder}/`)
      .split(/ +/);
  return {
    urls: SERVERS.map((n) => `http://127.0.0.1:${portOf(`888${n}`)}`),
    start: (n) => launchAgent([...flagsOf(n), ...SHORT_TIMEOUTS]),
    wipe: (n) => rmSync(join(folder, `n${n}`), { recursive: true }),
  };
}

async function statusOf(url, options) {
  return (await fetch(url, options).catch(() => undefined))?.status;
}

test.each(Array.from({ length: ROUNDS }, (_, round) => [SERVERS[round % SERVERS.length], round + 1]))(
  "a write at the first ready moment of the README's cluster survives the loss of the disk of n%d (round %d)",
  async (lost) => {
    const { urls, start, wipe } = readmeCluster();
    const agents = SERVERS.map(start);
    const firstReady = async () => {
      const statuses = await Promise.all(urls.map(async (url) => statusOf(`${url}/health/ready`)));
      return urls[statuses.indexOf(200)];
    };
    const ready = await until("a server is ready", firstReady, { everyMs: 2 });

    const written = await statusOf(`${ready}/kv/first`, { method: "PUT", body: "kept" });
    await Promise.all(agents.map(async (agent) => agent.end("SIGKILL")));
    wipe(lost);
    SERVERS.forEach(start);

    expect(written).toBeWithin(200, 300);
    await untilVoters(urls, 3);
    const read = async () => fetch(`${urls[lost - 1]}/kv/first?consistent&raw`);
    const response = await until("the replaced server serves reads", read, { is: ({ status }) => status < 500 });
    expect([response.status, await response.text()]).toEqual([200, "kept"]);
  },
);

// Containers get their addresses in the order in which they start, so servers may restart at each other's.
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, launchAgent, stopAtCleanUp } from "./agent-process.ts";
import { put, site, untilWhole } from "./site.ts";

afterEach(cleanUp);

const SERVERS = [0, 1, 2];

const hostOf = (place) => `127.0.0.${place + 1}`;

async function json(url) {
  const response = await fetch(url).catch(() => undefined);
  return response?.ok ? response.json() : undefined;
}

/** Writes through all servers in turn, until the test ends. Returns the growing list of acknowledged keys. */
function keepWriting(urls) {
  const acknowledged = [];
  let count = 0;
  const write = async (key) => {
    if ((await put(urls[count % urls.length], key)) === 200) acknowledged.push(key);
  };
  const timer = setInterval(() => void write(`load/${(count += 1)}`), 50);
  stopAtCleanUp(() => clearInterval(timer));
  return acknowledged;
}

test.if(requires("linux"))(
  "servers that trade addresses are known by the new ones, and keep every write",
  async () => {
    const { http, peer, dataDir } = site(3);
    const urls = http.map((port, place) => `http://${hostOf(place)}:${port}`);
    const addresses = peer.map((port, place) => `${hostOf(place)}:${port}`);
    const launch = (server, place, ...more) =>
      launchAgent([
        `--node-id=node-${server}`,
        `--node-name=node-${server}`,
        `--data-dir=${dataDir(server)}`,
        `--port=${http[place]}`,
        `--host=${hostOf(place)}`,
        `--raft-bind-addr=${addresses[place]}`,
        "--join-token=secret",
        ...more,
      ]);
    const forming = ["--bootstrap-expect=3", `--join=${addresses.join()}`];
    const agents = SERVERS.map((server) => launch(server, server, ...forming));
    await untilWhole(urls);
    const acknowledged = keepWriting(urls);
    const untilMoreWrites = async (before = acknowledged.length) =>
      until("writes are acknowledged", () => acknowledged.length >= before + 5);

    /** `places` has the new place of each server. */
    const restartAt = async (places, ...flags) => {
      await untilMoreWrites();
      await Promise.all(agents.map(async (agent) => agent.end("SIGKILL")));
      for (const server of SERVERS) agents[server] = launch(server, places[server], ...flags);
      const wanted = places.map(
        (place, server) => `node-${server} ${addresses[place]} ${hostOf(place)}:${http[place]}`,
      );
      for (const url of urls) {
        const members = async () =>
          (await json(`${url}/cluster/peers`))?.peers
            .map((one) => `${one.id} ${one.address} ${one.http_address}`)
            .toSorted();
        await until("the membership has the new addresses", members, { equals: wanted });
      }
      const catalog = async () => (await json(`${urls[0]}/v1/catalog/nodes`))?.map(({ Address }) => Address);
      await until("the catalog has the new addresses", catalog, { equals: places.map(hostOf) });
      const leader = await untilWhole(urls);
      for (const url of urls) {
        expect(await json(`${url}/v1/status/leader`)).toBe(addresses[places[leader]]);
        expect(await put(url, "redirected")).toBe(200);
      }
    };

    await restartAt([1, 2, 0], ...forming);
    // Servers that were joined by a command have no join addresses.
    await restartAt([2, 0, 1], "--raft");
    await untilMoreWrites();
    const written = [...acknowledged];
    expect(await json(`${urls[0]}/v1/kv/load/?keys&consistent`)).toEqual(expect.arrayContaining(written));
  },
  300_000,
);

// Release 0.9.0 began to store that an agent has seen a newer state than a server's data directory holds.
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { CALM, holdAddresses, HTTP_PORT, PEER_PORT, unpack } from "./old-folders.ts";
import { RELEASES } from "./releases.ts";
import { launchAgent } from "./shifted-clock.ts";

const RELEASE = RELEASES.find(({ version }) => version === "0.9.0");
const FOR_CLIENTS = ["--agents-join-tokens=for-machines", "--agents-ttl=1h", "--agents-forget-after=8784h"];

const hostOf = (number: number) => `127.0.26.${152 + number}`;
const get = async (number: number, path: string) =>
  fetch(`http://${hostOf(number)}:${HTTP_PORT}${path}`).catch(() => undefined);
const textAt = async (number: number, path: string) => (await get(number, path))?.text();

afterEach(cleanUp);

test("a server's shown.json and a client agent's history.json of 0.9.0 keep their effects", async () => {
  using _ = await holdAddresses("behind");
  const directory = unpack(RELEASE, "behind.tar.gz");
  const start = (number: number, name: string, flags: readonly string[]) =>
    launchAgent([
      `--host=${hostOf(number)}`,
      `--port=${HTTP_PORT}`,
      "--dns-port=0",
      `--data-dir=${join(directory, name)}`,
      ...flags,
    ]);
  const startServer = (number: number) => {
    const names = [`--node-id=n${number}`, `--node-name=server-${number}`];
    const peer = ["--raft", `--raft-bind-addr=${hostOf(number)}:${PEER_PORT}`, "--join-token=released"];
    start(number, `server-${number}`, [...names, ...peer, ...FOR_CLIENTS, ...CALM]);
  };

  // The third server has shown the value "new", and has only "old" on its disk.
  startServer(3);
  await until("the third server runs", async () => (await get(3, "/health/live?raft"))?.ok);
  // After its start, a server waits for a leader before it serves its own state.
  for (const end = performance.now() + 15_000; performance.now() < end; await Bun.sleep(500))
    expect(await textAt(3, "/kv/shown?raw")).not.toBe("old");
  [1, 2].forEach(startServer);
  await until("the new value is served", () => textAt(3, "/kv/shown?raw"), { equals: "new" });

  // The client agent began a maintenance that the servers' directories lack.
  start(4, "client", [
    "--client",
    "--node-name=app-1",
    `--join=${hostOf(1)}:${PEER_PORT}`,
    "--join-token=for-machines",
  ]);
  await until("the maintenance is back", () => textAt(1, "/v1/health/checks/web"), {
    is: (text) => text?.includes("drained"),
  });
});

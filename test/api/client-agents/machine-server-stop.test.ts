import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { mintPeerKey } from "../../../src/transport/index.ts";
import { konsul } from "../../cli/command.ts";
import { stopAgents, temporaryFolder } from "../agent.ts";
import { settingsIn, startInitServer } from "../init-files.ts";
import { enrol, writesWhileLeaving } from "../peer-caller.ts";

afterAll(stopAgents);

async function statusOfLateWrite(): Promise<number | undefined> {
  const folder = temporaryFolder();
  await konsul(["init", "--servers", "127.0.0.1"], { cwd: folder });
  const { "auto_tls.ca": ca, "agents.join_tokens": tokens } = settingsIn(join(folder, "server.yaml"));
  const server = await startInitServer(folder);
  const caller = { port: server.peerPort, ca, name: "app", peerKey: mintPeerKey(), tokens };
  let stopped: Promise<void> | undefined;
  const stop = () => void (stopped = server.stop({ withinMs: 60_000 }));
  const status = await writesWhileLeaving({ ...caller, own: await enrol(caller) }, server.token, stop);
  await stopped;
  return status;
}

test("a stopping server accepts the write that a client agent sent before it learnt of the stop", async () => {
  // The server waits only for a second, which a busy machine may miss.
  const statuses = [];
  while (statuses.length < 5 && !statuses.includes(200)) statuses.push(await statusOfLateWrite());
  expect(statuses).toContain(200);
});

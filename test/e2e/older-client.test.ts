import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, launchAgent, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { buildReleased, RELEASE_HISTORY } from "./released-build.ts";
import { site } from "./site.ts";

afterEach(cleanUp);

test.if(requires(RELEASE_HISTORY))("a client agent of 0.4.0 stays connected to a cluster that is forming", async () => {
  const executable = buildReleased({ commit: "c2178c0" });
  const { flags, peer } = site(2);
  const [port, nowhere] = freePorts(2);
  const template = ["--bootstrap-expect=2", `--join=${peer.map((one) => `127.0.0.1:${one}`).join(",")}`];
  const first = launchAgent(flags(0, ...template));
  // The leader cannot reach the second server, which so never becomes a voter.
  launchAgent(flags(1, ...template, `--raft-advertise-addr=127.0.0.1:${nowhere}`));
  await untilLogged(first, "This node is leader");

  const own = ["--client", `--port=${port}`, `--data-dir=${temporaryFolder()}`, "--join-token=secret"];
  const client = await startAgent([...own, `--join=127.0.0.1:${peer[0]}`], {}, { isReadyAwaited: false, executable });

  const peers = async () => (await fetch(`http://127.0.0.1:${port}/v1/status/peers`).catch(() => undefined))?.text();
  await until("the client agent knows the servers", async () => (await peers())?.includes(`:${peer[0]}`));
  await untilLogged(first, "the cluster is waiting for 2 voters");
  expect(client.log()).not.toContain("Cannot read a membership");
});

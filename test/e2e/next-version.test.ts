// An upgrade to a release with a higher cluster version than this build knows.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { CLUSTER_VERSION_MAX as KNOWN } from "../../src/base/index.ts";
import { call } from "../api/agent.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

function nextRelease() {
  const path = join(temporaryFolder(), "konsul");
  const [preload, main] = ["next-version.ts", "../../src/main.ts"].map((name) => join(import.meta.dir, name));
  writeFileSync(path, `#!/bin/sh\nexec '${process.execPath}' --preload '${preload}' '${main}' "$@"\n`, { mode: 0o755 });
  return path;
}

test("finalize waits for all servers, and then this build neither starts nor joins", async () => {
  const { nodes, urls, restart, folderOf, peerPorts } = await startThreeNodes();
  const [url, next] = [urls[0], nextRelease()];
  const finalize = async () => konsul(["cluster", "upgrade", "finalize"], { url });
  const upgrade = async (at: number) => {
    await nodes[at].end("SIGTERM");
    return restart(at, next);
  };
  await upgrade(0);
  const second = await upgrade(1);
  await until("finalize names the server that is behind", finalize, {
    is: ({ code, problems }) => code === 1 && problems.includes("the voters run different releases"),
  });
  await until("the leader refuses too", async () => call(url, "POST /cluster/upgrade/finalize"), {
    is: ({ status, text }) => status >= 400 && text.includes(`supports at most ${KNOWN}`),
  });
  await upgrade(2);
  await until("the upgrade is finalized", finalize, { is: ({ code }) => code === 0 });
  expect((await call(url, "GET /cluster/upgrade")).body).toMatchObject({ cluster_version: KNOWN + 1 });
  expect((await call(urls[1], "PUT /kv/after", "raised")).status).toBe(200);

  const launch = async (flags: readonly string[]) => startAgent(flags, { KONSUL_PORT: "0" }, { isReadyAwaited: false });
  const joining = await launch([
    "--node-id=node-9",
    `--data-dir=${temporaryFolder()}`,
    `--raft-bind-addr=127.0.0.1:${freePorts(1)[0]}`,
    "--join-token=secret",
    `--join=127.0.0.1:${peerPorts[0]}`,
  ]);
  await untilLogged(joining, `it understands at most ${KNOWN}`);
  await second.end("SIGTERM");
  const old = await launch(["--node-id=node-1", `--data-dir=${folderOf(1)}`, "--raft"]);
  expect(await old.child.exited).toBe(1);
  expect(old.log()).toContain(`raised to version ${KNOWN + 1}, and this release understands ${KNOWN} at most`);
}, 300_000);

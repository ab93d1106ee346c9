// The files that an earlier `konsul init` wrote pass every guard of this build.
import { afterEach, expect, test } from "bun:test";
import { $ } from "bun";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "./released-build.ts";

const SERVERS = ["127.0.0.10", "127.0.0.11", "127.0.0.12"];
const HOSTS = [...SERVERS, "127.0.0.20"];

afterEach(cleanUp);

test.if(requires(RELEASE_HISTORY))("a cluster from the last release's init is upgraded with its files", async () => {
  const older = buildReleased(RELEASES.at(-1));
  const folder = temporaryFolder();
  const [port, peerPort] = freePorts(2);
  await $`${older} init --servers=${SERVERS.join(",")} --out=${folder}`.quiet();
  const start = async (host: string, executable: string) => {
    const peers = [`--raft-bind-addr=${host}:${peerPort}`, `--raft-advertise-addr=${host}:${peerPort}`];
    const flags = [
      ...(SERVERS.includes(host) ? [`--config=${folder}/server.yaml`, ...peers] : [`--config=${folder}/client.yaml`]),
      `--data-dir=${folder}/${host}`,
      `--node-name=${host.replaceAll(".", "-")}`,
      `--host=${host}`,
      `--port=${port}`,
      `--join=${SERVERS.map((one) => `${one}:${peerPort}`).join(",")}`,
      "--dns-port=0",
    ];
    return startAgent(flags, {}, { isReadyAwaited: false, executable });
  };
  const addresses = `--http-addr=${SERVERS.map((host) => `${host}:${port}`).join(",")}`;
  const run = async (...words: string[]) =>
    $`sh -c ${`. ${folder}/admin.env && exec "$@"`} sh ${KONSUL} ${words} ${addresses} --timeout=2m`.text();
  const untilWhole = async () => {
    await run("cluster", "wait", "--failure-tolerance=1");
    await run("cluster", "wait", "--machine=127-0-0-20");
  };

  const agents = await Promise.all(HOSTS.map(async (host) => start(host, older)));
  await untilWhole();
  await run("kv", "put", "a", "kept");
  for (const [at, host] of HOSTS.entries()) {
    await agents[at].end("SIGTERM");
    const upgraded = await start(host, KONSUL);
    await until(`${host} listens`, upgraded.log, { is: (log) => log.includes("Listening") });
    await untilWhole();
  }
  expect((await run("kv", "get", "a")).trim()).toBe("kept");
  expect(await run("cluster", "status", "--json")).not.toMatch(/acl_unset|audit_failing|reload_rejected/);
});

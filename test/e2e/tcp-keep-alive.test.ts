import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { kernelSockets } from "../../src/api/http/budget/kernel-sockets.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, stopAtCleanUp, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { run } from "./network.ts";

afterEach(cleanUp);

const HOSTS = ["127.0.0.1", "127.0.0.2"];
const LONG_REQUESTS = ["/v1/kv/a?index=1000000&wait=5m", "/watch?prefix=a"];

/** Sends a request, and returns the seconds until the agent's first keep-alive probe, as `ss` shows them. */
async function secondsUntilProbe(to: { host: string; port: number; isTls: boolean }, path: string) {
  const socket = to.isTls ? connectTls({ ...to, rejectUnauthorized: false }) : connect(to);
  stopAtCleanUp(() => socket.destroy());
  await new Promise((resolve, reject) => void socket.once("connect", resolve).on("error", reject));
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${to.host}\r\n\r\n`);
  const filter = `src ${to.host}:${to.port} and dport = :${socket.localPort}`;
  const line = await until(`${filter} has a timer`, () => run("ss", "-Htno", filter), {
    is: (shown) => shown.includes("keepalive"),
  });
  return Number(/keepalive,(\d+)sec/.exec(line)?.[1]);
}

test.if(requires("linux", "ss"))("each HTTP listener of a server and a client agent sends TCP keep-alive", async () => {
  const folder = temporaryFolder();
  const [peer, https, consul, plain, etcd, atClient] = freePorts(6);
  await konsul(["init", "--servers=127.0.0.1", `--out=${folder}`]);
  const start = (role: string, ...flags: string[]) =>
    launchAgent([
      `--config=${join(folder, `${role}.yaml`)}`,
      `--data-dir=${join(folder, role)}`,
      `--node-name=${role}`,
      `--host=${HOSTS.join()}`,
      `--join=127.0.0.1:${peer}`,
      "--dns-port=0",
      "--acl-default-policy=allow",
      ...flags,
    ]);
  const ports = [`--port=${https}`, `--consul-port=${consul}`, `--tls-plain-port=${plain}`, `--etcd-port=${etcd}`];
  start("server", `--raft-bind-addr=127.0.0.1:${peer}`, ...ports);
  await untilLogged(start("client", `--port=${atClient}`), "Listening");
  const isReady = async () => fetch(`http://127.0.0.1:${atClient}/health/ready`).then(({ ok }) => ok);
  await until("the client agent is ready", isReady);

  const listeners = HOSTS.flatMap((host) =>
    [https, consul, etcd, plain, atClient].map((port) => ({ host, port, isTls: ![plain, atClient].includes(port) })),
  );
  const probes = listeners.flatMap((to) => LONG_REQUESTS.map(async (path) => secondsUntilProbe(to, path)));
  for (const seconds of await Promise.all(probes)) expect(seconds).toBeLessThanOrEqual(30);
});

test.if(requires("linux", "ss"))("the probes of an idle connection continue at the interval of the first", async () => {
  const socket = { data: () => undefined };
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  using client = await Bun.connect({ hostname: "127.0.0.1", port: listener.port, socket });
  const kernel = kernelSockets();
  const { fd } = await until(
    "it is accepted",
    () => kernel.connectionsAt({ address: "127.0.0.1", port: listener.port })[0],
  );
  const packetCount = () => Number(/segs_in:(\d+)/.exec(run("ss", "-Htni", `src 127.0.0.1:${client.localPort}`))[1]);
  const before = packetCount();
  kernel.keepAlive(fd, 1);
  // With the kernel's own interval, these probes would take longer than the wait.
  await until("three probes have arrived", () => packetCount() >= before + 3);
});

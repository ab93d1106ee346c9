// A proxy repeats no write, so it must learn of a stop before the agent refuses one.
import { afterEach, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startKonsul } from "../bench/systems.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, startAgent, stopAtCleanUp, temporaryFolder, tracked } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

const WRITERS = 16;
const TIMEOUTS = ["heartbeat", "election", "leader-lease"].map((name) => `--${name}-timeout=4s`);

const PROXIES = {
  haproxy: {
    flags: ["-db", "-f"],
    settings: (port, backends) => `defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
  option redispatch 1
  retries 20
  http-reuse always
listen konsul
  bind 127.0.0.1:${port}
${backends.map((backend, at) => `  server s${at} ${backend}\n`).join("")}`,
  },
  nginx: {
    flags: ["-e", "stderr", "-c"],
    settings: (port, backends, folder) => `daemon off; master_process off; pid ${folder}/pid; events {}
http {
  access_log off;
  ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${folder};`).join(" ")}
  upstream konsul { ${backends.map((backend) => `server ${backend} max_fails=0;`).join(" ")} keepalive 64; }
  server {
    listen 127.0.0.1:${port};
    keepalive_requests 100000000;
    location / { proxy_pass http://konsul; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host; }
  }
}`,
  },
};

afterEach(cleanUp);

for (const [name, { flags, settings }] of Object.entries(PROXIES))
  test.if(requires("linux", name))(`a graceful stop of any agent fails no write behind ${name}`, async () => {
    const common = ["--join-token=agents", "--dns-port=0"];
    const cluster = await startKonsul(3, [
      ...common,
      "--limit-disk-reserve-bytes=0",
      "--follower-writes=forward",
      ...TIMEOUTS,
    ]);
    const [[port, clientPort], folder] = [freePorts(2), temporaryFolder()];
    const client = await startAgent([
      ...common,
      "--client",
      // A proxy that keeps dialling a closed ephemeral port ends up connected to itself.
      `--port=${clientPort}`,
      `--join=${cluster.joinAddresses}`,
      `--data-dir=${folder}/client`,
    ]);
    const backends = [...cluster.urls, client.url].map((url) => new URL(url).host);
    writeFileSync(join(folder, "proxy.conf"), settings(port, backends, folder));
    tracked(
      Bun.spawn([name, ...flags, join(folder, "proxy.conf")], {
        stderr: Bun.file(join(folder, "proxy.log")),
      }),
    );
    await until("the proxy listens", async () => fetch(`http://127.0.0.1:${port}/health`).catch(() => undefined));

    const stopServer = async (at) => {
      process.kill(cluster.pidOf(at), "SIGTERM");
      await until("the server has stopped", () => !existsSync(`/proc/${cluster.pidOf(at)}`));
      await cluster.kill(at);
    };
    expect(await failuresDuring(port, async () => client.end("SIGTERM"))).toEqual([]);
    const follower = ((await cluster.leaderAt()) + 1) % 3;
    expect(await failuresDuring(port, async () => stopServer(follower))).toEqual([]);
    // Only a health check would keep writes from a server that starts.
    await cluster.restart(follower);
    const leader = await cluster.leaderAt();
    expect(await failuresDuring(port, async () => stopServer(leader))).toEqual([]);
  });

/** Writes through the proxy before, during and after `stop`. */
async function failuresDuring(port: number, stop: () => Promise<unknown>): Promise<string[]> {
  const failures = [];
  let [count, isRunning] = [0, true];
  // nginx would repeat a PUT.
  const body = JSON.stringify({ operations: [{ op: "set", key: "a", value: "1" }] });
  const request = { method: "POST", body, headers: { "content-type": "application/json" } };
  const write = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/kv/txn`, request).catch(String);
    const outcome = typeof response === "string" ? response : `${response.status} ${await response.text()}`;
    if (!outcome.startsWith("200 ")) failures.push(outcome);
    count += 1;
    if (isRunning) await write();
  };
  stopAtCleanUp(() => (isRunning = false));
  const writers = Promise.all(Array.from({ length: WRITERS }, write));
  await until("writes are done", () => count > 100);
  await stop();
  const before = count;
  await until("more writes are done", () => count > before + 100);
  isRunning = false;
  await writers;
  return failures;
}

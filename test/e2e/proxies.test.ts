// A proxy repeats no write, so it must learn of a stop before the agent refuses one.
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { startKonsul } from "../bench/systems.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, startAgent, temporaryFolder, tracked } from "./agent-process.ts";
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
    const cluster = await startKonsul(3, [...common, "--limit-disk-reserve-bytes=0", ...TIMEOUTS]);
    const [[port], folder] = [freePorts(1), temporaryFolder()];
    const client = await startAgent([
      ...common,
      "--client",
      `--join=${cluster.joinAddresses}`,
      `--data-dir=${folder}/client`,
    ]);
    const backends = [...cluster.urls, client.url].map((url) => new URL(url).host);
    writeFileSync(join(folder, "proxy.conf"), settings(port, backends, folder));
    tracked(Bun.spawn([name, ...flags, join(folder, "proxy.conf")], { stderr: "ignore" }));
    await until("the proxy listens", async () => fetch(`http://127.0.0.1:${port}/health`).catch(() => undefined));

    const failures = [];
    let [count, isRunning] = [0, true];
    // nginx would repeat a PUT.
    const body = JSON.stringify({ operations: [{ op: "set", key: "a", value: "1" }] });
    const request = { method: "POST", body, headers: { "content-type": "application/json" } };
    const write = async () => {
      const response = await fetch(`http://127.0.0.1:${port}/kv/txn`, request);
      const text = await response.text();
      if (!response.ok) failures.push(`${response.status} ${text}`);
      count += 1;
      if (isRunning) await write();
    };
    const writers = Promise.all(Array.from({ length: WRITERS }, write));
    const untilMoreWrites = async () => {
      const before = count;
      await until("more writes are done", () => count > before + 300);
    };
    await untilMoreWrites();
    await client.end("SIGTERM");
    const leader = await cluster.leaderAt();
    for (const at of [(leader + 1) % 3, leader]) {
      await untilMoreWrites();
      process.kill(cluster.pidOf(at), "SIGTERM");
      await until("the server has stopped", async () => !(await Bun.file(`/proc/${cluster.pidOf(at)}/stat`).exists()));
      await cluster.kill(at);
      await untilMoreWrites();
      if (at !== leader) await cluster.restart(at);
    }
    isRunning = false;
    await writers;
    expect(failures).toEqual([]);
  });

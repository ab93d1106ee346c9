// A proxy repeats no write, so it must learn of a stop before the server refuses one.
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as M from "../../../src/api/etcd/messages.ts";
import { connect, key } from "../../api/etcd-client.ts";
import { cleanUp, temporaryFolder } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { startServers } from "./three-servers.ts";

const WRITERS = 16;

const PROXIES = {
  haproxy: {
    flags: ["-db", "-f"],
    settings: (port, backends) => `defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
  option redispatch 1
listen etcd
  bind 127.0.0.1:${port} proto h2
${backends.map((backend) => `  server s${backend} 127.0.0.1:${backend} proto h2\n`).join("")}`,
  },
  nginx: {
    flags: ["-e", "stderr", "-c"],
    settings: (port, backends, folder) => `daemon off; master_process off; pid ${folder}/pid; events {}
http {
  access_log off;
  ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${folder};`).join(" ")}
  upstream etcd { ${backends.map((backend) => `server 127.0.0.1:${backend} max_fails=0;`).join(" ")} keepalive 64; }
  server { listen 127.0.0.1:${port} http2; keepalive_requests 100000000; location / { grpc_pass grpc://etcd; } }
}`,
  },
};

let proxy;
afterEach(async () => {
  proxy?.kill("SIGKILL");
  await cleanUp();
});

for (const [name, { flags, settings }] of Object.entries(PROXIES))
  test.if(requires(name))(
    `a graceful stop of a follower or the leader fails no write, nor does its restart, behind ${name}`,
    async () => {
      const { cluster, stop, ports: backends } = await startServers();
      const [port] = freePorts(1);
      const folder = temporaryFolder();
      writeFileSync(join(folder, "proxy.conf"), settings(port, backends, folder));
      proxy = Bun.spawn([name, ...flags, join(folder, "proxy.conf")], { stderr: "ignore" });
      const listens = async () => Bun.connect({ hostname: "127.0.0.1", port, socket: { data: () => undefined } });
      (await until("the proxy listens", async () => listens().catch(() => undefined))).end();

      const failures = [];
      let [count, isRunning] = [0, true];
      const write = async (client) => {
        const outcome = await client.ask("KV/Put", [M.PutRequest, M.PutResponse], key("a")).catch(String);
        if (outcome?.header === undefined) failures.push(outcome ?? "no gRPC status");
        count += 1;
        if (isRunning) await write(client);
      };
      const clients = Array.from({ length: WRITERS }, () => connect(`http://127.0.0.1:${port}`));
      const writers = Promise.all(clients.map(write));
      const untilMoreWrites = async () => {
        const before = count;
        await until("more writes are done", () => count > before + 300);
      };
      const leader = await cluster.leaderAt();
      for (const at of [(leader + 1) % 3, leader]) {
        await untilMoreWrites();
        await stop(at);
        await untilMoreWrites();
        if (at !== leader) await cluster.restart(at);
      }
      isRunning = false;
      await writers;
      for (const client of clients) client.close();
      expect(failures).toEqual([]);
    },
  );

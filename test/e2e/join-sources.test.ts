import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, startAgent, temporaryFolder, tracked } from "./agent-process.ts";
import { createNetwork, type Network } from "./network.ts";
import { site, untilPut, untilVoters } from "./site.ts";

let network: Network | undefined;

afterEach(async () => {
  await cleanUp();
  network?.remove();
  network = undefined;
});

test("servers and a client agent find each other through a command that fails at first", async () => {
  const { flags, folder, http, peer, urls } = site(4);
  const list = join(folder, "servers.csv");
  const source = `--join=exec=cut -d, -f2 '${list}'`;
  const servers = [0, 1, 2].map((at) => launchAgent(flags(at, "--bootstrap-expect=3", source)));
  const own = [`--port=${http[3]}`, `--data-dir=${join(folder, "client")}`, "--node-name=app", "--join-token=secret"];
  const client = launchAgent(["--client", ...own, source]);
  for (const agent of [...servers, client]) await untilLogged(agent, "exit code 1: cut:");
  expect(client.log()).not.toContain("waits for a join");
  // A server that is gone stays listed for a while.
  writeFileSync(list, `gone,127.0.0.1:${peer[3]}\n`);
  await untilLogged(client, "Cannot connect to any server");
  await untilLogged(servers[0], "Resolved the join addresses");
  await Bun.write(list, [0, 1, 2].map((at) => `server,127.0.0.1:${peer[at]}\n`).join(""));
  const all = await untilVoters(urls.slice(0, 3), 3);
  expect(new Set(all.map((status) => status.cluster_id)).size).toBe(1);
  await untilPut(urls[3], "a");
});

test("a join request cannot name a command", async () => {
  const { flags, folder, http, peer, urls } = site(3);
  const server = await startAgent(flags(0, "--bootstrap"));
  const waiting = launchAgent(flags(1, "--raft"));
  const own = [`--port=${http[2]}`, `--data-dir=${join(folder, "client")}`, "--node-name=app", "--join-token=secret"];
  await startAgent(["--client", ...own, `--join=exec=echo 127.0.0.1:${peer[0]}`]);
  await untilLogged(waiting, "Waiting for an invitation");
  const entry = `exec=touch ${join(folder, "ran")} #`;
  for (const url of urls) {
    const response = await fetch(`${url}/v1/agent/join/${encodeURIComponent(entry)}`, { method: "PUT" });
    expect([url, response.ok]).toEqual([url, false]);
  }
  expect((await konsul(["cluster", "join", "--address", entry], { url: server.url })).problems).toContain("HOST:PORT");
  expect(existsSync(join(folder, "ran"))).toBe(false);
});

test.if(requires("network namespaces", "permission to mount", "dnsmasq"))(
  "servers and a client agent find each other, and the servers their own names, through SRV records",
  async () => {
    network = createNetwork(4);
    const { address, inside } = network;
    const folder = temporaryFolder();
    const resolver = join(folder, "resolv.conf");
    writeFileSync(resolver, `nameserver ${address(3)}\n`);
    const serveDns = (...records: string[]) => {
      const isolated = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/test/"];
      return tracked(Bun.spawn([...inside(3), "dnsmasq", ...isolated, ...records], { stderr: "ignore" }));
    };
    const start = (at: number, ...more: string[]) =>
      launchAgent(
        ["--host=0.0.0.0", "--insecure", `--data-dir=${join(folder, `n${at}`)}`, "--join-token=secret", ...more],
        [...inside(at), "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver],
      );
    const empty = serveDns();
    const answers = () => Bun.spawnSync([...inside(3), "ss", "-Hlun", "sport = 53"]).stdout.length > 0;
    await until("the DNS server listens", answers);
    const shared = ["--raft-bind-addr=0.0.0.0:7007", "--raft-advertise-addr=auto", "--bootstrap-expect=3"];
    const servers = [0, 1, 2].map((at) => start(at, ...shared, "--join=_konsul._tcp.konsul.test"));
    const client = start(3, "--client", "--node-name=app", "--join=srv=_konsul._tcp.konsul.test");
    for (const agent of [...servers, client]) await untilLogged(agent, "NXDOMAIN");
    empty.kill();
    await empty.exited;
    serveDns(
      ...[0, 1, 2].flatMap((at) => [
        `--srv-host=_konsul._tcp.konsul.test,s${at}.konsul.test,7007`,
        `--host-record=s${at}.konsul.test,${address(at)}`,
      ]),
    );
    const urls = [0, 1, 2, 3].map((at) => `http://${address(at)}:8888`);
    const [status] = await untilVoters(urls.slice(0, 3), 3);
    const names = [0, 1, 2].map((at) => `s${at}.konsul.test:7007`);
    expect(new Set(status.nodes.map((node) => node.address))).toEqual(new Set(names));
    await untilPut(urls[3], "a");
  },
);

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, temporaryFolder } from "./agent-process.ts";
import { createNetwork, ip, type Network } from "./network.ts";
import { statusOf, untilPut } from "./site.ts";

let network: Network | undefined;

afterEach(async () => {
  await cleanUp();
  network?.remove();
});

test.if(requires("network namespaces"))("four servers with one file and one host name form one cluster", async () => {
  network = createNetwork(4);
  const { address, inside, names } = network;
  const folder = temporaryFolder();
  const file = join(folder, "server.yaml");
  writeFileSync(
    file,
    `host: 0.0.0.0
insecure: true
raft:
  bind_addr: 0.0.0.0:7000
  advertise_addr: auto
  bootstrap_expect: 3
  join_addresses: [${address(0)}, ${address(1)}, ${address(2)}]
  join_tokens: [secret]
  heartbeat_timeout: 5s
  election_timeout: 5s
  leader_lease_timeout: 5s
`,
  );
  expect((await konsul(["config", "validate", file])).code).toBe(0);
  const start = (at) => launchAgent([`--config=${file}`, `--data-dir=${join(folder, `n${at}`)}`], inside(at));
  ip("-n", names[2], "addr", "flush", "dev", "eth0");
  const [extra, , , late] = [3, 0, 1, 2].map(start);
  await untilLogged(late, "there is no route to");
  await untilLogged(extra, "other servers do not replace a join address");
  ip("-n", names[2], "addr", "add", `${address(2)}/24`, "dev", "eth0");

  const hosts = [0, 1, 2, 3].map(address);
  const urls = hosts.map((host) => `http://${host}:8888`);
  const all = await until("all know four members", () => Promise.all(urls.map(statusOf)), {
    is: (statuses) => statuses.every(({ nodes }) => nodes?.length === 4),
  });
  expect(new Set(all.map((status) => status.cluster_id)).size).toBe(1);
  expect(new Set(all[0].nodes.map((node) => node.address))).toEqual(new Set(hosts.map((host) => `${host}:7000`)));
  await untilPut(urls[3], "a");
  const catalog = async () => (await fetch(`${urls[0]}/v1/catalog/nodes`)).json().catch(() => []);
  await until("each server has a node", async () => (await catalog()).map((node) => node.Address).toSorted(), {
    equals: hosts,
  });

  extra.child.kill("SIGHUP");
  await untilLogged(extra, "Configuration reloaded");
  await extra.end("SIGTERM");
  await untilLogged(extra, "Stopped");
  expect(extra.log()).not.toContain("need a restart");
});

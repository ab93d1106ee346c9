import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, launchAgent, temporaryFolder } from "./agent-process.ts";
import { createNetwork, run, type Network } from "./network.ts";

let network: Network | undefined;

afterEach(async () => {
  await cleanUp();
  network?.remove();
});

test.if(requires("network namespaces"))("each kind of agent logs the address and cause of a failed join", async () => {
  network = createNetwork(2);
  const { address, inside } = network;
  const folder = temporaryFolder();
  const causes = new Map([
    [`${address(0)}:7000`, "no response on TCP port 7000: a firewall drops the packets"],
    [`${address(0)}:7001`, "TCP port 7001: nothing listens there, a firewall rejects it"],
    [`${address(0)}:7002`, "join token"],
  ]);
  run(...inside(0), "iptables", "-A", "INPUT", "-p", "tcp", "--dport", "7000", "-j", "DROP");
  run(...inside(0), "iptables", "-A", "INPUT", "-p", "tcp", "--dport", "7001", "-j", "REJECT");
  const start = (at: number, ...more: string[]) => {
    const own = [`--port=${8880 + at}`, `--dns-port=${8600 + at}`, `--data-dir=${join(folder, `n${at}`)}`];
    return launchAgent([...own, ...more], inside(Math.min(at, 1)));
  };
  await untilLogged(
    start(0, `--raft-bind-addr=${address(0)}:7002`, "--bootstrap", "--join-token=another"),
    "Listening",
  );
  const bind = (at: number) => `--raft-bind-addr=${address(1)}:${7000 + at}`;
  const shared = [`--join=${[...causes.keys()].join(",")}`, "--join-token=secret"];
  const agents = [
    start(1, ...shared, bind(1)),
    start(2, ...shared, bind(2), "--bootstrap"),
    start(3, ...shared, bind(3), "--bootstrap-expect=3"),
    start(4, ...shared, "--client"),
  ];
  for (const [target, cause] of causes) {
    const line = new RegExp(`${target}[^;\\n]*${cause}`);
    await until(`all agents log ${line.source}`, () => agents.every(({ log }) => line.test(log())));
  }

  const remote = await konsul(["kv", "get", "a"], { url: `http://${address(0)}:8888` });
  expect(remote.problems).toContain("no firewall blocks TCP port 8888");
});

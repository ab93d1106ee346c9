import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { cleanUp, launchAgent } from "../agent-process.ts";
import { createNetwork, ip, type Network } from "../network.ts";

const CAN_RUN = requires("network namespaces", "dig");
const LATE = ["172.17.0.1", "fd00:17::1"];

let network: Network | undefined;

afterEach(async () => {
  await cleanUp();
  network?.remove();
});

function host() {
  network = createNetwork(1);
  const inside = network.inside(0);
  const [name] = network.names;
  const responds = async (address: string, transport: string) => {
    const words = ["dig", `@${address}`, "-p", "8600", transport, "+time=1", "+tries=1", "consul.service.consul"];
    return (await Bun.spawn([...inside, ...words], { stdout: "ignore", stderr: "ignore" }).exited) === 0;
  };
  return {
    start: (...flags: string[]) => launchAgent(["--dev", "--port=0", ...flags], inside),
    add: (address: string) => ip("-n", name, "addr", "add", address, "dev", "eth0"),
    untilServed: async (address: string) => {
      for (const transport of ["+notcp", "+tcp"])
        await until(`${address} responds with ${transport}`, () => responds(address, transport));
    },
  };
}

test.if(CAN_RUN).each([
  ["a server serves its other addresses, and", false, ["127.0.0.1"]],
  ["a client agent serves its other addresses, and", true, ["127.0.0.1"]],
  ["a server without any of its addresses", false, []],
])("%s adds each address of dns.host when it appears", async (_, isClient, present) => {
  const { start, add, untilServed } = host();
  const joining = isClient ? ["--client", "--join=127.0.0.1:7000", "--join-token=secret"] : [];
  if (isClient) start("--dns-port=0", "--bootstrap", "--raft-bind-addr=127.0.0.1:7000", "--join-token=secret");
  const agent = start(...joining, `--dns-host=${[...LATE, ...present].join()}`);
  await untilLogged(agent, "Cannot listen for DNS");
  expect(agent.log()).toContain(`${LATE[0]}: this host lacks the address`);
  for (const address of present) await untilServed(address);
  for (const address of LATE) {
    add(address);
    await untilServed(address);
  }
  expect(agent.log().match(/Cannot listen for DNS/g)).toHaveLength(LATE.length);
  expect(await agent.end("SIGTERM")).toBe(0);
});

test.if(CAN_RUN)("with an explicit dns.port, a missing address ends the agent, which names the cause", async () => {
  const agent = host().start("--dns-port=8600", `--dns-host=127.0.0.1,${LATE[0]}`);
  expect(await agent.child.exited).toBe(1);
  await untilLogged(agent, "Cannot listen for DNS");
  expect(agent.log()).toContain(`${LATE[0]}: this host lacks the address`);
});

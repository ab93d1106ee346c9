// Dials names whose addresses are in different states, as a server and a client agent do. See addresses.test.ts.
import { connect, createServer } from "node:net";
import { Link } from "../../../src/agent/client/link.ts";
import { Connections } from "../../../src/transport/connections.ts";
import { mintPeerKey } from "../../../src/transport/peer-key.ts";
import { clock, memberOf, startPeer } from "../../../src/transport/testing/peers.ts";
import { until } from "../../until.ts";

const { role, cases } = JSON.parse(process.argv[2]);
const ADDRESSES = ["127.0.0.10", "127.0.0.11", "127.0.0.12"];
const NAMES = ["one.test", "two.test", "three.test"];
const ignore = () => undefined;
const emptyServer = startPeer();

/** Gives each address of a name its state at this port. Returns the server behind those that work. */
function setUp(states: readonly string[], port: number) {
  const server = startPeer();
  for (const [at, state] of states.entries()) {
    const behind = { works: server, empty: emptyServer }[state];
    const accept = (socket) => {
      socket.on("error", ignore);
      if (behind !== undefined)
        socket.pipe(connect(behind.transport.port, "127.0.0.1").on("error", ignore)).pipe(socket);
    };
    if (behind !== undefined || state === "frozen") createServer(accept).listen(port, ADDRESSES[at]);
    if (state === "silent") rules.push(`-A INPUT -d ${ADDRESSES[at]} -p tcp --dport ${port} -j DROP`);
  }
  return { server, address: `${NAMES[states.length - 1]}:${port}`, hasServer: states.includes("works") };
}

function dialAsServer({ server, address }) {
  const { transport } = startPeer();
  transport.setMembers([{ ...memberOf(server), address }]);
  return () => transport.connected().length > 0;
}

function dialAsClientAgent({ server, address }) {
  let isReached = false;
  server.transport.serveAgents({ onReady: () => void (isReached = true), onFrame: ignore, onClosed: ignore });
  const connections = new Connections({
    ...startPeer().options,
    peerKey: mintPeerKey(),
    publicKeyOf: () => "",
    onClosed: ignore,
  });
  const events = { onMessage: ignore, onAlone: ignore, onServerLost: ignore, logger: { info: ignore, warn: ignore } };
  const link = new Link({
    ...events,
    clock,
    connections,
    random: () => 0,
    addresses: () => [address],
    hello: () => ({}),
  });
  return () => isReached && link !== undefined;
}

async function outcomeOf(target): Promise<string> {
  if (target.hasServer) {
    const isReached = role === "server" ? dialAsServer(target) : dialAsClientAgent(target);
    return until("the server is reached", isReached).then(
      () => "reached",
      () => "not reached",
    );
  }
  const request = { method: "none", body: new Uint8Array(), timeoutMs: 5000 };
  const { reason } = await new Promise((resolve) => startPeer().transport.ask(target.address, request, resolve));
  return String(reason).includes("nothing listens there") ? "refused" : "not refused";
}

const rules: string[] = [];
const targets = cases.map((states, at) => setUp(states, 7000 + at));
await Bun.$`iptables-restore --wait < ${Buffer.from(["*filter", ...rules, "COMMIT", ""].join("\n"))}`;
// A refusal must be seen before the dial's timeout. So these cases run before the others keep this process busy.
const early = new Map<object, string>();
for (const [at, target] of targets.entries())
  if (cases[at].every((state) => state === "refuses")) early.set(target, await outcomeOf(target));
console.log(JSON.stringify(await Promise.all(targets.map(async (target) => early.get(target) ?? outcomeOf(target)))));
process.exit(0);

import { expect, test } from "bun:test";
import { Link } from "../../src/agent/client/link.ts";
import { messageFormat } from "../../src/agent/protocol/messages.ts";
import { format } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";

/** Servers that take every machine in. Each address is one of them. */
function createServers(clock) {
  const [dialed, all] = [[], []];
  const dial = ({ to }, events) => {
    dialed.push(clock.now());
    const say = (message) => events.onFrame(connection, { kind: "agent", body: format.encode(messageFormat, message) });
    const connection = {
      peer: { id: to.host, incarnation: "1" },
      isReady: true,
      isClosed: false,
      localAddress: "",
      get heardAt() {
        return clock.now();
      },
      sendFrame: (_, write) => {
        const sent = format.decode(messageFormat, format.encode({ write: (out) => write(out) }, undefined));
        if (sent.kind === "hello") clock.defer(() => say(WELCOME));
        return true;
      },
      close: () => {
        if (connection.isClosed) return;
        connection.isClosed = true;
        connection.isReady = false;
        events.onClosed(connection);
      },
    };
    all.push({ connection, say });
    clock.defer(() => events.onReady(connection));
    return connection;
  };
  return { dialed, all, connections: { dial } };
}

const WELCOME = {
  kind: "welcome",
  protocol: 1,
  lineage: "c.1",
  clusterId: "c",
  epoch: { counter: 1, random: "00000000" },
  datacenter: "dc1",
  hasAccessControl: false,
  isAllowedByDefault: true,
};
const HELLO = { protocol: 1, version: "1", address: "a", meta: [], lineage: "", index: 0 };

function begin(addresses) {
  const clock = createManualClock();
  const { connections, ...servers } = createServers(clock);
  const ignore = () => undefined;
  const link = new Link({
    clock,
    random: () => 0.5,
    connections,
    addresses: () => addresses,
    hello: () => HELLO,
    onMessage: ignore,
    onAlone: ignore,
    onServerLost: ignore,
    logger: { info: ignore, warn: ignore },
  });
  return { clock, link, ...servers };
}

test("a backup or a watch goes on at the server that a machine has left, until it ends", async () => {
  const { clock, link, all } = begin(["a:1", "b:1"]);
  clock.advance(1000);
  const [first] = all;
  const { server } = link;
  const request = { method: "GET", path: "/snapshot", headers: [], body: new Uint8Array(0) };
  const asked = server.requests.forward({ ...request, signal: new AbortController().signal });
  const part = { number: 1, body: new Uint8Array([1]) };
  first.say({ kind: "answer", ...part, status: 200, headers: [], hasMore: true, index: 1 });
  const { response } = await asked;
  first.say({ kind: "leave", to: "" });
  clock.advance(60_000);
  expect([link.server.key === server.key, first.connection.isClosed]).toEqual([false, false]);
  first.say({ kind: "part", ...part, hasMore: false });
  expect(await response.bytes()).toEqual(new Uint8Array([1, 1]));
  clock.advance(5000);
  expect(first.connection.isClosed).toBe(true);
  link.stop();
});

test.each([
  ["one server", ["a:1", "a:2"], 50],
  ["two servers", ["a:1", "b:1"], 2],
])("a machine of %s does not look for another one all the time", (_, addresses, most) => {
  const { clock, link, dialed } = begin(addresses);
  clock.advance(3_600_000);
  expect(link.server).toBeDefined();
  expect(dialed.length).toBeGreaterThan(1);
  expect(dialed.length).toBeLessThanOrEqual(most);
  link.stop();
});

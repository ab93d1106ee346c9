// The budget on the DNS and peer ports.
import { afterEach, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { openAgent, startCluster, startMachine, stopAgents } from "./agent.ts";

const QUERY = Buffer.from("\0\x1d\0\x01\x01\0\0\x01\0\0\0\0\0\0\x04none\x06consul\0\0\x01\0\x01", "latin1");

afterEach(stopAgents);

async function open(port: number) {
  const client = { socket: connect(port, "127.0.0.1"), bytes: 0, isClosed: false };
  client.socket.on("error", () => undefined).on("close", () => (client.isClosed = true));
  client.socket.on("data", ({ length }) => (client.bytes += length));
  await once(client.socket, "connect");
  return client;
}

test("DNS answers every pipelined query, and drops a query that never ends", async () => {
  const [port] = freePorts(1);
  const { leader } = await startCluster({ "dns.port": port }, 1);
  const [one, many, dripping] = [await open(port), await open(port), await open(port)];
  one.socket.end(QUERY);
  many.socket.end(Buffer.alloc(20_000 * QUERY.length, QUERY));
  await until("both have their answers", () => one.isClosed && many.isClosed);
  expect([one.bytes > 0, many.bytes]).toEqual([true, 20_000 * one.bytes]);
  await until("it is dropped", () => dripping.isClosed || !dripping.socket.write("a"));
  expect(leader.log()).toMatch(/Rejected a caller.*port=dns.*waited 10 s for a query/);
});

test("client agents beyond the limit are told why, and silent connections keep none out", async () => {
  const { leader, peers } = await startCluster({ "limits.max_connections": 3, "dns.port": 0 }, 1);
  for (let count = 0; count < 20; count += 1) await open(Number(peers[0].split(":")[1]));
  for (const name of ["a", "b"]) await startMachine(peers, { "raft.node_name": name, "dns.port": 0 });
  const settings = { client: true, "raft.join_addresses": peers, "raft.join_tokens": ["secret"], "dns.port": 0 };
  const late = await openAgent({ ...settings, "raft.node_name": "late" });
  await until("it knows why", () => late.log().includes("the agent has reached limits.max_connections"));
  expect(leader.log()).toMatch(/Rejected a caller.*port=peer/);
});

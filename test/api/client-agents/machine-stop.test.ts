// The applications of a client agent have no other agent, so it closes its HTTP ports as late as it can.
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { make } from "../../../src/transport/testing/make-certificate.ts";
import { cleanUp, temporaryFolder } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { exchange, openSocket, requestOf, shakeHands, stepDrains } from "../../integration/drain-steps.ts";
import { requires } from "../../requires.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

afterEach(stopAgents);
afterEach(cleanUp);

const HOSTS = ["127.0.0.1", "127.0.0.2"];
const IS_LINUX = requires("linux");
const WRITE = requestOf("PUT /v1/kv/a");

async function startWithPorts() {
  const { peers } = await startCluster();
  const [port, consul, plain, etcd] = freePorts(4);
  const [certFile, keyFile] = ["cert", "key"].map((name) => join(temporaryFolder(), name));
  const { cert, key } = await make("a", undefined);
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key, { mode: 0o600 });
  const tls = { "tls.enabled": true, "tls.cert_file": certFile, "tls.key_file": keyFile, "tls.plain_port": plain };
  const agent = await startMachine(peers, { host: HOSTS, port, "consul.port": consul, "etcd.port": etcd, ...tls });
  const listeners = HOSTS.flatMap((host) =>
    [port, consul, plain].map((one) => ({
      open: async () => openSocket(one, host),
      write: async (socket, text = WRITE) => exchange(one === plain ? socket : await shakeHands(socket), text),
    })),
  );
  const writeToAll = async () => Promise.all(listeners.map(async ({ open, write }) => write(await open())));
  return { agent, listeners, writeToAll, etcd };
}

const all = (outcome) => Array.from({ length: 6 }, () => outcome);

test.if(IS_LINUX)("all HTTP listeners accept writes until the pool of one is drained, and serve the last", async () => {
  const { agent, listeners, writeToAll, etcd } = await startWithPorts();
  const pooled = listeners[3];
  for (let count = 0; count < 3; count += 1) await pooled.write(await pooled.open());
  const register =
    'PUT /v1/agent/service/register HTTP/1.1\r\nHost: localhost\r\nContent-Length: 12\r\n\r\n{"Name":"a"}';
  const seen = { during: [], probes: [], late: [], etcd: "" };
  let late = [];
  let lastWrites;
  const refusal = async (opened) =>
    opened.then(
      () => "open",
      ({ code }) => code,
    );
  const writeLast = async () => {
    seen.late = await Promise.all(listeners.map(async ({ write }, at) => write(late[at], register)));
  };
  using drains = stepDrains({
    // The pool has 15 rounds, and the other listeners have at most a few.
    old: async (round) => {
      if (round < 15) return;
      seen.during = await writeToAll();
      const probe = async (name) => pooled.write(await pooled.open(), requestOf(`GET /health/${name}`));
      seen.probes = [await probe("ready"), await probe("live")];
      seen.etcd = await refusal(openSocket(etcd));
      late = await Promise.all(listeners.map(async ({ open }) => open()));
    },
    last: async () => (lastWrites ??= writeLast()),
  });
  await agent.stop({ withinMs: 3_600_000 });
  expect(seen).toEqual({
    during: all("200 close"),
    probes: ["503 close", "200 close"],
    late: all("200 close"),
    etcd: "ECONNREFUSED",
  });
  expect(drains.rounds.closing).toBe(6);
});

test.if(IS_LINUX)("the HTTP listeners stay open while etcd's port drains", async () => {
  const { agent, etcd } = await startWithPorts();
  const call = await shakeHands(await openSocket(etcd));
  const head = "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 14\r\n\r\n";
  expect(await exchange(call, head)).toBe("100");
  using drains = stepDrains();
  const stopped = agent.stop({ withinMs: 3_600_000 });
  // The call would hold etcd's drain for 2 s. After a stall, this earlier timer still fires first.
  await Bun.sleep(1000);
  const closedEarly = drains.rounds.closing;
  call.write('{"key":"YQ=="}');
  await stopped;
  expect([closedEarly, drains.rounds.closing]).toEqual([0, 6]);
});

test.if(IS_LINUX)("a short shutdown timeout ends the wait for a pool in time to close the listeners", async () => {
  const { agent, listeners } = await startWithPorts();
  for (let count = 0; count < 3; count += 1) await listeners[0].write(await listeners[0].open());
  const ended = Promise.withResolvers();
  const order = [];
  using drains = stepDrains({ old: async () => ended.promise, closing: () => order.push("closing") });
  const stopped = agent.stop({ withinMs: 1000 });
  await Bun.sleep(900);
  order.push("deadline");
  await stopped;
  ended.resolve();
  expect([drains.rounds.closing, order.at(-1)]).toEqual([6, "deadline"]);
});

test.if(IS_LINUX)("a health probe on a new connection passes during the drain", async () => {
  const { agent, listeners } = await startWithPorts();
  const { open, write } = listeners[2];
  for (let count = 0; count < 3; count += 1) await write(await open());
  let response;
  using _ = stepDrains({ old: async () => (response ??= await write(await open(), requestOf("GET /health/live"))) });
  await agent.stop({ withinMs: 3_600_000 });
  expect(response).toBe("200 close");
});

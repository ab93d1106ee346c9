// The drain of a client agent's listener. `src/api/http/server.test.ts` has that of a server.
import { afterEach, describe, expect, test } from "bun:test";
import { startHttpServer } from "../../src/api/http/index.ts";
import { Budget } from "../../src/base/index.ts";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { exchange, openSocket, requestOf, shakeHands, stepDrains } from "./drain-steps.ts";

const { cert, key } = await make("a", undefined);
const servers = [];

afterEach(async () => Promise.all(servers.splice(0).map(async (server) => server.stop(true))));

function listen(isSecure) {
  let waitCount = 0;
  const fetch = (request, listener) => {
    if (!request.url.endsWith("/waits")) return new Response("served");
    listener.admitLong(request, false);
    waitCount += 1;
    return new Promise((resolve) => request.signal.addEventListener("abort", () => resolve(new Response())));
  };
  const clock = { now: () => 0, at: () => ({ cancel: () => undefined }), defer: (run) => setImmediate(() => run()) };
  const { http: budget } = new Budget({ clock, limitOf: () => 1e9, onRejection: () => undefined }).ports;
  const tls = isSecure ? { tls: () => ({ cert, key }) } : {};
  const server = startHttpServer({ fetch }, { host: "127.0.0.1", port: 0, budget, ...tls });
  servers.push(server);
  const upgrade = async (socket) => (isSecure ? shakeHands(socket) : socket);
  const open = async () => upgrade(await openSocket(server.port));
  return {
    port: server.port,
    open,
    upgrade,
    openIdle: async (count) => {
      const pool = await Promise.all(Array.from({ length: count }, open));
      for (const socket of pool) expect(await exchange(socket)).toBe("200");
      return pool;
    },
    openWaiting: async () => {
      const before = waitCount;
      (await open()).write(requestOf("GET /waits"));
      await until("the query waits", () => waitCount > before);
    },
    drain: async () => {
      await server.drainWhileAccepting();
      await server.finishDrain();
    },
  };
}

describe.if(requires("linux")).each([
  ["HTTP", false],
  ["HTTPS", true],
])("over %s", (_, isSecure) => {
  test.each([
    [0, 0],
    // The single connection may be in its TLS handshake.
    [1, isSecure ? 5 : 1],
    [3, 15],
  ])("beside %d idle connections, new ones are served and do not change the %d rounds", async (idleCount, rounds) => {
    const port = listen(isSecure);
    await port.openWaiting();
    await port.openIdle(idleCount);
    const outcomes = new Set();
    using drains = stepDrains({
      old: async (round) => {
        for (let count = 0; count < (round === 1 ? 50 : 1); count += 1) outcomes.add(await exchange(await port.open()));
        await port.openWaiting();
      },
    });
    await port.drain();
    expect([drains.rounds.old, ...outcomes]).toEqual(rounds === 0 ? [0] : [rounds, "200 close"]);
    expect(drains.rounds.last).toBe(0);
    expect(await port.open().catch(({ code }) => code)).toBe("ECONNREFUSED");
  });

  test("a pool that still sends keeps all rounds", async () => {
    const port = listen(isSecure);
    const pool = await port.openIdle(3);
    const outcomes = [];
    using drains = stepDrains({
      old: async (round) => [1, 29].includes(round) && outcomes.push(await exchange(pool.pop())),
    });
    await port.drain();
    expect([drains.rounds.old, ...outcomes]).toEqual([30, "200 close", "200 close"]);
  });

  test("a connection that sends its first bytes after the listener has closed is served", async () => {
    const port = listen(isSecure);
    await port.openIdle(1);
    let late;
    let outcome;
    using drains = stepDrains({
      old: async () => (late = await openSocket(port.port)),
      last: async (round) => round === 1 && (outcome = await exchange(await port.upgrade(late))),
    });
    await port.drain();
    expect([drains.rounds.closing, outcome]).toEqual([1, "200 close"]);
  });

  test.each([
    ["is silent", "", 10],
    ["has stalled in its handshake or request", isSecure ? "\u0016\u0003\u0001" : "PUT /a HT", 30],
  ])("a new connection that %s is awaited only briefly", async (_what, text, rounds) => {
    const port = listen(isSecure);
    await port.openIdle(1);
    using drains = stepDrains({ old: async () => (await openSocket(port.port)).write(text) });
    await port.drain();
    expect(drains.rounds.last).toBe(rounds);
  });
});

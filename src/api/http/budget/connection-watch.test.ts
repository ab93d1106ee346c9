import { afterEach, describe, expect, spyOn, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import { requires } from "../../../../test/requires.ts";
import { until } from "../../../../test/until.ts";
import { Budget } from "../../../base/index.ts";
import { startHttpServer } from "../server.ts";
import { kernelSockets } from "./kernel-sockets.ts";

const ends = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

/** A listener on a clock that stands still, so that the time of the watch's timer is its rest. */
function setUp(limit = 100) {
  const timers = [];
  const at = (due, task) => (timers.push({ due, task }), { cancel: () => undefined });
  const clock = { now: () => 0, at, defer: setImmediate };
  const { http } = new Budget({ clock, limitOf: () => limit, onRejection: () => undefined }).ports;
  const server = startHttpServer({ fetch: () => new Response("done") }, { host: "127.0.0.1", port: 0, budget: http });
  ends.push(async () => server.stop(true));
  let timer = timers.at(-1);
  /** Runs a round, and returns the rest after it. */
  const round = async () => {
    timers.length = 0;
    timer.task();
    await new Promise((resolve) => void setImmediate(resolve));
    timer = await until("the round has ended", () => timers.at(-1));
    return timer.due;
  };
  const open = async () => {
    const socket = connect(server.port, "127.0.0.1").on("error", () => undefined);
    ends.unshift(() => socket.destroy());
    socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    await new Promise((resolve) => void socket.once("data", resolve));
    return socket;
  };
  return { http, round, open };
}

describe.if(requires("linux"))("the watch of connections", () => {
  test("rests longer while no connection is new or waits for its caller", async () => {
    const { http, round, open } = setUp();
    expect(await round()).toBe(1000);
    const socket = await open();
    await until("the kernel has the response's acknowledgement", () => isAcknowledged(socket));
    expect([await round(), await round(), http.connections.idle.size]).toEqual([250, 1000, 1]);
    socket.write("GET / HT");
    await until("the request is noticed", async () => round().then(() => http.connections.waiting.size === 1));
    expect(await round()).toBe(250);
  });

  test("does not rest longer while half of a limit is used", async () => {
    const { http, round } = setUp();
    http.streams.open({ address: "", evict: () => undefined }).force(50);
    expect(await round()).toBe(250);
  });

  test("does not examine the closed descriptors below an open one", async () => {
    const files = Array.from({ length: 200 }, () => openSync("/dev/null", "r"));
    const highest = files.pop();
    for (const fd of files) closeSync(fd);
    const idOf = spyOn(kernelSockets(), "idOf");
    ends.push(() => (closeSync(highest), idOf.mockRestore()));
    const { round } = setUp();
    idOf.mockClear();
    await round();
    const examined = idOf.mock.calls.flat();
    expect(examined).toContain(highest);
    expect(examined).not.toContain(files.at(-1));
  });
});

function isAcknowledged({ remoteAddress: address, remotePort: port }) {
  const kernel = kernelSockets();
  return kernel.connectionsAt({ address, port }).some(({ fd }) => kernel.trafficOf(fd).sent > 0);
}

import { expect, test } from "bun:test";
import { ServerConnection } from "../../src/agent/client/server-connection.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";

test("a client agent whose new certificates are never accepted gives up after three, and says why", () => {
  const dials = [];
  const dial = (_, events) => {
    const connection = { certificate: {}, close: () => events.onClosed(connection) };
    dials.push({ connection, events });
    return connection;
  };
  const certificate = { request: () => () => ({ cert: "new", key: "new" }) };
  const options = { clock: createManualClock(), timeoutMs: 1000, connections: { dial }, certificate };
  const causes = [];
  const server = new ServerConnection({ host: "a", port: 1 }, options, { onClosed: (_, why) => causes.push(why) });
  for (let at = 0; at < dials.length && at < 10; at += 1) {
    const { connection, events } = dials[at];
    events.onReady();
    events.onFrame(connection, { kind: "certificate" });
  }
  expect([dials.length, server.isReady]).toEqual([4, false]);
  expect(causes).toEqual([expect.stringContaining("load balancer")]);
});

import { expect, test } from "bun:test";
import { createStartingApp, STARTING, WAITING_FOR_CLUSTER } from "../http/index.ts";
import { nativeApi } from "./native-api.ts";

const native = nativeApi({ isMetricsPublic: false, hasSwagger: false, hasUi: false });

test("a node that waits for a cluster knows no leader, as a member without one", () => {
  const { fetch } = createStartingApp(() => WAITING_FOR_CLUSTER, [native]);
  expect(fetch(new Request("http://localhost/cluster/leader")).status).toBe(404);
  expect(fetch(new Request("http://localhost/kv/a")).status).toBe(503);
});

test("a node that waits for a cluster closes the connection, so that a balancer can move the client", () => {
  const { fetch } = createStartingApp(() => WAITING_FOR_CLUSTER, [native]);
  expect(fetch(new Request("http://localhost/kv/a")).headers.get("connection")).toBe("close");
});

test("a node that is not ready ends a browser's watch so that it reconnects, and rejects other clients", async () => {
  const { fetch } = createStartingApp(() => WAITING_FOR_CLUSTER, [native]);
  const watch = (accept: string): Response =>
    fetch(new Request("http://localhost/watch", { headers: { Accept: accept } }));
  const browser = watch("text/event-stream");
  expect([browser.status, await browser.text()]).toEqual([200, expect.stringMatching(/^retry: \d+\nevent: end\n/)]);
  expect(watch("*/*").status).toBe(503);
  expect(fetch(new Request("http://localhost/health/live/", { method: "OPTIONS" })).status).toBe(200);
});

test("a node whose Raft has not started is live, but fails the startup probe", () => {
  const { fetch } = createStartingApp(() => WAITING_FOR_CLUSTER, [native]);
  const statuses = ["", "?raft", "?raft=true", "?raft=false"].map(
    (query) => fetch(new Request(`http://localhost/health/live${query}`)).status,
  );
  expect(statuses).toEqual([200, 503, 503, 200]);
});

test("a probe that requires Raft fails while the state loads, and spares a node that waits", () => {
  const resyncing = { code: "untrusted_node", reason: "it waits for the other members" } as const;
  const statuses = [STARTING, WAITING_FOR_CLUSTER, resyncing].map((reason) => {
    const { fetch } = createStartingApp(() => reason, [native]);
    return ["", "?raft_or_waiting"].map((query) => fetch(new Request(`http://localhost/health/live${query}`)).status);
  });
  expect(statuses).toEqual([
    [200, 503],
    [200, 200],
    [200, 200],
  ]);
});

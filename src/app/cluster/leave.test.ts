import { expect, test } from "bun:test";
import { leaveCluster } from "./leave.ts";

test("a node whose removal got no response asks again and stops, although its client has disconnected", async () => {
  const client = new AbortController();
  const outcomes = [
    { kind: "lost", reason: "it died" },
    { kind: "answer", answer: { status: 404, headers: [], body: Buffer.from('{"error":"not_found"}') } },
  ];
  const toLeader = async () => {
    client.abort();
    return outcomes.shift();
  };
  const core = { role: "follower", membership: { members: new Map([[1, { id: "a" }]]), voters: [1, 2, 3] } };
  let isStopped = false;
  const context = {
    role: "server",
    replica: { status: () => ({ core, self: 1 }) },
    forwarder: { toLeader },
    clock: { now: () => 0, at: (_, run) => queueMicrotask(run) },
    limits: { requestTimeoutMs: 1000 },
    logger: { info: () => undefined },
    stopNode: () => void (isStopped = true),
  };
  const url = new URL("http://a/leave");
  const request = new Request(url.href, { method: "POST", signal: client.signal });
  const caller = { demand: async () => undefined };
  await leaveCluster(context, { request, url, method: "POST", effect: "write", requestId: "1", caller });
  expect(isStopped).toBe(true);
});

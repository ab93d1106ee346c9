import { expect, test } from "bun:test";
import { forwardToServer } from "./forward.ts";
import { WaitingRequests } from "./waiting-requests.ts";

const [READ, WRITE] = ["read", "write"].map((effect) => ({ headers: [], effect }));
const answer = () => ({ kind: "answer", index: 1, response: new Response("found") });

/** Servers of which each does with a request what its function says. */
function begin(...servers) {
  let now = 0;
  const clock = { now: () => now };
  const made = servers.map((ask) => ({ requests: { forward: async () => ask((ms) => (now += ms)) } }));
  const link = { serverUntil: async () => made.shift(), watch: () => () => undefined };
  return { clock, link, leader: () => undefined, waiting: new WaitingRequests() };
}

const lostAfter = (ms) => (pass) => {
  pass(ms);
  return { kind: "lost", reason: "it died" };
};

test("a read that has waited for long is asked again where its server dies, and a write is not", async () => {
  const read = await forwardToServer(begin(lostAfter(60_000), answer), new Request("http://m/kv/a?wait=5m"), READ);
  expect(read.kind).toBe("answer");
  const write = new Request("http://m/kv/a", { method: "PUT" });
  expect((await forwardToServer(begin(lostAfter(60_000), answer), write, WRITE)).kind).toBe("lost");
});

test("the next server has the same time to connect, however long the failed one held the read", async () => {
  for (let heldMs = 0; heldMs <= 6_000; heldMs += 100) {
    const parts = begin(lostAfter(heldMs), answer);
    const { serverUntil } = parts.link;
    const waits = [];
    parts.link.serverUntil = async (end) => (waits.push(end - parts.clock.now()), serverUntil());
    await forwardToServer(parts, new Request("http://m/kv/a"), READ);
    expect([heldMs, waits]).toEqual([heldMs, [3_000, 3_000]]);
  }
});

test("a read that every server loses at once has an end", async () => {
  const all = Array.from({ length: 100 }, () => lostAfter(100));
  expect((await forwardToServer(begin(...all), new Request("http://m/kv/a"), READ)).kind).toBe("none");
});

test("a lost heartbeat is retried, and its outcome stays unknown if no other server responds", async () => {
  const send = async (...servers) =>
    forwardToServer(begin(...servers), new Request("http://m/heartbeat/a", { method: "PUT" }), {
      headers: [],
      effect: "heartbeat",
    });
  expect((await send(lostAfter(1), answer)).kind).toBe("answer");
  expect((await send(lostAfter(1))).kind).toBe("lost");
  expect((await send(() => ({ kind: "not-sent" }))).kind).toBe("none");
});

test("the connection for a long body ends with its client", async () => {
  let isClosed = false;
  const server = { requests: { forward: async () => answer() }, close: () => void (isClosed = true) };
  const client = new AbortController();
  const headers = { "transfer-encoding": "chunked" };
  const request = new Request("http://m/kv/a", { method: "PUT", body: "long", headers, signal: client.signal });
  const parts = { clock: { now: () => 0 }, link: { dialOnce: async () => server }, leader: () => "a:1" };
  expect((await forwardToServer(parts, request, WRITE)).kind).toBe("answer");
  expect(isClosed).toBe(false);
  client.abort();
  expect(isClosed).toBe(true);
});

test("an agent that stops sends no blocking query, but still sends a write", async () => {
  const parts = begin(answer, answer);
  parts.waiting.end();
  const query = await forwardToServer(parts, new Request("http://m/kv/a?index=1"), { ...READ, waits: true });
  const write = await forwardToServer(parts, new Request("http://m/kv/a", { method: "PUT" }), WRITE);
  expect([query.kind, write.kind]).toEqual(["none", "answer"]);
});

test("a blocking query that waits for a server ends when the agent stops", async () => {
  const parts = begin();
  const asked = Promise.withResolvers();
  parts.link.serverUntil = async () => new Promise(asked.resolve);
  const query = forwardToServer(parts, new Request("http://m/kv/a?index=1"), { ...READ, waits: true });
  await asked.promise;
  parts.waiting.end();
  expect((await query).kind).toBe("none");
});

// What the holder and the waiters of `etcdctl lock` experience when Konsul takes over etcd's address.
import { connect, createServer, type Socket } from "node:net";
import { afterAll, expect, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { ETCD } from "../../conformance/etcd/server.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { startPair } from "./etcd.ts";

afterAll(stopAgents);

/** An address that leads to one server, and later to another. */
function startAddress(first: string) {
  const sockets = new Set<Socket>();
  const [port] = freePorts(1);
  let [target, sent, isDropping] = [first, "", false];
  const server = createServer((client) => {
    const onward = connect(Number(new URL(target).port), "127.0.0.1");
    for (const socket of [client, onward]) sockets.add(socket.on("error", () => {}));
    onward.pipe(client).on("end", () => onward.end());
    client.on("data", (bytes) => {
      sent += bytes.toString("latin1");
      if (!isDropping) onward.write(bytes);
    });
  }).listen(port, "127.0.0.1");
  const moveTo = (url: string) => {
    [target, sent, isDropping] = [url, "", false];
    for (const socket of sockets) socket.destroy();
  };
  return {
    url: `http://127.0.0.1:${port}`,
    moveTo,
    dropRequests: () => void ([sent, isDropping] = ["", true]),
    /** Since the last call of the two above. */
    hasSent: (text: string) => sent.includes(text),
    [Symbol.dispose]: () => void server.close(),
  };
}

/** It prints its key once it has the lock. */
function startLock(url: string) {
  const child = Bun.spawn(["etcdctl", "--endpoints", url, "lock", "--ttl", "600", "job"], {
    stdout: "pipe",
    stderr: "pipe",
  });
  const lock = { child, said: "", [Symbol.dispose]: () => child.kill("SIGKILL") };
  void child.stdout.pipeTo(new WritableStream({ write: (part) => void (lock.said += Buffer.from(part).toString()) }));
  return lock;
}

const namesAt = async (client) => (await client.keys()).map(({ key }) => key);
const hasEtcd = requires("etcdctl", ["etcd", ETCD !== null]);

/** A holder and two waiters, each with an address of its own. */
async function startContenders(etcd, stack: DisposableStack) {
  const watchers = async () =>
    /^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(await (await fetch(`${etcd.url}/metrics`)).text())?.[1];
  const contenders = [];
  for (const place of [0, 1, 2]) {
    const address = stack.use(startAddress(etcd.url));
    const lock = stack.use(startLock(address.url));
    if (place === 0) await until("the holder has the lock", () => lock.said);
    else await until("the waiter watches its predecessor", watchers, { equals: String(place) });
    contenders.push(Object.assign(lock, { address }));
  }
  return contenders;
}

async function expectHandOver(holder, waiter) {
  expect(waiter.said).toBe("");
  holder.child.kill("SIGINT");
  expect(await holder.child.exited).toBe(0);
  await until("the waiter has the lock", () => waiter.said);
}

test.if(hasEtcd)(
  "the holder keeps its lock until it releases it, and waiters that watch get an error instead of the lock",
  async () => {
    await using pair = await startPair();
    using stack = new DisposableStack();
    const [holder, ...waiters] = await startContenders(pair.etcd, stack);
    const queue = await namesAt(pair.etcd);

    expect(await pair.migrate()).toMatchObject({ code: 0, written: 3, leases: 3, shortest_ttl_seconds: 600 });
    expect(await namesAt(pair.next)).toEqual(queue);
    for (const { address } of [holder, ...waiters]) address.moveTo(pair.next.url);
    for (const waiter of waiters) {
      expect(await new Response(waiter.child.stderr).text()).toContain("required revision has been compacted");
      expect(waiter.said).toBe("");
    }
    expect(await namesAt(pair.next)).toEqual(queue.slice(0, 1));

    using newcomer = startLock(pair.next.url);
    await until("the newcomer is in the queue", async () => (await namesAt(pair.next)).length, { equals: 2 });
    await expectHandOver(holder, newcomer);
  },
  180_000,
);

test.if(hasEtcd)(
  "a waiter that is between two watches at the switch waits for the holder",
  async () => {
    await using pair = await startPair();
    using stack = new DisposableStack();
    const [holder, leaver, waiter] = await startContenders(pair.etcd, stack);
    const [held] = await namesAt(pair.etcd);
    waiter.address.dropRequests();
    leaver.child.kill("SIGINT");
    await leaver.child.exited;
    await until("the waiter asks for its next predecessor", () => waiter.address.hasSent("job/"));

    expect(await pair.migrate()).toMatchObject({ code: 0, written: 2 });
    for (const { address } of [holder, waiter]) address.moveTo(pair.next.url);
    await until("the waiter watches the holder, or takes the lock", () => waiter.address.hasSent(held) || waiter.said);
    await expectHandOver(holder, waiter);
  },
  180_000,
);

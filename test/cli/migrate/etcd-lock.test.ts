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
  let target = first;
  const server = createServer((client) => {
    const onward = connect(Number(new URL(target).port), "127.0.0.1");
    for (const socket of [client, onward]) sockets.add(socket.on("error", () => {}));
    client.pipe(onward).pipe(client);
  }).listen(port, "127.0.0.1");
  const moveTo = (url: string) => {
    target = url;
    for (const socket of sockets) socket.destroy();
  };
  return { url: `http://127.0.0.1:${port}`, moveTo, [Symbol.dispose]: () => void server.close() };
}

/** It prints its key once it has the lock. */
function startLock(url: string) {
  const child = Bun.spawn(["etcdctl", "--endpoints", url, "lock", "--ttl", "60", "job"], {
    stdout: "pipe",
    stderr: "pipe",
  });
  const lock = { child, said: "", [Symbol.dispose]: () => child.kill("SIGKILL") };
  void child.stdout.pipeTo(new WritableStream({ write: (part) => void (lock.said += Buffer.from(part).toString()) }));
  return lock;
}

test.if(requires("etcdctl", ["etcd", ETCD !== null]))(
  "the holder keeps its lock until it releases it, and a waiter gets an error instead of the lock",
  async () => {
    await using pair = await startPair();
    using address = startAddress(pair.etcd.url);
    const namesAt = async (client) => (await client.keys()).map(({ key }) => key);
    const watchers = async () =>
      /^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(await (await fetch(`${pair.etcd.url}/metrics`)).text())?.[1];
    using holder = startLock(address.url);
    await until("the holder has the lock", () => holder.said);
    using waiter = startLock(address.url);
    await until("the waiter watches the holder", watchers, { equals: "1" });
    const queue = await namesAt(pair.etcd);

    expect(await pair.migrate()).toMatchObject({ code: 0, written: 2, leases: 2, shortest_ttl_seconds: 60 });
    expect(await namesAt(pair.next)).toEqual(queue);
    address.moveTo(pair.next.url);
    expect(await new Response(waiter.child.stderr).text()).toContain("required revision has been compacted");
    expect([waiter.said, await namesAt(pair.next)]).toEqual(["", queue.slice(0, 1)]);

    using newcomer = startLock(address.url);
    await until("the newcomer is in the queue", async () => (await namesAt(pair.next)).length, { equals: 2 });
    expect(newcomer.said).toBe("");
    holder.child.kill("SIGINT");
    expect(await holder.child.exited).toBe(0);
    await until("the newcomer has the lock", () => newcomer.said);
  },
  180_000,
);

// Clients behind a TCP load balancer that moves only new connections, like a Kubernetes Service.
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { afterAll, expect, test } from "bun:test";
import { Konsul } from "../../../src/client/package.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, KONSUL, stopAtCleanUp, tracked } from "../agent-process.ts";
import { untilWhole } from "../site.ts";
import { createNamespaces } from "../three-namespaces.ts";

const GO = process.env["KONSUL_CONSUL_GO_CLIENT"] ?? "";

afterAll(cleanUp);

async function startBalancer(serverUrl: () => string): Promise<string> {
  const balancer = createServer((client) => {
    const { hostname, port } = new URL(serverUrl());
    const server = connect(Number(port), hostname);
    for (const [from, to] of [
      [client, server],
      [server, client],
    ])
      from.on("error", () => to.destroy()).pipe(to);
  });
  await once(balancer.listen(0, "127.0.0.1"), "listening");
  stopAtCleanUp(() => void balancer.close());
  return `http://127.0.0.1:${balancer.address().port}`;
}

/** Starts a program, and returns what it has printed so far. */
function outputOf(command: string[]): () => string {
  const child = tracked(Bun.spawn(command, { stdout: "pipe", stderr: "ignore" }));
  let output = "";
  void (async () => {
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) output += text;
  })();
  return () => output;
}

/** The same for the values that a watch of the TypeScript client yields. */
function valuesOf(items: AsyncIterable<unknown>): () => string {
  let output = "";
  void (async () => {
    for await (const item of items) output += Bun.inspect(item);
  })();
  return () => output;
}

test.if(requires("network namespaces"))(
  "clients leave a server that is cut off",
  async () => {
    const cluster = createNamespaces([]);
    await using _ = { [Symbol.asyncDispose]: async () => cluster.remove() };
    const leader = await untilWhole(cluster.urls);
    const [lost, other] = [(leader + 1) % 3, (leader + 2) % 3];
    let inRotation = lost;
    const url = await startBalancer(() => cluster.urls[inRotation]);
    await using direct = new Konsul({ addresses: [cluster.urls[leader]], timeout: "60s" });
    await using konsul = new Konsul({ addresses: [url], timeout: "10m", onError: () => {} });
    await direct.kv.put("k", "first");
    const write = async () => konsul.kv.put("other", "").catch(() => undefined);
    await until("the client has connected", write);
    const outputs = {
      watch: valuesOf(konsul.kv.watch({ key: "k" })),
      changes: valuesOf(konsul.kv.changes({ key: "k", withState: true })),
      cli: outputOf([KONSUL, "watch", "--key", "k", "--http-addr", url]),
      ...(requires(["KONSUL_CONSUL_GO_CLIENT", GO !== ""]) && { go: outputOf([GO, url, "k"]) }),
    };
    const lacking = (value: string) => () => Object.keys(outputs).filter((name) => !outputs[name]().includes(value));
    await until("all have the first value", lacking("first"), { equals: [] });

    // These leave idle connections, on which a watch must not block for half its timeout.
    await Promise.all([1, 2, 3, 4].map(async () => konsul.kv.get("k")));

    for (const peer of [leader, other]) {
      cluster.cut(lost, peer);
      cluster.cut(peer, lost);
    }
    inRotation = other;
    await direct.kv.put("k", "second");
    await until("all have the second value", lacking("second"), { equals: [] });
    await until("the client writes again", write);

    const connectionAfter = async (path: string) => {
      const { status, headers } = await fetch(`${cluster.urls[lost]}${path}`);
      return [status, headers.get("connection") === "close"];
    };
    expect(await connectionAfter("/kv/k?consistent")).toEqual([503, true]);
    expect(await connectionAfter("/v1/kv/k")).toEqual([500, true]);
    expect(await connectionAfter("/kv/k?consistent=false&index=1&wait=1ms")).toEqual([200, true]);
    expect(await connectionAfter("/kv/none?consistent=false")).toEqual([404, false]);
  },
  180_000,
);

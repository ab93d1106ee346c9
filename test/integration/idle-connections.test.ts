import { expect, test } from "bun:test";
import { startHttpServer, type App } from "../../src/api/http/index.ts";

/** Sends requests one after the other and falls silent. Returns all data until the server closed the connection. */
async function untilClosed(
  port: number,
  paths: readonly string[],
  write = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`,
): Promise<readonly string[]> {
  const came: string[] = [];
  const { promise, resolve } = Promise.withResolvers<readonly string[]>();
  const left = [...paths];
  const request = (): string => {
    const path = left.shift();
    return path === undefined ? "" : write(path);
  };
  await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: {
      open: (socket) => void socket.write(request()),
      data: (socket, bytes) => {
        came.push(bytes.toString().slice(-4));
        socket.write(request());
      },
      close: () => resolve(came),
    },
  });
  return promise;
}

test("a connection on which nothing is asked ends by itself, and one that waits for its answer does not", async () => {
  // The runtime counts in ticks of four seconds. With a single tick, it may close a connection at once.
  const idleSeconds = 5;
  // Longer than the server's idle timeout, which is exact to four seconds.
  const slowly = async () => Bun.sleep(idleSeconds * 1000 + 5000).then(() => "slow");
  const app: App = {
    fetch: (request, listener) => {
      if (request.url.includes("?"))
        return listener.keepOpen(
          request,
          slowly().then((text) => new Response(text)),
        );
      if (!request.url.endsWith("/stream")) return new Response("fast");
      listener.keepStreamOpen(request);
      return new Response(async function* () {
        yield "created, ";
        yield await slowly();
      });
    },
  };
  const server = startHttpServer(app, { host: "127.0.0.1", port: 0, idleSeconds });
  const streamed = fetch(`http://127.0.0.1:${server.port}/stream`).then(async (response) => response.text());
  const ended = await Promise.all([
    untilClosed(server.port, ["/kv/a"]),
    untilClosed(server.port, ["/kv/a?wait=1m"]),
    untilClosed(server.port, ["/kv/a?wait=1m", "/kv/a"]),
  ]);
  expect(ended).toEqual([["fast"], ["slow"], ["slow", "fast"]]);
  expect(await streamed).toBe("created, slow");
  await server.stop(true);
}, 300_000);

test("a connection that never gets the rest of a body ends by itself, for every kind of write", async () => {
  const app: App = { fetch: async (request) => new Response(await request.bytes()) };
  const server = startHttpServer(app, { host: "127.0.0.1", port: 0, idleSeconds: 2 });
  const half = (path: string): string => `PUT ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nabc`;
  const paths = ["/kv/a", "/kv/a?cas=1", "/kv/a/snapshot", "/register"];
  await Promise.all(paths.map(async (path) => untilClosed(server.port, [path], half)));
  await server.stop(true);
}, 300_000);

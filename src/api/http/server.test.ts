import { expect, spyOn, test } from "bun:test";
import { requires } from "../../../test/requires.ts";
import { until } from "../../../test/until.ts";
import { Budget } from "../../base/index.ts";
import { startHttpServer } from "./server.ts";

test("a server ends once all requests are answered, whatever else was begun on its connections", async () => {
  const arrived = Promise.withResolvers<void>();
  const slow = async (): Promise<Response> => {
    arrived.resolve();
    await Bun.sleep(300);
    return new Response("whole");
  };
  const server = startHttpServer({ fetch: slow }, { host: "127.0.0.1", port: 0 });
  const halfway = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: { data: () => undefined, open: (socket) => void socket.write("GET /kv/a HTTP/1.1\r\nHost:") },
  });
  const answer = fetch(`http://127.0.0.1:${server.port}/`);
  await arrived.promise;
  await server.stop(false);
  expect(await (await answer).text()).toBe("whole");
  halfway.end();
});

test("a path that begins with several slashes is the same path", async () => {
  const fetchPath = ({ url }: Request): Response => new Response(new URL(url).pathname);
  const server = startHttpServer({ fetch: fetchPath }, { host: "127.0.0.1", port: 0 });
  for (const path of ["/kv/a//b", "//kv/a//b", "///kv/a//b"]) {
    const answer = await fetch(`http://127.0.0.1:${server.port}${path}`);
    expect([path, await answer.text()]).toEqual([path, "/kv/a//b"]);
  }
  await server.stop(true);
});

test.if(requires("linux"))(
  "a drain waits for a pool of connections that pauses, however little it was used",
  async () => {
    const server = startHttpServer({ fetch: () => new Response("served") }, { host: "127.0.0.1", port: 0 });
    const responses: string[] = [];
    const socket = { data: (_, bytes) => void responses.push(String(bytes)) };
    const pool = await Promise.all(
      [0, 1].map(async () => Bun.connect({ hostname: "127.0.0.1", port: server.port, socket })),
    );
    const useAll = async () => {
      responses.length = 0;
      for (const one of pool) one.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
      await until("both have a response", () => responses.length === 2);
    };
    await useAll();
    const drained = server.drain().then(() => "drained");
    // A drain counts rounds, so a stall of this process cannot end it first.
    expect(await Promise.race([drained, Bun.sleep(400).then(() => "open")])).toBe("open");
    await useAll();
    for (const response of responses) expect(response).toMatch(/^connection: close/im);
    await drained;
    await server.stop(true);
  },
);

test.if(requires("linux")).each([
  [0, 0],
  [1, 1],
  [2, 15],
])("blocking queries do not prolong a drain beside %d idle connections: %d rounds", async (idleCount, rounds) => {
  let count = 0;
  const fetch = (request, listener) => {
    count += 1;
    if (request.url.endsWith("/idle")) return new Response("served");
    listener.admitLong(request, false);
    return new Promise((resolve) => request.signal.addEventListener("abort", () => resolve(new Response())));
  };
  const clock = { now: () => 0, at: () => ({ cancel: () => undefined }), defer: () => undefined };
  const { http: budget } = new Budget({ clock, limitOf: () => 1e9, onRejection: () => undefined }).ports;
  const server = startHttpServer({ fetch }, { host: "127.0.0.1", port: 0, budget });
  const paths = ["/waits", "/waits", "/waits", ...Array.from({ length: idleCount }, () => "/idle")];
  for (const path of paths) {
    const open = (socket) => void socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
    await Bun.connect({ hostname: "127.0.0.1", port: server.port, socket: { data: () => undefined, open } });
  }
  await until("all requests have arrived", () => count === paths.length);
  using sleep = spyOn(Bun, "sleep");
  await server.drain();
  // The first sleep precedes the rounds.
  expect(sleep.mock.calls.length - 1).toBe(rounds);
  await server.stop(true);
});

import { expect, test } from "bun:test";
import { requires } from "../../../test/requires.ts";
import { until } from "../../../test/until.ts";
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

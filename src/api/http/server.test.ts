import { expect, test } from "bun:test";
import { startHttpServer } from "./server.ts";

test("a stop waits for requests that came before a renewal of the certificate", async () => {
  const answer = Promise.withResolvers<Response>();
  const asked = Promise.withResolvers<void>();
  const fetchLate = async (): Promise<Response> => {
    asked.resolve();
    return answer.promise;
  };
  const server = startHttpServer({ fetch: fetchLate }, { host: "127.0.0.1", port: 0 });
  const request = fetch(`http://127.0.0.1:${server.port}/`);
  await asked.promise;
  server.renewCertificates();

  let hasStopped = false;
  const stopped = server.stop(false).then(() => (hasStopped = true));
  await Bun.sleep(20);
  expect(hasStopped).toBe(false);

  answer.resolve(new Response("done"));
  expect(await (await request).text()).toBe("done");
  await stopped;
});

test("a server ends once all requests are answered, whatever else was begun on its connections", async () => {
  const slow = async (): Promise<Response> => {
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
  await Bun.sleep(100);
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

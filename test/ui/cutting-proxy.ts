// A keep-alive proxy that loses the first response to every write, as a proxy's restart does.
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

const CHANGES_NOTHING = /^(GET|HEAD) |dry.run|\?check$|\/acl\/preview/;

/** It closes the connection after the agent has responded. Chromium then sends the write again, which passes. */
export async function startCuttingProxy(target: string) {
  const used = new WeakSet<object>();
  const cut = new Set<string>();
  /** The method and path of each write that the browser has repeated. */
  const repeated: string[] = [];
  const forward = async (request, response) => {
    const { method, url, socket } = request;
    const line = `${method} ${url}`;
    const body = await buffer(request);
    const isWrite = !CHANGES_NOTHING.test(line);
    const isReused = used.has(socket);
    used.add(socket);
    const id = `${line} ${Bun.hash(body)}`;
    const isRepeat = isWrite && cut.delete(id);
    // Chromium repeats a request only if its connection has been used before.
    if (isWrite && !isRepeat && !isReused) return void response.writeHead(307, { location: url }).end();
    const headers = { ...request.headers, "accept-encoding": "identity" };
    const init = { method, headers, ...(body.length > 0 && { body }) };
    const reply = await fetch(`${target}${url}`, init).catch(() => new Response(null, { status: 502 }));
    const bytes = await reply.bytes();
    if (isWrite && !isRepeat) {
      cut.add(id);
      return void socket.destroy();
    }
    if (isRepeat) repeated.push(line);
    const kept = [...reply.headers].filter(([name]) => !/^(content-(length|encoding)|transfer-encoding)$/.test(name));
    return void response.writeHead(reply.status, Object.fromEntries(kept)).end(bytes);
  };
  const server = createServer((request, response) => void forward(request, response).catch(() => response.destroy()));
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = () => {
    server.closeAllConnections();
    server.close();
  };
  return { url: `http://127.0.0.1:${server.address().port}`, repeated, stop };
}

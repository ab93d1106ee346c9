import { connect, createServer, type Socket } from "node:net";
import { CommandFailed } from "../../index.ts";
import type { GossipPort } from "../../../config/consul/index.ts";

/**
 * Proxies Consul's gossip port to the peer port, because servers name the gossip port in `retry_join`. Failing to
 * listen is an error only if the port is configured explicitly. @throws CommandFailed
 */
export async function openGossipPort({ host, port, to, isNamed }: GossipPort): Promise<void> {
  if (port <= 0 || (port === to.port && host === to.host)) return;
  const own = new Map([
    ["0.0.0.0", "127.0.0.1"],
    ["::", "::1"],
  ]).get(to.host);
  const server = createServer((socket) => join(socket, connect({ host: own ?? to.host, port: to.port })));
  server.unref();
  await new Promise<void>((resolve, reject) => {
    server.once("listening", resolve);
    server.once("error", (cause) => {
      if (!isNamed) return resolve();
      reject(new CommandFailed(`Cannot listen on ${host}:${port} (ports.serf_lan): ${cause.message}`));
    });
    server.listen({ host, port });
  });
}

function join(a: Socket, b: Socket): void {
  a.pipe(b).pipe(a);
  for (const [one, other] of [
    [a, b],
    [b, a],
  ] as const)
    one.on("error", () => undefined).on("close", () => other.destroy());
}

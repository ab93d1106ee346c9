import { connect, createServer, type Server, type Socket } from "node:net";
import type { TCPSocketListener } from "bun";
import type { PortBudget } from "../base/index.ts";
import type { Connection } from "./connection.ts";
import { startsTls } from "./first-bytes.ts";
import type { HostPort } from "./host-port.ts";
import type { PeerTls } from "./peer-tls.ts";
import { listen, type Accept, type PeerListener } from "./sockets.ts";

const INSIDE: HostPort = { host: "127.0.0.1", port: 0 };
/** Both sides of a connection speak at once. */
const SILENCE_MS_MAX = 10_000;

/**
 * Accepts connections with and without TLS on one port, while a cluster changes from one to the other. The first bytes
 * of a connection tell its kind, and each kind has its own listener behind the port. @throws if the address is in use
 * or not on this machine
 */
export function listenForBoth(at: HostPort, tls: PeerTls, accept: Accept, budget?: PortBudget): PeerListener {
  // `Server.listen` would report a taken port too late.
  const probe = Bun.listen({ hostname: at.host, port: at.port, socket: { data: () => undefined } });
  const { port } = probe;
  probe.stop(true);
  const [secured, plain] = [listen(INSIDE, tls, accept), listen(INSIDE, undefined, accept)];
  const server = createServer((socket) => {
    if (budget !== undefined) claimUntilFirstBytes(socket, budget);
    passOn(socket, { secured, plain });
  });
  server.listen({ host: at.host, port });
  return {
    port,
    stop: (isAtOnce) => {
      closeServer(server);
      for (const inside of [secured, plain]) inside.stop(isAtOnce);
    },
  };
}

function closeServer(server: Server): void {
  server.close();
}

/** After that, the connection behind the port counts. */
function claimUntilFirstBytes(socket: Socket, { connections }: PortBudget): void {
  const claim = connections.open({ address: socket.remoteAddress ?? "", evict: () => void socket.destroy() });
  claim.force(1);
  claim.wait("a handshake", Infinity);
  for (const event of ["data", "close"]) socket.once(event, () => claim.release());
}

function passOn(
  socket: Socket,
  to: { readonly secured: TCPSocketListener<Connection>; readonly plain: TCPSocketListener<Connection> },
): void {
  socket.setTimeout(SILENCE_MS_MAX, () => socket.destroy());
  socket.on("error", () => socket.destroy());
  socket.once("data", (first: Buffer) => {
    socket.pause();
    socket.setTimeout(0);
    const inside = connect({ host: INSIDE.host, port: (startsTls(first) ? to.secured : to.plain).port });
    inside.on("error", () => socket.destroy()).on("close", () => socket.destroy());
    socket.on("close", () => inside.destroy());
    inside.setNoDelay(true);
    socket.setNoDelay(true);
    inside.write(first);
    socket.pipe(inside).pipe(socket);
  });
}

import { networkInterfaces } from "node:os";
import type { udp } from "bun";
import { repeat, type Clock } from "../../base/index.ts";
import type { Reply } from "./responder.ts";

/** How often the network interfaces are polled. */
const POLL_MS = 5000;
/** Bun's flag for SO_REUSEADDR, as `reuseAddr` of node:dgram sets it. */
const SHARED = { flags: 16 };
const SEND_TRIES = 5;

export interface UdpOptions {
  readonly port: number;
  readonly clock: Clock;
  readonly answer: (bytes: Uint8Array, client: string) => Reply;
}

/**
 * Listens on UDP. For a wildcard address, each local address gets its own socket: a response must come from the address
 * that was queried, and a wildcard socket might choose another. @throws Error if the port is in use
 */
export async function openUdp(hostname: string, options: UdpOptions): Promise<() => void> {
  if (hostname !== "0.0.0.0" && hostname !== "::") return open(hostname, options, {});
  const closeAll = await open(hostname, options, SHARED);
  const closers = new Map<string, () => void>();
  const look = async (): Promise<void> => {
    const present = addresses(hostname === "::");
    for (const [address, close] of closers) {
      if (present.has(address)) continue;
      close();
      closers.delete(address);
    }
    for (const address of present) {
      if (closers.has(address)) continue;
      // Without a socket of its own, the one for all addresses answers.
      const close = await open(address, options, SHARED).catch(() => undefined);
      if (close !== undefined) closers.set(address, close);
    }
  };
  await look();
  const stopPolling = repeat(options.clock, POLL_MS, look);
  return () => {
    stopPolling();
    for (const close of [closeAll, ...closers.values()]) close();
  };
}

function addresses(withIpv6: boolean): ReadonlySet<string> {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  // A link-local address would need its zone.
  const usable = all.filter(({ family, address }) => family === "IPv4" || (withIpv6 && !address.startsWith("fe80:")));
  return new Set(usable.map(({ address }) => address));
}

async function open(hostname: string, { port, answer }: UdpOptions, flags: object): Promise<() => void> {
  const socket = await Bun.udpSocket({
    ...flags,
    hostname,
    port,
    socket: {
      data: (own, bytes, from, address) => {
        const reply = answer(bytes, address);
        const send = (late: Uint8Array): void => sendTo(own, late, [from, address]);
        if (reply instanceof Promise) void reply.then(send);
        else if (reply !== undefined) send(reply);
      },
      // A client has closed its port before its answer came.
      error: () => undefined,
    },
  });
  return () => socket.close();
}

/** If the system does not accept the packet, it is lost like any other packet, and the client asks again. */
function sendTo(socket: udp.Socket<"buffer">, bytes: Uint8Array, to: readonly [port: number, address: string]): void {
  for (let tries = 0; tries < SEND_TRIES && !socket.closed; tries += 1) {
    try {
      socket.send(bytes, ...to);
      return;
    } catch {
      // The system reports here that an earlier client has gone, and sends nothing.
    }
  }
}

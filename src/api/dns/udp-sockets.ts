import { networkInterfaces } from "node:os";
import type { udp } from "bun";
import { repeat, type Clock } from "../../base/index.ts";
import type { Reply } from "./responder.ts";

/** How often the machine's addresses are looked at. */
const LOOK_MS = 5000;
/** Bun's flag for SO_REUSEADDR, as `reuseAddr` of node:dgram sets it. */
const SHARED = { flags: 16 };
const SEND_TRIES = 5;

export interface UdpTerms {
  readonly port: number;
  readonly clock: Clock;
  readonly answer: (bytes: Uint8Array, client: string) => Reply;
}

/**
 * Answers over UDP on an address. For "all addresses", each address of the machine gets a socket of its own: an answer
 * must come from the address that was asked, and a socket for all of them would choose another. @throws Error if the
 * port is taken
 */
export async function openUdp(hostname: string, terms: UdpTerms): Promise<() => void> {
  if (hostname !== "0.0.0.0" && hostname !== "::") return open(hostname, terms, {});
  const closeAll = await open(hostname, terms, SHARED);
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
      const close = await open(address, terms, SHARED).catch(() => undefined);
      if (close !== undefined) closers.set(address, close);
    }
  };
  await look();
  const endLooking = repeat(terms.clock, LOOK_MS, look);
  return () => {
    endLooking();
    for (const close of [closeAll, ...closers.values()]) close();
  };
}

function addresses(withIpv6: boolean): ReadonlySet<string> {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  // An address that is valid on one link alone needs the name of that link.
  const usable = all.filter(({ family, address }) => family === "IPv4" || (withIpv6 && !address.startsWith("fe80:")));
  return new Set(usable.map(({ address }) => address));
}

async function open(hostname: string, { port, answer }: UdpTerms, flags: object): Promise<() => void> {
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

// What the loads on all ports have in common.
import { connect, type Socket } from "node:net";
import { gzipSync } from "node:zlib";

/** In this order. Each load stays in place while the later ones run. */
export const KINDS = ["stalled", "oversized", "compressed", "slow", "many", "silent"] as const;

/** Each resolves when its load has been handed to the kernel, or refused. */
export type Abuse = Readonly<Record<(typeof KINDS)[number], (target: Target) => Promise<unknown>>>;

export interface Target {
  readonly port: number;
  /** An ACL token, or on the peer port a join token. Empty: none. */
  readonly token: string;
  /** An ACL token, for forwarded requests. */
  readonly aclToken: string;
}

export const KIB = 1024;
export const MIB = KIB * KIB;
export const LARGE_KEY = "large";
export const LARGE_VALUE_BYTES = 500 * KIB;

/** With 512 MiB, the limits are 4,096 connections, 12,500 streams and 32 MiB. */
export const CONNECTIONS = 6000;
export const STREAMS = 16_000;
/** Of about 1 MiB each. */
export const UPLOADS = 200;
/** Each asks for the large value so many times, and reads nothing: 600 MiB in all. */
export const READERS = { count: 30, reads: 40 };
export const SLOW_CALLERS = 200;
export const OVERSIZED = { count: 12, bytes: 16 * MIB };
export const COMPRESSED_COUNT = 500;

export const FILLER = Buffer.alloc(MIB, "a");
/** 1.5 KB that expand to 750,000 empty comparisons of an etcd transaction. */
export const BOMB = gzipSync(Buffer.alloc(1_500_000, "\n\0"));

const AT_ONCE = 50;
const DRIP_MS = 100;
let openedCount = 0;

/** A connection that stays until the server closes it, and drops what it receives. It may be closed already. */
export async function open({ port }: Target): Promise<Socket> {
  openedCount += 1;
  // Other tests need the ports of 127.0.0.1.
  const localAddress = `127.0.1.${1 + (openedCount % 250)}`;
  const socket = connect({ host: "127.0.0.1", port, localAddress, noDelay: true });
  socket.on("error", () => undefined).resume();
  await new Promise((resolve) => socket.once("connect", resolve).once("close", resolve));
  return socket;
}

/** Opens a connection, and sends the parts without waiting for the server to read them. */
export async function send(target: Target, ...parts: readonly (string | Uint8Array)[]): Promise<Socket> {
  const socket = await open(target);
  for (const part of parts) socket.write(part);
  return socket;
}

/** Sends one byte at a time. */
export function drip(socket: Socket, bytes: Uint8Array): void {
  let at = 0;
  const timer = setInterval(() => {
    if (socket.destroyed || at === bytes.length) clearInterval(timer);
    else socket.write(bytes.subarray(at, (at += 1)));
  }, DRIP_MS);
}

/** Sends filler until the server closes the connection, or all is sent. */
export async function pour(socket: Socket, bytes: number): Promise<void> {
  for (let sent = 0; sent < bytes && !socket.destroyed; sent += FILLER.length)
    await new Promise<void>((resolve) => {
      socket.once("close", resolve).write(FILLER, () => {
        socket.off("close", resolve);
        resolve();
      });
    });
}

/** Few enough at a time for the listener's backlog. */
export async function times(count: number, one: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await one(next++);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
}

export async function silent(target: Target): Promise<void> {
  await times(CONNECTIONS, async () => open(target));
}

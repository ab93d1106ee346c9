import { createSocket } from "node:dgram";
import {
  COMPRESSED_COUNT,
  CONNECTIONS,
  drip,
  FILLER,
  KIB,
  open,
  OVERSIZED,
  pour,
  READERS,
  send,
  silent,
  SLOW_CALLERS,
  STREAMS,
  times,
  type Abuse,
  type Target,
} from "./abuse.ts";

const HEADER = "\0\x01\x01\0\0\x01\0\0\0\0\0\0";
export const QUERY = Buffer.from(`${HEADER}\x06konsul\x07service\x06consul\0\0\x01\0\x01`, "latin1");
/** Its name is a compression pointer to itself. */
const LOOP = Buffer.from(`${HEADER}\xc0\x0c\0\x01\0\x01`, "latin1");
/** A query has at most 64 KiB, so it takes more of them to exceed the buffers. */
const STALLED_QUERIES = 2000;
const PIPELINED_QUERIES = 20_000;

export function withLength(message: Uint8Array): Buffer {
  return Buffer.concat([Uint8Array.of(message.length >> 8, message.length), message]);
}

export const DNS_TCP_ABUSE: Abuse = {
  stalled: async (target) => {
    const begun = withLength(FILLER.subarray(0, 63 * KIB)).subarray(0, -1);
    await times(STALLED_QUERIES, async () => send(target, begun));
    const queries = Buffer.concat(Array.from({ length: PIPELINED_QUERIES }, () => withLength(QUERY)));
    await times(READERS.count, async () => (await send(target, queries)).pause());
  },
  oversized: async (target) => times(OVERSIZED.count, async () => pour(await open(target), OVERSIZED.bytes)),
  compressed: async (target) => times(COMPRESSED_COUNT, async () => send(target, withLength(LOOP))),
  slow: async (target) =>
    times(SLOW_CALLERS, async () => drip(await open(target), withLength(FILLER.subarray(0, KIB)))),
  many: async (target) => times(CONNECTIONS, async () => send(target, withLength(QUERY))),
  silent,
};

export const DNS_UDP_ABUSE: Abuse = {
  stalled: async (target) => datagrams(target, STREAMS, QUERY.subarray(0, -6)),
  oversized: async (target) => datagrams(target, CONNECTIONS, Buffer.concat([QUERY, FILLER], 63 * KIB)),
  compressed: async (target) => datagrams(target, STREAMS, LOOP),
  slow: async (target) => datagrams(target, STREAMS, QUERY.subarray(0, 1)),
  many: async (target) => datagrams(target, 4 * STREAMS, QUERY),
  silent: async (target) => datagrams(target, STREAMS, Buffer.alloc(0)),
};

async function datagrams({ port }: Target, count: number, bytes: Uint8Array): Promise<void> {
  const socket = createSocket("udp4").on("error", () => undefined);
  await times(count, async () => new Promise((resolve) => socket.send(bytes, port, "127.0.0.1", resolve)));
  socket.close();
}

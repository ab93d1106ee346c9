import type { Socket } from "node:net";
import { frame as framed, headOf as prefixOf } from "../../../src/api/etcd/body.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { encode } from "../../../src/api/etcd/protobuf.ts";
import { FRAME, FRAME_BYTES_MAX, PREFACE } from "../../../src/http2/frames.ts";
import { data, open as headers, ping, settings } from "../../../src/http2/testing/peer.ts";
import {
  BOMB,
  COMPRESSED_COUNT,
  drip,
  FILLER,
  KIB,
  LARGE_KEY,
  MIB,
  OVERSIZED,
  pour,
  READERS,
  send,
  silent,
  SLOW_CALLERS,
  STREAMS,
  times,
  UPLOADS,
  type Abuse,
  type Target,
} from "./abuse.ts";
import { headOf } from "./http-abuse.ts";

const GREETING = Buffer.concat([PREFACE, settings()]);
const FIRST_WINDOW_BYTES = 65_535;
const PER_CONNECTION = { uploads: 10, bombs: 50, streams: 4000 };

export const ETCD_ABUSE: Abuse = {
  stalled: async (target) => {
    await times(UPLOADS / PER_CONNECTION.uploads, async () => stallUploads(target));
    const json = headOf(target, "POST /v3/kv/put", `Content-Length: ${MIB}`);
    await times(UPLOADS / 2, async () => send(target, json, FILLER.subarray(KIB)));
    // No window is ever opened for the responses.
    const range = framed(encode(M.RangeRequest, { key: Buffer.from(LARGE_KEY) }));
    const reads = calls(READERS.reads, (id) => [call(target, id, "KV/Range"), data(id, range, true)]);
    await times(READERS.count, async () => send(target, GREETING, reads));
  },
  oversized: async (target) => {
    const put = (id: number): Buffer[] => [call(target, id, "KV/Put"), data(id, prefixOf(OVERSIZED.bytes))];
    const heads = [
      Buffer.concat([GREETING, calls(100, put)]),
      headOf(target, "POST /v3/kv/put", `Content-Length: ${OVERSIZED.bytes}`),
      `${headOf(target, "POST /v3/kv/put", "Transfer-Encoding: chunked")}${OVERSIZED.bytes.toString(16)}\r\n`,
    ];
    await times(OVERSIZED.count, async (at) => pour(await send(target, heads[at % heads.length]), OVERSIZED.bytes));
  },
  compressed: async (target) => {
    const message = framed(BOMB).fill(1, 0, 1);
    const txn = (id: number): Buffer[] => [
      call(target, id, "KV/Txn", { "grpc-encoding": "gzip" }),
      data(id, message, true),
    ];
    const bombs = calls(PER_CONNECTION.bombs, txn);
    await times(COMPRESSED_COUNT / PER_CONNECTION.bombs, async () => send(target, GREETING, bombs));
  },
  slow: async (target) => {
    const put = Buffer.concat([call(target, 1, "KV/Put"), data(1, framed(FILLER.subarray(0, KIB)))]);
    await times(SLOW_CALLERS / 2, async () => drip(await send(target, GREETING), put));
    const json = headOf(target, "POST /v3/kv/put", `Content-Length: ${100 * KIB}`);
    await times(SLOW_CALLERS / 2, async () => drip(await send(target, json), FILLER));
  },
  many: async (target) => {
    const create = framed(encode(M.WatchRequest, { create_request: { key: Buffer.from("unchanged") } }));
    const watches = calls(PER_CONNECTION.streams, (id) => [call(target, id, "Watch/Watch"), data(id, create)]);
    await times(STREAMS / PER_CONNECTION.streams, async () => untilRead(await send(target, GREETING, watches)));
  },
  silent,
};

function call({ token }: Target, id: number, method: string, more = {}): Buffer {
  const own = token === "" ? {} : { token };
  return headers(id, `/etcdserverpb.${method}`, { "content-type": "application/grpc", ...own, ...more });
}

function calls(count: number, framesOf: (id: number) => readonly Buffer[]): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, at) => framesOf(2 * at + 1)).flat());
}

/** Sends what the windows permit of each message, except for its end. */
async function stallUploads(target: Target): Promise<void> {
  const begin = (id: number): Buffer[] => [call(target, id, "KV/Put"), data(id, prefixOf(MIB))];
  const socket = await send(target, GREETING, calls(PER_CONNECTION.uploads, begin));
  const sentBytes = new Map<number, number>();
  const sendMore = (id: number, windowBytes: number): void => {
    const sent = sentBytes.get(id) ?? 0;
    const bytes = Math.min(windowBytes, MIB - KIB - sent);
    sentBytes.set(id, sent + bytes);
    for (let at = 0; at < bytes; at += FRAME_BYTES_MAX)
      socket.write(data(id, FILLER.subarray(0, Math.min(FRAME_BYTES_MAX, bytes - at))));
  };
  for (let at = 0; at < PER_CONNECTION.uploads; at += 1) sendMore(2 * at + 1, FIRST_WINDOW_BYTES - prefixOf(0).length);
  onFrames(socket, (type, id, payload) => {
    if (type === FRAME.windowUpdate && id !== 0) sendMore(id, payload.readUInt32BE(0));
  });
}

/** Resolves when the server has read all that was sent, or has closed the connection. */
async function untilRead(socket: Socket): Promise<void> {
  if (socket.destroyed) return;
  socket.write(ping());
  await new Promise<void>((resolve) => {
    socket.once("close", resolve);
    onFrames(socket, (type) => type === FRAME.ping && resolve());
  });
}

function onFrames(socket: Socket, onFrame: (type: number, id: number, payload: Buffer) => unknown): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
      const end = 9 + rest.readUIntBE(0, 3);
      onFrame(rest[3], rest.readUInt32BE(5), rest.subarray(9, end));
      rest = rest.subarray(end);
    }
  });
}

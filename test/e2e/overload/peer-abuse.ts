import type { Socket } from "node:net";
import { prepareMessage, readMessage, type StreamMessage } from "../../../src/agent/protocol/messages.ts";
import { ByteWriter, EMPTY_BYTES } from "../../../src/base/index.ts";
import { FRAME_BYTES_MAX, FrameParser, writeFrame, type Frame, type FrameKind } from "../../../src/transport/frame.ts";
import { DialerHandshake } from "../../../src/transport/handshake.ts";
import { machineId, mintPeerKey } from "../../../src/transport/index.ts";
import { NONCE_BYTES } from "../../../src/transport/introduction.ts";
import {
  BOMB,
  COMPRESSED_COUNT,
  drip,
  FILLER,
  KIB,
  LARGE_KEY,
  open,
  OVERSIZED,
  pour,
  READERS,
  silent,
  SLOW_CALLERS,
  STREAMS,
  times,
  UPLOADS,
  type Abuse,
  type Target,
} from "./abuse.ts";

const KEY = mintPeerKey();
const PER_CONNECTION = { bombs: 50, streams: 500 };

/** As client agents. Without a join token, the same bytes arrive during the handshake. */
export const PEER_ABUSE: Abuse = {
  stalled: async (target) => {
    const begun = requests(target, 1, { method: "PUT", path: "/kv/abuse", body: FILLER }).subarray(0, -KIB);
    await times(UPLOADS, async () => sendAsAgent(target, begun));
    const reads = requests(target, READERS.reads, { method: "GET", path: `/kv/${LARGE_KEY}` });
    await times(READERS.count, async () => (await sendAsAgent(target, reads)).pause());
  },
  oversized: async (target) => {
    // The second is the largest frame, with a wrong checksum.
    const heads = [OVERSIZED.bytes, FRAME_BYTES_MAX].map((bytes) => new ByteWriter().u32(bytes).u32(0).finish());
    await times(OVERSIZED.count, async (at) => pour(await sendAsAgent(target, heads[at % 2]), OVERSIZED.bytes));
  },
  compressed: async (target) => {
    const put = { method: "PUT", path: "/kv/abuse", body: BOMB, fields: [["content-encoding", "gzip"]] as const };
    const bombs = requests(target, PER_CONNECTION.bombs, put);
    await times(COMPRESSED_COUNT / PER_CONNECTION.bombs, async () => sendAsAgent(target, bombs));
  },
  slow: async (target) => {
    const put = requests(target, 1, { method: "PUT", path: "/kv/abuse", body: FILLER.subarray(0, KIB) });
    await times(SLOW_CALLERS, async () => drip(await sendAsAgent(target, EMPTY_BYTES), put));
  },
  many: async (target) => {
    // Each waits for a body that never comes.
    const puts = requests(target, PER_CONNECTION.streams, { method: "PUT", path: "/kv/abuse", hasMore: true });
    await times(STREAMS / PER_CONNECTION.streams, async () => untilRead(await sendAsAgent(target, puts)));
  },
  silent,
};

interface Forwarded {
  readonly method: string;
  readonly path: string;
  readonly body?: Uint8Array;
  readonly hasMore?: boolean;
  readonly fields?: readonly (readonly [string, string])[];
}

function requests({ aclToken }: Target, count: number, forwarded: Forwarded): Buffer {
  const { method, path, body = EMPTY_BYTES, hasMore = false, fields = [] } = forwarded;
  const length = hasMore
    ? (["transfer-encoding", "chunked"] as const)
    : (["content-length", `${body.length}`] as const);
  const headers = [["x-konsul-token", aclToken] as const, length, ...fields];
  const one = (number: number): Uint8Array =>
    message({ kind: "request", number, method, path, headers, body, hasMore });
  return Buffer.concat(Array.from({ length: count }, (_, at) => one(at + 1)));
}

function message(sent: StreamMessage): Uint8Array {
  return prepareMessage(sent, new ByteWriter());
}

async function sendAsAgent(target: Target, bytes: Uint8Array): Promise<Socket> {
  const socket = await open(target);
  const handshake = handshakeWith(target.token);
  const say = ({ frame, body }: { readonly frame: FrameKind; readonly body: Uint8Array }): void => {
    const out = new ByteWriter();
    writeFrame(out, frame, (to) => to.raw(body));
    socket.write(out.finish());
  };
  say(handshake.start());
  await untilFrame(socket, (frame) => {
    const step = handshake.onFrame(frame);
    if (step.kind === "send") say(step);
    return step.kind !== "send" || target.token === "";
  });
  socket.write(bytes);
  return socket;
}

/** Resolves when the server has read all that was sent, or has closed the connection. */
async function untilRead(socket: Socket): Promise<void> {
  socket.write(message({ kind: "ping" }));
  await untilFrame(socket, ({ kind, body }) => kind === "agent" && readMessage(body).kind === "pong");
}

/** Also resolves when the connection is closed. */
async function untilFrame(socket: Socket, isLast: (frame: Frame) => boolean): Promise<void> {
  if (socket.destroyed) return;
  const parser = new FrameParser(FRAME_BYTES_MAX);
  await new Promise<void>((resolve) => {
    const onData = (bytes: Buffer): void => {
      if (!parser.push(bytes).some(isLast)) return;
      socket.off("data", onData).resume();
      resolve();
    };
    socket.on("data", onData).once("close", resolve);
  });
}

function handshakeWith(token: string): DialerHandshake {
  const self = {
    protocolMin: 1,
    protocolMax: 1,
    purpose: "agent",
    clusterId: "",
    epoch: { counter: 1, random: "00000000" },
    id: machineId(KEY.publicKey),
    name: "abuser",
    incarnation: "0".repeat(16),
    boot: "0".repeat(16),
    to: "",
    seq: 0,
    version: "0",
    commandVersion: 1,
    address: "",
    publicKey: KEY.publicKey,
    nonce: crypto.getRandomValues(new Uint8Array(NONCE_BYTES)),
  } as const;
  const tokens = (): string[] => (token === "" ? [] : [token]);
  return new DialerHandshake({ self, tokens, clusterVersion: 1, sign: KEY.sign, publicKeyOf: () => "" });
}

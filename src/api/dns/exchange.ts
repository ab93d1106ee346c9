import { copyBytes, type Clock } from "../../base/index.ts";
import { readName, u16 } from "./read-name.ts";
import { RCODE } from "./record-types.ts";

export type Transport = "udp" | "tcp";

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export interface ExchangeOptions {
  readonly server: HostPort;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** Sends a query to one server, with a new ID. Undefined: no response in time. */
export async function exchange(question: Uint8Array, options: ExchangeOptions): Promise<Uint8Array | undefined> {
  const { server, transport, clock, timeoutMs } = options;
  // A random ID each time, against spoofed responses.
  const asked = copyBytes(question);
  crypto.getRandomValues(asked.subarray(0, 2));
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
  const timer = clock.at(clock.now() + timeoutMs, () => resolve(undefined));
  const close = await (transport === "tcp" ? overTcp : overUdp)(server, asked, resolve).catch(() => undefined);
  // The connection was refused.
  if (close === undefined) resolve(undefined);
  const answer = await promise;
  timer.cancel();
  close?.();
  return answer;
}

type Resolve = (answer: Uint8Array | undefined) => void;

async function overUdp({ host, port }: HostPort, asked: Uint8Array, resolve: Resolve): Promise<() => void> {
  const socket = await Bun.udpSocket({
    connect: { hostname: host, port },
    socket: {
      data: (_, bytes) => {
        if (isAnswerTo(asked, bytes)) resolve(copyBytes(bytes));
      },
      // The port is closed.
      error: () => resolve(undefined),
    },
  });
  if (!socket.send(asked)) resolve(undefined);
  return () => socket.close();
}

async function overTcp({ host, port }: HostPort, asked: Uint8Array, resolve: Resolve): Promise<() => void> {
  let received = Buffer.alloc(0);
  const failed = (): void => resolve(undefined);
  const socket = await Bun.connect({
    hostname: host,
    port,
    socket: {
      data: (_, bytes) => {
        received = Buffer.concat([received, bytes]);
        if (received.length < 2 || received.length < 2 + received.readUInt16BE(0)) return;
        const message = copyBytes(received, 2, 2 + received.readUInt16BE(0));
        resolve(isAnswerTo(asked, message) ? message : undefined);
      },
      close: failed,
      error: failed,
    },
  });
  // A question has at most 64 KiB, which an empty socket takes at once.
  socket.write(Buffer.concat([Uint8Array.of(asked.length >> 8, asked.length & 255), asked]));
  return () => void socket.end();
}

/** Whether the response has the query's ID and question. An error response may lack the question. */
function isAnswerTo(asked: Uint8Array, answer: Uint8Array): boolean {
  if (answer.length < 12 || u16(answer, 0) !== u16(asked, 0) || (u16(answer, 2) & 0x8000) === 0) return false;
  if (u16(answer, 4) === 0) return rcodeOf(answer) !== RCODE.noError;
  const end = readName(asked, 12).next + 4;
  return questionText(answer, end) === questionText(asked, end);
}

function questionText(bytes: Uint8Array, end: number): string {
  return Buffer.from(bytes.subarray(12, end)).toString("latin1").toLowerCase();
}

export function rcodeOf(answer: Uint8Array): number {
  return (answer[3] ?? 0) & 15;
}

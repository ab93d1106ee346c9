// Moves bodies between connections and the application, no faster than the other side takes them.
import type { Readable, Writable } from "node:stream";
import type { Http2Stream } from "../../http2/index.ts";

/** The whole body. Undefined: it exceeds `bytesMax`. The rest is then discarded, so that the client reads the response. */
export async function readAll(from: Readable, bytesMax: number): Promise<Uint8Array<ArrayBuffer> | undefined> {
  let parts: Uint8Array[] = [];
  let size = 0;
  return new Promise((resolve, reject) => {
    from.on("data", (part: Uint8Array) => {
      size += part.length;
      if (size <= bytesMax) parts.push(part);
      else {
        parts = [];
        resolve(undefined);
      }
    });
    from.on("end", () => resolve(new Uint8Array(Buffer.concat(parts))));
    from.on("error", reject);
    from.on("close", () => reject(new Error("The client disconnected")));
  });
}

export async function sendToWritable(
  body: ReadableStream<Uint8Array>,
  to: Writable,
  signal: AbortSignal,
): Promise<void> {
  await forEachChunk(body, signal, async (chunk) => {
    if (to.destroyed || to.write(chunk)) return;
    await new Promise<void>((resolve) => {
      const goOn = (): void => {
        to.off("drain", goOn).off("close", goOn);
        resolve();
      };
      to.on("drain", goOn).on("close", goOn);
    });
  });
}

export async function sendToStream(
  body: ReadableStream<Uint8Array>,
  to: Http2Stream,
  signal: AbortSignal,
): Promise<void> {
  await forEachChunk(body, signal, (chunk) => (chunk.length === 0 || to.write(chunk) ? undefined : to.untilDrained()));
}

/** Cancels the body when the signal is aborted. @throws the error with which the body fails */
async function forEachChunk(
  body: ReadableStream<Uint8Array>,
  signal: AbortSignal,
  send: (chunk: Uint8Array) => Promise<void> | undefined,
): Promise<void> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => undefined);
  if (signal.aborted) cancel();
  else signal.addEventListener("abort", cancel);
  for (;;) {
    const { value } = await reader.read();
    if (value === undefined || signal.aborted) break;
    await send(value);
  }
  signal.removeEventListener("abort", cancel);
}

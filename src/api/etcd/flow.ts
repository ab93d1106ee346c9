// Moves a response from the application to a connection, no faster than the client takes it.
import type { Http2Stream } from "../../http2/index.ts";

export async function sendToStream(
  body: ReadableStream<Uint8Array>,
  to: Http2Stream,
  signal: AbortSignal,
): Promise<void> {
  await forEachChunk(body, signal, (chunk) => (chunk.length === 0 || to.write(chunk) ? undefined : to.untilDrained()));
}

/** Cancels the body when the signal is aborted. @throws the error with which the body fails */
export async function forEachChunk(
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

import type { Readable, Writable } from "node:stream";

/** All that comes. Undefined: it is more than `bytesMax`. The rest is dropped then, so that the client reads why. */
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
    from.on("close", () => reject(new Error("The client went away")));
  });
}

/** Sends a body no faster than the client takes it. A client that goes away ends the body. */
export async function sendAll(body: ReadableStream<Uint8Array>, to: Writable): Promise<void> {
  for await (const part of body) {
    if (to.destroyed) break;
    if (to.write(part)) continue;
    await new Promise<void>((resolve) => {
      const goOn = (): void => {
        to.off("drain", goOn).off("close", goOn);
        resolve();
      };
      to.on("drain", goOn).on("close", goOn);
    });
  }
  if (!to.destroyed) to.end();
}

/**
 * Why a body with these headers is refused: its bytes are not the data itself, but an encoded form or a part of it.
 * Undefined: they are the data.
 */
export function encodingProblem(headers: Pick<Headers, "get" | "has">): string | undefined {
  if (headers.has("content-range")) return "The body is a part of the data, by its Content-Range: send the whole";
  const encoding = headers.get("content-encoding");
  if (encoding === null || encoding === "" || encoding.toLowerCase() === "identity") return undefined;
  return `The body is encoded as ${encoding}: send it as it is. To store the encoded bytes themselves, leave out Content-Encoding`;
}

/** Reads a body of unknown length, and never holds more than `bytesMax` of it. A longer one throws `tooLarge(size)`. */
export async function readStream(
  { body }: Pick<Request, "body">,
  bytesMax: number,
  tooLarge: (size: number) => Error,
): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let size = 0;
  const stream: AsyncIterable<Uint8Array> | readonly Uint8Array[] = body ?? [];
  for await (const part of stream) {
    size += part.length;
    if (size > bytesMax) throw tooLarge(size);
    parts.push(part);
  }
  return new Uint8Array(Buffer.concat(parts));
}

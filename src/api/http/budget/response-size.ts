import { PROGRESS_BYTES, retainedBy } from "../../../base/index.ts";

/** A smaller response counts as part of its connection. */
export const UNCOUNTED_BYTES_MAX = PROGRESS_BYTES;

/** What a response holds in memory until the caller has read it. */
export interface ResponseSize {
  readonly retainedBytes: () => number;
  /** The memory exists already, for any number of readers. It counts only while this one is slow. */
  readonly isShared: boolean;
}

/** The runtime does not tell the size of a body without consuming it. */
const sizes = new WeakMap<object, ResponseSize>();

/** Like `new Response`, for any body that may be large. */
export function sizedResponse(
  body: string | Uint8Array | ReadableStream<Uint8Array> | null,
  init: ResponseInit,
): Response {
  const response = new Response(body, init);
  if (typeof body === "string" || body instanceof Uint8Array) {
    const { length } = body;
    if (length > UNCOUNTED_BYTES_MAX) sizes.set(response, { retainedBytes: () => length, isShared: false });
  } else if (body !== null) {
    const retainedBytes = retainedBy(body);
    if (retainedBytes !== undefined) sizes.set(response, { retainedBytes, isShared: true });
  }
  return response;
}

/** Undefined: it is small. */
export function sizeOfResponse(response: object): ResponseSize | undefined {
  return sizes.get(response);
}

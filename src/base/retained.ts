const retained = new WeakMap<ReadableStream, () => number>();

/** Declares the memory that a stream keeps until it has been read, so that a slow reader can be charged for it. */
export function retaining<Stream extends ReadableStream>(stream: Stream, bytes: () => number): Stream {
  retained.set(stream, bytes);
  return stream;
}

export function retainedBy(stream: ReadableStream): (() => number) | undefined {
  return retained.get(stream);
}

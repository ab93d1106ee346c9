import { Failure } from "../../../app/index.ts";
import { utf8, messageOf } from "../../../base/index.ts";
import { byteStream } from "./byte-stream.ts";
import { readTar, TAR_END, tarEntry } from "./tar.ts";

/**
 * Size of one file in the archive. A larger state needs several files, because tar has the size of a file before its
 * content.
 */
const FILE_BYTES_MAX = 64 * 1024 * 1024;
/** The first file of the state; more are numbered. */
export const STATE_FILE = "state.bin";

export interface SnapshotSummary {
  readonly index: number;
  readonly term: number;
  readonly timeSeconds: number;
}

/** Wraps a backup in Consul's snapshot format: a gzipped tar with `meta.json`, `state.bin` and `SHA256SUMS`. */
export function toSnapshotArchive(
  backup: ReadableStream<Uint8Array>,
  { index, term, timeSeconds }: SnapshotSummary,
): ReadableStream<Uint8Array> {
  const sums: string[] = [];
  // Only one file is in memory, and only once.
  async function* files(): AsyncGenerator<Uint8Array> {
    let [parts, size, number, hasher]: [Uint8Array[], number, number, Bun.CryptoHasher] = [[], 0, 0, sha256()];
    const add = (part: Uint8Array): void => {
      parts.push(part);
      size += part.length;
      hasher.update(part);
    };
    const take = (name: string): readonly Uint8Array[] => {
      const chunks = tarEntry({ name, parts }, timeSeconds);
      sums.push(`${hasher.digest("hex")}  ${name}\n`);
      [parts, size, hasher] = [[], 0, sha256()];
      return chunks;
    };
    const stateFile = (): string => (number++ === 0 ? STATE_FILE : `${STATE_FILE}.${number - 1}`);
    const meta = { Version: 1, ID: `${term}-${index}-${Math.floor(timeSeconds * 1000)}`, Index: index, Term: term };
    add(utf8(`${JSON.stringify(meta)}\n`));
    yield* take("meta.json");
    for await (const part of backup) {
      add(part);
      if (size >= FILE_BYTES_MAX) yield* take(stateFile());
    }
    yield* take(stateFile());
    yield* tarEntry({ name: "SHA256SUMS", parts: [utf8(sums.join(""))] }, timeSeconds);
    yield TAR_END;
  }
  return pipeThroughCodec(byteStream(files()), new CompressionStream("gzip"));
}

function sha256(): Bun.CryptoHasher {
  return new Bun.CryptoHasher("sha256");
}

/** The files beside the state: metadata, and a checksum for each of its parts. */
const OTHER_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Extracts the backup from an archive; the restore verifies it before replacing anything. If the archive is invalid,
 * `onCorrupt` gets the reason, and the stream aborts as if the client had disconnected.
 */
export function fromSnapshotArchive(
  archive: ReadableStream<Uint8Array>,
  onCorrupt: (reason: string) => void,
): ReadableStream<Uint8Array> {
  async function* state(): AsyncGenerator<Uint8Array> {
    try {
      const unzipped = pipeThroughCodec(archive, new DecompressionStream("gzip"));
      let otherBytes = 0;
      for await (const { name, bytes } of readTar(unzipped)) {
        if (name.startsWith(STATE_FILE)) yield bytes;
        else if ((otherBytes += bytes.length) > OTHER_BYTES_MAX) throw new RangeError("its metadata is too large");
      }
    } catch (cause) {
      if (cause instanceof Failure) throw cause;
      onCorrupt(messageOf(cause));
      throw new DOMException("The archive is damaged", "AbortError");
    }
  }
  return byteStream(state());
}

/** Copies each chunk, because the runtime's types reject buffers that could be shared memory. */
export function pipeThroughCodec(
  stream: ReadableStream<Uint8Array>,
  transform: CompressionStream | DecompressionStream,
): ReadableStream<Uint8Array> {
  const copied = new TransformStream<Uint8Array, Uint8Array<ArrayBuffer>>({
    transform: (part, controller) => controller.enqueue(new Uint8Array(part)),
  });
  return stream.pipeThrough(copied).pipeThrough(transform);
}

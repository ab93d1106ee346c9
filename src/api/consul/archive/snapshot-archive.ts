import { Failure } from "../../../app/index.ts";
import { utf8, messageOf } from "../../../base/index.ts";
import { byteStream } from "./byte-stream.ts";
import { readTar, TAR_END, tarEntry, type TarFile } from "./tar.ts";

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
  const entry = (file: TarFile): Uint8Array<ArrayBuffer> => {
    sums.push(`${new Bun.CryptoHasher("sha256").update(file.bytes).digest("hex")}  ${file.name}\n`);
    return new Uint8Array(tarEntry(file, timeSeconds));
  };
  async function* files(): AsyncGenerator<Uint8Array<ArrayBuffer>> {
    const meta = { Version: 1, ID: `${term}-${index}-${Math.floor(timeSeconds * 1000)}`, Index: index, Term: term };
    yield entry({ name: "meta.json", bytes: utf8(`${JSON.stringify(meta)}\n`) });
    let [parts, size, number]: [Uint8Array[], number, number] = [[], 0, 0];
    const take = (): Uint8Array<ArrayBuffer> => {
      const file = {
        name: number === 0 ? STATE_FILE : `${STATE_FILE}.${number}`,
        bytes: new Uint8Array(Buffer.concat(parts)),
      };
      [parts, size, number] = [[], 0, number + 1];
      return entry(file);
    };
    for await (const part of backup) {
      parts.push(part);
      size += part.length;
      if (size >= FILE_BYTES_MAX) yield take();
    }
    yield take();
    yield new Uint8Array(tarEntry({ name: "SHA256SUMS", bytes: utf8(sums.join("")) }, timeSeconds));
    yield TAR_END;
  }
  return pipeThroughCodec(byteStream(files()), new CompressionStream("gzip"));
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

import { Failure, type ServerContext } from "../../../app/index.ts";
import { EMPTY_BYTES, utf8, messageOf } from "../../../base/index.ts";
import { serverError } from "../consul-error.ts";
import { byteStream } from "./byte-stream.ts";
import { readTar, TAR_END, tarEntry, tarHeader, tarPadding, type TarPart } from "./tar.ts";

/** A reader must also accept its continuation in numbered files, which archives of 0.5.0 have. */
export const STATE_FILE = "state.bin";
const NO_ROOM =
  "Cancelled a snapshot of Consul's API: neither the data directory nor the memory has room for it. Use konsul snapshot save";

export interface SnapshotSummary {
  readonly index: number;
  readonly term: number;
  readonly timeSeconds: number;
}

/**
 * Wraps a backup in Consul's snapshot format: a gzipped tar with `meta.json`, `state.bin` and `SHA256SUMS`. The backup
 * goes through a spool, because tar has the size of a file before its content.
 */
export function toSnapshotArchive(
  backup: ReadableStream<Uint8Array>,
  { index, term, timeSeconds }: SnapshotSummary,
  { createSpool, logger }: Pick<ServerContext, "createSpool" | "logger">,
): ReadableStream<Uint8Array> {
  const spool = createSpool();
  async function* files(): AsyncGenerator<Uint8Array> {
    const id = `${term}-${index}-${Math.floor(timeSeconds * 1000)}`;
    const meta = utf8(`${JSON.stringify({ Version: 1, ID: id, Index: index, Term: term })}\n`);
    const hasher = new Bun.CryptoHasher("sha256");
    yield* tarEntry({ name: "meta.json", parts: [meta] }, timeSeconds);
    try {
      for await (const part of backup) {
        hasher.update(part);
        if (!(await spool.add(part))) {
          logger.warn(NO_ROOM);
          throw serverError(NO_ROOM);
        }
        // A generator can be cancelled only where it yields.
        yield EMPTY_BYTES;
      }
      yield tarHeader(STATE_FILE, spool.size, timeSeconds);
      yield* spool.read();
      yield tarPadding(spool.size);
    } finally {
      await spool.close();
    }
    const sums = `${Bun.CryptoHasher.hash("sha256", meta, "hex")}  meta.json\n${hasher.digest("hex")}  ${STATE_FILE}\n`;
    yield* tarEntry({ name: "SHA256SUMS", parts: [utf8(sums)] }, timeSeconds);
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
  archive: AsyncIterable<Uint8Array>,
  onCorrupt: (reason: string) => void,
): ReadableStream<Uint8Array> {
  async function* state(): AsyncGenerator<Uint8Array> {
    try {
      let otherBytes = 0;
      for await (const { name, bytes } of archiveParts(archive)) {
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

/** How a native backup and the objects of a continuous backup begin. */
const NATIVE_MAGIC = /^(KONSUL|age-encr)/;

/** The files of an archive, in chunks. @throws RangeError, or another error, if it is corrupt */
export function archiveParts(archive: AsyncIterable<Uint8Array>): AsyncGenerator<TarPart> {
  async function* checked(): AsyncGenerator<Uint8Array> {
    let isFirst = true;
    for await (const chunk of archive) {
      if (isFirst && NATIVE_MAGIC.test(String.fromCodePoint(...chunk.subarray(0, 8))))
        throw new RangeError(
          "it is a backup in Konsul's own format: use konsul snapshot restore or konsul snapshot inspect",
        );
      isFirst = false;
      yield chunk;
    }
  }
  return readTar(pipeThroughCodec(byteStream(checked()), new DecompressionStream("gzip")));
}

/** Copies each chunk, because the runtime's types reject buffers that could be shared memory. */
function pipeThroughCodec(
  stream: ReadableStream<Uint8Array>,
  transform: CompressionStream | DecompressionStream,
): ReadableStream<Uint8Array> {
  const copied = new TransformStream<Uint8Array, Uint8Array<ArrayBuffer>>({
    transform: (part, controller) => controller.enqueue(new Uint8Array(part)),
  });
  return stream.pipeThrough(copied).pipeThrough(transform);
}

import { isObject } from "../../../base/index.ts";
import { archiveParts, STATE_FILE } from "./snapshot-archive.ts";

/** A snapshot's metadata. */
export interface ArchiveSummary {
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly version: number;
  /** Bytes of the state. */
  readonly size: number;
}

/**
 * Reads a whole snapshot and verifies its checksums. `onState` must consume the whole state. @throws RangeError, or
 * another error, if it is corrupt
 */
export async function readArchive(
  archive: ReadableStream<Uint8Array>,
  onState: (state: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<ArchiveSummary> {
  const hashes = new Map<string, Bun.CryptoHasher>();
  const texts = new Map<string, string>();
  let size = 0;
  async function* state(): AsyncGenerator<Uint8Array> {
    for await (const { name, bytes } of archiveParts(archive)) {
      const hash = hashes.get(name) ?? new Bun.CryptoHasher("sha256");
      hashes.set(name, hash.update(bytes));
      if (!name.startsWith(STATE_FILE)) {
        texts.set(name, (texts.get(name) ?? "") + Buffer.from(bytes).toString("latin1"));
        continue;
      }
      size += bytes.length;
      yield bytes;
    }
  }
  await onState(state());
  checkSums(hashes, texts.get("SHA256SUMS") ?? "");
  const meta: unknown = JSON.parse(texts.get("meta.json") ?? "");
  const { ID, Index, Term, Version } = isObject(meta) ? meta : {};
  return { id: String(ID), index: Number(Index), term: Number(Term), version: Number(Version), size };
}

/** @throws RangeError */
function checkSums(hashes: ReadonlyMap<string, Bun.CryptoHasher>, sums: string): void {
  const named = new Map(
    sums
      .trim()
      .split("\n")
      .map((line) => [line.slice(66), line.slice(0, 64)]),
  );
  for (const name of ["meta.json", STATE_FILE])
    if (!named.has(name)) throw new RangeError(`it has no checksum of ${name}`);
  for (const [name, sum] of named)
    if (hashes.get(name)?.digest("hex") !== sum) throw new RangeError(`the checksum of ${name} is wrong`);
}

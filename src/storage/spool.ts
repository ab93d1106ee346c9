import { open, unlink, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { freeBytes } from "./failures.ts";

const MIB = 1024 * 1024;
/** Less than this never touches the disk. */
const FLUSH_BYTES = 8 * MIB;
const READ_BYTES = MIB;
/** Above the reserve, for the log that is written meanwhile. */
const SPARE_BYTES = 64 * MIB;

export interface SpoolDisk {
  readonly directory: string;
  readonly reserveBytes: number;
}

/**
 * Bytes that are written once and then read once. They go to a file without a name, which a crash cannot leave behind.
 * Without a disk, or while it is nearly full, they stay in memory.
 */
export class Spool {
  readonly #disk: SpoolDisk | undefined;
  readonly #isMemoryFull: () => boolean;
  #file: FileHandle | undefined;
  #fileBytes = 0;
  /** What follows the file's bytes. */
  #parts: Uint8Array[] = [];
  #size = 0;

  constructor(disk: SpoolDisk | undefined, isMemoryFull: () => boolean) {
    this.#disk = disk;
    this.#isMemoryFull = isMemoryFull;
  }

  get size(): number {
    return this.#size;
  }

  /** False: neither the disk nor the memory has room. */
  async add(part: Uint8Array): Promise<boolean> {
    this.#parts.push(part);
    this.#size += part.length;
    const [disk, heldBytes] = [this.#disk, this.#size - this.#fileBytes];
    if (heldBytes < FLUSH_BYTES) return true;
    if (disk === undefined || freeBytes(disk.directory) < disk.reserveBytes + SPARE_BYTES + heldBytes)
      return !this.#isMemoryFull();
    if (this.#file === undefined) {
      const path = join(disk.directory, `spool-${crypto.randomUUID()}`);
      this.#file = await open(path, "ax+", 0o600);
      await unlink(path);
    }
    for (const held of this.#parts) await this.#file.appendFile(held);
    [this.#parts, this.#fileBytes] = [[], this.#size];
    return true;
  }

  async *read(): AsyncGenerator<Uint8Array> {
    for (let at = 0; this.#file !== undefined && at < this.#fileBytes;) {
      const { buffer, bytesRead } = await this.#file.read(new Uint8Array(READ_BYTES), 0, READ_BYTES, at);
      if (bytesRead === 0) throw new Error("The spool file was truncated");
      yield buffer.subarray(0, bytesRead);
      at += bytesRead;
    }
    yield* this.#parts;
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

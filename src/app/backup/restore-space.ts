// Stops a restore while the disks still have space for other writes. The rows of a backup go through the log
// uncompressed, and their total size is known only at its end. So the space is checked again and again: beside what the
// restore has written, it must leave enough for the snapshots that let the log drop those rows.
import type { RowBatch } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import { ApiError } from "../errors.ts";

const MIB = 2 ** 20;
/** The voters are asked whenever the restore has grown by this factor. It cannot use up their space in between. */
const CHECK_GROWTH = 1.25;

type Disks = Pick<Replica, "takesOnlyDeletes" | "votersWithoutSpace">;

export class RestoreSpace {
  readonly #disks: Disks;
  /** The bytes that were read of the backup, which is compressed as a snapshot is. */
  #readBytes = 0;
  #stagedBytes = 0;
  #checkAtBytes = MIB;

  constructor(disks: Disks) {
    this.#disks = disks;
  }

  /** Passes the backup on, and counts its bytes. */
  async *measure(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of body) {
      this.#readBytes += chunk.length;
      yield chunk;
    }
  }

  /** Call this before each batch is written. @throws ApiError */
  async take({ rows }: RowBatch): Promise<void> {
    if (this.#disks.takesOnlyDeletes()) throw noSpace("No majority of the voters has space for more data");
    this.#stagedBytes += rows.reduce((sum, row) => sum + row.length, 0);
    if (this.#stagedBytes >= this.#checkAtBytes) await this.check();
  }

  /** @throws ApiError */
  async check(): Promise<void> {
    this.#checkAtBytes = CHECK_GROWTH * this.#stagedBytes;
    // The log is kept from the older of two snapshots on. The rows' own size leaves space for the history's changes.
    const snapshotBytes = Math.min(this.#readBytes, this.#stagedBytes);
    await requireSpace(this.#disks, Math.max(2 * snapshotBytes, this.#stagedBytes));
  }
}

/**
 * Rejects a backup whose compressed size alone shows that it cannot fit, in the log and in two snapshots. That spares
 * the log's file, which never shrinks. @throws ApiError
 */
export async function requireSpaceForBackup(disks: Disks, sizeBytes: number): Promise<void> {
  if (sizeBytes >= MIB) await requireSpace(disks, 3 * sizeBytes);
}

async function requireSpace(disks: Disks, bytes: number): Promise<void> {
  const names = await disks.votersWithoutSpace(bytes);
  if (names.length > 0) throw noSpace(`There is too little space on ${names.join(", ")}`);
}

function noSpace(why: string): ApiError {
  return new ApiError(
    "disk_full",
    `The backup does not fit on the disks. ${why}. Nothing was changed. A restore needs free space of up to three times the backup's uncompressed size, the state_bytes of konsul snapshot inspect, beside limits.disk_reserve_bytes`,
  );
}

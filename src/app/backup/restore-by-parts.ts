import {
  createKonsulFsm,
  RESTORE_CHUNK_BYTES_MAX,
  type BackupRows,
  type RestoreCommand,
  type RestoreResult,
} from "../../fsm/index.ts";
import { BackupDamaged, type BackupHeader } from "./backup-format.ts";
import { readBackup } from "./read-backup.ts";

/**
 * Restores at cluster version 1: the encoded state goes through the log unchanged, and every node decodes it in one
 * step. `rows` only counts what is left out.
 */
export async function restoreByParts(
  id: string,
  body: AsyncIterable<Uint8Array>,
  rows: BackupRows,
  write: (command: RestoreCommand) => Promise<RestoreResult>,
): Promise<RestoreResult> {
  // The state is built here first, so that a damaged one is never committed.
  const check = createKonsulFsm();
  check.restoreStart();
  let header: BackupHeader | undefined;
  let chunks = 0;
  await write({ kind: "restore-begin", id });
  for await (const part of readBackup(body)) {
    if (part.kind === "header") ({ header } = part);
    else if (part.kind === "data") {
      check.restorePart(part.bytes);
      Array.from(rows.part(part.bytes));
      for (let at = 0; at < part.bytes.length; at += RESTORE_CHUNK_BYTES_MAX) {
        const bytes = part.bytes.subarray(at, at + RESTORE_CHUNK_BYTES_MAX);
        await write({ kind: "restore-chunk", id, number: chunks, bytes });
        chunks += 1;
      }
    } else if (header !== undefined) {
      const { index, time } = header;
      const { stateHash, hashVersion } = part.trailer;
      check.restoreEnd({ index, time, stateHash, hashVersion });
      Array.from(rows.end({ index, time, stateHash, hashVersion }));
      return write({ kind: "restore-commit", id, chunks, index, time, stateHash, hashVersion });
    }
  }
  throw new BackupDamaged("it is cut short");
}

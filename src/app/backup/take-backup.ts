import { MANAGEMENT } from "../caller-token.ts";
import type { Caller } from "../caller.ts";
import type { ServerContext } from "../context.ts";
import { recordBackup } from "../insight/backup-records.ts";
import { rechecked, recheckOfState } from "../retracted.ts";
import { withholdAdminSecrets } from "./withheld-secrets.ts";
import { writeBackup } from "./write-backup.ts";

interface BackupOptions {
  /** Converts the stream to another format. */
  readonly wrap?: (backup: ReadableStream<Uint8Array>, index: number) => ReadableStream<Uint8Array>;
  /** Whether the backup counts when its last byte is sent. If not, the client reports it once it is saved. */
  readonly isRecorded?: boolean;
}

/**
 * The whole state at this index as a stream, and the index of the state. Only a caller who may change ACLs gets the
 * secrets of tokens that may. It breaks off if the caller loses a permission, or one of its values is erased.
 */
export function takeBackup(
  context: ServerContext,
  caller: Caller,
  { wrap = (backup) => backup, isRecorded = true }: BackupOptions,
): { readonly stream: Uint8Array | ReadableStream<Uint8Array>; readonly index: number } {
  const { replica, clock, clusterId, version } = context;
  const { fsm } = replica;
  const index = fsm.stateIndex;
  const takenAt = new Date(clock.wall()).toISOString();
  const source = { clusterId, version, takenAt, stateIndex: index };
  const isComplete = caller.may(MANAGEMENT);
  if (isComplete) caller.grant({ needs: [MANAGEMENT], isOfCluster: true });
  const frozen = fsm.freezeForBackup(isComplete ? undefined : withholdAdminSecrets(fsm.acl.moment()));
  const stream = writeBackup(frozen, source, clock, (sizeBytes) => {
    if (isRecorded) void recordBackup(context, caller, { index, sizeBytes });
  });
  return { stream: rechecked(wrap(stream, index), recheckOfState(replica, caller, index)), index };
}

import type { Caller } from "../caller.ts";
import type { ServerContext } from "../context.ts";
import { recordBackup } from "../insight/backup-records.ts";
import { rechecked, recheckOfState } from "../retracted.ts";
import { authorOptionsOf } from "../write.ts";
import { writeBackup } from "./write-backup.ts";

/**
 * The whole state at this index as a stream, and the index of the state. `wrap` converts the stream to another format.
 * It breaks off if the caller loses the permission, or one of its values is erased.
 */
export function takeBackup(
  context: ServerContext,
  caller: Caller,
  wrap = (backup: ReadableStream<Uint8Array>, _index: number): ReadableStream<Uint8Array> => backup,
): { readonly stream: Uint8Array | ReadableStream<Uint8Array>; readonly index: number } {
  const { actor } = caller;
  const author = authorOptionsOf(caller);
  const { replica, clock, clusterId, version } = context;
  const { fsm } = replica;
  const index = fsm.stateIndex;
  const takenAt = new Date(clock.wall()).toISOString();
  const [hasCopies, clusterVersion] = [fsm.registry.hasCopies(), replica.clusterVersion()];
  const source = { clusterId, version, takenAt, stateIndex: index, hasCopies, clusterVersion };
  const stream = writeBackup(
    fsm.freezeForBackup(),
    source,
    clock,
    (sizeBytes) => void recordBackup(context, { at: clock.wall(), index, sizeBytes, actor }, author),
  );
  return { stream: rechecked(wrap(stream, index), recheckOfState(replica, caller, index)), index };
}

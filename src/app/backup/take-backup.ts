import type { Caller } from "../caller.ts";
import type { ServerContext } from "../context.ts";
import { recordBackup } from "../insight/backup-records.ts";
import { writeBackup } from "./write-backup.ts";

/** The whole state at this index as a stream, and the index of the state. */
export function takeBackup(
  context: ServerContext,
  { actor, accessor }: Pick<Caller, "actor" | "accessor">,
): { readonly stream: ReadableStream<Uint8Array>; readonly index: number } {
  const { replica, clock, clusterId, version } = context;
  const { fsm } = replica;
  const index = fsm.stateIndex;
  const takenAt = new Date(clock.wall()).toISOString();
  const source = { clusterId, version, takenAt, stateIndex: index, hasCopies: fsm.registry.hasCopies() };
  const stream = writeBackup(
    fsm.freeze(),
    source,
    clock,
    (sizeBytes) => void recordBackup(context, { at: clock.wall(), index, sizeBytes, actor }, accessor),
  );
  return { stream, index };
}

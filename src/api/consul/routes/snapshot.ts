import { leftOutCounts, restore, takeBackup } from "../../../app/index.ts";
import { EMPTY, type Reply } from "../reply.ts";
import { fromSnapshotArchive, toSnapshotArchive } from "../archive/snapshot-archive.ts";
import { operatorAction } from "../at-leader.ts";
import { badRequest, serverError } from "../consul-error.ts";
import { CONSISTENCY } from "../parameters.ts";
import { consistencyOf, awaitConsistency } from "../reads.ts";
import type { Call, Route, ServerCall } from "../route.ts";

export const SNAPSHOT_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "snapshot",
    needs: ["acl", "write"],
    takesLong: true,
    skipsDetour: ["stale"],
    summary: "A snapshot of the whole state, as a gzipped tar archive",
    query: CONSISTENCY,
    handle: save,
  },
  {
    method: "PUT",
    path: "snapshot",
    needs: ["acl", "write"],
    takesLong: true,
    isServedBeforeRestore: true,
    summary: "Restores a snapshot, replacing the whole state",
    body: { bytes: "the archive" },
    handle: restoreArchive,
  },
];

async function save(call: ServerCall): Promise<Reply> {
  const { replica, clock } = call.context;
  const consistency = consistencyOf(call);
  await awaitConsistency(call, consistency === "stale" ? "stale" : "consistent", { acceptsOldState: true });
  const { stream, index } = takeBackup(call.context, call.caller, {
    wrap: (backup, at) =>
      toSnapshotArchive(
        backup,
        { index: at, term: replica.status().core.term, timeSeconds: clock.wall() / 1000 },
        call.context,
      ),
  });
  return {
    body: { bytes: stream, type: "application/x-gzip" },
    state: { index, consistency },
  };
}

async function restoreArchive(call: Call): Promise<Reply> {
  const { body } = call.request;
  if (body === null) throw badRequest("The snapshot is missing");
  let damage = "";
  const backup = fromSnapshotArchive(body, (reason) => {
    damage = reason;
  });
  try {
    const counts = leftOutCounts((await operatorAction(restore(call.context, call, backup))).leftOut);
    const isRevoked = !call.caller.isOff && call.caller.identity === undefined;
    // Consul's response has no body.
    const headers = {
      ...(counts === "" ? {} : { "X-Konsul-Left-Out": counts }),
      ...(isRevoked ? { "X-Konsul-Token-Revoked": "true" } : {}),
    };
    return { ...EMPTY, headers };
  } catch (cause) {
    throw damage === "" ? cause : serverError(`failed to read snapshot file: ${damage}`);
  }
}

import type { ClusterId } from "../../base/index.ts";
import { HASH_VERSION, parentClusterOf } from "../../fsm/index.ts";
import type { EntryPoint } from "../../raft/index.ts";
import type { ShipperSource } from "./options.ts";

/** The last applied entry at one point in time, with what the archive records of the state after it. */
export interface Cut extends EntryPoint {
  readonly stateIndex: number;
  readonly state: { readonly hash: string; readonly hashVersion: number };
  readonly parent: ClusterId | undefined;
  readonly clusterVersion: number;
}

/** Undefined: the server is installing a snapshot. */
export function cutNow({ fsm, log, membership }: ShipperSource): Cut | undefined {
  const point = log.pointAt(fsm.appliedIndex);
  if (point === undefined) return undefined;
  return {
    ...point,
    stateIndex: fsm.stateIndex,
    state: { hash: fsm.stateHash(), hashVersion: HASH_VERSION },
    parent: parentClusterOf(fsm),
    clusterVersion: membership().clusterVersion,
  };
}

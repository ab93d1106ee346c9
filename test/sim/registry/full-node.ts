import type { Clock } from "../../../src/base/index.ts";
import type { KonsulFsm } from "../../../src/fsm/index.ts";
import type { RaftNode } from "../../../src/node/index.ts";
import { LeaseKeeper, RegistryKeeper, Replica } from "../../../src/replica/index.ts";
import type { Gate } from "../gate.ts";
import { holdMachines, type CallAny, type HeldMachines, type HolderParts } from "./held-machines.ts";

/** The application above the node, as its clients see it. */
export interface FullNode {
  readonly fsm: KonsulFsm;
  readonly replica: Replica;
  readonly registry: RegistryKeeper;
  readonly sessions: LeaseKeeper;
  /** Undefined: the cluster is too old to know machines. */
  readonly machines: HeldMachines | undefined;
  stop(): void;
}

export interface FullNodeParts {
  readonly node: RaftNode;
  readonly fsm: KonsulFsm;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly callMember: CallAny;
  /** Undefined: this run has no machines. */
  readonly ledger: HolderParts["ledger"] | undefined;
  readonly now: () => number;
}

export function createFullNode(
  gate: Gate,
  { node, fsm, clock, requestTimeoutMs, callMember, ledger, now }: FullNodeParts,
): FullNode {
  const guarded = guard(gate, node);
  const limits = { requestTimeoutMs, waitMsMax: 60_000, watchersMax: 1000, stateBytesMax: 1e9 };
  const replica = new Replica({ node: guarded, fsm, clock, limits, callMember });
  const keeper = {
    fsm,
    clock,
    changes: replica.changes,
    ...replica.leadership,
    confirm: async () => replica.prepareRead({ isConsistent: true }),
    write: replica.write.bind(replica),
    clusterVersion: () => replica.clusterVersion(),
  };
  const registry = new RegistryKeeper(keeper);
  const sessions = new LeaseKeeper({
    ...keeper,
    rows: fsm.sessions,
    toEnd: ([id = ""]) => ({ kind: "session-destroy", id }),
    endedMax: 1,
  });
  const machines = ledger && holdMachines({ replica, clock, callMember, ledger, now });
  return {
    fsm,
    replica,
    registry,
    sessions,
    machines,
    stop: () => {
      registry.leading.stop();
      sessions.leading.stop();
      machines?.stop();
    },
  };
}

/** Calls of a dead process never reach the node, and calls of a paused one reach it later. */
function guard(gate: Gate, node: RaftNode): RaftNode {
  return {
    start: () => node.start(),
    propose: (...given) => gate.enter(() => node.propose(...given)),
    readPoint: (...given) => gate.enter(() => node.readPoint(...given)),
    waitApplied: (...given) => gate.enter(() => node.waitApplied(...given)),
    change: (...given) => gate.enter(() => node.change(...given)),
    transfer: (...given) => gate.enter(() => node.transfer(...given)),
    takeSnapshot: (...given) => gate.enter(() => node.takeSnapshot(...given)),
    holdPromotions: (until) => gate.enter(() => node.holdPromotions(until)),
    expireReads: () => gate.enter(() => node.expireReads()),
    status: () => node.status(),
    leadingTerm: () => node.leadingTerm(),
    isDiskFull: () => node.isDiskFull(),
    appliedLog: () => node.appliedLog(),
    logSizeBytes: () => node.logSizeBytes(),
    distrust: (reason) => node.distrust(reason),
    haltDiverged: (reason) => node.haltDiverged(reason),
    onPeerDiskFailed: (peer) => gate.enter(() => node.onPeerDiskFailed(peer)),
    onRemoved: (at) => gate.enter(() => node.onRemoved(at)),
    observe: (observer) => node.observe(observer),
    stop: (...given) => node.stop(...given),
  };
}

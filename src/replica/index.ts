export { AwakeClock } from "./keepers/awake-clock.ts";
export { tooManyWatchers } from "./reads/blocking-queries.ts";
export { CheckBatches } from "./keepers/check-batches.ts";
export { drainLargeNode } from "./keepers/drain-node.ts";
export type { MemberCallOutcome } from "./writes/forward-writes.ts";
export { REMOVED_MESSAGE, type Freshness } from "./reads/freshness.ts";
export { onlyIfDeleting } from "./writes/full-state.ts";
export type { LagState } from "./reads/lag-monitor.ts";
export { Lane } from "./isolation/lane.ts";
export { LeaderLoop } from "./keepers/leader-loop.ts";
export { LeaseKeeper, type LeaseKeeperOptions } from "./keepers/lease-keeper.ts";
export type { ListMetadata } from "./reads/serialized-list.ts";
export { MachineKeeper } from "./keepers/machine-keeper.ts";
export {
  machineReportResponseFormat,
  machineReportFormat,
  type MachineReportResponse,
  type MachineReport,
  type MachineTrouble,
} from "./keepers/machine-report.ts";
export {
  CLOCK_SKEW,
  mergeServiceProblems,
  SERVICE_PROBLEM_NAME_BYTES_MAX,
  serviceProblemFormat,
  type ServiceProblem,
  type ServiceProblemCause,
  type SharedServiceProblem,
} from "./keepers/service-problems.ts";
export { agentNodeFields, hasFields } from "./keepers/node-fields.ts";
export type { MembershipOutcome, ReadFailure, WriteOutcome, WriteRefusal } from "./outcome.ts";
export type { ReadOptions } from "./reads/reads.ts";
export { expiryOutput, RegistryKeeper, type HeartbeatOutcome } from "./keepers/registry-keeper.ts";
export { checkUpdateCommand, isStatusSet, statusCommand, type CheckChange } from "./keepers/registry-writes.ts";
export type { ReplicaOptions } from "./replica-options.ts";
export { Replica } from "./replica.ts";
export { reserveBytesOf } from "./isolation/reserve.ts";
export { RestoreKeeper } from "./keepers/restore-keeper.ts";
export { NEW_LEADER_CONTACT_MS } from "./writes/retry-membership-change.ts";
export { scanCostOf } from "./isolation/scan-cost.ts";
export { serverNodeNames, ServerNodes } from "./keepers/server-nodes.ts";
export { cacheKeyOf, keysOf, SharedLists, type FoundList } from "./reads/shared-lists.ts";
export { Shares } from "./isolation/shares.ts";
export { StepQueue } from "./reads/step-queue.ts";
export { revokeLoginsOf } from "./keepers/sweep-tokens.ts";
export { TimeKeeper } from "./keepers/time-keeper.ts";
export { TokenKeeper } from "./keepers/token-keeper.ts";
export type { WatchHolder } from "./isolation/watch-slots.ts";
export { LANE_TIMEOUTS } from "./isolation/write-lanes.ts";
export type { WriteOptions } from "./writes/own-write.ts";
export { isLiteralKey } from "./writes/literal-keys.ts";
export { keysUnder } from "./reads/retractions.ts";
export { costOf, PAGE_CACHES, PAGE_VALUE_BYTES_MAX, PageCache } from "./reads/page-cache.ts";

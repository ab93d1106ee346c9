export { AwakeClock } from "./awake-clock.ts";
export { tooManyWatchers } from "./blocking-queries.ts";
export { CheckBatches } from "./check-batches.ts";
export { drainLargeNode } from "./drain-node.ts";
export type { CallMember, MemberCallOutcome } from "./forward-writes.ts";
export { REMOVED_MESSAGE, type Freshness } from "./freshness.ts";
export { onlyIfDeleting } from "./full-state.ts";
export type { LagState } from "./lag-monitor.ts";
export { Lane } from "./lane.ts";
export { LeaderLoop } from "./leader-loop.ts";
export { LeaseKeeper, type LeaseKeeperOptions } from "./lease-keeper.ts";
export type { ListMetadata } from "./serialized-list.ts";
export { MachineKeeper } from "./machine-keeper.ts";
export {
  machineReportResponseFormat,
  machineReportFormat,
  type MachineReportResponse,
  type MachineReport,
  type MachineTrouble,
} from "./machine-report.ts";
export {
  CLOCK_SKEW,
  mergeServiceProblems,
  SERVICE_PROBLEM_NAME_BYTES_MAX,
  serviceProblemFormat,
  type ServiceProblem,
  type ServiceProblemCause,
  type SharedServiceProblem,
} from "./service-problems.ts";
export { agentNodeFields, hasFields } from "./node-fields.ts";
export type { MembershipOutcome, ReadFailure, WriteOutcome, WriteRefusal } from "./outcome.ts";
export type { ReadOptions } from "./reads.ts";
export { expiryOutput, RegistryKeeper, type HeartbeatOutcome } from "./registry-keeper.ts";
export { checkUpdateCommands, isStatusSet, statusCommand, type CheckChange } from "./registry-writes.ts";
export type { ReplicaOptions } from "./replica-options.ts";
export { Replica } from "./replica.ts";
export { reserveBytesOf } from "./reserve.ts";
export { RestoreKeeper } from "./restore-keeper.ts";
export { NEW_LEADER_CONTACT_MS } from "./retry-membership-change.ts";
export { scanCostOf } from "./scan-cost.ts";
export { HOSTS_SINCE, serverNodeNames, ServerNodes } from "./server-nodes.ts";
export { cacheKeyOf, keysOf, SharedLists, type FoundList } from "./shared-lists.ts";
export { Shares } from "./shares.ts";
export { StepQueue } from "./step-queue.ts";
export { revokeLoginsOf } from "./sweep-tokens.ts";
export { TimeKeeper } from "./time-keeper.ts";
export { TokenKeeper } from "./token-keeper.ts";
export type { WatchHolder } from "./watch-slots.ts";
export { LANE_TIMEOUTS } from "./write-lanes.ts";
export type { WriteOptions } from "./own-write.ts";
export { isLiteralKey } from "./literal-keys.ts";
export { keysUnder } from "./retractions.ts";

export { AwakeClock } from "./awake-clock.ts";
export { CheckBatches } from "./check-batches.ts";
export { emptyLargeNode } from "./empty-node.ts";
export type { CallMember, MemberAnswer } from "./forward-writes.ts";
export { REMOVED, type Freshness } from "./freshness.ts";
export { LeaseKeeper, type LeaseKeeperOptions } from "./lease-keeper.ts";
export type { ListNote } from "./list-text.ts";
export { MachineKeeper } from "./machine-keeper.ts";
export {
  machineAnswerFormat,
  machineReportFormat,
  type MachineAnswer,
  type MachineReport,
  type MachineTrouble,
} from "./machine-report.ts";
export { agentNode, holds } from "./node-fields.ts";
export type { MembershipOutcome, ReadFailure, WriteOutcome, WriteRefusal } from "./outcome.ts";
export type { ReadTerms } from "./reads.ts";
export { RegistryKeeper, type HeartbeatOutcome } from "./registry-keeper.ts";
export { toReport, type CheckChange } from "./registry-writes.ts";
export type { ReplicaOptions } from "./replica-options.ts";
export { Replica } from "./replica.ts";
export { RestoreKeeper } from "./restore-keeper.ts";
export { CONTACT_MS } from "./retry-change.ts";
export { serverNodeNames, ServerNodes } from "./server-nodes.ts";
export { questionOf, SharedLists, type FoundList } from "./shared-lists.ts";
export { StepQueue } from "./step-queue.ts";
export { TimeKeeper } from "./time-keeper.ts";
export { TokenKeeper } from "./token-keeper.ts";
export { WhileLeading } from "./while-leading.ts";
export type { WriteOptions } from "./writes.ts";

export { callAbsentServers } from "./absent-servers.ts";
export { Autopilot, type AutopilotView } from "./autopilot/autopilot.ts";
export { VOTERS_MIN } from "./autopilot/redundancy-zones.ts";
export { VoteWait, type VoteFacts } from "./autopilot/vote-wait.ts";
export { expectedVoters, presentSize, reducedSize, type ClusterSize } from "./autopilot/cluster-size.ts";
export { assessHealth, type ClusterHealth, type ServerState, type ServerStats } from "./autopilot/server-health.ts";
export type { AutopilotSettings } from "./autopilot/settings.ts";
export {
  allowsTwoGroups,
  type BootstrapOptions,
  type BootstrapOutcome,
  type ListedServers,
} from "./bootstrap-options.ts";
export { bootstrapOrJoin } from "./bootstrap.ts";
export { handleClusterCall, type ClusterCallOptions } from "./cluster-calls.ts";
export { STATE_METHOD, StateComparison, type ComparisonResult } from "./comparison/state-comparison.ts";
export { DiscoveredNodes } from "./discovered-nodes.ts";
export { distrustedIds, needsRecovery } from "./distrusted-voters.ts";
export { assessQuorum, couldLead, workingVoters, type QuorumHealth, type VoterFacts } from "./failure-tolerance.ts";
export type { Formation, FormationStore } from "./formation.ts";
export { Callers } from "./former-cluster.ts";
export { formingProgress } from "./forming-progress.ts";
export { dialTargets, JoinNames, type JoinNamesOptions, type Resolution } from "./join-names.ts";
export {
  forwardedRequestFormat,
  forwardedResponseFormat,
  type ForwardedRequest,
  type ForwardedResponse,
  type ForwardOutcome,
  type HeaderList,
} from "./forward-wire.ts";
export { Announcements, type AnnouncementsOptions } from "./announcements.ts";
export { Stalls } from "./stalls.ts";
export { tryDecode } from "./peer-calls.ts";
export { FullDisks } from "./full-disks.ts";
export { invite, type InviteOutcome } from "./invitation.ts";
export {
  joinRequestFormat,
  joinResponseFormat,
  joinStateFormat,
  type JoinResponse,
  type JoinState,
} from "./join-wire.ts";
export { keepOwnRecord, MemberRecordUpdater } from "./member-records.ts";
export { findMovedMembers } from "./moved-members.ts";
export { watchOwnRemoval } from "./own-removal.ts";
export { type PeerCalls, type PeerIdentity } from "./peer-calls.ts";
export { SAME_TIME_MS, ServerClocks } from "./server-clocks.ts";
export { ServerLinks } from "./server-links.ts";
export { checkSoleVoter, isSoleVoter, SOLE_VOTER_WAIT_MS } from "./sole-voter.ts";
export { detectSplitBrain, type ForeignCluster, type SplitBrainOptions } from "./split-brain.ts";
export { decodeTraces, encodeTraces } from "./trace-wire.ts";

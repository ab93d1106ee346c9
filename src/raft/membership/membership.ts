import { format, incarnationFormat, logIndexFormat, nodeIdFormat, type MemberKey } from "../../base/index.ts";

const { flag, record, text, u32 } = format;

/** The fields with which each record of a member begins, on disk and wire. */
export const memberFields = {
  id: nodeIdFormat,
  incarnation: incarnationFormat,
  name: text(),
  /** HOST:PORT of the peer port as others reach it; empty for a cluster of one without a peer port. */
  address: text(),
  /** URL or HOST:PORT of the HTTP API as clients reach it. */
  httpAddress: text(),
  /** Redundancy zone; empty: none. */
  zone: text(),
  /** Software version. */
  version: text(),
  /** Highest command version that this member's binary understands. */
  commandVersion: u32,
  /** A read replica for good: never promoted. */
  nonVoter: flag,
};

export const memberFormat = record({
  ...memberFields,
  /** Index of the entry that admitted this pair: orders the incarnations of one id. */
  admitted: logIndexFormat,
  /**
   * The key with which this pair proves its identity in handshakes. The entry that admits the pair names it, and it
   * never changes.
   */
  publicKey: text(),
});

/** The record of one member. The same entry contains the roles, so both always fit together. */
export type Member = format.ValueOf<typeof memberFormat>;

/**
 * The members and their roles. Joint exactly while `outgoing` is not empty; then every quorum needs a majority of
 * both halves. No key is voter and learner at once. @see Raft §6, thesis §4
 */
export interface Membership {
  readonly voters: readonly MemberKey[];
  readonly outgoing: readonly MemberKey[];
  readonly learners: readonly MemberKey[];
  /** Voters of the outgoing half that become learners when the joint state is left. */
  readonly learnersNext: readonly MemberKey[];
  readonly autoLeave: boolean;
  readonly members: ReadonlyMap<MemberKey, Member>;
  /** Commands and formats in force; raised only by an explicit change. */
  readonly clusterVersion: number;
  /** Set until a membership that is not joint has this many voters. No write is accepted before that one is committed. */
  readonly votersExpected?: number;
}

export const EMPTY_MEMBERSHIP: Membership = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: true,
  members: new Map(),
  clusterVersion: 1,
};

/** One wish of an operator or of autopilot. Several in one request become one joint change. */
export type MembershipChange =
  | { readonly kind: "add-learner"; readonly member: Member }
  | { readonly kind: "promote"; readonly key: MemberKey }
  | { readonly kind: "demote"; readonly key: MemberKey }
  | { readonly kind: "remove"; readonly key: MemberKey }
  /** New metadata (address, name, version …) of the same pair; the role stays. */
  | { readonly kind: "update"; readonly member: Member }
  /**
   * The old pair leaves the voters and the new, empty pair of the same id or address becomes a learner: one simple
   * change.
   */
  | { readonly kind: "replace"; readonly old: MemberKey; readonly member: Member }
  | { readonly kind: "raise-version"; readonly version: number };

import { clusterIdFormat, epochFormat, format, memberKeyFormat, type LogIndex } from "../base/index.ts";
import { memberFields } from "../node/index.ts";

const { flag, record, text, u32, union, versioned, word } = format;

/** A last field that earlier releases neither write nor read. */
const addedFlag: format.Format<boolean> = {
  write: (out, value) => flag.write(out, value),
  read: (from) => from.remaining > 0 && flag.read(from),
};

/** Whether a node belongs to a cluster. Any node with a join token or a certificate may ask. */
export const joinStateFormat = versioned(
  1,
  "a standing",
  record({
    /** `pristine`: never belonged to one. `former`: its data is gone or untrusted, but it belonged to `clusterId`. */
    standing: word(["pristine", "member", "former"]),
    /** Empty while pristine. */
    clusterId: text(),
    key: memberKeyFormat,
    /** Whether it has the setting `raft.bootstrap`. */
    isBootstrapping: flag,
    /** Its setting `raft.bootstrap_expect`; 0: none. */
    expect: u32,
    /** The formation that it accepted or proposed; empty: none. */
    formation: text(),
    isProposer: flag,
    /** Peer address of the leader as far as this node knows; empty: none. */
    leaderAddress: text(),
    isNonVoter: addedFlag,
  }),
);
export type JoinState = format.ValueOf<typeof joinStateFormat>;

/** Not encoded: a member gets this index from the entry that admits it. */
const notAdmitted: format.Format<LogIndex> = { write: () => undefined, read: () => 0 };

const applicantFields = {
  member: record({ ...memberFields, admitted: notAdmitted, publicKey: text() }),
  /** The cluster that it belonged to before its data was lost; empty: none. It may join no other. */
  formerCluster: text(),
};

/** A node that asks for admission. The leader will dial it at the address in `member`. */
export const joinRequestFormat = versioned(1, "an applicant", record(applicantFields));
export type JoinRequest = format.ValueOf<typeof joinRequestFormat>;

/** A join request as the node itself sends it. `hasLeft`: it has left this cluster, and must replace no member. */
export const admitRequestFormat = versioned(1, "an applicant", record({ ...applicantFields, hasLeft: addedFlag }));

/**
 * The code for a node that was admitted, and removed before it learned that. It must restart to get a new incarnation.
 */
export const WAS_REMOVED = "was-removed";

export const joinResponseFormat = versioned(
  1,
  "an answer to an applicant",
  union({
    admitted: record({ clusterId: clusterIdFormat, epoch: epochFormat }),
    /** Ask the leader instead; empty: none is known now. */
    "ask-leader": record({ address: text() }),
    refused: record({ code: text(), reason: text() }),
  }),
);
export type JoinResponse = format.ValueOf<typeof joinResponseFormat>;

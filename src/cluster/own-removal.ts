import { format, isSameEpoch, memberKeyFormat, pause, type Clock } from "../base/index.ts";
import type { Identity, NodeStatus, RaftNode } from "../node/index.ts";
import { ask, tryDecode, type CallResult, type PeerCalls } from "./peer-calls.ts";

const { decode, encode, record, u53, versioned } = format;
const POLL_MS = 1_000;

/**
 * Asks whether a member key is still in the membership. `index`: of the newest committed membership that the caller
 * knows.
 */
const questionFormat = versioned(1, "a question about a member", record({ key: memberKeyFormat, index: u53 }));
/** The index of a later membership without that key; 0: none is known. */
const answerFormat = versioned(1, "an answer about a member", u53);

export interface OwnRemovalOptions {
  readonly clock: Clock;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly identity: Identity;
  readonly node: Pick<RaftNode, "status" | "onRemoved">;
  /** Called for each round of questions. */
  readonly joinAddresses: () => readonly string[];
}

/**
 * While there is no leader, asks the other members whether this node was removed: it may have been down then, and they
 * do not contact former members. Returns a function that stops this.
 */
export function watchOwnRemoval({ clock, calls, identity, node, joinAddresses }: OwnRemovalOptions): () => void {
  const watch = { isOver: false };
  const poll = async (address: string, { core, self }: NodeStatus): Promise<void> => {
    const { peer, index } = await askMembership(calls, address, { key: self, index: core.committedMembershipIndex });
    const isOwn = peer?.clusterId === identity.clusterId && isSameEpoch(peer.epoch, identity.epoch);
    if (isOwn && index !== undefined && index > 0 && !watch.isOver) node.onRemoved(index);
  };
  const pollAgain = async (): Promise<void> => {
    while (!watch.isOver) {
      await pause(clock, POLL_MS);
      const status = node.status();
      const { leader, role, committedMembership } = status.core;
      // A node that was just admitted does not know itself as a member yet, and others may learn it even later.
      if (leader !== undefined || role === "removed" || !committedMembership.members.has(status.self)) continue;
      const others = [...committedMembership.members].flatMap(([key, { address }]) =>
        key === status.self || address === "" ? [] : address,
      );
      await Promise.all([...new Set([...others, ...joinAddresses()])].map(async (address) => poll(address, status)));
    }
  };
  void pollAgain();
  return () => {
    watch.isOver = true;
  };
}

/** `index` is as in `answerFormat`, and undefined without a response that this release understands. */
export async function askMembership(
  calls: Pick<PeerCalls, "ask">,
  address: string,
  question: format.ValueOf<typeof questionFormat>,
): Promise<CallResult & { readonly index: number | undefined }> {
  const answered = await ask(calls, address, { method: "membership", body: encode(questionFormat, question) });
  const { outcome } = answered;
  return { ...answered, index: outcome.kind === "answer" ? tryDecode(answerFormat, outcome.body) : undefined };
}

/** A member key is never readmitted, so a later membership without it proves the removal. @throws MalformedBytes */
export function handleMembershipQuery(node: Pick<RaftNode, "status"> | undefined, body: Uint8Array): Uint8Array {
  const { key, index } = decode(questionFormat, body);
  const core = node?.status().core;
  const isRemoved =
    core !== undefined && core.committedMembershipIndex > index && !core.committedMembership.members.has(key);
  return encode(answerFormat, isRemoved ? core.committedMembershipIndex : 0);
}

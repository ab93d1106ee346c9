import {
  bootIdFormat,
  epochFormat,
  format,
  incarnationFormat,
  memberKey,
  memberKeyFormat,
  nodeIdFormat,
  type Incarnation,
  type MemberKey,
  type NodeId,
} from "../base/index.ts";

const { bytes, oneOf, record, text, u16, u32, u53, where } = format;

/** Wire protocol versions that this binary speaks. */
export const PROTOCOL_MIN = 1;
export const PROTOCOL_MAX = 1;
export const NONCE_BYTES = 32;

/** An unused number of protocol 1. */
const unused: format.Format<undefined> = {
  write: (out) => void out.u53(0),
  read: (from) => void from.u53(),
};

/** The first message of each side: its identity and its cluster. */
export const introductionFormat = record({
  protocolMin: u16,
  protocolMax: u16,
  /**
   * The purpose of the connection. `peer`: Raft messages and calls between members of one cluster. `snapshot`: one
   * transfer of a snapshot. `ask`: calls only, by any node with a join token or a certificate. A new node finds its
   * cluster this way. `agent`: a machine that is no member, and its server. Tokens and certificates of agents open this
   * one alone. `forward`: the requests of a member that is behind.
   */
  purpose: oneOf(["peer", "snapshot", "ask", "agent", "forward"]),
  /** Empty: belongs to no cluster. */
  clusterId: where(text(32), "A cluster id must be 32 hex digits or empty", (id) => /^([0-9a-f]{32})?$/.test(id)),
  epoch: epochFormat,
  id: nodeIdFormat,
  /**
   * The node's name, which a certificate may be for. It has no small limit, as a long name in the settings must not end
   * the process when it dials.
   */
  name: text(),
  incarnation: incarnationFormat,
  boot: bootIdFormat,
  /** The member that must answer; empty: any node. */
  to: memberKeyFormat,
  /** Transactions that this data folder held when the process started. */
  seq: u53,
  unused,
  version: text(64),
  commandVersion: u32,
  /** HOST:PORT at which the speaker's peer port is reached. */
  address: text(),
  /** The public key that belongs to the speaker's signature of the handshake. */
  publicKey: text(128),
  nonce: where(bytes(NONCE_BYTES), `A nonce must have ${NONCE_BYTES} bytes`, ({ length }) => length === NONCE_BYTES),
});
export type Introduction = format.ValueOf<typeof introductionFormat>;
export type Purpose = Introduction["purpose"];

export function keyOf(introduction: { readonly id: NodeId; readonly incarnation: Incarnation }): MemberKey {
  return memberKey(introduction.id, introduction.incarnation);
}

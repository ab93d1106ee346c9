import { createHmac, timingSafeEqual } from "node:crypto";
import {
  ByteReader,
  ByteWriter,
  EMPTY_BYTES,
  format,
  isSameEpoch,
  releaseProblem,
  type MemberKey,
} from "../base/index.ts";
import type { Frame, FrameKind } from "./frame.ts";
import {
  introductionFormat,
  keyOf,
  PROTOCOL_MAX,
  PROTOCOL_MIN,
  type Introduction,
  type Purpose,
} from "./introduction.ts";
import { isSignedBy, type PeerKey } from "./peer-key.ts";

const { bytes, decode, encode, record, whole } = format;

const PROOF_BYTES = 32;

/** Body of a proof frame, and the end of a reply: the proofs of tokens, then the signature. */
const proofsFormat = whole(record({ given: bytes(64 * PROOF_BYTES), signature: bytes(64) }));
type Proofs = format.ValueOf<typeof proofsFormat>;

/** Why a peer was turned away; the label of the counter `konsul_peer_rejected_total`. */
export type RejectReason =
  | "malformed"
  | "protocol"
  | "other-cluster"
  | "other-epoch"
  | "version"
  | "not-addressed"
  | "itself"
  | "token"
  | "identity"
  | "certificate"
  | "timeout"
  | "limit"
  | "restore-pending"
  | "refused-by-peer";

export type HandshakeStep =
  /** `peer`: as it has introduced itself, which its certificate must confirm before the frame is sent. */
  | { readonly kind: "send"; readonly frame: FrameKind; readonly body: Uint8Array; readonly peer: Introduction }
  | { readonly kind: "ready"; readonly peer: Introduction; readonly send?: { frame: FrameKind; body: Uint8Array } }
  | { readonly kind: "reject"; readonly reason: RejectReason; readonly message: string; readonly tellPeer: boolean };

export interface HandshakeOptions {
  readonly self: Introduction;
  /**
   * The tokens for connections of this purpose. This node proves itself with the first one and accepts all of them.
   * Empty: no proof is needed.
   */
  readonly tokens: (purpose: Purpose) => readonly string[];
  /** Proves all tokens, so that nodes can get a new one in any order. */
  readonly areAllTokensProved?: boolean;
  /** The cluster version, which every member must understand. */
  readonly clusterVersion: number;
  /** Signs with the key that `self` names. */
  readonly sign: PeerKey["sign"];
  /** The key of a pair in the membership; empty: the membership has none for it. */
  readonly publicKeyOf: (key: MemberKey) => string;
  /** A dialer has asked for another member. It has proved nothing. */
  readonly onMisdialed?: ((dialer: Introduction) => void) | undefined;
}

type Side = "dialer" | "acceptor";

/**
 * Proves that this side knows the join token, without sending it. The proof covers everything that both sides have
 * said, so it is useless on another connection. Without TLS this protects against mistakes and strangers, but not
 * against an attacker who can change bytes on the wire.
 */
function proof(token: string, side: Side, transcript: readonly Uint8Array[]): Uint8Array {
  const hmac = createHmac("sha256", token).update(`konsul-peer-1 ${side}`);
  for (const part of transcript) hmac.update(part);
  return hmac.digest();
}

/** The token that the other side has proved; undefined: none of these. Empty: no proof is needed. */
function provenToken(
  tokens: readonly string[],
  side: Side,
  transcript: readonly Uint8Array[],
  given: Uint8Array,
): string | undefined {
  if (tokens.length === 0) return "";
  const proofs: Uint8Array[] = [];
  for (let at = 0; at + PROOF_BYTES <= given.length; at += PROOF_BYTES)
    proofs.push(given.subarray(at, at + PROOF_BYTES));
  return tokens.find((token) => {
    const wanted = proof(token, side, transcript);
    return proofs.some((one) => timingSafeEqual(wanted, one));
  });
}

/**
 * The bytes that a side signs with its key: everything that both sides have said, so the signature is useless on
 * another connection.
 */
function signedBytes(side: Side, transcript: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat([Buffer.from(`konsul-peer-identity-1 ${side}`), ...transcript]);
}

function prove(
  { tokens, sign, areAllTokensProved }: HandshakeOptions,
  { side, purpose, transcript }: { readonly side: Side; readonly purpose: Purpose; readonly transcript: Uint8Array[] },
): Proofs {
  // A server proves all tokens to a machine, so that a token can be changed there at any time.
  const isAll = areAllTokensProved === true || (purpose === "agent" && side === "acceptor");
  const proven = tokens(purpose).slice(0, isAll ? 64 : 1);
  const given = Buffer.concat(proven.map((token) => proof(token, side, transcript)));
  return { given: new Uint8Array(given), signature: sign(signedBytes(side, transcript)) };
}

/** The accepted token that the peer has proved, together with the key that it names; or the rejection. */
function examine(
  { tokens }: HandshakeOptions,
  { publicKey, purpose }: Introduction,
  said: Proofs & { readonly side: Side; readonly transcript: readonly Uint8Array[] },
): string | HandshakeStep {
  const { side, transcript, given, signature } = said;
  const token = provenToken(tokens(purpose), side, transcript, given);
  if (token === undefined) return reject("token", tokenProblem(given, purpose));
  if (isSignedBy(publicKey, signedBytes(side, transcript), signature)) return token;
  return reject("identity", "it did not sign with the key that it names");
}

function tokenProblem(given: Uint8Array, purpose: Purpose): string {
  if (purpose === "agent")
    return "the join tokens do not match: that of the machine must be one of agents.join_tokens on the servers";
  if (given.length === 0) return "it has no join token, and here one is demanded (raft.join_tokens)";
  return "the join tokens do not match: each node must know the first one of the other (raft.join_tokens, raft.join_token_file)";
}

function reject(reason: RejectReason, message: string): HandshakeStep {
  return { kind: "reject", reason, message, tellPeer: true };
}

/** Whether this node may talk to the peer for this purpose. */
function judge(
  { self, clusterVersion, publicKeyOf }: HandshakeOptions,
  peer: Introduction,
  purpose: Introduction["purpose"],
): HandshakeStep | undefined {
  if (peer.protocolMax < PROTOCOL_MIN || peer.protocolMin > PROTOCOL_MAX) {
    return reject(
      "protocol",
      `this node speaks peer protocol ${PROTOCOL_MIN} to ${PROTOCOL_MAX}, the other ${peer.protocolMin} to ${peer.protocolMax}`,
    );
  }
  if (peer.to !== "" && peer.to !== keyOf(self)) {
    return reject("not-addressed", `${peer.to} was asked for, but this is ${keyOf(self)}`);
  }
  // A new server must see a cluster of any release, or it would create a second one.
  if (purpose === "ask") return undefined;
  const tooOld = releaseProblem(peer.name || peer.id, peer.version);
  if (tooOld !== undefined) return reject("version", tooOld);
  // A machine knows no cluster at first, and stays with the one that it found.
  if (purpose === "agent" && [self.clusterId, peer.clusterId].includes("")) return undefined;
  if (keyOf(peer) === keyOf(self) && peer.boot === self.boot) return reject("itself", "this node dialed itself");
  if (peer.clusterId !== self.clusterId || self.clusterId === "") {
    const [own, other] = [nameOfCluster(self.clusterId), nameOfCluster(peer.clusterId)];
    return reject("other-cluster", `this node belongs to ${own}, the other to ${other}`);
  }
  if (purpose !== "agent" && !isSameEpoch(peer.epoch, self.epoch)) {
    return reject(
      "other-epoch",
      `this node is in epoch ${self.epoch.counter} of the cluster, the other in ${peer.epoch.counter}: one of them was left out of a recovery`,
    );
  }
  const named = publicKeyOf(keyOf(peer));
  if (named !== "" && named !== peer.publicKey) return reject("identity", notThatMember(keyOf(peer)));
  if (purpose !== "agent" && peer.commandVersion < clusterVersion) {
    return reject(
      "version",
      `the cluster was raised to version ${clusterVersion}, and ${peer.id} runs release ${peer.version}, which understands ${peer.commandVersion} at most: start a newer release there`,
    );
  }
  return undefined;
}

export function notThatMember(key: MemberKey): string {
  return `it says that it is ${key}, but does not have the key of that member, which is in its data directory and nowhere else`;
}

const NO_CLUSTER = "no cluster";

function nameOfCluster(id: string): string {
  return id === "" ? NO_CLUSTER : `cluster ${id}`;
}

/**
 * Whether a handshake failed only because the new member has not finished joining. Other members dial it as soon as it
 * is admitted.
 */
export function isStillForming(message: string): boolean {
  return message.includes(`to ${NO_CLUSTER}`);
}

/** @throws MalformedBytes */
export function rejectionIn(body: Uint8Array): string {
  return new ByteReader(body).text(1024);
}

function rejectedByPeer(body: Uint8Array): HandshakeStep {
  return { kind: "reject", reason: "refused-by-peer", message: rejectionIn(body), tellPeer: false };
}

/** The side that dialed: hello → hello-reply (checked) → proof → ready. */
export class DialerHandshake {
  readonly #options: HandshakeOptions;
  readonly #hello: Uint8Array;
  #peer: Introduction | undefined;

  constructor(options: HandshakeOptions) {
    this.#options = options;
    this.#hello = encode(introductionFormat, options.self);
  }

  start(): { readonly frame: FrameKind; readonly body: Uint8Array } {
    return { frame: "hello", body: this.#hello };
  }

  /** @throws MalformedBytes */
  onFrame(frame: Frame): HandshakeStep {
    if (frame.kind === "reject") return rejectedByPeer(frame.body);
    if (frame.kind === "hello-reply" && this.#peer === undefined) return this.#onReply(frame.body);
    if (frame.kind === "ready" && this.#peer !== undefined) return { kind: "ready", peer: this.#peer };
    return reject("malformed", `a frame of kind ${frame.kind} arrived during the handshake`);
  }

  #onReply(body: Uint8Array): HandshakeStep {
    const { self } = this.#options;
    const reader = new ByteReader(body);
    // Its word would decide which tokens count.
    const peer = { ...introductionFormat.read(reader), purpose: self.purpose };
    const transcript = [this.#hello, body.subarray(0, body.length - reader.remaining)];
    const token = examine(this.#options, peer, { side: "acceptor", transcript, ...proofsFormat.read(reader) });
    const refusal = typeof token === "string" ? judge(this.#options, { ...peer, to: "" }, self.purpose) : token;
    if (refusal !== undefined) return refusal;
    if (self.to !== "" && self.to !== keyOf(peer)) {
      return reject("not-addressed", `${self.to} was asked for, but ${keyOf(peer)} answered`);
    }
    this.#peer = peer;
    const proven = prove(this.#options, { side: "dialer", purpose: self.purpose, transcript });
    return { kind: "send", frame: "proof", body: encode(proofsFormat, proven), peer };
  }
}

/** The side that was dialed. */
export class AcceptorHandshake {
  /** The join token that the dialer has proved; empty: none was needed. Undefined: it has not got so far. */
  token: string | undefined;
  readonly #options: HandshakeOptions;
  #hello: Uint8Array | undefined;
  #said: Uint8Array = EMPTY_BYTES;
  #peer: Introduction | undefined;

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  /** @throws MalformedBytes */
  onFrame(frame: Frame): HandshakeStep {
    if (frame.kind === "reject") return rejectedByPeer(frame.body);
    if (frame.kind === "hello" && this.#hello === undefined) return this.#onHello(frame.body);
    if (frame.kind === "proof" && this.#hello !== undefined && this.#peer !== undefined) {
      const said = {
        side: "dialer",
        transcript: [this.#hello, this.#said],
        ...decode(proofsFormat, frame.body),
      } as const;
      const token = examine(this.#options, this.#peer, said);
      if (typeof token !== "string") return token;
      this.token = token;
      return { kind: "ready", peer: this.#peer, send: { frame: "ready", body: EMPTY_BYTES } };
    }
    return reject("malformed", `a frame of kind ${frame.kind} arrived during the handshake`);
  }

  #onHello(body: Uint8Array): HandshakeStep {
    const { self } = this.#options;
    const peer = decode(whole(introductionFormat), body);
    const refusal = judge(this.#options, peer, peer.purpose);
    if (refusal?.kind === "reject" && refusal.reason === "not-addressed") this.#options.onMisdialed?.(peer);
    if (refusal !== undefined) return refusal;
    this.#hello = body;
    this.#peer = peer;
    this.#said = encode(introductionFormat, { ...self, purpose: peer.purpose, to: keyOf(peer) });
    const out = new ByteWriter().raw(this.#said);
    const transcript = [body, this.#said];
    proofsFormat.write(out, prove(this.#options, { side: "acceptor", purpose: peer.purpose, transcript }));
    return { kind: "send", frame: "hello-reply", body: out.finish(), peer };
  }
}

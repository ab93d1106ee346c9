import type { Epoch, MemberKey } from "../base/index.ts";

/** The outcome of a call. `not-sent`: it has certainly reached no node. `lost`: it may have reached one. */
export type PeerOutcome =
  | { readonly kind: "answer"; readonly body: Uint8Array }
  /** `isTurnedAway`: a process responded, but the handshake was rejected. */
  | { readonly kind: "not-sent"; readonly reason: string; readonly isTurnedAway?: boolean }
  | { readonly kind: "lost"; readonly reason: string };

export interface PeerRequest {
  readonly method: string;
  readonly body: Uint8Array;
  readonly timeoutMs: number;
}

/** The caller or callee, as authenticated by the handshake. */
export interface PeerIdentity {
  readonly key: MemberKey;
  readonly address: string;
  readonly clusterId: string;
  readonly epoch: Epoch;
}

/** Requests between nodes, each sent at most once. */
export interface PeerCalls {
  call(to: MemberKey, request: PeerRequest, done: (outcome: PeerOutcome) => void): void;
  /** Calls the node at an address over a new connection. */
  ask(
    address: string,
    request: PeerRequest,
    done: (outcome: PeerOutcome, peer: PeerIdentity | undefined) => void,
  ): void;
}

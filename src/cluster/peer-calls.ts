import { EMPTY_BYTES, format, type Epoch, type MemberKey } from "../base/index.ts";
import { joinStateFormat, type JoinState } from "./join-wire.ts";

export const ASK_MS_MAX = 3_000;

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
  /** The key that has signed the handshake. After `ask`, nobody has compared it with the membership. */
  readonly publicKey?: string;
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

export interface CallResult {
  readonly outcome: PeerOutcome;
  /** The node that responded or rejected the call; undefined: none did. */
  readonly peer: PeerIdentity | undefined;
}

export async function ask(
  calls: Pick<PeerCalls, "ask">,
  address: string,
  { method, body = EMPTY_BYTES, timeoutMs = ASK_MS_MAX }: Partial<PeerRequest> & Pick<PeerRequest, "method">,
): Promise<CallResult> {
  return new Promise((resolve) => {
    calls.ask(address, { method, body, timeoutMs }, (outcome, peer) => resolve({ outcome, peer }));
  });
}

/**
 * Asks a node which cluster it belongs to, if any. `standing` is undefined without a response that this release
 * understands.
 */
export async function askJoinState(
  calls: Pick<PeerCalls, "ask">,
  address: string,
): Promise<CallResult & { readonly standing: JoinState | undefined }> {
  const answered = await ask(calls, address, { method: "standing" });
  const { outcome } = answered;
  return { ...answered, standing: outcome.kind === "answer" ? tryDecode(joinStateFormat, outcome.body) : undefined };
}

/** Why a call brought no response that this release understands. */
export function failureOf(outcome: PeerOutcome): string {
  return outcome.kind === "answer" ? "its response is not understood" : outcome.reason;
}

/** Lists addresses for the log, each cause once. */
export function withCauses(causes: ReadonlyMap<string, string>): string {
  const groups = Map.groupBy(causes.keys(), (address) => causes.get(address));
  return Array.from(groups, ([cause, addresses]) => `${addresses.join(", ")} (${cause})`).join(", ");
}

/** Undefined: the bytes are in another release's format, which counts as no response. */
export function tryDecode<T>(as: format.Format<T>, body: Uint8Array): T | undefined {
  try {
    return format.decode(as, body);
  } catch {
    return undefined;
  }
}

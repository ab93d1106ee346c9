import { EMPTY_BYTES, format } from "../base/index.ts";
import type { PeerCalls, PeerIdentity, PeerOutcome, PeerRequest } from "./peer-calls.ts";
import { standingFormat, type StandingAnswer } from "./wire.ts";

const ASK_MS_MAX = 3_000;

export interface Answered {
  readonly outcome: PeerOutcome;
  /** The node that responded or rejected the call; undefined: none did. */
  readonly peer: PeerIdentity | undefined;
}

export async function ask(
  calls: Pick<PeerCalls, "ask">,
  address: string,
  { method, body = EMPTY_BYTES, timeoutMs = ASK_MS_MAX }: Partial<PeerRequest> & Pick<PeerRequest, "method">,
): Promise<Answered> {
  return new Promise((resolve) => {
    calls.ask(address, { method, body, timeoutMs }, (outcome, peer) => resolve({ outcome, peer }));
  });
}

/**
 * Asks a node which cluster it belongs to, if any. `standing` is undefined without a response that this release
 * understands.
 */
export async function askStanding(
  calls: Pick<PeerCalls, "ask">,
  address: string,
): Promise<Answered & { readonly standing: StandingAnswer | undefined }> {
  const answered = await ask(calls, address, { method: "standing" });
  const { outcome } = answered;
  return { ...answered, standing: outcome.kind === "answer" ? tryDecode(standingFormat, outcome.body) : undefined };
}

/** Undefined: the bytes are in another release's format, which counts as no response. */
export function tryDecode<T>(as: format.Format<T>, body: Uint8Array): T | undefined {
  try {
    return format.decode(as, body);
  } catch {
    return undefined;
  }
}

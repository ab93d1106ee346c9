import type { LogIndex } from "../../base/index.ts";

/** The answer of a handler. `Responder` adds the headers that all answers have. */
export interface Answer {
  /** 200 when it is missing. */
  readonly status?: number;
  readonly body:
    | { readonly json: unknown }
    | { readonly text: string }
    | { readonly bytes: Uint8Array | ReadableStream<Uint8Array>; readonly type: string };
  /** Missing if the answer does not come from replicated state. */
  readonly state?: SeenState;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The state that an answer comes from, for its headers. */
export interface SeenState {
  /**
   * The read's own index, at least 1: a client that is given 0 asks again at once, for ever. Missing: the read never
   * waits.
   */
  readonly index?: LogIndex | bigint;
  readonly consistency: "leader" | "consistent" | "stale";
}

export function json(value: unknown, more: Omit<Answer, "body"> = {}): Answer {
  return { ...more, body: { json: value } };
}

/** The answer to a write that returns nothing. */
export const EMPTY: Answer = { body: { text: "" } };

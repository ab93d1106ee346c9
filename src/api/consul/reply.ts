import type { LogIndex } from "../../base/index.ts";

/** What a handler returns. `respond` turns it into a response with the common headers. */
export interface Reply {
  /** Default: 200. */
  readonly status?: number;
  readonly body:
    | { readonly json: unknown }
    | { readonly text: string }
    | { readonly bytes: Uint8Array | ReadableStream<Uint8Array>; readonly type: string };
  /** Missing if the response does not come from replicated state. */
  readonly state?: QueryMeta;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The source of the `X-Consul-Index` and consistency headers. */
export interface QueryMeta {
  /** At least 1: a client that gets 0 polls in a busy loop. Missing: the read does not support blocking queries. */
  readonly index?: LogIndex | bigint;
  readonly consistency: "leader" | "consistent" | "stale";
}

export function json(value: unknown, more: Omit<Reply, "body"> = {}): Reply {
  return { ...more, body: { json: value } };
}

/** An empty 200 response. */
export const EMPTY: Reply = { body: { text: "" } };

import { parseExact } from "../base/exact-json.ts";
import type { ErrorResponse } from "../client/api-types.ts";
import { toFields } from "./entry.ts";

export interface SenderRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  /** JSON, or a value. */
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** A write has this or `onRepeat`: its `Idempotency-Key`. */
  readonly onceKey?: string;
  /** A write without such a key has this. The sender reports each failed attempt here, before it repeats it. */
  readonly onRepeat?: (error: Partial<ErrorResponse>, mayBeApplied: boolean) => void;
}

export interface SenderReply {
  readonly status: number;
  readonly bytes: Uint8Array;
  readonly headers?: Headers;
}

/** How the CLI or the web UI reaches an agent. */
export interface Sender<Reply extends SenderReply = SenderReply> {
  /** Returns the response, whatever its status, and throws if there is none: `NotApplied` if a write never arrived. */
  send(request: SenderRequest): Promise<Reply>;
  /** The message for an error response. */
  explain(reply: Reply): string;
}

/** The fields of a success or of an error, which are trusted to match their route. Empty if they are no JSON. */
export function bodyOf<Body = ErrorResponse>({ bytes }: SenderReply): Partial<Body> {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return toFields(parseExact(new TextDecoder().decode(bytes))) as Partial<Body>;
  } catch {
    return {};
  }
}

/** Whether a write with this error response may have been applied. Only an agent's own 503 rules that out. */
export function mayBeApplied(reply: SenderReply): boolean {
  return reply.status >= 500 && !(reply.status === 503 && "error" in bodyOf(reply));
}

export function keyPath(key: string, parameters: Readonly<Record<string, string | number | undefined>>): string {
  const query = new URLSearchParams({ key });
  for (const [name, value] of Object.entries(parameters)) if (value !== undefined) query.set(name, String(value));
  return `/kv?${query.toString()}`;
}

/** Repeats a write that is too large with `?large`, as its value may come from etcd's API. */
export function allowingLargeValues(sender: Sender): Sender {
  const send = async (request: SenderRequest): Promise<SenderReply> => {
    const first = await sender.send(request);
    const path = `${request.path}${request.path.includes("?") ? "&" : "?"}large=true`;
    return first.status === 413 ? sender.send({ ...request, path }) : first;
  };
  return { send, explain: (reply) => sender.explain(reply) };
}

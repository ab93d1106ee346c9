import { parseExact } from "../base/exact-json.ts";
import { toFields, type Fields } from "./entry.ts";

export interface AgentRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  /** JSON, or a value. */
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** Only a write has it: its `Idempotency-Key`. */
  readonly onceKey?: string;
}

export interface AgentReply {
  readonly status: number;
  readonly bytes: Uint8Array;
}

/** How the CLI or the web UI reaches an agent. */
export interface Agent<Reply extends AgentReply = AgentReply> {
  /** Returns the response, whatever its status, and throws if there is none. */
  send(request: AgentRequest): Promise<Reply>;
  /** The message for an error response. */
  explain(reply: Reply): string;
}

/** Empty if the response is not an agent's. */
export function bodyOf({ bytes }: AgentReply): Fields {
  try {
    return toFields(parseExact(new TextDecoder().decode(bytes)));
  } catch {
    return {};
  }
}

export function listOf(value: unknown): readonly Fields[] {
  return Array.isArray(value) ? value.map(toFields) : [];
}

export function keyPath(key: string, parameters: Readonly<Record<string, string | number | undefined>>): string {
  const query = new URLSearchParams({ key });
  for (const [name, value] of Object.entries(parameters)) if (value !== undefined) query.set(name, String(value));
  return `/kv?${query.toString()}`;
}

/** Repeats a write that is too large with `?large`, as its value may come from etcd's API. */
export function allowingLargeValues(agent: Agent): Agent {
  const send = async (request: AgentRequest): Promise<AgentReply> => {
    const first = await agent.send(request);
    const path = `${request.path}${request.path.includes("?") ? "&" : "?"}large=true`;
    return first.status === 413 ? agent.send({ ...request, path }) : first;
  };
  return { send, explain: (reply) => agent.explain(reply) };
}

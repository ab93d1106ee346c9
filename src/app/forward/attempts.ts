import type { RequestContext } from "../request-context.ts";

/** Of a request that a client agent may repeat: a random ID for all its attempts, and the number of earlier ones. */
export const ATTEMPT_HEADER = "x-konsul-attempt";

export interface Attempt {
  readonly id: string;
  readonly earlierCount: number;
}

export function attemptHeader({ id, earlierCount }: Attempt): [string, string] {
  return [ATTEMPT_HEADER, `${id} ${earlierCount}`];
}

/** Undefined: no client agent repeats this request. The ID is distinct from those of other agents. */
export function attemptOf({ request, origin }: Pick<RequestContext, "request" | "origin">): Attempt | undefined {
  const [, id, count] = /^([\w-]{36}) (\d\d?)$/.exec(request.headers.get(ATTEMPT_HEADER) ?? "") ?? [];
  if (origin.kind !== "client-agent" || id === undefined) return undefined;
  return { id: `${origin.node} ${id}`, earlierCount: Number(count) };
}

import type { TokenScope } from "../../acl/index.ts";
import { badRequest, DURATION, rechecked, recheckOfList, type Context } from "../../app/index.ts";
import { objectText, type Rows } from "../../base/index.ts";
import { registryScope, type OutputGate, type StateScope } from "../../fsm/index.ts";
import { cacheKeyOf, type FoundList } from "../../replica/index.ts";
import { parameter } from "../http/index.ts";
import type { Query } from "./query.ts";
import type { Call } from "./route.ts";

/** Services, nodes and checks. */
export const REGISTRY: readonly StateScope[] = [registryScope.everything, registryScope.nodes];

/** The fields of a response, in order. An iterator value is written as an array. Undefined: a step without output. */
export type IncrementalFields = Rows<readonly [name: string, value: unknown]>;

export interface List {
  /** The parts of the state that the response reflects. */
  readonly scopes: readonly StateScope[];
  /**
   * The first step takes a snapshot, and no step reads more than a few rows. All clients with the same path and query
   * share the response, so it must depend on nothing else.
   */
  readonly fields: (gate: OutputGate, reach: TokenScope | undefined) => IncrementalFields;
  /** The response also depends on the time, or on this server's local memory. */
  readonly isOfNow?: boolean;
  /** The maximum age of a cached response; undefined: it must reflect the current state. */
  readonly ageMsMax?: number | undefined;
  /**
   * The client's current permissions, if the response depends on them. `fields` receives them and must check no others,
   * because all clients with equal rules share the response.
   */
  readonly reach?: () => TokenScope;
}

/** For lists that many clients reload after each change. */
export const MAX_AGE = parameter(
  "max_age",
  "string",
  `accepts a cached response up to this age, whose index is in X-Konsul-Index; ${DURATION}`,
);

/** The maximum age of a cached list that the client accepts. @throws ApiError */
export function ageMsMaxOf(query: Query): number | undefined {
  const ageMsMax = query.durationMs("max_age");
  if (ageMsMax === undefined) return undefined;
  for (const name of ["consistent", "min_index", "index", "at"])
    if (query.has(name)) throw badRequest("max_age", `does not go with ${name}`);
  return ageMsMax;
}

/** Responds with a list, which is built once for all concurrent requests. */
export async function listResponse(
  { replica }: Pick<Context, "replica">,
  { request, respond, caller }: Pick<Call, "request" | "respond" | "caller">,
  { fields, ageMsMax, reach, ...list }: List,
): Promise<Response> {
  let [found, held]: [FoundList | undefined, TokenScope | undefined] = [undefined, undefined];
  // A permission may be revoked while the list is built.
  while (found === undefined || held?.rules !== reach?.().rules) {
    const present = reach?.();
    const gate = present === undefined ? caller.sharedGate : caller.gateOfRules;
    held = present;
    found = await replica.lists.get({
      ...list,
      ...(ageMsMax === undefined ? {} : { ageMsMax }),
      key: `${cacheKeyOf(request)} ${present?.rules ?? ""}`,
      write: () => objectText(fields(gate, present)),
    });
  }
  const { text, stateIndex } = found;
  return respond.bytes(rechecked(text.body(), recheckOfList(replica, caller, text.stateIndex, list.scopes)), {
    type: "application/json",
    headers: { "X-Konsul-Index": String(stateIndex) },
  });
}

interface Scan<Result> extends Pick<List, "isOfNow"> {
  readonly key: string;
  /** Like `fields` of a list: the first step takes a snapshot, and no step reads more than a few rows. */
  readonly scan: () => Generator<undefined, Result>;
}

/** The result of an incremental scan of the registry, as parsed JSON. It is shared like a list. */
export async function sharedScan<Result>(
  { replica }: Pick<Context, "replica">,
  { scan, ...options }: Scan<Result>,
): Promise<Result> {
  const { text } = await replica.lists.get({
    ...options,
    scopes: REGISTRY,
    *write() {
      yield JSON.stringify(yield* scan());
      return {};
    },
  });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the text is the JSON of such a result
  return (await new Response(text.body()).json()) as Result;
}

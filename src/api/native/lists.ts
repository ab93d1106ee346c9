import type { Reach } from "../../acl/index.ts";
import { badRequest, DURATION, type Context } from "../../app/index.ts";
import { objectText, type Rows } from "../../base/index.ts";
import { registryScope, type OutputGate, type StateScope } from "../../fsm/index.ts";
import { cacheKeyOf, type FoundList } from "../../replica/index.ts";
import { parameter } from "../http/index.ts";
import type { Query } from "./query.ts";
import type { Call } from "./route.ts";

/** Services, nodes and checks. */
export const REGISTRY: readonly StateScope[] = [registryScope.everything, registryScope.nodes];

/** The fields of an answer, one after the other. An iterator gives the rows of an array. Undefined: a step without text. */
export type FieldsInSteps = Rows<readonly [name: string, value: unknown]>;

export interface List {
  /** The parts of the state that the answer shows. */
  readonly scopes: readonly StateScope[];
  /**
   * The first step fixes the moment, and no step reads more than a few rows. All callers with the same path and query
   * share the answer: it must depend on nothing else.
   */
  readonly fields: (gate: OutputGate, reach: Reach | undefined) => FieldsInSteps;
  /** The answer also shows the time, or what this server remembers. */
  readonly isOfNow?: boolean;
  /** How old it may be; undefined: nothing may have changed since. */
  readonly ageMsMax?: number | undefined;
  /**
   * What the client's rules open now, if the answer depends on them. `fields` gets it, and must ask for no other right:
   * all who have equal rules share the answer.
   */
  readonly reach?: () => Reach;
}

/** For lists that many read again after each change. */
export const MAX_AGE = parameter(
  "max_age",
  "string",
  `accepts a list that was made for another client so long ago; X-Konsul-Index names its moment; ${DURATION}`,
);

/** How old a list the client accepts. @throws ApiError */
export function ageMsMaxOf(query: Query): number | undefined {
  const ageMsMax = query.durationMs("max_age");
  if (ageMsMax === undefined) return undefined;
  for (const name of ["consistent", "min_index", "index", "at"])
    if (query.has(name)) throw badRequest("max_age", `does not go with ${name}`);
  return ageMsMax;
}

/** Answers a list, which is made once for all who ask for it at the same time. */
export async function answerList(
  { replica }: Pick<Context, "replica">,
  { request, respond, caller }: Pick<Call, "request" | "respond" | "caller">,
  { fields, ageMsMax, reach, ...list }: List,
): Promise<Response> {
  let [found, held]: [FoundList | undefined, Reach | undefined] = [undefined, undefined];
  // A right may be taken away while the list is made.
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
  return respond.bytes(text.body(), {
    type: "application/json",
    headers: { "X-Konsul-Index": String(stateIndex) },
  });
}

interface Look extends Pick<List, "isOfNow"> {
  readonly key: string;
  /** As `fields` of a list: the first step fixes the moment, and no step reads more than a few rows. */
  readonly look: () => Generator<undefined, unknown>;
}

/** The result of a long look at the registry, as JSON has it. It is shared as a list is. */
export async function lookOnce({ replica }: Pick<Context, "replica">, { look, ...terms }: Look): Promise<unknown> {
  const { text } = await replica.lists.get({
    ...terms,
    scopes: REGISTRY,
    *write() {
      yield JSON.stringify(yield* look());
      return {};
    },
  });
  return new Response(text.body()).json();
}

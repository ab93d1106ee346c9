// A route that serves several operations declares each as a mode. The modes are tried in order, and the first whose
// selecting parameter the request has is chosen. The last mode has none, and takes all other requests. A flag with
// `false` counts as absent. A parameter that the chosen mode does not declare is rejected, so no handler ignores one.
import { badRequest, type ApiError, type Schema, type ServerContext } from "../../app/index.ts";
import { assert } from "../../base/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import type { QueryParameter } from "../http/index.ts";
import { describeModes, mergeResponses } from "./describe-modes.ts";
import { Query } from "./query.ts";
import type { Call, Handle, ResponseBody, RouteOptions, SchemasOf } from "./route.ts";

type Parameters = readonly QueryParameter[];

interface ModeOptions<Body extends ResponseBody> {
  /** Any of these selects the mode. */
  readonly when?: Parameters;
  /** The request must also have all of these. */
  readonly requires?: Parameters;
  /** Its optional parameters, besides those that all modes of the route share. */
  readonly query?: Parameters;
  readonly needs: (call: Call) => readonly AclNeed[];
  readonly response: Body;
}

export interface Mode extends Required<ModeOptions<ResponseBody>> {
  readonly handle: Handle<ServerContext, Schema>;
}

interface Choice extends Mode {
  /** The parameters that only other modes take. */
  readonly foreign: Parameters;
}

/** What all modes of a route share. */
interface SharedOptions extends Omit<RouteOptions, "needs" | "query" | "responses" | "modes"> {
  readonly query?: Parameters;
  /** The errors, by status. */
  readonly failures: Readonly<Record<number, string>>;
}

/** One operation of a route. Its handler may send only the JSON that it declares. */
export function mode<Body extends ResponseBody>(
  handle: Handle<ServerContext, NoInfer<SchemasOf<Body>>>,
  { when = [], requires = [], query = [], needs, response }: ModeOptions<Body>,
): Mode {
  return { handle, when, requires, query, needs, response };
}

/** The handler and the options of a route with these modes, as the router takes them. */
export function withModes(
  { query: shared = [], failures, ...options }: SharedOptions,
  modes: readonly Mode[],
): readonly [handle: Mode["handle"], options: RouteOptions] {
  const own = [...new Set(modes.flatMap(parametersOf))];
  const all = [...shared, ...own];
  assert(new Set(all.map(({ name }) => name)).size === all.length, "A route must declare each parameter once");
  const choices = modes.map((one) => ({ ...one, foreign: own.filter((other) => !accepts(one, other)) }));
  const last = choices.pop();
  assert(last?.when.length === 0 && choices.every(({ when }) => when.length > 0), "Only the last mode has no selector");
  // Most requests have only parameters of the last mode, and need no further look.
  const unusual = new Set([...last.foreign, ...choices.flatMap(({ when }) => when)].map(({ name }) => name));
  const choose = (query: Query): Choice => {
    if (last.requires.length === 0 && !query.hasAny(unusual)) return last;
    return checked(query, choiceOf(query, choices) ?? last, modes);
  };
  const handle: Mode["handle"] = (context, call, query) => choose(query).handle(context, call, query);
  const needs = (call: Call): readonly AclNeed[] => choose(new Query(call.url)).needs(call);
  const responses = { 200: mergeResponses(modes.map(({ response }) => response)), ...failures };
  return [handle, { ...options, needs, query: all, responses, modes, description: describeModes(shared, modes) }];
}

/** Plain loops serve here and below, because a closure would be allocated for every request. */
function choiceOf(query: Query, choices: readonly Choice[]): Choice | undefined {
  for (const one of choices) if (firstGiven(query, one.when) !== undefined) return one;
  return undefined;
}

/** @throws ApiError unless the request has what the mode requires, and no parameter of another mode */
function checked(query: Query, chosen: Choice, modes: readonly Mode[]): Choice {
  const foreign = firstGiven(query, chosen.foreign);
  if (foreign !== undefined) throw foreignError(modes, foreign, firstGiven(query, chosen.when));
  for (const required of chosen.requires)
    if (!isGiven(query, required)) throw missingError(required, firstGiven(query, chosen.when));
  return chosen;
}

function parametersOf({ when, requires, query }: Mode): Parameters {
  return [...when, ...requires, ...query];
}

function accepts(one: Mode, parameter: QueryParameter): boolean {
  return parametersOf(one).includes(parameter);
}

function firstGiven(query: Query, parameters: Parameters): QueryParameter | undefined {
  for (const parameter of parameters) if (isGiven(query, parameter)) return parameter;
  return undefined;
}

function isGiven(query: Query, { name, schema }: QueryParameter): boolean {
  return schema.type === "boolean" ? query.flag(name) : query.has(name);
}

/** Names the selectors that would make the request valid, if there are any. */
function foreignError(modes: readonly Mode[], foreign: QueryParameter, selector: QueryParameter | undefined): ApiError {
  const fitting = modes.filter((one) => accepts(one, foreign) && (selector === undefined || accepts(one, selector)));
  const selectors = fitting.flatMap(({ when }) => when);
  const basic = fitting.filter(({ requires }) => !requires.some((one) => selectors.includes(one)));
  const names = basic.flatMap(({ when }) => when.map(({ name }) => name));
  const problem = names.length === 0 ? `does not go with ${selector?.name}` : `requires ${names.join(" or ")}`;
  return badRequest(foreign.name, problem);
}

function missingError({ name }: QueryParameter, selector: QueryParameter | undefined): ApiError {
  return badRequest(name, selector === undefined ? "is required" : `is required with ${selector.name}`);
}

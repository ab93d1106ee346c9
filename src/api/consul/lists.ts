import type { ConsulPermission } from "../../acl/index.ts";
import { indented, type LogIndex, type Texts } from "../../base/index.ts";
import { registryScope, type OutputGate, type StateScope } from "../../fsm/index.ts";
import { cacheKeyOf, type FoundList, type ListMetadata } from "../../replica/index.ts";
import type { Rights } from "./access.ts";
import type { Answer } from "./answer.ts";
import { consistencyOf, endOf, isForeign, isOver, knownIndexOf, nextChange, prepare } from "./reads.ts";
import { acceptsGzip, GZIP_BYTES_MIN } from "./respond.ts";
import type { Call } from "./route.ts";

/** Whether the caller has this permission. */
export type Sees = (right: ConsulPermission) => boolean;

/** A read that returns an unbounded number of rows. */
export interface ListLook {
  /** As in `ReadQuery`. */
  readonly scope: StateScope;
  /**
   * Generates the response as JSON. The first step takes a snapshot, and each step reads only a few rows. Callers with
   * the same query and permissions share the result, so it may depend on the caller only through `allows`.
   */
  readonly text: (sees: Sees, gate: OutputGate) => Texts<ListMetadata>;
  /** The result also depends on the time, or on unreplicated state. */
  readonly isOfNow?: boolean;
  /** The content type; missing: JSON. */
  readonly type?: string;
  /** The response if there are no rows; default: an empty list. */
  readonly none?: Answer;
}

/** Serves a list at the requested consistency, as a blocking query if `index` is given. */
export async function readList(call: Call, look: ListLook): Promise<Answer> {
  const { fsm } = call.context.replica;
  const consistency = consistencyOf(call);
  const known = knownIndexOf(call);
  const end = known === 0 ? 0 : endOf(call);
  await prepare(call, consistency);
  // The scope has not changed between `known` and `unchangedTo`.
  for (let unchangedTo = known; ;) {
    const isLast = isOver(call, end) || isForeign(call, known);
    if (isLast || fsm.hasChangedSince(look.scope, unchangedTo)) {
      const { answer, index, stateIndex } = await listAnswer(call, look);
      if (isLast || index > known) return { ...answer, state: { index, consistency } };
      unchangedTo = stateIndex;
    } else await nextChange(call, look.scope, end);
  }
}

/** Serves a list of this agent's own data, without an index or blocking. */
export async function localList(call: Call, look: ListLook): Promise<Answer> {
  return (await listAnswer(call, look)).answer;
}

interface ListAnswer {
  readonly answer: Answer;
  /** When the scope last changed. */
  readonly index: LogIndex;
  /** The list reflects the state up to this index. */
  readonly stateIndex: LogIndex;
}

async function listAnswer(call: Call, look: ListLook): Promise<ListAnswer> {
  const { access, caller, context, request } = call;
  let [found, rights]: [FoundList | undefined, Rights | undefined] = [undefined, undefined];
  // A permission may be revoked while the list is built.
  while (found === undefined || rights?.name !== access.rights().name) {
    caller.confirm();
    rights = access.rights();
    found = await context.replica.lists.get(orderOf(call, look, rights));
  }
  const { text, stateIndex } = found;
  const { index = 1, isFiltered, isEmpty, status = 200 } = text.note;
  if (isFiltered === true) access.noteFiltered();
  const { none, type = "application/json" } = look;
  const state = { index, stateIndex };
  if (isEmpty === true && none !== undefined) return { answer: none, ...state };
  if (text.sizeBytes < GZIP_BYTES_MIN || !acceptsGzip(request))
    return { answer: { status, body: { bytes: text.body(), type } }, ...state };
  const bytes = await text.zippedBody();
  return { answer: { status, body: { bytes, type }, headers: { "Content-Encoding": "gzip" } }, ...state };
}

function orderOf(call: Call, { scope, text, type = "", isOfNow = false }: ListLook, rights: Rights) {
  const { fsm } = call.context.replica;
  const gate = call.caller.gateOfRules;
  const isPretty = call.query.has("pretty");
  return {
    key: `${cacheKeyOf(call.request)} ${type} ${rights.name}`,
    isOfNow,
    // A response about part of the registry may include nodes and checks, whose changes do not wake readers of that
    // part.
    scopes: "registry" in scope ? [registryScope.everything, registryScope.nodes] : [scope],
    *write(): Texts<ListMetadata> {
      let isFiltered = false;
      const sees = (right: ConsulPermission): boolean => {
        const isSeen = rights.allows(right);
        isFiltered ||= !isSeen;
        return isSeen;
      };
      const index = "prefix" in scope ? fsm.indexUnder(scope.prefix) : fsm.indexOf(scope);
      const texts = text(sees, gate);
      const note = yield* isPretty ? indented(texts) : texts;
      return { ...note, index: typeof index === "number" ? index : yield* index, isFiltered };
    },
  };
}

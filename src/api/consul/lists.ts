import type { ConsulPermission } from "../../acl/index.ts";
import { indented, type LogIndex, type Texts } from "../../base/index.ts";
import { registryScope, type OutputGate, type StateScope } from "../../fsm/index.ts";
import { cacheKeyOf, type FoundList, type ListMetadata } from "../../replica/index.ts";
import type { Rights } from "./access.ts";
import type { Answer } from "./answer.ts";
import { consistencyOf, endOf, isForeign, isOver, knownIndexOf, nextChange, prepare } from "./reads.ts";
import { acceptsGzip, GZIP_BYTES_MIN } from "./respond.ts";
import type { Call } from "./route.ts";

/** Whether the caller may see what needs this right. */
export type Sees = (right: ConsulPermission) => boolean;

/** A read whose answer has any number of rows. */
export interface ListLook {
  /** As in `Look`. */
  readonly scope: StateScope;
  /**
   * Gives the answer as JSON. The first step fixes the moment, and no step reads more than a few rows. All callers with
   * the same question and rights share the text: it must depend on nothing else of the caller than `sees`.
   */
  readonly text: (sees: Sees, gate: OutputGate) => Texts<ListMetadata>;
  /** The text also depends on the time, or on what this server knows besides the state. */
  readonly isOfNow?: boolean;
  /** The content type; missing: JSON. */
  readonly type?: string;
  /** The answer if there is no row; missing: an empty list. */
  readonly none?: Answer;
}

/** Answers a list, at the consistency that the client asks for and once it has changed since the client's `index`. */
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

/** Answers a list of the asked server alone: it neither waits nor has an index. */
export async function localList(call: Call, look: ListLook): Promise<Answer> {
  return (await listAnswer(call, look)).answer;
}

interface ListAnswer {
  readonly answer: Answer;
  /** When the scope last changed. */
  readonly index: LogIndex;
  /** Up to here the list is complete. */
  readonly stateIndex: LogIndex;
}

async function listAnswer(call: Call, look: ListLook): Promise<ListAnswer> {
  const { access, caller, context, request } = call;
  let [found, rights]: [FoundList | undefined, Rights | undefined] = [undefined, undefined];
  // A right may be taken away while the list is made.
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
    // An answer about a part of the registry may also show nodes and checks, whose changes wake no reader of the part.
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

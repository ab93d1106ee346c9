import type { ConsulPermission } from "../../../acl/index.ts";
import {
  addressOf,
  executeQuery,
  withAgeLimit,
  isFromLink,
  localNode,
  readerOf,
  resolveQuery,
  RESULT_INDEX_HEADER,
  resultIndexOf,
  retryOnConflict,
  type QueryFailure,
  type QueryOutcome,
} from "../../../app/index.ts";
import { listText, STALE_MS } from "../../../base/index.ts";
import {
  isNamedQuery,
  QUERY_LIMITS,
  registryScope,
  type QueryCommand,
  type QueryDefinition,
  type QueryRefusal,
  type QueryRow,
} from "../../../fsm/index.ts";
import { fieldsOf, readBytes } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { readList } from "../lists.ts";
import { CONSISTENCY, READ } from "../parameters.ts";
import { checkTemplate, invalid, queryIn } from "../prepared/query-body.ts";
import { queryFields } from "../prepared/query-fields.ts";
import { resultReply } from "../prepared/result-reply.ts";
import { awaitConsistency, consistencyOf, maxStaleOf, minIndexOf, read, readUntil } from "../reads.ts";
import { EMPTY, json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { write } from "../writes.ts";

const BODY = { json: "Name, Session, Token, Template, Service and DNS; only Service.Service is required" };

export const QUERY_ROUTES: readonly Route[] = [
  {
    method: "POST",
    path: "query",
    needs: "checked-by-handler",
    summary: "Creates a prepared query",
    body: BODY,
    handle: createQuery,
  },
  {
    method: "GET",
    path: "query",
    needs: "checked-by-handler",
    covers: () => [SEES_SECRETS],
    summary: "The prepared queries",
    query: READ,
    handle: listQueries,
  },
  {
    method: "GET",
    path: "query/{id}",
    needs: "checked-by-handler",
    summary: "A prepared query, as a list of one",
    query: READ,
    handle: oneQuery,
  },
  {
    method: "PUT",
    path: "query/{id}",
    needs: "checked-by-handler",
    summary: "Replaces a prepared query",
    query: { copy: "not in Consul: creates the query with this ID if it is missing; needs query:write on all names" },
    body: BODY,
    handle: updateQuery,
  },
  {
    method: "DELETE",
    path: "query/{id}",
    needs: "checked-by-handler",
    summary: "Deletes a prepared query",
    handle: async (call) => change(call, (index) => ({ kind: "query-delete", index, id: call.name })),
  },
  {
    method: "GET",
    path: "query/{name}/execute",
    takesLinkToken: true,
    catalogRead: "all-services",
    needs: "checked-by-handler",
    summary: "The healthy instances that the prepared query with this ID or name finds",
    query: {
      ...CONSISTENCY,
      limit: "at most this many instances",
      near: "sorts the instances on this node first; _agent is the node of the agent that was called",
    },
    handle: execute,
  },
  {
    method: "GET",
    path: "query/{name}/explain",
    needs: "checked-by-handler",
    summary: "The prepared query that this ID or name finds, with its template filled in",
    query: CONSISTENCY,
    handle: explain,
  },
];

const BODY_BYTES_MAX = 32 * 1024;
const SCOPE = { all: "queries" } as const;
const SEES_SECRETS: ConsulPermission = { resource: "acl", level: "write", name: "", isOptional: true };
const STATUSES = { "not-found": 404, denied: 403, invalid: 500, unavailable: 500 } as const;

async function createQuery(call: Call): Promise<Reply> {
  const body = await readBody(call);
  if (body.text("ID") !== "") throw serverError("ID must be empty when creating a new prepared query");
  const query = await authorizedQuery(call, body, crypto.randomUUID());
  if (!(await tryWrite(call, { kind: "query-set", index: 0, query }))) throw refusalOf("id", query);
  return json({ ID: query.id });
}

async function updateQuery(call: Call): Promise<Reply> {
  const isCopy = call.query.has("copy");
  // Clients that know a deleted query's ID would get this one in its place.
  if (isCopy) call.access.authorize({ resource: "query", level: "write", name: "", isPrefix: true });
  const id = call.name.toLowerCase();
  if (isCopy && !/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(id)) throw badRequest("The ID must be a UUID");
  const query = await authorizedQuery(call, await readBody(call), id);
  return change(call, (index) => ({ kind: "query-set", index, query }), isCopy);
}

async function readBody({ request }: Call): Promise<Fields> {
  return fieldsOf(await readBytes(request, BODY_BYTES_MAX));
}

/** The query of the body, if the caller may write it. @throws Failure */
async function authorizedQuery(call: Call, body: Fields, id: string): Promise<QueryDefinition> {
  const query = queryIn(body, id);
  // The permission may be that of a session which this server has yet to apply.
  await awaitConsistency(call, "leader");
  call.access.authorize(writePermission(call, query));
  checkTemplate(query);
  return query;
}

/** Writes the command for the present row of the query in the path, if the caller may write that row. */
async function change(call: Call, commandFor: (index: number) => QueryCommand, mayCreate = false): Promise<Reply> {
  return retryOnConflict(async () => {
    await awaitConsistency(call, "leader");
    const old = call.context.replica.fsm.queries.get(call.name);
    if (old !== undefined) call.access.authorize({ ...writePermission(call, old), isImplied: true });
    else if (!mayCreate) {
      call.access.demandAny("query");
      throw serverError(`Cannot modify non-existent prepared query: '${call.name}'`);
    }
    return (await tryWrite(call, commandFor(old?.modifyIndex ?? 0))) ? EMPTY : undefined;
  });
}

/** False: the query has changed since it was read. @throws Failure */
async function tryWrite(call: Call, command: QueryCommand): Promise<boolean> {
  const result = await write(call, command);
  if (result.kind === "query-written") return true;
  if (result.reason === "changed" || command.kind === "query-delete") return false;
  throw refusalOf(result.reason, command.query);
}

function refusalOf(reason: Exclude<QueryRefusal, "changed">, { name, session }: QueryDefinition): ConsulError {
  if (reason === "session") return invalid(`invalid session ${JSON.stringify(session)}`);
  if (reason === "full") return invalid(`there are already ${QUERY_LIMITS.countMax} prepared queries: delete some`);
  if (reason === "id") return invalid(`name '${name}' aliases an existing query ID, or the ID a name`);
  if (name === "") return invalid("a query template with an empty name already exists");
  return invalid(`name '${name}' aliases an existing query name`);
}

/** A query without a name belongs to its session. */
function writePermission({ context }: Call, query: QueryDefinition): ConsulPermission {
  if (isNamedQuery(query)) return { resource: "query", level: "write", name: query.name };
  const node = context.replica.fsm.sessions.get(query.session)?.binding?.node ?? "";
  return { resource: "session", level: "write", name: node, isImplied: true };
}

/** The ID of a query without a name is its secret, so only whoever may see all secrets finds it in other ways. */
function readPermission(query: QueryRow): ConsulPermission {
  return isNamedQuery(query) ? { resource: "query", level: "read", name: query.name } : SEES_SECRETS;
}

async function listQueries(call: Call): Promise<Reply> {
  const { queries, acl } = call.context.replica.fsm;
  return readList(call, {
    scope: SCOPE,
    // The secrets come from the tokens.
    isOfNow: true,
    *text(allows) {
      const secrets = allows(SEES_SECRETS) ? acl : undefined;
      const rows = function* (): Generator<unknown, void> {
        for (const query of queries.list())
          yield secrets !== undefined || allows(readPermission(query)) ? queryFields(query, secrets) : undefined;
      };
      return yield* listText(rows());
    },
  });
}

function oneQuery(call: Call): Reply | Promise<Reply> {
  const handle = (): Reply => {
    const query = call.context.replica.fsm.queries.get(call.name);
    call.caller.open();
    if (query === undefined) return { status: 404, body: { text: "Query not found" } };
    return json([shown(call, query, isNamedQuery(query))]);
  };
  return read(call, { scope: SCOPE, handle });
}

async function explain(call: Call): Promise<Reply> {
  await awaitConsistency(call);
  const query = resolveQuery(call.context, call.name);
  if ("kind" in query) throw failureOf(query);
  return json({ Query: shown(call, query, true) }, stateOf(call));
}

function shown({ access, context }: Call, query: QueryRow, needsPermission: boolean): unknown {
  const seesSecrets = access.allows(SEES_SECRETS);
  if (seesSecrets) access.authorize(SEES_SECRETS);
  else if (needsPermission) access.authorize({ ...readPermission(query), isImplied: true });
  return queryFields(query, seesSecrets ? context.replica.fsm.acl : undefined);
}

async function execute(call: ServerCall): Promise<Reply> {
  const { context, caller, method, query } = call;
  const limit = query.index("limit", (text) => serverError(`Bad limit: ${JSON.stringify(text)} is no whole number`));
  if (query.boolean("connect") === true) throw badRequest("?connect is not supported: Konsul has no service mesh");
  await awaitConsistency(call);
  caller.open();
  const isWatch = method === "HEAD" && isFromLink(call);
  if (isWatch) await untilResultChanges(call);
  // An index from before the execution is never newer than the result.
  const ofLink = isFromLink(call) && { [RESULT_INDEX_HEADER]: String(presentResultIndex(call)) };
  for (;;) {
    const outcome = await context.replica.lists.run(execution(call));
    if (outcome.kind !== "result") throw failureOf(outcome);
    const instances = isWatch ? [] : outcome.instances.slice(0, limit === 0 ? undefined : limit);
    const { body, headers } = await resultReply(call, { ...outcome, instances });
    const { remoteAgeMs } = outcome;
    const ofFailover = remoteAgeMs !== undefined && {
      "X-Consul-LastContact": String(Math.round(remoteAgeMs)),
      "X-Consul-KnownLeader": String(remoteAgeMs <= STALE_MS),
    };
    if (outcome.isStillAllowed()) return { ...stateOf(call), body, headers: { ...headers, ...ofLink, ...ofFailover } };
  }
}

/** As a step, since a selection that is not yet shared takes long. */
function* execution(call: ServerCall): Generator<undefined, QueryOutcome | Promise<QueryOutcome>> {
  const { context, caller, access, query } = call;
  yield;
  // The caller of another datacenter is near no node of this one.
  const isRemote = isFromLink(call);
  const limited = withAgeLimit(context, consistencyOf(call) === "consistent" ? 0 : maxStaleOf(call));
  return executeQuery(limited, {
    name: call.name,
    reader: () => readerOf(caller, access),
    agent: isRemote ? "" : localNode(context, call),
    address: isRemote || !["client", "follower"].includes(call.origin.kind) ? undefined : () => addressOf(call),
    near: query.text("near"),
    zoneKey: context.zoneKey,
    mayFailOver: !isRemote,
  });
}

/** A linked datacenter watches a result with HEAD. A change of the query itself shows at the end of its short wait. */
async function untilResultChanges(call: ServerCall): Promise<void> {
  const query = resolveQuery(call.context, call.name);
  if ("kind" in query) return;
  const scope = { ...registryScope.serviceHealth(query.selection.service), isAnyCase: true };
  await readUntil(call, scope, () => presentResultIndex(call) !== minIndexOf(call));
}

function presentResultIndex({ context, name }: ServerCall): number {
  const query = resolveQuery(context, name);
  return "kind" in query ? 0 : resultIndexOf(context, query);
}

/** These reads do not block, but clients expect an index. */
function stateOf(call: Call): Pick<Reply, "state"> {
  return { state: { index: call.context.replica.fsm.indexOf(SCOPE), consistency: consistencyOf(call) } };
}

function failureOf({ kind, reason }: QueryFailure): ConsulError {
  return new ConsulError(STATUSES[kind], kind === "denied" ? `Permission denied: ${reason}` : reason);
}

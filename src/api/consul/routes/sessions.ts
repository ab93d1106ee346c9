import type { ConsulPermission } from "../../../acl/index.ts";
import { ApiError, localNode, retryWithoutLeader, unexpectedResult } from "../../../app/index.ts";
import {
  formatGoDuration,
  inGoSyntax,
  listText,
  NANOSECONDS_PER_MS,
  parseNanoseconds,
  type Rows,
} from "../../../base/index.ts";
import { SERF_HEALTH, type SessionBinding, type SessionEntry, type SessionTerms } from "../../../fsm/index.ts";
import { atLeader } from "../at-leader.ts";
import { readFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { readList } from "../lists.ts";
import { READ } from "../parameters.ts";
import { awaitConsistency, read } from "../reads.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { write } from "../writes.ts";

export const SESSION_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "session/create",
    needs: "checked-by-handler",
    summary: "Creates a session, which can hold locks",
    body: { json: "Name, Node, TTL, Behavior, LockDelay, Checks, NodeChecks and ServiceChecks, all optional" },
    handle: createSession,
  },
  {
    method: "PUT",
    path: "session/destroy/{id}",
    needs: "checked-by-handler",
    summary: "Destroys a session and releases its locks",
    handle: destroySession,
  },
  {
    method: "PUT",
    path: "session/renew/{id}",
    effect: "heartbeat",
    needs: "checked-by-handler",
    summary: "Renews a session's TTL",
    handle: async (call) => atLeader(call, async () => renewSession(call)),
  },
  {
    method: "GET",
    path: "session/info/{id}",
    needs: "checked-by-handler",
    covers: () => [{ resource: "session", level: "read", name: "", isPrefix: true }],
    summary: "A session, as a list of one or none",
    query: READ,
    handle: oneSession,
  },
  {
    method: "GET",
    path: "session/list",
    needs: "checked-by-handler",
    covers: () => [{ resource: "session", level: "read", name: "", isPrefix: true }],
    summary: "All sessions",
    query: READ,
    handle: async (call) => listSessions(call, () => true),
  },
  {
    method: "GET",
    path: "session/node/{node}",
    needs: "checked-by-handler",
    covers: ({ name }) => [{ resource: "session", level: "read", name }],
    summary: "The sessions of a node",
    query: READ,
    handle: async (call) => listSessions(call, (session) => nodeOf(session) === call.name),
  },
];

const LOCK_DELAY_MS = 15_000;
const LOCK_DELAY_MS_MAX = 60_000;
const TTL_MS_MIN = 10_000;
const TTL_MS_MAX = 86_400_000;
/**
 * A session expires this many TTLs after its last renewal, as in Consul. Clients rely on it: Patroni requests half the
 * time after which its primary steps down, so a shorter lifetime would allow two primaries.
 */
const TTLS_TO_LIVE = 2;
/** A `LockDelay` below this is in seconds, although durations are otherwise nanoseconds. */
const SECONDS_MAX = 1000;

async function createSession(call: Call): Promise<Reply> {
  const { context, access, request } = call;
  const body = await readFields(request, true);
  const binding = bindingOf(body, localNode(context, call));
  access.authorize({ resource: "session", level: "write", name: binding.node });
  const id = crypto.randomUUID();
  const options = optionsOf(body);
  const withNodeHealth = bindingWithNodeHealth(body, binding);
  const withoutNode = serverError("Missing node registration");
  const open = async (): Promise<Reply> => {
    const command = { kind: "session-open", id, terms: options, binding } as const;
    // An external node has no `serfHealth`. The log decides that, as this server may be behind.
    const first = withNodeHealth && (await write(call, { ...command, binding: withNodeHealth }));
    const lacksNodeHealth = first?.kind === "session-unfounded" && first.check === SERF_HEALTH && !first.isCritical;
    const result = first === undefined || lacksNodeHealth ? await write(call, command) : first;
    if (result.kind === "session-created") return json({ ID: id });
    if (result.kind !== "session-unfounded") throw unexpectedResult(result);
    const { check, isCritical } = result;
    if (check === undefined) throw withoutNode;
    throw serverError(isCritical ? `Check '${check}' is in critical state` : `Missing check '${check}' registration`);
  };
  // A server registers its own node soon after its start.
  return retryWithoutLeader(
    context.clock,
    open,
    (cause) => cause === withoutNode && binding.node === localNode(context, call),
  );
}

async function destroySession(call: Call): Promise<Reply> {
  const id = idOf(call);
  if (!(await authorizeIfExists(call, id))) return json(true);
  const result = await write(call, { kind: "session-destroy", id });
  if (result.kind === "session-destroyed" || result.kind === "session-not-found") return json(true);
  throw unexpectedResult(result);
}

async function renewSession(call: ServerCall): Promise<Reply> {
  const { context } = call;
  const id = idOf(call);
  if (!(await authorizeIfExists(call, id))) throw notFound(id);
  const outcome = await context.sessions.renew(id);
  if (outcome.kind === "not-leading" || outcome.kind === "failed")
    throw new ApiError("no_leader", "No quorum has confirmed the renewal");
  const row = context.replica.fsm.sessions.get(id);
  if (outcome.kind === "not-found" || row === undefined) throw notFound(id);
  return json([sessionFields({ id, row })]);
}

function oneSession(call: Call): Reply | Promise<Reply> {
  return read(call, {
    scope: { all: "sessions" },
    handle: () => {
      const row = call.context.replica.fsm.sessions.get(call.name);
      const found = row === undefined ? [] : [{ id: call.name, row }];
      return json(call.access.visible(found, readPermission).map(sessionFields));
    },
  });
}

async function listSessions(call: Call, isWanted: (session: SessionEntry) => boolean): Promise<Reply> {
  return readList(call, {
    scope: { all: "sessions" },
    *text(allows) {
      const snapshot = call.context.replica.fsm.sessions.moment();
      const rows = function* (): Rows<unknown> {
        for (const session of snapshot.list())
          yield isWanted(session) && allows(readPermission(session)) ? sessionFields(session) : undefined;
      };
      try {
        return yield* listText(rows());
      } finally {
        snapshot.release();
      }
    },
  });
}

function readPermission(session: SessionEntry): ConsulPermission {
  return { resource: "session", level: "read", name: nodeOf(session) };
}

function idOf({ name }: Call): string {
  if (name === "") throw badRequest("Missing session");
  return name;
}

function notFound(id: string): ConsulError {
  return new ConsulError(404, `Session id '${id}' not found`);
}

/**
 * Demands the permission for the session's node, and returns false if there is no such session. That needs no permission,
 * as a holder whose token covers only its own node must learn that its session has ended.
 */
async function authorizeIfExists(call: Call, id: string): Promise<boolean> {
  const { context, access } = call;
  // Another server may have just created it.
  if (context.replica.fsm.sessions.get(id) === undefined) await awaitConsistency(call, "consistent");
  const row = context.replica.fsm.sessions.get(id);
  // An unknown token is rejected in either case.
  if (row === undefined) access.permissions();
  else access.authorize({ resource: "session", level: "write", name: nodeOf({ id, row }) });
  return row !== undefined;
}

/** The node of a session; empty for sessions of the native API. */
function nodeOf({ row }: SessionEntry): string {
  return row.binding?.node ?? "";
}

function sessionFields({ id, row }: SessionEntry): Readonly<Record<string, unknown>> {
  const { name, behavior, lockDelayMs, ttlMs, createIndex, binding } = row;
  const services = binding?.serviceChecks ?? [];
  return {
    ID: id,
    Name: name,
    Node: binding?.node ?? "",
    LockDelay: lockDelayMs * NANOSECONDS_PER_MS,
    Behavior: behavior,
    TTL: binding?.ttl ?? (ttlMs === 0 ? "" : formatGoDuration(ttlMs * NANOSECONDS_PER_MS)),
    NodeChecks: binding?.nodeChecks ?? [],
    ServiceChecks: services.length === 0 ? null : services.map((check) => ({ ID: check, Namespace: "" })),
    CreateIndex: createIndex,
    ModifyIndex: createIndex,
  };
}

function bindingOf(body: Fields, ownNode: string): SessionBinding {
  const hasList = isGiven(body, "NodeChecks") || isGiven(body, "Checks");
  const named = new Set([...body.strings("NodeChecks"), ...body.strings("Checks")]);
  return {
    node: body.text("Node") || ownNode,
    nodeChecks: hasList ? [...named] : [SERF_HEALTH],
    serviceChecks: body.objects("ServiceChecks").map((check) => check.text("ID")),
    ttl: inGoSyntax(body.text("TTL")),
  };
}

/** Adds `serfHealth` to `Checks` without `NodeChecks`, as Consul does. Returns undefined if nothing is to be added. */
function bindingWithNodeHealth(body: Fields, binding: SessionBinding): SessionBinding | undefined {
  const { nodeChecks } = binding;
  if (isGiven(body, "NodeChecks") || nodeChecks.length === 0 || nodeChecks.includes(SERF_HEALTH)) return undefined;
  return { ...binding, nodeChecks: [SERF_HEALTH, ...nodeChecks] };
}

function isGiven(body: Fields, name: string): boolean {
  return body.isNull(name) || body.has(name);
}

/** @throws ConsulError with the messages that clients match */
function optionsOf(body: Fields): SessionTerms {
  const behavior = body.text("Behavior") || "release";
  if (behavior !== "release" && behavior !== "delete") throw serverError(`Invalid Behavior setting '${behavior}'`);
  const ttlMs = ttlOf(body.text("TTL")) * TTLS_TO_LIVE;
  return { name: body.text("Name"), behavior, ttlMs, lockDelayMs: lockDelayOf(body) };
}

function ttlOf(text: string): number {
  const nanoseconds = text === "" ? 0 : parseNanoseconds(text);
  if (nanoseconds === undefined) throw serverError(`Session TTL '${text}' invalid: time: invalid duration "${text}"`);
  const ms = Math.ceil(nanoseconds / NANOSECONDS_PER_MS);
  if (nanoseconds === 0 || (ms >= TTL_MS_MIN && ms <= TTL_MS_MAX)) return ms;
  throw serverError(`Invalid Session TTL '${nanoseconds}', must be between [10s=24h0m0s]`);
}

function lockDelayOf(body: Fields): number {
  const value = body.value("LockDelay");
  const nanoseconds = body.duration("LockDelay");
  if (nanoseconds === undefined) return LOCK_DELAY_MS;
  const ms = typeof value === "number" && value < SECONDS_MAX ? value * 1000 : nanoseconds / NANOSECONDS_PER_MS;
  return Math.min(Math.max(0, Math.ceil(ms)), LOCK_DELAY_MS_MAX);
}

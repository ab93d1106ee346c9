import { NANOSECONDS_PER_MS, parseNanoseconds } from "../../base/index.ts";
import {
  asciiLower,
  registryScope,
  type NodeRow,
  type OutputGate,
  type PlacedInstance,
  type QueryRow,
} from "../../fsm/index.ts";
import type { CallerContext } from "../caller-token.ts";
import type { ServerContext } from "../context.ts";
import { ApiError, isDenial } from "../errors.ts";
import { readTargets, targetsOf } from "./failover.ts";
import { storedReader, type QueryReader } from "./reader.ts";
import { ordered, select, type Selected } from "./select.ts";
import { render } from "./template.ts";

export type QueryContext = CallerContext & Pick<ServerContext, "datacenter" | "datacenters" | "random">;

export interface QueryRequest {
  /** An ID or a name. */
  readonly name: string;
  /** Called again after a wait, and not at all for a query with a token. What it throws, the execution throws. */
  readonly reader: () => QueryReader;
  /** The node of the agent that the client called, for `_agent`; empty: none. */
  readonly agent: string;
  /** The client's address, for `_ip`; missing: the client is on the agent's node. */
  readonly address?: (() => string) | undefined;
  /** Replaces the query's `Near`. */
  readonly near?: string | undefined;
  /** The name of the node metadata that holds the zone. `Near` sorts the instances of its node's zone second. */
  readonly zoneKey?: string | undefined;
  readonly mayFailOver: boolean;
}

export interface QueryResult {
  readonly kind: "result";
  /** With its template filled in. */
  readonly query: QueryRow;
  /** In the order for the client. Empty: neither this datacenter nor any target has one. */
  readonly instances: readonly PlacedInstance[];
  /** The same in a fixed order, shared with other executions. */
  readonly selected: Selected;
  /** False: the permissions that filtered the instances have changed since. Throws as `reader` does. */
  readonly isStillAllowed: () => boolean;
  /** The one that has the instances. */
  readonly datacenter: string;
  readonly failoverCount: number;
  /** Only after a failover: the age of the other datacenter's state. */
  readonly remoteAgeMs?: number;
  /** Undefined: the query sets none. */
  readonly ttlSeconds: number | undefined;
  /** Of the permissions that filtered the instances. */
  readonly gate: OutputGate;
}

/**
 * `unavailable`: there may be instances, but a failover target did not tell, or the stored token's permissions are
 * unknown. `denied`: the stored token is not valid. `invalid`: the name is the ID of a template.
 */
export interface QueryFailure {
  readonly kind: "not-found" | "unavailable" | "denied" | "invalid";
  readonly reason: string;
}

export type QueryOutcome = QueryResult | QueryFailure;

/** Executes a prepared query on this server's state. Only a failover returns a promise, which takes at most 2 s. */
export function executeQuery(context: QueryContext, request: QueryRequest): QueryOutcome | Promise<QueryOutcome> {
  const { registry } = context.replica.fsm;
  const query = resolveQuery(context, request.name);
  if ("kind" in query) return query;
  const reader = readerFor(context, query, request);
  if ("kind" in reader) return reader;
  const { selection } = query;
  // A moment decodes only the instances that have changed since the last execution.
  const load = (): readonly PlacedInstance[] => {
    const moment = registry.moment();
    return registry.serviceNamesLike(selection.service).flatMap((name) => [...moment.placedInstances(name)]);
  };
  const version = serviceIndexes(context, query).join();
  const selected = select({ owner: context.replica.fsm, version, load }, selection, reader);
  const targets = selected.instances.length === 0 && request.mayFailOver ? targetsOf(context, selection) : [];
  if (targets.length > 0) return failOver(context, query, request, targets);
  const near = nearNode(context, request.near ?? selection.near, request);
  const instances = ordered(selected.instances, context.random, near, request.zoneKey);
  return resultOf({ context, query, request }, reader, {
    instances,
    selected,
    datacenter: context.datacenter,
    failoverCount: 0,
  });
}

/** A number that changes with the query's result in this datacenter, for a caller whose permissions are fixed. */
export function resultIndexOf(context: QueryContext, query: QueryRow): number {
  const aclIndex = query.secretHash === "" ? 0 : context.replica.fsm.indexOf({ all: "acl" });
  return serviceIndexes(context, query).reduce((sum, index) => sum + index, query.modifyIndex + aclIndex);
}

/** The index of each spelling of the query's service. */
function serviceIndexes({ replica: { fsm } }: QueryContext, { selection }: QueryRow): readonly number[] {
  return fsm.registry.serviceNamesLike(selection.service).map((name) => fsm.indexOf(registryScope.serviceHealth(name)));
}

/** The query that an ID or name means, with its template filled in. */
export function resolveQuery({ replica }: Pick<QueryContext, "replica">, name: string): QueryRow | QueryFailure {
  const query = replica.fsm.queries.resolve(name);
  if (query === undefined) return { kind: "not-found", reason: "Query not found" };
  if (query.template === undefined || query.id !== asciiLower(name)) return render(query, name);
  return { kind: "invalid", reason: "A prepared query template is resolved by a name, not by its ID" };
}

async function failOver(
  context: QueryContext,
  query: QueryRow,
  request: QueryRequest,
  targets: readonly string[],
): Promise<QueryOutcome> {
  const { selection } = query;
  const selectFrom = (all: readonly PlacedInstance[], reader: QueryReader): Selected =>
    select({ owner: all, version: "", load: () => all }, selection, reader);
  const responses = await readTargets(context, { targets, service: selection.service }, (instances) => {
    const reader = readerFor(context, query, request);
    return "kind" in reader || selectFrom(instances, reader).instances.length > 0;
  });
  const reader = readerFor(context, query, request);
  if ("kind" in reader) return reader;
  const problems: string[] = [];
  for (const [at, { datacenter, remote }] of responses.entries()) {
    if (remote.kind !== "instances") {
      problems.push(`datacenter ${datacenter} is unreachable (${remote.reason})`);
      continue;
    }
    const selected = selectFrom(remote.instances, reader);
    const { instances } = selected;
    if (instances.length > 0 || (at === responses.length - 1 && problems.length === 0))
      return resultOf({ context, query, request }, reader, {
        selected,
        instances: ordered(instances, context.random),
        datacenter,
        failoverCount: Math.max(at, targets.indexOf(datacenter)) + 1,
        remoteAgeMs: context.clock.now() - remote.currentAt,
      });
  }
  return { kind: "unavailable", reason: `No healthy instance was found, and ${problems.join(", and ")}` };
}

/** Whether the query stores a token that does not exist or has expired, so that each execution is denied. */
export function hasLostToken(context: QueryContext, query: QueryRow): boolean {
  if (query.secretHash === "") return false;
  const reader = storedReaderFor(context, query);
  return "kind" in reader && reader.kind === "denied";
}

function readerFor(context: QueryContext, query: QueryRow, request: QueryRequest): QueryReader | QueryFailure {
  return query.secretHash === "" ? request.reader() : storedReaderFor(context, query);
}

function storedReaderFor(context: QueryContext, query: QueryRow): QueryReader | QueryFailure {
  try {
    return storedReader(context, query.secretHash);
  } catch (cause) {
    if (!(cause instanceof ApiError)) throw cause;
    if (!isDenial(cause)) return { kind: "unavailable", reason: cause.message };
    return {
      kind: "denied",
      reason: "The Token of this prepared query does not exist or has expired: update the query",
    };
  }
}

function nearNode({ replica }: QueryContext, near: string, { agent, address }: QueryRequest): NodeRow | undefined {
  const { registry } = replica.fsm;
  if (near === "_ip" && address !== undefined) return registry.nodesAt(address())[0];
  const name = near === "_agent" || near === "_ip" ? agent : near;
  return name === "" ? undefined : registry.node(name);
}

function resultOf(
  {
    context,
    query,
    request,
  }: { readonly context: QueryContext; readonly query: QueryRow; readonly request: QueryRequest },
  { gate, key }: QueryReader,
  found: Pick<QueryResult, "instances" | "selected" | "datacenter" | "failoverCount" | "remoteAgeMs">,
): QueryResult {
  const isStillAllowed = (): boolean => {
    const reader = readerFor(context, query, request);
    return !("kind" in reader) && reader.key === key;
  };
  return { kind: "result", query, isStillAllowed, ttlSeconds: ttlSecondsOf(query.ttl), gate, ...found };
}

/** Of a query's `DNS.TTL`; undefined: it has none. */
export function ttlSecondsOf(text: string): number | undefined {
  const nanoseconds = text === "" ? undefined : parseNanoseconds(text);
  if (nanoseconds === undefined || nanoseconds < 0) return undefined;
  // A TTL in DNS has 31 bits.
  return Math.min(Math.floor(nanoseconds / NANOSECONDS_PER_MS / 1000), 2 ** 31 - 1);
}

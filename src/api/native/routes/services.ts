import {
  ApiError,
  badRequest,
  catchUp,
  claimId,
  idAndNode,
  instanceWithId,
  isRenewed,
  isServer,
  listedId,
  localNode,
  mayLag,
  noInstance,
  NotLeaderError,
  readFailure,
  rejectCopy,
  rejectOfClientAgent,
  rejectRemovalOfClientAgent,
  retryOnConflict,
  unexpectedResult,
  write,
  writeOptionsOf,
  type Context,
  type Day,
  type ServerContext,
} from "../../../app/index.ts";
import type { ServiceEntry, ServiceResult } from "../../../fsm/index.ts";
import { agentNodeFields } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import { jsonBody, REGISTRATION_BODY } from "../bodies/request-schemas.ts";
import { checkName, readRegistration } from "../bodies/service-body.ts";
import { instanceDetail, ServiceDetails, serviceEvents } from "../insight/service-detail.ts";
import { decodeName } from "../keys/key-path.ts";
import { MAX_AGE } from "../lists.ts";
import { FILTERS, INSTANCE, PASSING, READ } from "../parameters.ts";
import { onNamed, toListServices } from "../permissions.ts";
import type { Query } from "../query.ts";
import { READABLE } from "../readable.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { DEREGISTERED, HEARTBEAT_RECEIVED, REGISTERED, SERVICE, SERVICE_LIST } from "../schemas/services.ts";
import { ID_IN_QUERY } from "../services/instance-address.ts";
import { instanceFields, serializedInstance } from "../services/instance-fields.ts";
import { ENDPOINT, rejectReplaced, rejectTaken } from "../services/replaced-instance.ts";
import { instancesResponse } from "../services/matching-instances.ts";
import { summaries } from "../services/summaries.ts";

const NAME = "the name of the service";
const DETAIL = parameter(
  "detail",
  "boolean",
  "adds the start and the cause of the current status, and a timeline of the last 24 hours",
);
const ONE_INSTANCE = parameter("id", "string", "only the instance that a write with this ID would change");
const ALL = parameter("all", "boolean", "all instances of the service, instead of one");
const REPORT = [
  parameter("detail", "boolean", "lists the instances with their nodes"),
  parameter("dry_run", "boolean", "changes nothing, and lists the instances that it would deregister"),
];

/** Service instances. */
export function serviceRoutes(router: Router): void {
  router
    .put("/register", register, {
      needs: { checkedByHandler: { resource: "service", capability: "register" } },
      atClient: "local",
      summary: "Registers or updates a service instance",
      body: jsonBody(REGISTRATION_BODY),
      idempotencyKey: "accepted",
      responses: {
        200: REGISTERED,
        ...WRITE_FAILURES,
        409: "`cas_conflict`; or without `id`, a live instance with another address has the name as its ID; or the ID is that of a client agent's instance; or another owner on the node has a check ID that the instance needs",
      },
    })
    .delete("/deregister/:name", deregister, {
      needs: onNamed("service", "deregister"),
      atClient: "local-or-server",
      instanceAddress: ID_IN_QUERY,
      summary:
        "Deregisters one instance of a service, or all; a client agent spares those of other running client agents",
      name: NAME,
      query: [INSTANCE, ALL, ...ENDPOINT, ...REPORT],
      idempotencyKey: "accepted",
      responses: {
        200: DEREGISTERED,
        404: "the instance does not exist",
        ...WRITE_FAILURES,
        409: "a live instance with another address or port has this ID, or it belongs to another running client agent",
      },
    })
    .put("/heartbeat/:name", heartbeat, {
      needs: onNamed("service", "register"),
      atClient: "local-or-server",
      instanceAddress: ID_IN_QUERY,
      effect: "heartbeat",
      summary: "Renews the TTL of an instance",
      name: NAME,
      query: [INSTANCE, ...ENDPOINT],
      idempotencyKey: "ignored",
      responses: {
        200: HEARTBEAT_RECEIVED,
        404: "the instance does not exist",
        ...WRITE_FAILURES,
        409: "a live instance with another address or port has this ID, or it belongs to another client agent",
      },
    })
    .get("/services/", listServices, {
      needs: toListServices,
      atClient: "cache",
      takesLinkToken: { unless: DETAIL.name },
      catalogRead: "all-services",
      summary: "Lists services",
      query: [DETAIL, READABLE, MAX_AGE, ...FILTERS, ...READ],
      responses: { 200: SERVICE_LIST },
    })
    .get("/services/:name", getService, {
      needs: onNamed("service", "read"),
      atClient: "cache",
      takesLinkToken: { unless: DETAIL.name },
      instanceAddress: ID_IN_QUERY,
      catalogRead: "one-service",
      summary: "Lists the instances of a service",
      name: NAME,
      query: [ONE_INSTANCE, DETAIL, PASSING, MAX_AGE, ...FILTERS, ...READ],
      responses: { 200: SERVICE, 404: "the service has no instances, or none with this `id`" },
    });
}

export async function register(context: Context, call: Call<typeof REGISTERED>): Promise<Response> {
  const { request, respond, caller } = call;
  const agentAddress = context.clientAgent?.serviceAddress() ?? localAddress(context, call);
  const read = await readRegistration(request, { ...context.services, address: agentAddress });
  const { name, id, hasId, instance, cas, hasDeregisterAfter, usesAgentAddress } = read;
  await caller.demand([{ resource: "service", capability: "register", scope: { exact: name } }]);
  const given = cas === undefined ? {} : { cas };
  const kind = hasDeregisterAfter ? "service-register-checked" : "service-register";
  const options = writeOptionsOf(context, call);
  const wanted = { kind, name, id, instance, ...given } as const;
  rejectCopy(context, wanted);
  const { address } = instance;
  const isGuarded = isServer(context) && !hasId && cas === undefined;
  const { onceKey } = options;
  // Of two hosts that register at once, one must fail, so the first registration has `cas`. As that is another command,
  // it has its own idempotency key, by which a retry also knows what to repeat.
  const firstKey = onceKey === undefined ? undefined : `${onceKey} first`;
  const hasResult = (key: string | undefined): boolean => key !== undefined && context.replica.fsm.hasResultOf(key);
  let mayBeFirst = isGuarded;
  const result = await retryOnConflict(async () => {
    // The checks below, and that of the check IDs, need all earlier registrations.
    if (mayLag(context)) await catchUp(context);
    if (isGuarded) rejectTaken(context, name, address);
    const isFirst =
      mayBeFirst && !hasResult(onceKey) && (hasResult(firstKey) || !context.replica.fsm.services.get(name, id));
    // A second round with the same key would only get the stored conflict.
    if (onceKey !== undefined) mayBeFirst = false;
    const terms = isFirst ? { ...options, onceKey: firstKey } : options;
    const claimed = isServer(context) ? await claimId(context, call, wanted) : wanted;
    const command = isFirst ? { ...claimed, cas: 0 } : claimed;
    const written = usesAgentAddress
      ? await write(context, call, command, { ...terms, forwards: true }).catch(rejectRedirect)
      : await write(context, call, command, terms);
    return isFirst && written.kind === "service-conflict" ? undefined : written;
  });
  if (result.kind !== "service-registered") throw conflictOf(result, { address });
  const node = isServer(context) ? {} : { node: context.ownNodeName() };
  return respond.json({ message: "Registered", name, id, address, modify_index: result.modifyIndex, ...node });
}

/** The address of the agent that got the request. A new server is ready shortly before the catalog lists it. */
function localAddress(context: Context, call: Call): string | undefined {
  const { replica } = context;
  const listed = replica.fsm.registry.node(localNode(context, call))?.address;
  if (listed !== undefined || !isServer(context) || call.origin.kind !== "client") return listed;
  const { core, self } = replica.status();
  const member = core.membership.members.get(self);
  return member && agentNodeFields(member.address === "" ? member.httpAddress : member.address, {}).address;
}

async function deregister(context: Context, call: Call<typeof DEREGISTERED>, query: Query): Promise<Response> {
  const name = nameOf(call);
  const { replica } = context;
  const { registry } = replica.fsm;
  const [given, isDryRun, hasDetail] = [idToRemove(call, query), query.flag("dry_run"), query.flag("detail")];
  // A follower may not have applied a recent registration yet.
  if (isDryRun || hasDetail || given?.includes("@") === true) {
    const failure = replica.isSettledLeader() ? undefined : await replica.prepareRead({ isConsistent: true });
    if (failure !== undefined) throw readFailure(failure);
  } else if (mayLag(context)) await catchUp(context);
  const id = given === undefined ? undefined : listedId(registry, name, given);
  rejectReplaced(context, query, { name, id });
  const found = id === undefined ? registry.instancesOf(name) : [registry.instance(name, id) ?? []].flat();
  for (const placed of found) rejectRemovalOfClientAgent(context, call, placed);
  const instances = isDryRun || hasDetail ? found.map(idAndNode) : undefined;
  if (isDryRun) {
    const count = instances?.length ?? 0;
    if (count === 0) throw conflictOf({ kind: "service-not-found" });
    return call.respond.json({
      message: "Would deregister",
      name,
      count,
      modify_index: replica.fsm.stateIndex,
      instances,
    });
  }
  const one = id === undefined ? {} : { id };
  const result = await write(context, call, { kind: "service-deregister", name, ...one });
  if (result.kind !== "service-deregistered") throw conflictOf(result);
  const { count, modifyIndex } = result;
  const listed = instances?.length === count ? { instances } : {};
  return call.respond.json({ message: "Deregistered", name, count, modify_index: modifyIndex, ...listed });
}

/** The ID that a deregistration names, by default the service's name. Undefined: it removes all instances. */
function idToRemove(call: Call, query: Query): string | undefined {
  const id = idOf(query);
  if (query.flag("all") && id !== undefined) throw badRequest("id", "does not go with all");
  // A client agent has resolved the ID already, and sends none for all instances.
  return query.flag("all") || call.origin.kind === "client-agent" ? id : (id ?? nameOf(call));
}

/** After a redirect, the leader would give the service its own address. @throws unknown */
function rejectRedirect(cause: unknown): never {
  if (!(cause instanceof NotLeaderError)) throw cause;
  const why = "The write could not be forwarded to the leader, so the service was not registered";
  throw new ApiError("no_leader", `${why}: retry, or give its address`, { headers: { "Retry-After": "1" } });
}

async function heartbeat(context: Context, call: Call<typeof HEARTBEAT_RECEIVED>, query: Query): Promise<Response> {
  const { respond } = call;
  const name = nameOf(call);
  const { registry } = context.replica.fsm;
  const given = idOf(query) ?? name;
  if (mayLag(context) && instanceWithId(registry, name, given) === undefined) await catchUp(context);
  const id = listedId(registry, name, given);
  rejectReplaced(context, query, { name, id });
  const placed = registry.instance(name, id);
  rejectOfClientAgent(context, call, placed);
  const outcome = await context.registry.heartbeat(name, id);
  if (!isRenewed(outcome)) throw noInstance(name, id);
  const ofAgent = isServer(context) ? {} : { node: placed?.node.name };
  return respond.json({ message: "Renewed", name, id, status: outcome.status, ...ofAgent });
}

async function listServices(context: Context, call: Call, query: Query): Promise<Response> {
  const server = serverForDetail(context, query);
  let day: Day | undefined;
  return instancesResponse(context, call, query, {
    prepare: async () => void (day = await server?.insight.day.get()),
    fields: (instances) => [["services", summaries(instances, server && day && new ServiceDetails(server, day))]],
    isOfNow: server !== undefined,
  });
}

async function getService(context: Context, call: Call, query: Query): Promise<Response> {
  // Consul's API accepts names that a registration here does not, such as one with a slash.
  const name = decodeName(call.rawName);
  const server = serverForDetail(context, query);
  let day: Day | undefined;
  const show = (entry: ServiceEntry): object => ({
    ...instanceFields(entry),
    ...(server === undefined || day === undefined ? {} : instanceDetail(server, day, entry)),
  });
  const listed = server === undefined ? serializedInstance : show;
  const id = idOf(query);
  const only = (
    wanted: string,
    entries: IteratorObject<ServiceEntry | undefined>,
  ): IteratorObject<object | undefined> => {
    const placed = instanceWithId(context.replica.fsm.registry, name, wanted);
    if (placed === undefined) throw noInstance(name, wanted);
    const { instance, node } = placed;
    return entries.map((entry) =>
      entry?.id === instance.instance ? { ...show(entry), machine: node.name } : undefined,
    );
  };
  return instancesResponse(context, call, query, {
    name,
    prepare: async () => void (day = await server?.insight.day.get()),
    fields: (instances) => [
      ["name", name],
      ["instances", id === undefined ? instances.map((entry) => entry && listed(entry)) : only(id, instances)],
      ...(day === undefined ? [] : [["events", serviceEvents(day, name)] as const]),
    ],
    isOfNow: server !== undefined,
  });
}

/** `?detail` needs the history, so a client agent forwards such a request. Undefined: no detail is requested. */
function serverForDetail(context: Context, query: Query): ServerContext | undefined {
  return query.flag("detail") && isServer(context) ? context : undefined;
}

function nameOf({ rawName }: Call): string {
  return checkName("name", decodeName(rawName));
}

function idOf(query: Query): string | undefined {
  const id = query.raw("id");
  return id === undefined ? undefined : checkName("id", id);
}

function conflictOf(result: ServiceResult, fields: { readonly address?: string } = {}): ApiError {
  if (result.kind === "service-not-found") return new ApiError("not_found", "There is no such instance");
  if (result.kind === "service-conflict") {
    const { modifyIndex } = result;
    const now = modifyIndex === 0 ? "it is not registered" : `its modify_index is ${modifyIndex}`;
    return new ApiError("cas_conflict", `The instance was not changed: ${now}`, {
      fields: { ...fields, modify_index: modifyIndex },
    });
  }
  return unexpectedResult(result);
}

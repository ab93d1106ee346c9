import type { TokenScope } from "../../../acl/index.ts";
import { ApiError, badRequest, type Context } from "../../../app/index.ts";
import { overallStatus, registryScope, type OutputGate, type ServiceEntry } from "../../../fsm/index.ts";
import { ageMsMaxOf, listResponse, REGISTRY, type IncrementalFields, type List } from "../lists.ts";
import { onEveryService } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { ReadableNames, requireAnyReadable } from "../readable.ts";
import type { Call } from "../route.ts";

/** One instance per step. Undefined: a step whose instance does not match. */
type Instances = Generator<ServiceEntry | undefined>;

interface InstanceList extends Pick<List, "isOfNow"> {
  /** The service; missing: all. */
  readonly name?: string;
  /** Runs after the wait, and before the list is built. */
  readonly prepare?: () => Promise<void>;
  /** The instances are sorted by service. */
  readonly fields: (instances: Instances) => IncrementalFields;
}

/**
 * Waits as the read parameters require, then responds with the instances that match the filters.
 * @throws ApiError not_found if the service has no instances at all
 */
export async function instancesResponse(
  context: Context,
  call: Call,
  query: Query,
  { name, prepare, fields, ...list }: InstanceList,
): Promise<Response> {
  const [isWanted, ageMsMax] = [filterOf(query), ageMsMaxOf(query)];
  const scope = name === undefined ? registryScope.everything : registryScope.serviceHealth(name);
  await prepareRead(context, call, query, scope);
  await prepare?.();
  const readable = await readableServices(call, query);
  const found: List["fields"] = (gate, reach) => {
    const isVisible = serviceFilter(reach);
    const isShown = (entry: ServiceEntry): boolean => isWanted(entry) && isVisible(entry.name);
    return fields(matching(context.replica.fsm.services.list(name), isShown, name, gate));
  };
  return listResponse(context, call, { ...list, ...readable, scopes: REGISTRY, fields: found, ageMsMax });
}

function* matching(
  instances: Iterable<ServiceEntry>,
  isWanted: (entry: ServiceEntry) => boolean,
  name: string | undefined,
  gate: OutputGate,
): Instances {
  let exists = name === undefined;
  for (const entry of instances) {
    exists = true;
    const isShown = isWanted(entry);
    if (isShown) gate.service(entry.name);
    yield isShown ? entry : undefined;
  }
  if (!exists) throw new ApiError("not_found", `No instance of ${name ?? ""} is registered`, { fields: { name } });
}

/** @throws ApiError */
function filterOf(query: Query): (entry: ServiceEntry) => boolean {
  const isPassingOnly = query.flag("passing");
  const tags = query.all("tag");
  const fields = query.all("meta").map((text) => {
    const at = text.indexOf(":");
    if (at === -1) throw badRequest("meta", "must be NAME:VALUE");
    return [text.slice(0, at), text.slice(at + 1)] as const;
  });
  return ({ row }) =>
    (!isPassingOnly || overallStatus(row) === "passing") &&
    tags.every((tag) => row.tags.includes(tag)) &&
    fields.every(([name, value]) => row.meta.some((field) => field[0] === name && field[1] === value));
}

/** With `?readable`, limits a list to the services that the client can read. @throws ApiError (or rejects with one) */
export async function readableServices({ caller }: Pick<Call, "caller">, query: Query): Promise<Pick<List, "reach">> {
  if (!query.flag("readable")) return {};
  await requireAnyReadable(caller, "service", { prefix: "", needs: onEveryService("service")() });
  return { reach: () => caller.reach("service") };
}

/** A predicate for the service names that a list may include. */
export function serviceFilter(reach: TokenScope | undefined): (name: string) => boolean {
  const names = reach && new ReadableNames(reach, "service");
  return (name) => names?.allows(name) ?? true;
}

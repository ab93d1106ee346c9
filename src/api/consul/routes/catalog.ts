import { unexpected } from "../../../app/index.ts";
import { listText, objectText, type Rows, type Texts } from "../../../base/index.ts";
import { registration, registryScope, type OutputGate, type RegistryMoment } from "../../../fsm/index.ts";
import { drainLargeNode } from "../../../replica/index.ts";
import { json, type Answer } from "../answer.ts";
import { readFields } from "../body.ts";
import { serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { filterOf } from "../filter/filter-rows.ts";
import { readList, type Sees } from "../lists.ts";
import { INSTANCES, ROWS } from "../parameters.ts";
import { readCatalogCheck } from "../registry/read-catalog-check.ts";
import { atMoment, by, readRegistry, registryRows, type Fields as Row } from "../registry/read-registry.ts";
import { readInstance, readNode } from "../registry/read-service.ts";
import { flatFields, nodeFields, serviceFields } from "../registry/rows.ts";
import { FLAT, NODE, SERVICE } from "../registry/shapes.ts";
import { asksFor, checkRight, seesInstance, withNodeMeta } from "../registry/visible.ts";
import { rightsToRegister } from "../registry/write-rights.ts";
import type { Call, Route } from "../route.ts";
import { write } from "../writes.ts";

export const CATALOG_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "catalog/register",
    needs: "asked-by-handler",
    summary: "Registers a node, optionally with a service and checks. The caller sets the status of the checks",
    body: { json: "Node and Address; optionally Service and Checks" },
    answer: register,
  },
  {
    method: "PUT",
    path: "catalog/deregister",
    needs: "asked-by-handler",
    summary: "Deregisters a service, a check, or a node with all its services and checks",
    body: { json: "Node, and with it a ServiceID or a CheckID" },
    answer: deregister,
  },
  {
    method: "GET",
    path: "catalog/nodes",
    atClient: "cache",
    needs: "asked-by-handler",
    summary: "All nodes",
    query: ROWS,
    answer: nodes,
  },
  {
    method: "GET",
    path: "catalog/services",
    atClient: "cache",
    needs: "asked-by-handler",
    summary: "The names of all services, each with the tags of its instances",
    query: INSTANCES,
    answer: services,
  },
  {
    method: "GET",
    path: "catalog/service/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing service name",
    summary: "The instances of a service",
    query: INSTANCES,
    answer: instances,
  },
  {
    method: "GET",
    path: "catalog/node/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing node name",
    summary: "A node with its services, by ID",
    query: INSTANCES,
    answer: (call) => onNode(call, { absent: null, list: (rows) => objectText(by("ID", rows)) }),
  },
  {
    method: "GET",
    path: "catalog/node-services/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing node name",
    summary: "A node with a list of its services",
    query: INSTANCES,
    answer: (call) => onNode(call, { absent: { Node: null, Services: null }, list: listText }),
  },
];

/** Clients put the datacenter in these bodies, not in the query. @throws ConsulError */
async function readForHere({ request, context }: Call): Promise<Fields> {
  const fields = await readFields(request);
  if ((fields.text("Datacenter") || context.datacenter) === context.datacenter) return fields;
  throw serverError("No path to datacenter");
}

const REGISTRATION = `Datacenter ID Node Address TaggedAddresses NodeMeta SkipNodeUpdate Service Check Checks
  Locality PeerName Token WriteRequest`;

async function register(call: Call): Promise<Answer> {
  const { access, caller, context } = call;
  const fields = await readForHere(call);
  fields.refuseOthers(REGISTRATION);
  const node = readNode(fields, "NodeMeta");
  if (node.name === "") throw serverError("Must provide node");
  const skipNodeUpdate = fields.truth("SkipNodeUpdate");
  if (node.address === "" && !skipNodeUpdate) throw serverError("Must provide address if SkipNodeUpdate is not set");
  const given = fields.object("Service");
  const service = given === undefined ? undefined : readInstance(given, "catalog");
  const check = fields.object("Check");
  const checks = [...(check === undefined ? [] : [check]), ...fields.objects("Checks")].map(readCatalogCheck);
  const command = registration(node, { ...(service === undefined ? {} : { service }), checks, skipNodeUpdate });
  const rights = rightsToRegister(context.replica.fsm.registry, command);
  // The node already exists unchanged.
  if (rights.length === 0) caller.open();
  for (const right of rights) access.demand(right);
  const result = await write(call, command);
  if (result.kind === "registry-no-service") throw serverError("Missing service registration");
  if (result.kind !== "registry-registered") throw unexpected(result);
  return json(true);
}

async function deregister(call: Call): Promise<Answer> {
  const fields = await readForHere(call);
  const node = fields.text("Node");
  if (node === "") throw serverError("Must provide node");
  const [serviceId, checkId] = [fields.text("ServiceID"), fields.text("CheckID")];
  const { registry } = call.context.replica.fsm;
  const owner = serviceId === "" ? registry.checkOn(node, checkId) : registry.instanceOn(node, serviceId)?.instance;
  call.access.demand(checkRight({ node, service: owner?.service ?? "" }, "write"));
  const part = serviceId !== "" ? { serviceId } : checkId !== "" ? { checkId } : {};
  if (serviceId + checkId === "") await drainLargeNode(call.context.replica.fsm, node, async (one) => write(call, one));
  await write(call, { kind: "registry-deregister", node, ...part });
  return json(true);
}

async function nodes(call: Call): Promise<Answer> {
  const hasMeta = withNodeMeta(call);
  return readRegistry(call, registryScope.nodes, (sees) => ({
    shape: NODE,
    find: (moment) => moment.nodes(),
    show: (node) =>
      hasMeta(node.meta) && sees({ resource: "node", level: "read", name: node.name })
        ? nodeFields(node, call.context.datacenter)
        : undefined,
  }));
}

async function instances(call: Call): Promise<Answer> {
  const isAskedFor = asksFor(call);
  return readRegistry(call, registryScope.service(call.name), (sees, gate) => ({
    shape: FLAT,
    find: (moment) => moment.instances(call.name),
    show: (placed) =>
      isAskedFor(placed) && seesInstance(sees, placed) ? flatFields(placed, call.context.datacenter, gate) : undefined,
  }));
}

async function services(call: Call): Promise<Answer> {
  return readList(call, {
    scope: registryScope.services,
    text: (sees, gate) => atMoment(call, (moment) => objectText(tagsByService(call, sees, moment, gate))),
  });
}

/** Relies on the instances being sorted by service. */
function* tagsByService(
  call: Call,
  sees: Sees,
  moment: RegistryMoment,
  gate: OutputGate,
): Generator<TagsOfService | undefined> {
  const [isAskedFor, fits] = [asksFor(call), filterOf(call, FLAT)];
  const hasFilter = call.query.has("filter");
  let name = "";
  let tags: Set<string> | undefined;
  const known = (): TagsOfService | undefined =>
    tags === undefined ? undefined : [gate.service(name), [...tags].toSorted()];
  for (const placed of moment.instances()) {
    const { instance } = placed;
    const isNext = instance.service !== name;
    yield isNext ? known() : undefined;
    if (isNext) [name, tags] = [instance.service, undefined];
    if (!isAskedFor(placed) || !sees({ resource: "service", level: "read", name })) continue;
    if (hasFilter && !fits(flatFields(placed, call.context.datacenter, gate))) continue;
    tags ??= new Set();
    for (const tag of instance.tags) tags.add(tag);
  }
  yield known();
}

type TagsOfService = readonly [name: string, tags: readonly string[]];

interface OnNode {
  /** The response if the node does not exist. */
  readonly absent: unknown;
  readonly list: (rows: Rows<Row>) => Texts;
}

/** The path has the node's name or ID. */
async function onNode(call: Call, { absent, list }: OnNode): Promise<Answer> {
  const { registry } = call.context.replica.fsm;
  const nameNow = (): string => (registry.node(call.name) ?? registry.nodeWithId(call.name))?.name ?? call.name;
  const isAskedFor = asksFor(call);
  return readList(call, {
    scope: registryScope.node(nameNow()),
    text: (sees, gate) =>
      atMoment(call, function* (moment) {
        const node = moment.node(nameNow());
        if (node === undefined || !sees({ resource: "node", level: "read", name: node.name })) {
          yield JSON.stringify(absent);
          return {};
        }
        yield `{"Node":${JSON.stringify(nodeFields(node, call.context.datacenter))},"Services":`;
        const rows = registryRows(call, moment, {
          shape: SERVICE,
          find: () => moment.instancesOn(node.name),
          show: (placed) =>
            isAskedFor(placed) && seesInstance(sees, placed) ? serviceFields(placed.instance, gate) : undefined,
        });
        yield* list(rows);
        yield "}";
        return {};
      }),
  });
}

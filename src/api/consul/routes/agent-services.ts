import { permissionsForRows, servicePermission } from "../../../acl/index.ts";
import {
  catchUp,
  drainCommand,
  isAbandoned,
  localNode,
  mayLag,
  uncancellable,
  undrainCommands,
  unexpectedResult,
} from "../../../app/index.ts";
import { WATCH_REPORT_TAG } from "../../../base/index.ts";
import {
  checkInput,
  NODE_MAINTENANCE,
  nodeInput,
  registration,
  registryScope,
  type InstanceInput,
  type InstanceRow,
  type PlacedInstance,
  type RegistryRegister,
} from "../../../fsm/index.ts";
import { readFields } from "../body.ts";
import { badRequest, ConsulError } from "../consul-error.ts";
import { isOfOwnFiles } from "../own-files.ts";
import { FILTER } from "../parameters.ts";
import { readUntil } from "../reads.ts";
import { rejectUnrunnableChecks } from "../registry/check-fields.ts";
import { findInstance, findOrCatchUp, instanceNamed, localInstance, rejectOfClientAgent } from "../registry/find.ts";
import { localRegistry } from "../registry/read-registry.ts";
import { readServices, type ReadService } from "../registry/read-service.ts";
import { agentServiceFields } from "../registry/rows.ts";
import { SERVICE } from "../registry/shapes.ts";
import { EMPTY, json, type Reply } from "../reply.ts";
import type { Call, Route } from "../route.ts";
import { write } from "../writes.ts";

const MAINTENANCE = { enable: "true to enable maintenance mode, false to disable it", reason: "a note for operators" };

export const AGENT_SERVICE_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "agent/service/register",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "Registers a service with its checks on this agent",
    query: { "replace-existing-checks": "removes the checks that are not in the body" },
    body: { json: "the service: Name, ID, Address, Port, Tags, Meta, Check or Checks" },
    handle: register,
  },
  {
    method: "PUT",
    path: "agent/service/deregister/{id}",
    atClient: "local-or-copy",
    needs: "checked-by-handler",
    summary: "Deregisters a service and its checks",
    handle: deregister,
  },
  {
    method: "PUT",
    path: "agent/service/maintenance/{id}",
    atClient: "local-or-copy",
    needs: "checked-by-handler",
    summary: "Enables or disables maintenance mode for a service, which adds a critical check",
    query: MAINTENANCE,
    handle: maintainService,
  },
  {
    method: "PUT",
    path: "agent/maintenance",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "Enables or disables maintenance mode for this agent's node, which adds a critical check",
    query: MAINTENANCE,
    handle: maintainNode,
  },
  {
    method: "GET",
    path: "agent/services",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "The services of this agent's node, by ID",
    query: FILTER,
    handle: async (call) =>
      localRegistry(
        call,
        (allows, gate) => ({
          shape: SERVICE,
          find: (snapshot) => snapshot.instancesOn(localNode(call.context, call)),
          show: ({ instance }) =>
            instance.origin !== "server" && allows({ resource: "service", level: "read", name: instance.service })
              ? agentServiceFields(instance, call.context.datacenter, gate)
              : undefined,
        }),
        "ID",
      ),
  },
  {
    method: "GET",
    path: "agent/service/{id}",
    atClient: "local",
    needs: "checked-by-handler",
    summary: "A service of this agent's node, by ID",
    query: { hash: "waits while the service has this ContentHash", wait: "maximum wait, 5m by default" },
    handle: oneService,
  },
];

async function register(call: Call): Promise<Reply> {
  const { request, query, access, context } = call;
  const fields = await readFields(request);
  const read = readServices(fields);
  const flag = query.has("replace-existing-checks") ? (query.text("replace-existing-checks") ?? "true") : "false";
  const commands = read.map((one, at) => commandFor(call, { ...one, replaceChecks: at === 0 && flag === "true" }));
  // All permissions are checked before the first write, including those for services whose IDs would be taken over.
  for (const command of commands) {
    const report = displacedReport(call, command);
    for (const permission of permissionsForRows(context.replica.fsm.registry, command))
      if (permission.isImplied !== true || permission.name !== report?.service) access.authorize(permission);
  }
  for (const { node, service } of commands)
    rejectOfClientAgent(call, { node: node.name, serviceId: service?.id ?? "" }, 409);
  rejectUnrunnableChecks(
    call,
    read.flatMap(({ checks }) => checks),
  );
  for (const [at, command] of commands.entries()) {
    const report = displacedReport(call, command);
    if (report !== undefined)
      await write(call, { kind: "registry-deregister", node: report.node, serviceId: report.id });
    const result = await write(at === 0 ? call : uncancellable(call), command);
    if (result.kind !== "registry-registered") throw unexpectedResult(result);
  }
  return EMPTY;
}

/**
 * Applications often use their host's name as their ID, as a watch's report does. The report then gives way, with its TTL
 * check and without a permission. Its watch registers it again, and it gets the ID `HOST@NAME`.
 */
function displacedReport({ context }: Call, { node, service }: RegistryRegister): InstanceRow | undefined {
  const holder = service && context.replica.fsm.registry.instanceOn(node.name, service.id)?.instance;
  return holder?.tags.includes(WATCH_REPORT_TAG) === true && holder.service !== service?.service ? holder : undefined;
}

interface Registered extends ReadService {
  readonly replaceChecks: boolean;
}

function commandFor(call: Call, registered: Registered): RegistryRegister {
  const node = nodeInput(nodeFor(call, registered.service), { kind: "derived" });
  return registration(node, { ...registered, skipNodeUpdate: true, keepStatus: true });
}

/**
 * The node for a service: this agent's node. But if the same service with the same address is already registered
 * through another server, it stays there, because clients may reach all servers through one load balancer.
 */
function nodeFor(call: Call, { id, service, address, port }: InstanceInput): string {
  const placed = findInstance(call, id);
  // The node of a failed client agent would keep the service critical.
  const known = placed?.node.kind === "machine" && isAbandoned(placed) ? undefined : placed?.instance;
  const isSame = known?.service === service && address !== "" && known.address === address && known.port === port;
  return known !== undefined && isSame && known.origin === "agent" ? known.node : localNode(call.context, call);
}

async function deregister(call: Call): Promise<Reply> {
  const { instance } = await findOrCatchUp(call, () => instanceNamed(call));
  const { access, context } = call;
  const isRemoval = !isOfOwnFiles(call.request);
  access.authorize({ ...servicePermission(instance, "write"), isRemoval });
  const sidecar = context.replica.fsm.registry.instanceOn(instance.node, `${instance.id}-sidecar-proxy`)?.instance;
  await write(call, { kind: "registry-deregister", node: instance.node, serviceId: instance.id });
  // The service with this id may belong to another owner.
  if (sidecar !== undefined && access.allows({ ...servicePermission(sidecar, "write"), isRemoval }))
    await write(uncancellable(call), { kind: "registry-deregister", node: instance.node, serviceId: sidecar.id });
  return EMPTY;
}

async function maintainService(call: Call): Promise<Reply> {
  const { context } = call;
  // The instance's checks decide what is written.
  if (mayLag(context)) await catchUp(context);
  const placed = await findOrCatchUp(call, () => instanceNamed(call));
  call.access.authorize(servicePermission(placed.instance, "write"));
  const { registry } = context.replica.fsm;
  const reason = maintenanceReason(call, "service");
  if (reason !== undefined) return drain(call, drainCommand(registry, placed, reason));
  for (const command of undrainCommands(registry, placed)) await write(call, command);
  return EMPTY;
}

async function maintainNode(call: Call): Promise<Reply> {
  const node = localNode(call.context, call);
  call.access.authorize({ resource: "node", level: "write", name: node });
  const notes = maintenanceReason(call, "node");
  if (notes === undefined) {
    await write(call, { kind: "registry-deregister", node, checkId: NODE_MAINTENANCE });
    return EMPTY;
  }
  const fields = { name: "Node Maintenance Mode", notes, type: "maintenance", status: "critical" } as const;
  const checks = [checkInput(NODE_MAINTENANCE, fields)];
  return drain(call, registration(nodeInput(node, { kind: "derived" }), { checks, skipNodeUpdate: true }));
}

/** The reason of the maintenance that the request begins. Undefined: it ends one. */
function maintenanceReason({ query }: Call, subject: "node" | "service"): string | undefined {
  if (!query.has("enable")) throw badRequest("Missing value for enable");
  if (query.boolean("enable") !== true) return undefined;
  const fallback = `Maintenance mode is enabled for this ${subject}, but no reason was provided. This is a default message.`;
  return query.text("reason") ?? fallback;
}

async function drain(call: Call, command: RegistryRegister): Promise<Reply> {
  const result = await write(call, command);
  if (result.kind !== "registry-registered") throw unexpectedResult(result);
  return EMPTY;
}

async function oneService(call: Call): Promise<Reply> {
  const find = (): PlacedInstance => {
    const placed = localInstance(call);
    if (placed === undefined) throw new ConsulError(404, `unknown service ID: ${call.name}`);
    call.access.authorize(servicePermission(placed.instance, "read"));
    return placed;
  };
  const look = (): { readonly hash: string; readonly fields: object } => {
    const fields = agentServiceFields(find().instance, call.context.datacenter, call.caller.gate);
    return { hash: Bun.hash(JSON.stringify(fields)).toString(16).padStart(16, "0"), fields };
  };
  const known = call.query.text("hash");
  if (known !== undefined)
    await readUntil(
      call,
      registryScope.service((await findOrCatchUp(call, find)).instance.service),
      () => look().hash !== known,
    );
  const { hash, fields } = await findOrCatchUp(call, look);
  return json({ ...fields, ContentHash: hash }, { headers: { "X-Consul-ContentHash": hash } });
}

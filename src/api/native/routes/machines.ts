import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import {
  ApiError,
  conditionOf,
  MaintenanceImpact,
  uncancellable,
  withoutIdempotency,
  write,
  type Context,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { addInSteps } from "../../../base/index.ts";
import {
  asciiLower,
  isMaintenance,
  NODE_MAINTENANCE,
  SERF_HEALTH,
  type NodeRow,
  type OutputGate,
} from "../../../fsm/index.ts";
import { drainLargeNode, revokeLoginsOf } from "../../../replica/index.ts";
import { iso } from "../insight/incident.ts";
import { lastInstanceOf, machineInstances } from "../insight/machine-instances.ts";
import { decodeName } from "../keys/key-path.ts";
import { bestView } from "../leader-view.ts";
import { sharedScan } from "../lists.ts";
import { CLUSTER_READ } from "../permissions.ts";
import { ReadableNames } from "../readable.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { MACHINE, MACHINE_LIST, MACHINE_REMOVED } from "../schemas/machines.ts";

type MachineList = ValueOf<typeof MACHINE_LIST>;
type MachineRow = MachineList["machines"][number];

export function machineRoutes(router: Router): void {
  router
    .get("/machines", listMachines, {
      needs: CLUSTER_READ,
      summary: "Lists the machines that have a client agent, with their connection state",
      query: "any",
      responses: { 200: MACHINE_LIST },
    })
    .get("/machines/:name", getMachine, {
      needs: CLUSTER_READ,
      summary: "Reads a machine with its service instances, even if it has no client agent",
      name: "the name of the machine, or its address",
      query: "any",
      responses: { 200: MACHINE, 404: "the machine does not exist" },
    })
    .delete("/machines/:name", remove, {
      needs: CLUSTER_ADMIN,
      summary: "Removes a machine with its services, and disconnects its agent. With a valid join token it can rejoin",
      name: "the name of the machine",
      responses: { 200: MACHINE_REMOVED, 404: "the machine does not exist", ...WRITE_FAILURES },
    });
}

async function listMachines(context: ServerContext, call: Call<typeof MACHINE_LIST>): Promise<Response> {
  return call.respond.json(await bestView(context, call, machines));
}

async function getMachine(context: ServerContext, call: Call<typeof MACHINE>): Promise<Response> {
  return call.respond.json(await bestView(context, call, oneMachine));
}

async function machines(context: ServerContext, { caller }: Call): Promise<MachineList> {
  const [reach, gate] = [caller.reach("service"), caller.gateOfRules];
  const scan = (): ReturnType<typeof rows> => rows(context, new ReadableNames(reach, "service"), gate);
  return { machines: await sharedScan(context, { key: `machines ${reach.rules}`, isOfNow: true, scan }) };
}

/** All instances are counted, but only the services that the client may read are named. */
function* rows(
  context: ServerContext,
  names: ReadableNames,
  gate: OutputGate,
): Generator<undefined, readonly MachineRow[]> {
  const { registry } = context.replica.fsm;
  const snapshot = registry.moment();
  const [impact, failing] = [new MaintenanceImpact(snapshot), new Set<string>()];
  yield* addInSteps(snapshot.failingServices(), failing);
  const fieldsOf = machineFields(context);
  const found: MachineRow[] = [];
  for (const node of snapshot.nodes()) {
    yield undefined;
    if (node.kind !== "machine") continue;
    const own = [...snapshot.instancesOn(node.name)];
    const services = [...new Set(own.map(({ instance }) => instance.service))]
      .filter((name) => names.allows(name))
      .map((name) => gate.service(name));
    const conditions = own
      .filter(({ instance }) => failing.has(instance.service))
      .map((one) => conditionOf(snapshot.place(one)));
    const count = (wanted: string): number => conditions.filter((condition) => condition === wanted).length;
    found.push({
      ...fieldsOf(node),
      instances: own.length,
      critical: count("critical"),
      warning: count("warning"),
      services,
      last_instance_of: yield* lastInstanceOf(impact, { registry, machine: node.name, names, gate }),
    });
  }
  return found;
}

function machineFields({
  replica,
  insight,
  machines: keeper,
}: ServerContext): (
  node: NodeRow,
) => Omit<MachineRow, "instances" | "critical" | "warning" | "services" | "last_instance_of"> {
  const stateOf = keeper.states();
  const troubles = Map.groupBy(keeper.troubles, ({ name }) => asciiLower(name));
  const { members } = replica.status().core.membership;
  return ({ name, id, address, meta }) => {
    const health = replica.fsm.registry.checkOn(name, SERF_HEALTH);
    const isCritical = health?.status === "critical";
    const { state = isCritical ? "critical" : "unknown", server = "" } = stateOf(name) ?? {};
    // The catalog dates only the change between reachable and critical.
    const isDated = health !== undefined && state === (isCritical ? "critical" : "here");
    return {
      name,
      id,
      address,
      state,
      server: members.get(server)?.id ?? null,
      version: new Map(meta).get("konsul_version") ?? null,
      since: iso(isDated ? insight.dates.dateOf(health.statusAt) : undefined),
      zone: new Map(meta).get("zone") ?? null,
      maintenance: replica.fsm.registry.checkOn(name, NODE_MAINTENANCE)?.notes ?? null,
      problems: [...new Set(troubles.get(asciiLower(name))?.map(({ kind }) => kind))],
    };
  };
}

/** @throws ApiError */
async function oneMachine(context: ServerContext, { rawName, caller }: Call): Promise<ValueOf<typeof MACHINE>> {
  const { registry } = context.replica.fsm;
  const nameOrAddress = decodeName(rawName);
  const node = registry.node(nameOrAddress) ?? registry.nodesAt(nameOrAddress)[0];
  if (node === undefined) throw new ApiError("not_found", `There is no machine ${nameOrAddress}`);
  const { name, kind } = node;
  const own = registry.checksOn(name).filter(({ service }) => service === "");
  const day = await context.insight.day.get();
  const [reach, gate] = [caller.reach("service"), caller.gateOfRules];
  const details = await sharedScan(context, {
    key: `machine ${name} ${reach.rules}`,
    isOfNow: true,
    scan: () => machineInstances(context, { machine: name, day, gate, names: new ReadableNames(reach, "service") }),
  });
  return {
    ...machineFields(context)(node),
    has_agent: kind === "machine",
    checks: own
      .filter((check) => !isMaintenance(check))
      .map(({ id, name: title, status, output }) => ({ id, name: title, status, output })),
    ...details,
  };
}

async function remove(context: Context, call: Call<typeof MACHINE_REMOVED>): Promise<Response> {
  const name = decodeName(call.rawName);
  const node = context.replica.fsm.registry.node(name);
  if (node?.kind !== "machine") throw new ApiError("not_found", `There is no machine ${name}`);
  await drainLargeNode(context.replica.fsm, name, async (command) =>
    write(context, call, command, withoutIdempotency(context, call)),
  );
  await write(context, call, { kind: "registry-deregister", node: name });
  await revokeLoginsOf(context.replica.fsm, node, async (command) =>
    write(context, call, command, withoutIdempotency(context, uncancellable(call))),
  );
  context.logger.info("A machine was removed", { name, request_id: call.respond.requestId });
  return call.respond.json({ message: "Removed", name });
}

// The maintenance of an instance is a critical check. That keeps its ID when the instance moves to a node where it has
// another ID, so it is found among the instance's checks.
import {
  checkInput,
  nodeInput,
  registration,
  SERVICE_MAINTENANCE,
  type CheckRow,
  type Command,
  type PlacedInstance,
  type RegistryQueries,
  type RegistryRegister,
} from "../fsm/index.ts";
import { ApiError } from "./errors.ts";

/** The command that begins the maintenance of an instance, or changes its reason. @throws ApiError */
export function drainCommand(registry: RegistryQueries, placed: PlacedInstance, reason: string): RegistryRegister {
  const { node, id: serviceId } = placed.instance;
  const [known] = maintenancesOf(registry, placed);
  const check = checkInput(known?.id ?? `${SERVICE_MAINTENANCE}${serviceId}`, {
    name: "Service Maintenance Mode",
    serviceId,
    notes: reason,
    type: "maintenance",
    status: "critical",
  });
  return registration(nodeInput(node, { kind: "derived" }), { checks: [check], skipNodeUpdate: true });
}

/** The commands that end the maintenance of an instance. @throws ApiError */
export function undrainCommands(registry: RegistryQueries, placed: PlacedInstance): readonly Command[] {
  const { node, id: serviceId } = placed.instance;
  const ids = maintenancesOf(registry, placed).map(({ id }) => id);
  const usual = `${SERVICE_MAINTENANCE}${serviceId}`;
  // Without a maintenance the write still happens, as only its success shows that this state is not outdated.
  if (ids.length === 0 && registry.checkOn(node, usual) === undefined) ids.push(usual);
  return ids.map((checkId) => ({ kind: "registry-deregister", node, checkId }));
}

/** A command names a check by its node and ID, so it would miss one whose ID is there twice. @throws ApiError */
function maintenancesOf(registry: RegistryQueries, { instance, checks }: PlacedInstance): readonly CheckRow[] {
  const own = checks.filter(({ id, service }) => service !== "" && id.startsWith(SERVICE_MAINTENANCE));
  const hidden = own.find(({ node, id }) => registry.checkOn(node, id)?.serviceId !== instance.id);
  if (hidden === undefined) return own;
  const message = `The node ${hidden.node} has had two checks with the ID ${hidden.id}, and nothing was changed. Deregister the instance ${instance.instance} of ${instance.service}, and register it again`;
  throw new ApiError("conflict", message, { fields: { reason: "check_taken" } });
}

// A check's ID is unique on its node, but the native commands do not ask whether one is taken. With two such checks,
// a server that has replayed the log finds another one by that ID than a server that has loaded a snapshot, and their
// states come to differ. What those commands do is released, so the agents ask here before they propose one.
//
// An instance gets its own check `service:ID` at its first status, which the leader may write. So that ID counts as
// taken while the instance exists.
import type { Command } from "../commands.ts";
import type { ServiceRegister } from "../services/service-command.ts";
import type { CheckRow } from "./check-row.ts";
import { SERVICE_MAINTENANCE } from "./ended-maintenance.ts";
import { instanceKey, type InstanceRow } from "./instance-row.ts";
import { movedCheckId, placeOf } from "./native-place.ts";
import { nameInInstance, nativeRow, ownCheckId } from "./native-view.ts";
import type { RegistryRegister } from "./registry-command.ts";
import type { RegistryTables } from "./registry-tables.ts";
import { copiesReplacedBy } from "./replace-copies.ts";

/** A check ID that a command needs, and the instance that has it. If the node itself has it, `service` is empty. */
export type CheckCollision = Pick<CheckRow, "node" | "id" | "service" | "instance">;

type Owner = Pick<CheckRow, "service" | "instance">;

/** What a native command asks for an instance. */
interface Wanted extends Owner {
  readonly address: string;
  readonly needsOwnCheck: boolean;
  readonly checkNames: readonly string[];
  /** The migrated copies that it removes first. */
  readonly replaced: readonly InstanceRow[];
}

const OWN_CHECK = ownCheckId({ id: "" });

/** The first collision that this command would add. Those that exist already do not count. */
export function checkCollisionOf(tables: RegistryTables, command: Command): CheckCollision | undefined {
  if (command.kind === "service-register" || command.kind === "service-register-checked")
    return ofRegistration(tables, command);
  if (command.kind === "registry-register") return ofTakeover(tables, command);
  if (command.kind !== "service-status") return undefined;
  for (const { name: service, id: instance, status, output } of command.updates) {
    const before = tables.instances.get(instanceKey({ service, instance }));
    const address = before && nativeRow(tables, before)?.address;
    if (address === undefined) continue;
    const needsOwnCheck = status !== "passing" || output !== "";
    const found = ofInstance(tables, { service, instance, address, needsOwnCheck, checkNames: [], replaced: [] });
    if (found !== undefined) return found;
  }
  return undefined;
}

function ofRegistration(tables: RegistryTables, command: ServiceRegister): CheckCollision | undefined {
  const { name: service, id: instance } = command;
  const { address, port, ttlMs, checks } = command.instance;
  const overwritten = tables.instances.get(instanceKey({ service, instance }));
  const replaced = copiesReplacedBy(tables, { service, id: instance, node: address, address, port }, overwritten);
  const checkNames = checks.map(({ name }) => name);
  return ofInstance(tables, { service, instance, address, needsOwnCheck: ttlMs > 0, checkNames, replaced });
}

function ofInstance(tables: RegistryTables, wanted: Wanted): CheckCollision | undefined {
  const isReplaced = (row: Owner): boolean => wanted.replaced.some((copy) => isSameOwner(copy, row));
  const before = isReplaced(wanted) ? undefined : tables.instances.get(instanceKey(wanted));
  const place = placeOf(tables, { ...wanted, before }, isReplaced);
  const had = before === undefined ? [] : tables.checksOf(before);
  const isStaying = before?.node === place.node;
  // A check that the registration omits moves too, before it is removed.
  const moving = isStaying ? [] : had.map((check) => movedCheckId(check, place));
  const own = !isStaying || wanted.needsOwnCheck ? [ownCheckId(place)] : [];
  const named = wanted.checkNames
    .filter((name) => !isStaying || !had.some((check) => nameInInstance(place, check) === name))
    .map((name) => `${ownCheckId(place)}:${name}`);
  return [...own, ...moving, ...named]
    .filter((id) => !isStaying || !had.some((check) => check.id === id))
    .flatMap((id) => holderOf(tables, place.node, id) ?? [])
    .find((holder) => !isSameOwner(holder, wanted) && !isReplaced(holder));
}

/**
 * As in Consul, this command takes a check from its owner, so it makes no duplicate. But it must not end the maintenance
 * of another instance, nor take an ID that the next registration of a native instance needs.
 */
function ofTakeover(tables: RegistryTables, { node, service, checks }: RegistryRegister): CheckCollision | undefined {
  for (const { id, serviceId } of checks) {
    const isMaintenance = id.startsWith(SERVICE_MAINTENANCE);
    const holder = isMaintenance || id.startsWith(OWN_CHECK) ? holderOf(tables, node.name, id) : undefined;
    const owner = holder && tables.instances.get(instanceKey(holder));
    if (owner === undefined || owner.id === serviceId || owner.id === service?.id) continue;
    if (isMaintenance || owner.origin === "native") return holder;
  }
  return undefined;
}

/** Who has the check with this ID, or will get it with a status. */
function holderOf(tables: RegistryTables, node: string, id: string): CheckCollision | undefined {
  const check = tables.checkOn(node, id);
  const holder = check ?? (id.startsWith(OWN_CHECK) ? tables.instanceOn(node, id.slice(OWN_CHECK.length)) : undefined);
  return holder && { node: holder.node, id, service: holder.service, instance: holder.instance };
}

function isSameOwner(a: Owner, b: Owner): boolean {
  return a.service === b.service && a.instance === b.instance;
}

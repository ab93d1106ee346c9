// Where a native command puts an instance and its checks. Released logs are replayed by these rules.
import type { CheckRow } from "./check-row.ts";
import type { InstanceRow } from "./instance-row.ts";
import { ownCheckId } from "./native-view.ts";
import { freeName } from "./registry-apply.ts";
import type { RegistryTables } from "./registry-tables.ts";

interface Placing extends Pick<InstanceRow, "service" | "instance" | "address"> {
  /** The instance's row so far. */
  readonly before: InstanceRow | undefined;
}

/**
 * The node of an instance, which may not exist yet, and its ID there. The node is named like the address, but an
 * instance of Consul's API stays on its node. `isGone` tells the instances that the command removes first.
 */
export function placeOf(
  tables: RegistryTables,
  { service, instance, address, before }: Placing,
  isGone: (row: InstanceRow) => boolean = () => false,
): Pick<InstanceRow, "node" | "id"> {
  const node = before === undefined || before.origin === "native" ? nodeAt(tables, address) : before.node;
  const isTaken = (id: string): boolean => {
    const row = tables.instanceOn(node, id);
    return row !== undefined && !isGone(row);
  };
  return { node, id: before?.node === node ? before.id : freeName(instance, service, isTaken) };
}

/** The ID of a check once its instance has moved, and has this ID. A maintenance keeps the ID that it had. */
export function movedCheckId(check: CheckRow, to: Pick<InstanceRow, "id">): string {
  const own = ownCheckId({ id: check.serviceId });
  const isNamedAfterIt = check.id === own || check.id.startsWith(`${own}:`);
  return isNamedAfterIt ? ownCheckId(to) + check.id.slice(own.length) : check.id;
}

function nodeAt(tables: RegistryTables, address: string): string {
  const name = tables.onlyNode ?? (address.replaceAll("\0", "") || "unknown");
  return tables.node(name)?.name ?? name;
}

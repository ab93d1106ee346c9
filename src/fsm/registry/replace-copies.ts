// A real registration replaces the copy that `konsul migrate` made of the same instance, in the same log entry. Only
// copies of the same service are replaced: a token that may register a service may also deregister it.
import type { Moment } from "../moment.ts";
import { UNCHECKED } from "../services/active-check.ts";
import { isMaintenance, type CheckRow } from "./check-row.ts";
import { asciiLower } from "./fields.ts";
import type { InstanceRow } from "./instance-row.ts";
import { CHECK_MARK, COPIED_OUTPUT, copySourceOf } from "./migrated-row.ts";
import type { CheckInput } from "./registry-command.ts";
import type { RegistryTables } from "./registry-tables.ts";

/** What identifies an instance across clusters. `address` is the effective one: its own, or its node's. */
export type Endpoint = Pick<InstanceRow, "service" | "id" | "node" | "address" | "port">;

/** A copy that was removed. */
export interface ReplacedCopy {
  readonly instance: InstanceRow;
  readonly checks: readonly CheckRow[];
}

/** Whether both have the same ID on the same machine, which may have a new name or a new address. */
export function hasSameId(a: Endpoint, b: Endpoint): boolean {
  return (
    a.service === b.service && a.id === b.id && (asciiLower(a.node) === asciiLower(b.node) || hasSameAddress(a, b))
  );
}

/** Applications that generate their IDs are recognised by where they listen. */
export function hasSamePort(a: Endpoint, b: Endpoint): boolean {
  return a.service === b.service && hasSameAddress(a, b) && a.port === b.port && a.port !== 0;
}

function hasSameAddress(a: Endpoint, b: Endpoint): boolean {
  return a.address !== "" && a.address === b.address;
}

/** Removes the copies that this registration replaces. `overwritten`: the row that has its ID now. */
export function dropCopiesOf(
  tables: RegistryTables,
  real: Endpoint,
  overwritten: InstanceRow | undefined,
): readonly ReplacedCopy[] {
  return copiesReplacedBy(tables, real, overwritten).map((instance) => {
    const checks = tables.checksOf(instance);
    tables.dropInstance(instance);
    return { instance, checks };
  });
}

/** The copies that `dropCopiesOf` would remove. */
export function copiesReplacedBy(
  tables: RegistryTables,
  real: Endpoint,
  overwritten: InstanceRow | undefined,
): readonly InstanceRow[] {
  // The first registration has replaced the copy. Another one at the same address belongs to another instance.
  if (overwritten?.service === real.service && copySourceOf(overwritten) === undefined) return [];
  const copy = copyOf(tables, real);
  const isAlso = overwritten !== undefined && copySourceOf(overwritten) !== undefined && !isSameRow(overwritten, copy);
  return [...(copy === undefined ? [] : [copy]), ...(isAlso ? [overwritten] : [])];
}

function isSameRow(a: InstanceRow, b: InstanceRow | undefined): boolean {
  return a.service === b?.service && a.instance === b.instance;
}

function copyOf(tables: RegistryTables, real: Endpoint): InstanceRow | undefined {
  const at = (place: string): readonly InstanceRow[] =>
    tables.places.copiesAt(real.service, place).flatMap((key) => tables.instances.get(key) ?? []);
  const near = [...at(real.node), ...at(real.address)];
  const found =
    near.find((copy) => hasSameId(originalOf(copy), real)) ?? near.find((copy) => hasSamePort(originalOf(copy), real));
  // Servers share their service IDs: any of them renews and deregisters a service by its ID alone.
  return (
    found ?? (tables.node(real.node)?.kind === "server" ? at(real.id).find(({ id }) => id === real.id) : undefined)
  );
}

function originalOf(copy: InstanceRow): Endpoint {
  return { ...copy, ...copySourceOf(copy) };
}

/** The copies whose source node has this name. */
export function copiesFrom(tables: RegistryTables, node: string): readonly InstanceRow[] {
  const rows = tables.places.allCopiesAt(node).flatMap((key) => tables.instances.get(key) ?? []);
  return rows.filter((row) => asciiLower(copySourceOf(row)?.node ?? "") === asciiLower(node));
}

/** Until its first result, a check has the status that it had in the copy, so that the instance stays in service. */
export function withCopiedStatus(check: CheckInput, replaced: ReplacedCopy | undefined): CheckInput {
  if (replaced === undefined) return check;
  const renamed = `${check.id}@${copySourceOf(replaced.instance)?.node}`;
  const copied = replaced.checks.find(({ id }) => id === check.id || id === renamed);
  // A client agent sends a check that it has not run yet as critical.
  const isRun = check.definition.kind !== "ttl" && check.definition.kind !== "none";
  const hasNoResult =
    check.status === undefined || (isRun && check.status === "critical" && ["", UNCHECKED].includes(check.output));
  return copied !== undefined && hasNoResult ? { ...check, status: copied.status, output: COPIED_OUTPUT } : check;
}

/**
 * Gives the real instance the checks of its copy that outlast it: a maintenance and, with `keepsOthers`, all but the
 * stand-ins, which nobody would renew.
 */
export function carryChecks(
  tables: RegistryTables,
  moment: Moment,
  { checks, to, keepsOthers }: { checks: readonly CheckRow[]; to: InstanceRow; keepsOthers: boolean },
): void {
  const { node, service, instance, id: serviceId } = to;
  for (const check of checks) {
    const isStandIn = check.extra === CHECK_MARK && check.definition.kind === "ttl";
    if (!isMaintenance(check) && (isStandIn || !keepsOthers)) continue;
    const id = isMaintenance(check) ? `_service_maintenance:${serviceId}` : check.id;
    if (tables.checkOn(node, id) !== undefined) continue;
    const extra = check.extra === CHECK_MARK ? "" : check.extra;
    tables.putCheck({ ...check, id, node, service, instance, serviceId, extra }, moment);
  }
}

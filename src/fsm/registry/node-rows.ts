import { firstBytes, format } from "../../base/index.ts";
import { checkFields, isSameDefinition, type CheckRow } from "./check-row.ts";
import { instanceFields, type InstanceRow } from "./instance-row.ts";
import { SERF_HEALTH } from "./node-health.ts";
import { OUTPUT_BYTES_MAX, withoutSecrets } from "./copied-rows.ts";
import type { RegistryWrite } from "./registry-command.ts";
import { nodeInput, registration } from "./registry-input.ts";
import type { RegistryQueries } from "./registry-queries.ts";

/** The services of one node, and all checks there but the one that says whether the node itself is there. */
export interface NodeRows {
  readonly instances: readonly InstanceRow[];
  readonly checks: readonly CheckRow[];
}

/** A command that concerns one service, or with an empty id the node alone. */
export interface ServiceWrite {
  readonly serviceId: string;
  readonly command: RegistryWrite;
}

export function rowsOn(registry: RegistryQueries, node: string): NodeRows {
  return {
    instances: registry.instancesOn(node).map(({ instance }) => instance),
    checks: registry.checksOn(node).filter(({ id }) => id !== SERF_HEALTH),
  };
}

/**
 * The commands that make the rows of a node elsewhere equal to the `wanted` ones. `isCopy`: the rows that are known lack
 * what a copy of the registry has not. Who runs a check may differ.
 */
export function differences(
  node: string,
  wanted: NodeRows,
  { instances, checks, isCopy = false }: NodeRows & { readonly isCopy?: boolean },
): readonly ServiceWrite[] {
  const writes: ServiceWrite[] = [];
  const known = new Map(instances.map((instance) => [instance.id, instance]));
  const knownChecks = new Map(checks.map((check) => [check.id, check]));
  const checksOf = Map.groupBy(wanted.checks, ({ serviceId }) => serviceId);
  const whole = new Set<string>();
  const register = (serviceId: string, fields: Parameters<typeof registration>[1]): void => {
    writes.push({ serviceId, command: registration(nodeInput(node), { ...fields, skipNodeUpdate: true }) });
  };
  for (const service of wanted.instances) {
    const before = known.get(service.id);
    if (before !== undefined && format.isSame(instanceFormat, service, before)) continue;
    whole.add(service.id);
    register(service.id, { service, checks: checksOf.get(service.id) ?? [], replaceChecks: true });
  }
  for (const check of wanted.checks) {
    const { id, serviceId, status, output } = check;
    const before = knownChecks.get(id);
    if (whole.has(serviceId)) continue;
    if (before === undefined || !isSameCheck(check, before, isCopy)) register(serviceId, { checks: [check] });
    else if (status !== before.status || cut(output, isCopy) !== cut(before.output, isCopy)) {
      const result = { node, checkId: id, status, output, isExpiry: check.isExpired };
      writes.push({ serviceId, command: { kind: "registry-report", results: [result] } });
    }
  }
  const [ids, checkIds] = [wanted.instances, wanted.checks].map((rows) => new Set(rows.map(({ id }) => id)));
  for (const { id } of instances)
    if (ids?.has(id) === false)
      writes.push({ serviceId: id, command: { kind: "registry-deregister", node, serviceId: id } });
  for (const { id, serviceId } of checks)
    if (checkIds?.has(id) === false && !whole.has(serviceId) && (serviceId === "" || ids?.has(serviceId) === true))
      writes.push({ serviceId, command: { kind: "registry-deregister", node, checkId: id } });
  // A node's maintenance must be in the catalog before the instances that it drains.
  return writes.toSorted((a, b) => Number(a.serviceId !== "") - Number(b.serviceId !== ""));
}

const instanceFormat = format.record(instanceFields);
const { definition: _, runner: __, ...namedFields } = checkFields;
const checkFormat = format.record(namedFields);

function isSameCheck(a: CheckRow, b: CheckRow, isCopy: boolean): boolean {
  // The cache of an earlier release's server has the secrets of catalog checks.
  const [own, known] = isCopy ? [withoutSecrets(a), withoutSecrets(b)] : [a, b];
  return format.isSame(checkFormat, own, known) && isSameDefinition(own.definition, known.definition);
}

function cut(output: string, isCopy: boolean): string {
  return isCopy ? firstBytes(output, OUTPUT_BYTES_MAX) : output;
}

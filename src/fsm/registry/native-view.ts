import type { ActiveCheck } from "../services/active-check.ts";
import type { ServiceRow } from "../services/service-row.ts";
import type { ServiceEntry, ServiceQueries } from "../services/service-queries.ts";
import { worstOf } from "../services/check-status.ts";
import { isMaintenance, type CheckRow } from "./check-row.ts";
import { instanceKey, type InstanceRow } from "./instance-row.ts";
import type { PlacedInstance } from "./placed-instance.ts";
import { RegistryMoment } from "./registry-moment.ts";
import type { RegistryTables } from "./registry-tables.ts";

/** The id of an instance's own check, which has its TTL and the status that its owner reports. */
export function ownCheckId(instance: Pick<InstanceRow, "id">): string {
  return `service:${instance.id}`;
}

export function isOwnCheck(instance: Pick<InstanceRow, "id">, { id, definition }: CheckRow): boolean {
  return id === ownCheckId(instance) && (definition.kind === "ttl" || definition.kind === "none");
}

/** The name of a check within its instance, as the native API knows it. */
export function nameInInstance(instance: Pick<InstanceRow, "id">, { id }: Pick<CheckRow, "id">): string {
  const start = `${ownCheckId(instance)}:`;
  return id.startsWith(start) ? id.slice(start.length) : id;
}

/** An instance as cluster version 1 has it: one row with its TTL and its checks. */
export function toServiceRow(instance: InstanceRow, checks: readonly CheckRow[], nodeAddress: string): ServiceRow {
  const own = checks.find((check) => isOwnCheck(instance, check));
  const active = checks
    .filter((check) => check !== own)
    .map((check) => ({ check: toActiveCheck(instance, check), state: check }))
    .toSorted((a, b) => (a.check.name < b.check.name ? -1 : 1));
  return {
    address: instance.address === "" ? nodeAddress : instance.address,
    port: instance.port,
    tags: instance.tags,
    meta: instance.meta,
    weight: instance.weights.passing,
    ttlMs: own?.definition.ttlMs ?? 0,
    deregisterAfterMs: instance.deregisterAfterMs || (own?.definition.deregisterAfterMs ?? 0),
    checks: active.map(({ check }) => check),
    status: own?.status ?? "passing",
    output: own?.output ?? "",
    checkStates: active.map(({ state }) => ({ status: state.status, output: outputOf(state), since: state.since })),
    createIndex: instance.createIndex,
    modifyIndex: Math.max(instance.modifyIndex, ...checks.map(({ modifyIndex }) => modifyIndex)),
  };
}

/** The check of a maintenance has no output, as it never runs. Its notes say why the instance is out. */
function outputOf(check: CheckRow): string {
  if (!isMaintenance(check)) return check.output;
  return check.notes === "" ? "in maintenance" : `in maintenance: ${check.notes}`;
}

export function toActiveCheck(instance: InstanceRow, check: CheckRow): ActiveCheck {
  const { kind, target, intervalMs, timeoutMs, successBeforePassing, failuresBeforeCritical } = check.definition;
  return {
    name: nameInInstance(instance, check),
    kind,
    target,
    intervalMs,
    timeoutMs,
    successThreshold: Math.max(1, successBeforePassing),
    failureThreshold: Math.max(1, failuresBeforeCritical),
  };
}

/** Undefined: a server of this cluster, which is no part of the native API's registry. */
export function nativeRow(
  tables: RegistryTables,
  instance: InstanceRow,
  checks = tables.checksOf(instance),
): ServiceRow | undefined {
  if (instance.origin === "server") return undefined;
  const nodeAddress = instance.address === "" ? (tables.node(instance.node)?.address ?? "") : "";
  return toServiceRow(instance, checks, nodeAddress);
}

/**
 * An instance as the native API shows it, without the checks of its node. Its status is at most as good as that of the
 * node.
 */
function entryOf({ instance, node, checks }: PlacedInstance): ServiceEntry {
  const { true: ofNode = [], false: own = [] } = Object.groupBy(checks, ({ service }) => String(service === ""));
  const row = toServiceRow(instance, own, node.address);
  const status = worstOf(checks.map((check) => check.status));
  const isByNode = status !== worstOf(own.map((check) => check.status));
  const reason = isByNode ? ofNode.find((check) => check.status === status) : undefined;
  const byNode = reason === undefined ? {} : { status, output: `${reason.name}: ${outputOf(reason)}` };
  return { name: instance.service, id: instance.instance, row: { ...row, ...byNode } };
}

/** The registry as the native API sees it. */
export function createNativeQueries(tables: RegistryTables): ServiceQueries {
  const entries = new WeakMap<PlacedInstance, ServiceEntry>();
  return {
    get: (name, id) => {
      const instance = tables.instances.get(instanceKey({ service: name, instance: id }));
      return instance === undefined ? undefined : nativeRow(tables, instance);
    },
    get count() {
      return tables.instances.size - tables.instancesOf(SERVERS).filter(({ origin }) => origin === "server").length;
    },
    list: (name) =>
      new RegistryMoment(tables)
        .placedInstances(name)
        .filter(({ instance }) => instance.origin !== "server")
        .map((placed) => entries.getOrInsertComputed(placed, entryOf)),
  };
}

/** The service whose instances are the members of this cluster. */
export const SERVERS = "consul";

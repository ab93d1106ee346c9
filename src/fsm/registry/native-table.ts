import { defined, type KeyRange } from "../../base/index.ts";
import { isSameCheck, type ActiveCheck, type CheckState } from "../services/active-check.ts";
import type { ServiceTable } from "../services/service-apply.ts";
import { parseServiceKey, type ServiceRow } from "../services/service-row.ts";
import { checkDefinition, type CheckRow } from "./check-row.ts";
import type { InstanceRow } from "./instance-row.ts";
import { movedCheckId, placeOf } from "./native-place.ts";
import { isOwnCheck, nameInInstance, nativeRow, ownCheckId, toActiveCheck } from "./native-view.ts";
import { dropIfDerived } from "./registry-apply.ts";
import type { RowMoment } from "./placed-rows.ts";
import type { RegistryTables } from "./registry-tables.ts";

/** Whether a TTL ran out. Cluster version 1 marks that only by these words of the leader. */
export function isExpiry({ status, output }: Pick<ServiceRow, "status" | "output">): boolean {
  return status === "critical" && /^no heartbeat for \d+ ms$/.test(output);
}

function isAnyCritical({ status, checkStates }: ServiceRow): boolean {
  return status === "critical" || checkStates.some((check) => check.status === "critical");
}

/** The tables of cluster version 2 in the form of the one of version 1: an instance with its checks is one row. */
export class NativeTable implements ServiceTable {
  readonly #tables: RegistryTables;
  readonly #moment: RowMoment;
  readonly #isForSilence: boolean | undefined;

  /**
   * `isForSilence`: `deregisterAfterMs` counts only for missing heartbeats, not for failed checks; undefined: as
   * before.
   */
  constructor(tables: RegistryTables, moment: RowMoment, isForSilence?: boolean) {
    this.#tables = tables;
    this.#moment = moment;
    this.#isForSilence = isForSilence;
  }

  get(key: Uint8Array): ServiceRow | undefined {
    const row = this.#tables.instances.get(key);
    return row === undefined ? undefined : nativeRow(this.#tables, row);
  }

  keys(range: KeyRange): IterableIterator<Uint8Array> {
    return this.#tables.instances.keys(range);
  }

  delete(key: Uint8Array): boolean {
    const row = this.#tables.instances.get(key);
    if (row === undefined) return false;
    this.#tables.dropInstance(row);
    dropIfDerived(this.#tables, row.node);
    return true;
  }

  set(key: Uint8Array, row: ServiceRow): void {
    const [tables, moment] = [this.#tables, this.#moment];
    const instance = this.#putInstance(key, row);
    const known = tables.checksOf(instance);
    const own = known.find((check) => isOwnCheck(instance, check));
    // An instance that needs no heartbeat has this check only once its owner has reported something.
    if (own !== undefined || row.ttlMs > 0 || row.status !== "passing" || row.output !== "") {
      this.#putOwnCheck(instance, own, row);
    }
    for (const [at, check] of row.checks.entries()) {
      const state = row.checkStates[at];
      const old = known.find((one) => one !== own && nameInInstance(instance, one) === check.name);
      if (state !== undefined) this.#putActiveCheck(instance, old, { check, state });
    }
    // A check that came by another way, such as that of maintenance, does not belong to this registration.
    const start = `${ownCheckId(instance)}:`;
    const gone = known.filter(({ id }) => id.startsWith(start) && !row.checks.some(({ name }) => start + name === id));
    for (const check of gone) tables.dropCheck(check);
    if (gone.length > 0) tables.stamp(instance, moment);
    // Most instances are new and well, so that there is nothing to look up.
    if (known.length > 0 || isAnyCritical(row)) tables.noteCritical(instance, moment.time);
  }

  #putInstance(key: Uint8Array, row: ServiceRow): InstanceRow {
    const [tables, moment] = [this.#tables, this.#moment];
    const before = tables.instances.get(key);
    const { name: service, id: instance } = parseServiceKey(key);
    const { node, id } = placeOf(tables, { service, instance, address: row.address, before });
    if (before === undefined || before.origin === "native") this.#putNode(node, row.address);
    const isStaying = before?.node === node;
    const moving = before === undefined || isStaying ? [] : tables.checksOf(before);
    for (const check of moving) tables.dropCheck(check);
    const isForSilence = this.#isForSilence ?? (row.ttlMs > 0 && (before?.deregisterAfterMs ?? 0) === 0);
    const isNodeAddress = before?.address === "" && row.address === tables.node(node)?.address;
    const changed = tables.putInstance(
      {
        ...(before ?? { taggedAddresses: [], enableTagOverride: false, origin: "native", extra: "" }),
        id,
        service,
        instance,
        node,
        port: row.port,
        tags: row.tags,
        meta: row.meta,
        address: isNodeAddress ? "" : row.address,
        weights: before?.weights.passing === row.weight ? before.weights : { passing: row.weight, warning: row.weight },
        deregisterAfterMs: isForSilence ? 0 : row.deregisterAfterMs,
      },
      moment,
    );
    for (const check of moving)
      tables.putCheck({ ...check, node, serviceId: id, id: movedCheckId(check, { id }) }, moment);
    if (before !== undefined && !isStaying) dropIfDerived(tables, before.node);
    return changed ?? defined(tables.instances.get(key), "the instance that was just put");
  }

  #putNode(name: string, address: string): void {
    if (this.#tables.node(name) !== undefined) return;
    const fields = { id: "", taggedAddresses: [], meta: [], extra: "" };
    this.#tables.putNode({ ...fields, name, address, kind: "derived" }, this.#moment);
  }

  #putOwnCheck(instance: InstanceRow, old: CheckRow | undefined, row: ServiceRow): void {
    const kind = row.ttlMs > 0 ? "ttl" : "none";
    // Where the instance itself has no `deregisterAfterMs`, this check has that of the row.
    const deregisterAfterMs = instance.deregisterAfterMs === 0 ? row.deregisterAfterMs : 0;
    const known = old?.definition;
    const isSame = known?.kind === kind && known.ttlMs === row.ttlMs && known.deregisterAfterMs === deregisterAfterMs;
    const { status, output } = row;
    this.#putCheck(instance, old, {
      id: ownCheckId(instance),
      name: old?.name ?? (kind === "ttl" ? "ttl" : "reported"),
      type: kind === "ttl" ? "ttl" : "",
      definition: isSame ? known : checkDefinition({ kind, ttlMs: row.ttlMs, deregisterAfterMs }),
      status,
      output,
      isExpired: isExpiry(row),
      since: old?.since ?? this.#moment.index,
    });
  }

  #putActiveCheck(
    instance: InstanceRow,
    old: CheckRow | undefined,
    { check, state }: { readonly check: ActiveCheck; readonly state: CheckState },
  ): void {
    const { name, kind, target, intervalMs, timeoutMs, successThreshold, failureThreshold } = check;
    const isSame = old !== undefined && isSameCheck(toActiveCheck(instance, old), check);
    const thresholds = { successBeforePassing: successThreshold, failuresBeforeCritical: failureThreshold };
    this.#putCheck(instance, old, {
      id: old?.id ?? `${ownCheckId(instance)}:${name}`,
      name: old?.name ?? name,
      type: kind,
      definition: isSame
        ? old.definition
        : checkDefinition({ kind, target, intervalMs, timeoutMs, ...thresholds, outputBytesMax: 512 }),
      ...state,
      isExpired: false,
    });
  }

  #putCheck(
    instance: InstanceRow,
    old: CheckRow | undefined,
    fields: Pick<CheckRow, "id" | "name" | "type" | "definition" | "status" | "output" | "isExpired" | "since">,
  ): void {
    const { time } = this.#moment;
    const isSameStatus = old?.status === fields.status;
    const isSameOutput = isSameStatus && old.output === fields.output;
    this.#tables.putCheck(
      {
        ...(old ?? { notes: "", runner: "leader", extra: "" }),
        ...fields,
        node: instance.node,
        serviceId: instance.id,
        service: instance.service,
        instance: instance.instance,
        statusAt: isSameStatus ? old.statusAt : time,
        outputAt: isSameOutput ? old.outputAt : time,
      },
      this.#moment,
    );
  }
}

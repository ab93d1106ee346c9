// The rules by which a client agent's services follow its files, the catalog and the time. They are Consul's.
import { isDeepStrictEqual } from "node:util";
import {
  isMaintenance,
  UNCHECKED,
  type CheckRow,
  type CheckStatus,
  type InstanceRow,
  type NodeRows,
} from "../../fsm/index.ts";
import { expiryOutput } from "../../replica/index.ts";
import type { StoredEntry } from "./service-store.ts";

/** The servers wait this long for an agent that announced a restart, and its results stay valid as long. */
export const RESTART_MS_MAX = 60_000;

export interface Outdated {
  readonly status: CheckStatus;
  readonly output: string;
  readonly isExpiry: boolean;
}

/** The result that replaces a stored one that is too old to be trusted at a start; undefined: it stays. */
export function outdatedResult(
  check: CheckRow,
  { now, stoppedAt, renewedAt }: { now: number; stoppedAt: number | undefined; renewedAt: number | undefined },
): Outdated | undefined {
  const { kind, ttlMs } = check.definition;
  if (check.status === "critical" || kind === "none") return undefined;
  // A time in the future means that the clock was set back, so the age is unknown.
  const isWithin = (at = -Infinity, ms = 0): boolean => at <= now && now - at < ms;
  if (kind === "ttl")
    return isWithin(renewedAt, ttlMs) ? undefined : { status: "critical", output: expiryOutput(check), isExpiry: true };
  return isWithin(stoppedAt, RESTART_MS_MAX) ? undefined : { status: "critical", output: UNCHECKED, isExpiry: false };
}

export interface Sources {
  /** The rows that the valid files declare now. */
  readonly declared: NodeRows;
  /** The services as the files last declared them, by ID; undefined: this is the first reading. */
  readonly previous: ReadonlyMap<string, InstanceRow> | undefined;
  /** A file is invalid, and may hold anything that the others do not declare. */
  readonly isPartial: boolean;
  readonly isFileCheck: (check: CheckRow) => boolean;
  /** Whether the check has no result that is worth keeping. */
  readonly isOutdated: (check: CheckRow) => boolean;
}

/**
 * The rows after the files were read. The files replace what has the same ID, and what they no longer declare is
 * removed, unless one is invalid. Everything from the API stays, also a maintenance or another check on a service from a file.
 */
export function withDeclared(own: NodeRows, sources: Sources): NodeRows {
  const { declared, previous, isPartial, isFileCheck, isOutdated } = sources;
  const known = byId(own.instances);
  const instances = byId(own.instances.filter(({ origin }) => isPartial || origin !== "file"));
  for (const row of declared.instances) {
    const current = known.get(row.id);
    // A file that was invalid at the start has its first reading later.
    const before = previous?.get(row.id) ?? (previous === undefined || current?.origin === "file" ? row : undefined);
    const keepsTags = overridesTags(row, current) && isDeepStrictEqual(row.tags, before?.tags);
    instances.set(row.id, keepsTags ? { ...row, tags: current.tags } : row);
  }
  const results = byId(own.checks.filter((check) => !isOutdated(check)));
  const hasOwner = ({ serviceId }: CheckRow): boolean => serviceId === "" || instances.has(serviceId);
  const checks = byId(own.checks.filter((check) => (isPartial || !isFileCheck(check)) && hasOwner(check)));
  for (const row of declared.checks) checks.set(row.id, withResult(row, results.get(row.id)));
  return { instances: [...instances.values()], checks: [...checks.values()] };
}

/** A check keeps its result while it checks the same thing, even if its interval or thresholds change. */
function withResult(check: CheckRow, known: CheckRow | undefined): CheckRow {
  const [now, before] = [check, known].map((row) => [
    row?.definition.kind,
    row?.definition.target,
    row?.definition.args,
  ]);
  if (known === undefined || !isDeepStrictEqual(now, before)) return check;
  const { status, output, isExpired } = known;
  return { ...check, status, output, isExpired };
}

export interface CatalogEntry {
  readonly rows: NodeRows;
  /** What the servers last confirmed; undefined: not known. */
  readonly synced: NodeRows | undefined;
  /** The index at which they did; 0: not known. */
  readonly syncedAt: number;
  /**
   * The create index of the node's `serfHealth` check; 0: it has none. It changes when the node is registered again or
   * restored from a backup, and then a difference in the catalog is no operator's doing.
   */
  readonly generation: number;
}

/** The last time that the cluster lost a part of its history. It counts as a restore, but changes no generation. */
export interface Rollback {
  /** Random, since the new history may reach any index again; 0: there was none. */
  readonly id: number;
  /** The index of the catalog when the agent noticed it. A maintenance up to there is no operator's new doing. */
  readonly index: number;
}

export const NO_ROLLBACK: Rollback = { id: 0, index: 0 };

/** The value of `agreedIn` for maintenances that the servers have now. */
export function agreementIn(generation: number, rollback = NO_ROLLBACK): number {
  return generation + rollback.id;
}

/** Whether somebody has deregistered the instance, which removes its maintenance without ending it. */
export function wasDeregistered({ instances }: NodeRows, { rows, syncedAt }: CatalogEntry): boolean {
  const [listed] = rows.instances;
  return instances.length > 0 && (listed === undefined || (syncedAt > 0 && listed.createIndex > syncedAt));
}

/**
 * One entry with the changes that others may make in the catalog: the start or end of a maintenance, and the tags of a
 * service with `EnableTagOverride`. In everything else the agent is the source of truth.
 */
export function withCatalogChanges(
  own: NodeRows,
  { rows, synced, generation }: CatalogEntry,
  { agreed, agreedIn }: Pick<StoredEntry, "agreed" | "agreedIn">,
  rollback = NO_ROLLBACK,
): NodeRows {
  const [[instance], [listed]] = [own.instances, rows.instances];
  if (generation === 0 || (instance === undefined) !== (listed === undefined)) return own;
  const [here, there] = [byId(own.checks), byId(rows.checks)];
  const hasEnded = ({ id }: CheckRow): boolean =>
    agreed.includes(id) && agreedIn === agreementIn(generation, rollback) && !there.has(id);
  const hasBegun = (check: CheckRow): boolean =>
    isMaintenance(check) &&
    check.createIndex > Math.max(generation, rollback.index) &&
    !here.has(check.id) &&
    !agreed.includes(check.id);
  const takesTags =
    instance !== undefined &&
    overridesTags(instance, listed) &&
    isDeepStrictEqual(instance.tags, synced?.instances[0]?.tags);
  return {
    instances: takesTags ? [{ ...instance, tags: listed.tags }] : own.instances,
    checks: [...own.checks.filter((check) => !hasEnded(check)), ...rows.checks.filter(hasBegun)],
  };
}

/**
 * `agreed` after a client has changed an entry from `before` to `after`. Until the servers confirm that, the catalog's
 * state of a maintenance that it began or ended is no operator's doing, whichever state that is.
 */
export function agreedAfterChange(agreed: readonly string[], before: NodeRows, after: NodeRows): readonly string[] {
  const begun = maintenancesOf(after).difference(maintenancesOf(before));
  const ended = maintenancesOf(before).difference(maintenancesOf(after));
  return [...new Set(agreed).difference(begun).union(ended)];
}

function maintenancesOf({ checks }: NodeRows): ReadonlySet<string> {
  return new Set(checks.filter(isMaintenance).map(({ id }) => id));
}

/** As in Consul, the agent's own flag decides. */
function overridesTags(own: InstanceRow, other: InstanceRow | undefined): other is InstanceRow {
  return own.enableTagOverride && other?.service === own.service;
}

function byId<Row extends { readonly id: string }>(rows: readonly Row[]): Map<string, Row> {
  return new Map(rows.map((row) => [row.id, row]));
}

import {
  isKnownStatus,
  isMaintenance,
  RESTORED_AT,
  type CheckRow,
  type Command,
  type KonsulFsm,
  type PlacedInstance,
  type RegistryChange,
} from "../../fsm/index.ts";
import { deregisterCommand } from "./registry-writes.ts";

/** A critical instance that is removed at a certain time, unless it recovers. */
interface Removal {
  readonly placed: PlacedInstance;
  /** The check whose `deregister_after` sets the time; undefined: the instance's own. */
  readonly check: CheckRow | undefined;
  /** When to remove it, in cluster time. */
  readonly at: number;
}

/** A period in which this node was the leader but served nobody, so that no instance could recover. */
interface Postponement {
  /** It concerns the instances that were critical by this cluster time. */
  readonly criticalBy: number;
  readonly ms: number;
}

const AT_ONCE_MAX = 1000;
const POSTPONEMENTS_MAX = 100;

/**
 * Finds instances that have been critical for longer than their `deregister_after`. The state says since when an
 * instance is critical, so a new leader continues the same count.
 */
export class CriticalDeregistrations {
  readonly #fsm: Pick<KonsulFsm, "registry" | "settings" | "appliedTime">;
  readonly #removals = new Map<string, Removal>();
  #postponements: readonly Postponement[] = [];

  constructor(fsm: Pick<KonsulFsm, "registry" | "settings" | "appliedTime">) {
    this.#fsm = fsm;
  }

  get isEmpty(): boolean {
    return this.#removals.size === 0;
  }

  clear(): void {
    this.#removals.clear();
  }

  /** Gives the instances that are critical now this much more time. Call it before they are learned. */
  postpone(ms: number): void {
    const added = { criticalBy: this.#fsm.appliedTime, ms };
    this.#postponements = [...this.#postponements, added].slice(-POSTPONEMENTS_MAX);
  }

  onChange({ instances, checks }: RegistryChange): void {
    for (const { key } of instances) this.#update(key);
    for (const { key } of checks) this.#update(key);
  }

  /** Adds a check that existed before this node became the leader. */
  learn({ service, instance, status }: CheckRow): void {
    if (status === "critical") this.#update(`${service}\0${instance}`);
  }

  /** The commands that deregister the instances that are due. */
  due(time: number): readonly Command[] {
    const over: Command[] = [];
    for (const { placed, check, at } of this.#removals.values()) {
      if (at <= time && over.length < AT_ONCE_MAX) over.push(deregisterCommand(placed, check));
    }
    return over;
  }

  /** `key` belongs to an instance or to one of its checks: both begin with service and instance. */
  #update(key: string): void {
    const [service = "", instance = ""] = key.split("\0");
    if (service === "") return;
    const name = `${service}\0${instance}`;
    const placed = this.#fsm.registry.instance(service, instance);
    const removal = placed === undefined ? undefined : removalOf(placed, (since) => this.#countsFrom(since));
    if (removal === undefined) this.#removals.delete(name);
    else this.#removals.set(name, removal);
  }

  /** Time before the last restore does not count, since an instance in a backup could not recover. */
  #countsFrom(criticalSince: number): number {
    const since = Math.max(criticalSince, Number(this.#fsm.settings(RESTORED_AT) ?? 0));
    return this.#postponements.reduce((time, { criticalBy, ms }) => (since <= criticalBy ? time + ms : time), since);
  }
}

/**
 * A client agent deregisters its own instances. An instance in maintenance stays, or the operator would not find it
 * again.
 */
function removalOf(placed: PlacedInstance, countsFrom: (criticalSince: number) => number): Removal | undefined {
  if (placed.node.kind === "machine" || placed.checks.some(isMaintenance)) return undefined;
  const end = (since: number, afterMs: number): number => countsFrom(since) + afterMs;
  const { criticalSince, deregisterAfterMs } = placed.instance;
  const own =
    criticalSince === undefined || deregisterAfterMs === 0 ? [] : [{ at: end(criticalSince, deregisterAfterMs) }];
  const ofChecks = placed.checks
    .filter(
      ({ service, status, output, definition }) =>
        service !== "" && status === "critical" && isKnownStatus(output) && definition.deregisterAfterMs > 0,
    )
    .map((check) => ({ check, at: end(check.statusAt, check.definition.deregisterAfterMs) }));
  const [first] = [...own, ...ofChecks].toSorted((a, b) => a.at - b.at);
  return first === undefined ? undefined : { check: undefined, ...first, placed };
}

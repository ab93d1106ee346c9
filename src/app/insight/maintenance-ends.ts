import type { Clock } from "../../base/index.ts";
import {
  endedMaintenance,
  isMaintenance,
  type CheckDefinition,
  type KonsulFsm,
  type PlacedInstance,
  type RegistryChange,
} from "../../fsm/index.ts";

/** The time that a check's last run and its report to the servers may take. */
const REPORT_MS = 2000;

/** How long a check that is critical at the end of a maintenance may take to pass, before that is an outage. */
export function graceMsOf({ kind, intervalMs, ttlMs, successBeforePassing }: CheckDefinition): number {
  if (kind === "none") return 0;
  return kind === "ttl" ? ttlMs : Math.max(1, successBeforePassing) * intervalMs + REPORT_MS;
}

interface End {
  readonly service: string;
  readonly instance: string;
  /** The end in cluster time. */
  readonly at: number;
  /** When this server applied it, in Unix ms. */
  readonly seenAt: number;
}

type Fsm = Pick<KonsulFsm, "registry" | "dateOf">;

/** Remembers when the maintenance of each instance ended that has been critical since. The state does not record that. */
export class MaintenanceEnds {
  readonly #fsm: Fsm;
  readonly #clock: Pick<Clock, "wall">;
  /** The end of each maintenance, by `keyOf` its instance. */
  readonly #ends = new Map<string, End>();

  constructor(fsm: Fsm, clock: Pick<Clock, "wall">) {
    this.#fsm = fsm;
    this.#clock = clock;
  }

  /** `at`: the cluster time of the change. */
  observe({ checks, isReset }: RegistryChange, at: number): void {
    if (isReset) this.#ends.clear();
    const { registry } = this.#fsm;
    for (const change of checks) {
      const subject = endedMaintenance(change);
      if (subject === undefined) continue;
      const affected =
        "node" in subject ? registry.instancesOn(subject.node) : [registry.instance(subject.service, subject.instance)];
      for (const placed of affected) {
        if (placed?.status !== "critical") continue;
        const { service, instance } = placed.instance;
        this.#ends.set(keyOf(placed), { service, instance, at, seenAt: this.#clock.wall() });
      }
    }
  }

  /** Forgets the instances that have recovered or are gone. */
  prune(): void {
    for (const [key, { service, instance }] of this.#ends)
      if (this.#fsm.registry.instance(service, instance)?.status !== "critical") this.#ends.delete(key);
  }

  /** The end of the instance's maintenance in cluster time, before which no failure begins. 0: none is known. */
  endOf(placed: PlacedInstance): number {
    return this.#ends.size === 0 ? 0 : (this.#ends.get(keyOf(placed))?.at ?? 0);
  }

  /** Whether the instance is critical only by results from within its maintenance, which still have time to pass. */
  isReturning(placed: PlacedInstance): boolean {
    const end = placed.status === "critical" ? this.#ends.get(keyOf(placed)) : undefined;
    if (end === undefined) return false;
    // Cluster time stands still without a leader, which makes its dates late. `seenAt` is late for a replayed entry.
    const elapsedMs = this.#clock.wall() - Math.min(end.seenAt, this.#fsm.dateOf(end.at) ?? Infinity);
    return placed.checks.every(
      (check) =>
        check.status !== "critical" ||
        (!isMaintenance(check) && check.statusAt <= end.at && elapsedMs < graceMsOf(check.definition)),
    );
  }
}

function keyOf({ instance: { service, instance } }: PlacedInstance): string {
  return `${service}\0${instance}`;
}

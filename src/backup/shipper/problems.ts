import type { BackupProblem, BackupProblemKind } from "../../app/index.ts";
import type { Clock } from "../../base/index.ts";

/** The current problems, at most one of each kind. */
export class Problems {
  readonly #clock: Clock;
  readonly #all = new Map<BackupProblemKind, { readonly problem: BackupProblem; readonly until: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `forMs`: for an event that nothing would clear. */
  set(kind: BackupProblemKind, message: string, forMs = Infinity): void {
    const since = this.list().find((one) => one.kind === kind)?.since ?? this.#clock.wall();
    this.#all.set(kind, { problem: { kind, message, since }, until: this.#clock.now() + forMs });
  }

  clear(...kinds: readonly BackupProblemKind[]): void {
    for (const kind of kinds) this.#all.delete(kind);
  }

  list(): readonly BackupProblem[] {
    const now = this.#clock.now();
    return [...this.#all.values()].filter(({ until }) => now < until).map(({ problem }) => problem);
  }
}

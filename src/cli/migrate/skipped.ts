import type { Identity, OwnRow, Reason } from "./copy-record.ts";
import { addDifference, type Run } from "./run.ts";

/** An item of the source. */
export interface Candidate {
  readonly identity: Identity;
  /** For the report. */
  readonly name: string;
  /** Its row in Konsul. */
  readonly own: OwnRow | undefined;
  /** A read in Konsul whose index rises when it is deleted. */
  readonly path: string;
  /** Whether a change in Konsul is worth reporting. Default: yes. */
  readonly differs?: () => boolean | Promise<boolean>;
}

/** Decides and reports, for one kind of item, what is not copied because it was changed or deleted in Konsul. */
export class Skipped {
  readonly #migration: Run;
  readonly #plural: string;
  readonly #names: Record<Reason, string[]> = { changed: [], deleted: [], unknown: [] };

  constructor(migration: Run, plural: string) {
    this.#migration = migration;
    this.#plural = plural;
  }

  /** Undefined: it is to be copied. */
  async reason({ identity, name, own, path, differs }: Candidate): Promise<Reason | undefined> {
    const reason = await this.#migration.record.reasonToSkip(identity, own, path);
    if (reason !== undefined && (reason !== "changed" || (await differs?.()) !== false)) this.add(reason, name);
    return reason;
  }

  add(reason: Reason, name: string): void {
    this.#names[reason].push(name);
  }

  report(verb = "changed"): void {
    const [migration, plural, { changed, deleted, unknown }] = [this.#migration, this.#plural, this.#names];
    addDifference(migration, changed, `${plural} were ${verb} in Konsul since the last copy, and stay`);
    addDifference(
      migration,
      deleted,
      `${plural} were deleted in Konsul, and stay deleted (--overwrite copies them again)`,
    );
    const doubt = "an earlier run may have copied them before they were deleted in Konsul";
    addDifference(migration, unknown, `${plural} were not copied, because ${doubt} (--overwrite copies them)`);
  }
}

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
  readonly #noun: string;
  readonly #names: Record<Reason, string[]> = { changed: [], deleted: [], unknown: [] };

  /** `noun` is as for `counted`. */
  constructor(migration: Run, noun: string) {
    this.#migration = migration;
    this.#noun = noun;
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
    const [migration, noun, { changed, deleted, unknown }] = [this.#migration, this.#noun, this.#names];
    addDifference(migration, changed, `${noun} {was|were} ${verb} in Konsul since the last copy, and stay{s|}`);
    addDifference(
      migration,
      deleted,
      `${noun} {was|were} deleted in Konsul, and stay{s|} deleted (--overwrite copies {it|them} again)`,
    );
    const doubt = "an earlier run may have copied {it|them} before {it was|they were} deleted in Konsul";
    addDifference(migration, unknown, `${noun} {was|were} not copied, because ${doubt} (--overwrite copies {it|them})`);
  }
}

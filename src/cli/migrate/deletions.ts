import { keyPath } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { addDifference, type Run } from "./run.ts";
import { KeyReader, type Pair } from "./read-keys.ts";

/** The cluster that keys are copied from. */
export interface Source {
  /** Tells it from other clusters that were migrated to the same Konsul. */
  readonly id: string;
  /** Never falls, unless the cluster has lost its data. */
  readonly revision: number;
}

const BATCH = 32;

/** Deletes the copies of keys that their source no longer has, unless they were changed in Konsul. */
export class Deletions {
  readonly #migration: Run;
  readonly #source: Source;

  constructor(migration: Run, source: Source) {
    this.#migration = migration;
    this.#source = source;
  }

  /** Konsul's key is a copy from this source. */
  noteOrigin(name: string): void {
    this.#migration.record.noteSame([this.#source.id, name], 0);
  }

  /** `names`: keys of Konsul that the source lacks. Returns those that were deleted. */
  async follow(names: readonly string[]): Promise<ReadonlySet<string>> {
    const { record, to } = this.#migration;
    const { id, revision } = this.#source;
    const copies = names.filter((name) => record.has([id, name]));
    const deleted = new Set<string>();
    if (revision < (record.indexOf([id]) ?? 0)) {
      const doubt = "its revision is lower than at the last run, so it may have lost data";
      addDifference(
        this.#migration,
        copies,
        `{key is|keys are} missing in the source and {was|were} not deleted, because ${doubt}`,
      );
      return deleted;
    }
    record.noteSame([id], revision);
    const reader = new KeyReader(to);
    for (let at = 0; at < copies.length; at += BATCH) {
      this.#migration.progress = `Deleted keys: ${at} of ${copies.length}`;
      const pairs = await reader.pairs(copies.slice(at, at + BATCH));
      await Promise.all(pairs.map(async (pair) => (await this.#delete(pair)) && deleted.add(pair.Key)));
    }
    return deleted;
  }

  async #delete({ Key: name, ModifyIndex: index = 0 }: Pair): Promise<boolean> {
    const { record, to, failures } = this.#migration;
    if (!record.mayReplace(["key", name], index)) return false;
    try {
      const { value } = await to.request(keyPath(name), { method: "DELETE", query: { cas: String(index) } });
      if (value !== true) return false;
    } catch (cause) {
      if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
      failures.push(`The key ${JSON.stringify(name)} was not deleted: ${cause.message}`);
      return false;
    }
    // If the source creates it again, it is a new key, and not one that was deleted in Konsul.
    record.forget(["key", name]);
    record.forget([this.#source.id, name]);
    return true;
  }
}

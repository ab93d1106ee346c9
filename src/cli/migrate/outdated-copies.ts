import { addDifference, type Run } from "./run.ts";

/** The cluster that a run copies from. */
export interface Source {
  /** Tells it from others that were migrated to the same Konsul. */
  readonly name: string;
  /** Its index has fallen since the last run, so nothing is deleted. */
  readonly mayHaveLostKeys: boolean;
}

/** Records the source's highest index so far. */
export function sourceAt({ record }: Run, name: string, index: number): Source {
  const mayHaveLostKeys = index < (record.indexOf([name]) ?? 0);
  record.noteSame([name], index);
  return { name, mayHaveLostKeys };
}

/** The keys that were copied from the source, and that it now lacks. The caller deletes the unchanged ones. */
export function copiesOfDeleted(run: Run, source: Source, names: readonly string[]): readonly string[] {
  const copies = names.filter((name) => run.record.has([source.name, name]));
  if (!source.mayHaveLostKeys) return copies;
  const doubt = "its revision is lower than at the last run, so it may have lost data";
  addDifference(run, copies, `{key is|keys are} missing in the source and {was|were} not deleted, because ${doubt}`);
  return [];
}

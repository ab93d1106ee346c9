import type { Sender } from "./sender.ts";
import { apply } from "./apply.ts";
import type { Applied, Run, Skipped, Step } from "./run.ts";

/**
 * Gives each key of an undoable run the entry that the run's write replaced, unless the key has changed since. It needs
 * no history. After an error, another call does the rest. Returns the keys that it left. @throws as `apply`
 */
export async function undo(sender: Sender, run: Run): Promise<readonly Skipped[]> {
  await run.settle();
  const back = run.beginUndo();
  await back.settle();
  const rest = (): readonly (readonly [string, Applied])[] => {
    const left = new Set(back.skipped.map(({ key }) => key));
    return [...run.applied].filter(([key]) => !left.has(key) && !back.applied.has(key));
  };
  // The copy of a moved key stays unless its source is back.
  await apply(
    sender,
    rest()
      .filter(([, { old, index }]) => index === 0 && old !== undefined)
      .map(inverseOf),
    back,
  );
  const lost = new Set<string | undefined>(back.skipped.map(({ key }) => key));
  for (const [key, { from }] of rest()) if (lost.has(from)) back.skip({ key, reason: "only_copy", isFailure: true });
  await apply(
    sender,
    rest()
      .filter(([, { index }]) => index !== 0)
      .map(inverseOf),
    back,
  );
  return back.skipped;
}

function inverseOf([key, { old, index }]: readonly [string, Applied]): Step {
  return { key, wanted: old, index, effect: old === undefined ? "deleted" : index === 0 ? "created" : "changed" };
}

// Writes the plan of a mirror. Each transaction also sets the record, if that is unchanged, which replaces a lock.
import { batches, keyBytes } from "../../base/index.ts";
import {
  allowingLargeValues,
  apply,
  applyGuarded,
  check,
  ClusterFull,
  InputRejected,
  Run,
  StepRejected,
  valueBytes,
  type PlannedStep,
  type Sender,
} from "../../bulk/index.ts";
import { RECORDS, type Plan } from "./mirror-plan.ts";

/** The record takes two of a transaction's 128 operations, and some of its 1 MiB. */
const BATCH = { countMax: 126, sizeMax: 2 ** 20 - 2 ** 13, sizeOf };

/**
 * Returns whether the plan was written to its end. If not, it needs a new plan: another process has changed the record,
 * or the copy was full and has got only the deletions. @throws as `apply`
 */
export async function writePass(given: Sender, prefix: string, plan: Plan, run: Run): Promise<boolean> {
  const sender = allowingLargeValues(given);
  const record = { key: RECORDS + prefix, value: JSON.stringify(plan.origin), flags: "0" };
  let index = plan.recordIndex;

  const withRecord = async (steps: readonly PlannedStep[]): Promise<boolean> => {
    const written = await applyGuarded(sender, steps, { key: record.key, wanted: record, index }, run);
    index = written ?? index;
    return written !== undefined;
  };

  /** A value from etcd's API can be larger than a transaction. It follows the record, with a condition of its own. */
  const alone = async (step: PlannedStep): Promise<boolean> => {
    try {
      await check(sender, [{ ...step, index: undefined }], new Run());
    } catch (cause) {
      if (!(cause instanceof StepRejected)) throw cause;
      run.skip({ key: step.key, reason: cause.why, isFailure: true });
      return true;
    }
    if (!(await withRecord([]))) return false;
    await apply(sender, [step], run);
    return true;
  };

  /** A key that the copy's limits reject must not hold back the others. */
  const write = async (steps: readonly PlannedStep[]): Promise<boolean> =>
    withRecord(steps).catch(async (cause: unknown) => {
      const [first] = steps;
      if (!(cause instanceof InputRejected) || first === undefined) throw cause;
      const half = steps.length >> 1;
      return half === 0 ? alone(first) : (await write(steps.slice(0, half))) && write(steps.slice(half));
    });

  const writeAll = async (all: readonly PlannedStep[]): Promise<boolean> => {
    for await (const steps of batches(all, BATCH)) if (!(await write(steps))) return false;
    return true;
  };

  try {
    if (!(await writeAll(plan.steps))) return false;
  } catch (cause) {
    const deletions = plan.steps.filter(({ effect }) => effect === "deleted");
    if (!(cause instanceof ClusterFull) || deletions.length === 0) throw cause;
    await writeAll(deletions);
    return false;
  }
  return plan.isRecordOutdated && index === plan.recordIndex ? withRecord([]) : true;
}

/**
 * Stores in the record that the source has gone back, or has only locked keys left. Its index will pass the record's
 * again, or a lock will be released, and the mirror must not continue by itself then. @throws as `apply`
 */
export async function recordSetback(sender: Sender, prefix: string, { setback, recordIndex }: Plan): Promise<void> {
  if (setback === undefined) return;
  const record = { key: RECORDS + prefix, value: JSON.stringify(setback), flags: "0" };
  await applyGuarded(sender, [], { key: record.key, wanted: record, index: recordIndex }, new Run());
}

function sizeOf({ key, wanted }: PlannedStep): number {
  return keyBytes(key).length + (wanted === undefined ? 0 : valueBytes(wanted).length);
}

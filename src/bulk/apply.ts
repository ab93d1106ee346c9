// Writes steps in batches, and records each write in the caller's `Run`.
//
// A batch is one transaction, with a compare-and-set for each step that has an index. A step whose key has changed
// is skipped, and the others are sent again. A transaction has no TTLs, so those keys go one by one.
import { urlKey } from "../base/url-key.ts";
import type { KeyWritten } from "../client/api-types.ts";
import { bodyOf, keyPath, type Sender, type SenderReply, type SenderRequest } from "./sender.ts";
import { preview, stepBatches, writesOf, type CheckedStep } from "./check.ts";
import { toStored, valueBytes, type Fields } from "./entry.ts";
import { BulkError, InputRejected } from "./error.ts";
import type { Many } from "./plan.ts";
import type { Run, Step } from "./run.ts";
import { writeOnce } from "./write.ts";

const OPERATIONS_MAX = 128;

/** @throws BulkError, or what the sender throws. `run` then has what was done. */
export async function apply(sender: Sender, steps: Many<Step>, run: Run): Promise<void> {
  await run.settle();
  const writer = new Writer(sender, run);
  const hasConditions = (step: Step): boolean => run.isUndoable || conditionsOf(step).length > 0;
  for await (const batch of stepBatches(steps, hasConditions)) await writer.batch(batch);
}

/** Writes all steps in one transaction, or none if a key has changed. @throws as `apply` */
export async function applyAtomically(sender: Sender, steps: readonly CheckedStep[], run: Run): Promise<void> {
  await new Writer(sender, run).together(steps, { maySplit: false });
}

/**
 * Writes the steps and `guard` in one transaction. The run does not count `guard`. Returns the index of the write, or
 * undefined if that key has changed. The steps get their own conditions as far as the transaction has room, the last
 * steps first, and one whose key has changed is left out. @throws InputRejected, ClusterFull, or as `apply`
 */
export async function applyGuarded(
  sender: Sender,
  steps: readonly CheckedStep[],
  guard: Step,
  run: Run,
): Promise<number | undefined> {
  return new Writer(sender, run).guarded(steps, guard);
}

class Writer {
  readonly #sender: Sender;
  readonly #run: Run;

  constructor(sender: Sender, run: Run) {
    this.#sender = sender;
    this.#run = run;
  }

  async batch(batch: readonly Step[]): Promise<void> {
    const checked = batch.every(hasEffect) ? batch : await preview(this.#sender, batch, this.#run);
    for (const step of checked.filter(isIdle)) this.#run.countStep(step);
    const writes = checked.filter((step) => !isIdle(step));
    const steps = this.#run.isUndoable ? await Promise.all(writes.map(async (one) => this.#withOld(one))) : writes;
    let plain: readonly CheckedStep[] = steps.filter(({ wanted }) => wanted?.ttl === undefined);
    while (plain.length > 0) plain = await this.together(plain);
    this.#run.beforeWrite();
    const expiring = steps.filter(({ wanted }) => wanted?.ttl !== undefined).map(async (one) => this.#alone(one));
    // The run must record every write that happened, also if another one fails.
    await Promise.allSettled(expiring);
    await Promise.all(expiring);
  }

  /** If keys have changed, it writes nothing, skips their steps, and returns the others. */
  async together(steps: readonly CheckedStep[], { maySplit = true } = {}): Promise<readonly CheckedStep[]> {
    this.#run.beforeWrite();
    const conditions = steps.flatMap((step) => conditionsOf(step).map((condition) => ({ step, condition })));
    // A move onto an equal value only deletes its source.
    const writes = steps.flatMap((step) => writesOf(step).slice(step.effect === "unchanged" ? 1 : 0));
    const operations = [...conditions.map(({ condition }) => condition), ...writes];
    const body = JSON.stringify({ operations });
    const reply = await this.#write({ method: "POST", path: "/kv/txn", body }, (index) => {
      for (const step of steps) this.#record(step, index);
    });
    if (reply.status < 300) return [];
    const stale = (bodyOf(reply).errors ?? []).flatMap(({ operation }) => conditions[operation] ?? []);
    for (const { condition } of stale) this.#skip(condition.key);
    if (stale.length > 0) return steps.filter((step) => !stale.some((one) => one.step === step));
    const [first] = steps;
    if (!maySplit || reply.status !== 413) throw this.#failure(reply);
    if (steps.length > 1) for (const step of steps) await this.together([step]);
    else if (first?.wanted === undefined) throw this.#failure(reply);
    else await this.#alone(first);
    return [];
  }

  async guarded(steps: readonly CheckedStep[], guard: Step): Promise<number | undefined> {
    this.#run.beforeWrite();
    const writes = [guard, ...steps].flatMap(writesOf);
    const conditions = [guard, ...steps.toReversed()].flatMap(conditionsOf).slice(0, OPERATIONS_MAX - writes.length);
    const body = JSON.stringify({ operations: [...conditions, ...writes] });
    const reply = await this.#write({ method: "POST", path: "/kv/txn", body }, (index) => {
      for (const step of steps) this.#record(step, index);
    });
    if (reply.status < 300) return this.#run.indexes.at(-1);
    const { errors = [] } = bodyOf(reply);
    const stale = new Set(errors.flatMap(({ operation }) => conditions[operation]?.key ?? []));
    if (stale.has(guard.key)) return undefined;
    for (const key of stale) this.#run.skip({ key, reason: "changed" });
    if (stale.size > 0)
      return this.guarded(
        steps.filter(({ key }) => !stale.has(key)),
        guard,
      );
    throw [400, 413].includes(reply.status) ? new InputRejected(this.#sender.explain(reply)) : this.#failure(reply);
  }

  /** The copy is written before its source is deleted, so a failure in between loses nothing. */
  async #alone(step: CheckedStep): Promise<void> {
    const { key, wanted = { key, flags: "0" }, index: cas, source } = step;
    const path = keyPath(urlKey(key), { flags: wanted.flags, ttl: wanted.ttl, cas });
    const stored = await this.#write({ method: "PUT", path, body: valueBytes(wanted) }, (index) =>
      this.#record({ ...step, source: undefined }, index, source?.entry.key),
    );
    if (bodyOf(stored).error === "cas_conflict") return this.#skip(key);
    if (stored.status >= 300) throw this.#failure(stored);
    if (source === undefined) return;
    const { entry } = source;
    const deleted = await this.#write(
      { method: "DELETE", path: keyPath(urlKey(entry.key), { cas: source.index }) },
      () => {
        this.#run.count("deleted", entry.key);
        this.#run.retain(entry.key, { old: entry, oldIndex: source.index, index: 0 });
      },
    );
    const { error, modify_index: index } = bodyOf(deleted);
    const hasExpired = error === "not_found" || (error === "cas_conflict" && index === 0);
    if (hasExpired) this.#run.count("deleted", entry.key);
    else if (error === "cas_conflict") this.#skip(entry.key);
    else if (deleted.status >= 300) throw this.#failure(deleted);
  }

  /** An undo needs the very version that a write replaces, so the write gets a condition. */
  async #withOld(step: CheckedStep): Promise<CheckedStep> {
    if (step.index !== undefined) return step;
    if (step.effect === "created") return { ...step, index: 0 };
    const reply = await this.#sender.send({ method: "GET", path: keyPath(urlKey(step.key), { consistent: "true" }) });
    if (reply.status === 404) return { ...step, effect: "created", index: 0 };
    if (reply.status >= 300) throw this.#failure(reply);
    const { entry, index } = toStored(bodyOf<Fields>(reply));
    return { ...step, old: entry, index };
  }

  async #write(request: SenderRequest, onWritten: (index: number) => void): Promise<SenderReply> {
    return writeOnce(this.#sender, request, this.#run, (reply) => {
      const index = Number(bodyOf<KeyWritten>(reply).modify_index);
      this.#run.addIndex(index);
      onWritten(index);
    });
  }

  #record(step: CheckedStep, index: number, from = step.source?.entry.key): void {
    const { key, wanted, old, source } = step;
    this.#run.countStep(step);
    if (step.effect !== "unchanged")
      this.#run.retain(key, { old, oldIndex: step.index, index: wanted === undefined ? 0 : index, from });
    if (source !== undefined)
      this.#run.retain(source.entry.key, { old: source.entry, oldIndex: source.index, index: 0 });
  }

  #skip(key: string): void {
    this.#run.skip({ key, reason: "changed", isFailure: true });
  }

  #failure(reply: SenderReply): BulkError {
    return new BulkError(this.#sender.explain(reply));
  }
}

function isIdle({ effect, index, source }: CheckedStep): boolean {
  return effect === "unchanged" && index === undefined && source === undefined;
}

function hasEffect(step: Step): step is CheckedStep {
  return step.effect !== undefined;
}

function conditionsOf({ key, index, source }: Step): readonly (Fields & { readonly key: string })[] {
  return [
    ...(index === undefined ? [] : [{ op: "check-index", key, index }]),
    ...(source === undefined ? [] : [{ op: "check-index", key: source.entry.key, index: source.index }]),
  ];
}

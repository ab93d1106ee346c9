import { batches } from "../base/batches.ts";
import { printable } from "../base/user-text.ts";
import type { TransactionPreview } from "../client/api-types.ts";
import { bodyOf, type Sender } from "./sender.ts";
import type { Fields } from "./entry.ts";
import { BulkError } from "./error.ts";
import type { Many } from "./plan.ts";
import type { Effect, Run, Step } from "./run.ts";

export type CheckedStep = Step & { readonly effect: Effect };

export interface CheckOptions {
  /** With it, a missing permission is no error. */
  readonly onDenied?: ((message: string) => void) | undefined;
  /** The steps may name a key twice, and the counts must be exact. It takes memory for each new key. */
  readonly countsRepeats?: boolean;
}

type StepPreview = TransactionPreview["results"][number];

const OPERATIONS_MAX = 128;
const BATCH_BYTES_MAX = 256 * 1024;

/**
 * Counts in `run` what the steps would do, and changes nothing. @throws BulkError for the first step that the agent
 * would reject, or whose key must be new and exists
 */
export async function check(sender: Sender, steps: Many<Step>, run: Run, options: CheckOptions = {}): Promise<void> {
  const created = new Set<string>();
  for await (const batch of stepBatches(steps, () => false)) {
    for (const step of await preview(sender, batch, run, options)) {
      const { key, index, isFreed = false } = step;
      const isInTheWay = index === 0 && step.effect !== "created" && !isFreed;
      if (isInTheWay) throw new KeyExists(`${printable(key)} already exists`);
      const effect = created.has(key) ? "changed" : isFreed ? "created" : step.effect;
      if (effect === "created" && options.countsRepeats === true) created.add(key);
      run.countStep({ ...step, effect });
    }
  }
}

export class KeyExists extends BulkError {}

export class StepRejected extends BulkError {
  readonly key: string;
  readonly why: string;

  constructor(step: Step, why: string) {
    super(printable(`${nameOf(step)}: ${why}`));
    this.key = step.key;
    this.why = why;
  }
}

/** Each batch fits a transaction, and names no key twice, so that its steps do not depend on their order. */
export async function* stepBatches(
  steps: Many<Step>,
  hasConditions: (step: Step) => boolean,
): AsyncGenerator<readonly Step[]> {
  // The size also limits the operations, as each counts as its share of a batch.
  const sizeOf = (step: Step): number => {
    const { key, wanted, source } = step;
    const operationCount = (source === undefined ? 1 : 2) * (hasConditions(step) ? 2 : 1);
    const bytes = 2 * key.length + (wanted?.value ?? wanted?.value_base64 ?? "").length;
    return Math.max((operationCount * BATCH_BYTES_MAX) / OPERATIONS_MAX, bytes);
  };
  for await (const batch of batches(steps, { countMax: OPERATIONS_MAX, sizeMax: BATCH_BYTES_MAX, sizeOf })) {
    let [part, keys]: [Step[], Set<string>] = [[], new Set()];
    for (const step of batch) {
      const own = [step.key, step.source?.entry.key ?? step.key];
      if (own.some((key) => keys.has(key))) {
        yield part;
        part = [];
        keys = new Set();
      }
      part.push(step);
      for (const key of own) keys.add(key);
    }
    yield part;
  }
}

/** The steps with their effects, by a dry run, without those that would disturb a lock. @throws BulkError */
export async function preview(
  sender: Sender,
  batch: readonly Step[],
  run: Run,
  options: CheckOptions = {},
): Promise<readonly CheckedStep[]> {
  const body = JSON.stringify({ operations: batch.flatMap(writesOf) });
  const reply = await sender.send({ method: "POST", path: "/kv/txn?dry_run=true", body });
  if (reply.status < 300) {
    const { results = [] } = bodyOf<TransactionPreview>(reply);
    let at = 0;
    return batch.flatMap((step) => {
      const result = results[at] ?? {};
      at += step.source === undefined ? 1 : 2;
      return withEffect(step, result, run) ?? [];
    });
  }
  const { reason, message } = bodyOf(reply);
  const isAllowed = reply.status === 403 && options.onDenied !== undefined;
  if (isAllowed) options.onDenied?.(String(message));
  // The agent checks the size of a transaction last, and a step that is too large for one is written without.
  if (isAllowed || (reason === "txn-bytes" && batch.length === 1))
    return batch.map((step) => ({ effect: "changed", ...step }));
  const [first] = batch;
  if (first === undefined || reply.status >= 500 || reply.status === 429) throw new BulkError(sender.explain(reply));
  if (batch.length === 1) throw new StepRejected(first, sender.explain(reply));
  const checked: CheckedStep[] = [];
  for (const step of batch) checked.push(...(await preview(sender, [step], run, options)));
  return checked;
}

function withEffect(
  step: Step,
  { effect, locked, leased, record }: Partial<StepPreview>,
  run: Run,
): CheckedStep | undefined {
  if (step.effect !== undefined) return { ...step, effect: step.effect };
  if (effect === "created") return { ...step, effect };
  // A write restarts a TTL.
  const isUnchanged = effect === "unchanged" && step.wanted?.ttl === undefined;
  const holder = locked === true ? "locked" : leased === true ? "leased" : undefined;
  const reason = record ?? holder;
  if (isUnchanged || reason === undefined) return { ...step, effect: isUnchanged ? "unchanged" : "changed" };
  run.skip({ key: step.key, reason, isFailure: record === undefined || step.source !== undefined });
  return undefined;
}

export function writesOf({ key, wanted, source }: Step): readonly Fields[] {
  const { value, value_base64, flags } = wanted ?? {};
  return [
    wanted === undefined ? { op: "delete", key } : { op: "set", key, value, value_base64, flags },
    ...(source === undefined ? [] : [{ op: "delete", key: source.entry.key }]),
  ];
}

function nameOf({ key, place }: Step): string {
  const name = JSON.stringify(key.length > 100 ? `${key.slice(0, 100)}…` : key);
  return place === undefined ? `Key ${name}` : `${place}, key ${name}`;
}

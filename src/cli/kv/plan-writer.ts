import { batches, keyBytes, printable, urlKey } from "../../base/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { BulkChange } from "./bulk-change.ts";
import { allowingLargeValues, operationsOf, type Send } from "./key-writer.ts";
import { pathOf } from "./keys.ts";
import { entryOf, hasTtl, type KeyStep, type RestorePlan } from "./restore-plan.ts";
import { NO_UNDO } from "./undo.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Each key takes two operations, and a transaction has room for 128. */
const BATCH = {
  countMax: 64,
  sizeMax: 256 * 1024,
  sizeOf: ({ key, wanted }: KeyStep): number => 2 * keyBytes(key).length + (wanted?.value.length ?? 0),
};
/** The default and the maximum of `limits.max_txn_bytes`. */
const TXN_BYTES = { default: 2 ** 20, max: 2 ** 21 };
const DRY_RUN = "/kv/txn?dry_run=true";

interface PlanOptions {
  readonly verb: "restore" | "sync";
  readonly prefix: string;
  readonly plan: RestorePlan;
}

/** Checks and writes the steps of a plan, each with a compare-and-set. Its requests throw CommandFailed. */
export class PlanWriter {
  readonly #args: ParsedArgs;
  readonly #options: PlanOptions;
  readonly #request: Send;
  readonly #write: Send;

  constructor(args: ParsedArgs, client: Client, options: PlanOptions) {
    this.#args = args;
    this.#options = options;
    // A backup has values that a cluster has accepted before, whereas files are new input.
    const limited = (send: Send): Send => (options.verb === "restore" ? allowingLargeValues(send) : send);
    this.#request = limited(async (...request) => client.request(...request));
    this.#write = limited(async (...request) => client.write(...request));
  }

  /** The result of a dry run. */
  preview(): BulkChange {
    const change = this.#newChange(true);
    for (const step of this.#options.plan.steps) count(change, step);
    return change;
  }

  /** Fails for the first key that the agent would reject. With `onDenied`, a missing permission is no failure. */
  async check(onDenied?: (reason: string) => void): Promise<void> {
    const { steps } = this.#options.plan;
    let keyCount = 0;
    const checkAll = async (): Promise<void> => {
      for await (const batch of batches(steps, BATCH)) {
        await this.#checkBatch(batch, onDenied);
        keyCount += batch.length;
      }
    };
    await withProgress(() => `Checking: ${keyCount} of ${steps.length} keys`, checkAll);
  }

  async fitsOneTransaction(): Promise<boolean> {
    const { steps } = this.#options.plan;
    if (steps.length <= 1) return true;
    const size = steps.reduce((sum, step) => sum + BATCH.sizeOf(step), 0);
    if (steps.length > BATCH.countMax || size > TXN_BYTES.max) return false;
    // A dry run takes no conditions, so writes of the same size stand in for them.
    const conditions = steps.map(({ key, wanted }) =>
      wanted === undefined ? { op: "delete", key } : { op: "set", key, value: "" },
    );
    const response = await this.#request("POST", DRY_RUN, { operations: [...conditions, ...steps.flatMap(writeOf)] });
    if (response.status === 403) return size <= TXN_BYTES.default;
    if (response.status >= 300 && response.status !== 413) throw failure(response);
    return response.status < 300;
  }

  /** Skips the keys that have changed since the plan. With `isAtomic`, it then writes no other key either. */
  async write({ isAtomic = false, canUndo = true } = {}): Promise<BulkChange> {
    const [change, { steps }] = [this.#newChange(false), this.#options.plan];
    if (!canUndo) change.noUndo = NO_UNDO;
    await change.run(async () => {
      if (isAtomic && steps.length > 1) await this.#writeTogether(change, steps, { maySplit: false });
      else for await (const batch of batches(steps, BATCH)) await this.#writeBatch(change, batch);
    }, steps.length);
    return change;
  }

  #newChange(isDryRun: boolean): BulkChange {
    const { verb, prefix, plan } = this.#options;
    const change = new BulkChange(this.#args, verb, isDryRun);
    change.undo.covers({ prefix });
    change.counts.unchanged = plan.unchanged;
    for (const one of plan.skipped) change.skipped.push(one);
    return change;
  }

  async #checkBatch(batch: readonly KeyStep[], onDenied?: (reason: string) => void): Promise<void> {
    const response = await this.#request("POST", DRY_RUN, { operations: batch.flatMap(writeOf) });
    const body = toRecord(response.bytes);
    // The agent checks the size of the transaction last, and `write` splits one that is too large.
    if (response.status < 300 || exceedsTxnBytes(body)) return;
    if (response.status === 403 && onDenied !== undefined) return onDenied(String(body["message"]));
    const [first, ...others] = batch;
    if (others.length === 0 || response.status >= 500) {
      const [done, why] = [this.#options.verb === "sync" ? "synced" : "restored", failure(response).message];
      throw new CommandFailed(printable(`Nothing was changed, as ${first?.key} cannot be ${done}: ${why}`));
    }
    for (const step of batch) await this.#checkBatch([step], onDenied);
  }

  /** A transaction has no TTLs, so those keys go one by one. */
  async #writeBatch(change: BulkChange, batch: readonly KeyStep[]): Promise<void> {
    let plain = batch.filter((step) => !hasTtl(step));
    while (plain.length > 0) plain = await this.#writeTogether(change, plain);
    change.stopIfInterrupted();
    const outcomes = await Promise.allSettled(batch.filter(hasTtl).map(async (one) => this.#writeAlone(change, one)));
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  /** If keys have changed since the plan, it writes nothing, skips them, and returns the others. */
  async #writeTogether(change: BulkChange, steps: readonly KeyStep[], { maySplit = true } = {}): Promise<KeyStep[]> {
    change.stopIfInterrupted();
    const conditions = steps.map(({ key, index }) => ({ op: "check-index", key, index }));
    const response = await this.#write("POST", "/kv/txn", { operations: [...conditions, ...steps.flatMap(writeOf)] });
    const body = toRecord(response.bytes);
    const stale = new Set(listIn(body, "errors").flatMap(({ operation }) => steps[Number(operation)] ?? []));
    for (const { key } of stale) change.skipped.push({ key, reason: "changed" });
    if (stale.size > 0) return steps.filter((step) => !stale.has(step));
    const [[first], splits] = [steps, maySplit && response.status === 413];
    if (splits && steps.length > 1) for (const step of steps) await this.#writeTogether(change, [step]);
    else if (splits && first?.wanted !== undefined) await this.#writeAlone(change, { ...first, wanted: first.wanted });
    else if (response.status >= 300) throw failure(response);
    else {
      change.undo.wrote(Number(body["modify_index"]));
      for (const step of steps) count(change, step);
    }
    return [];
  }

  async #writeAlone(change: BulkChange, step: Required<KeyStep>): Promise<void> {
    const { key, index, wanted } = step;
    const { flags, ttl } = entryOf(wanted);
    const response = await this.#write("PUT", pathOf(urlKey(key), { flags, ttl, cas: String(index) }), wanted.value);
    const body = toRecord(response.bytes);
    if (body["error"] === "cas_conflict") return void change.skipped.push({ key, reason: "changed" });
    if (response.status >= 300) throw failure(response);
    change.undo.wrote(Number(body["modify_index"]));
    count(change, step);
  }
}

function exceedsTxnBytes({ reason }: Fields): boolean {
  return reason === "txn-bytes";
}

function writeOf({ key, wanted }: KeyStep): readonly Fields[] {
  return wanted === undefined ? [{ op: "delete", key }] : operationsOf({ entry: entryOf(wanted) });
}

function count(change: BulkChange, { key, effect }: KeyStep): void {
  change.nameKey(effect, key);
  change.counts[effect] += 1;
  change.keyCount += 1;
}

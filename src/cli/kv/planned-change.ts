import { keyBytes, printable } from "../../base/index.ts";
import {
  allowingLargeValues,
  apply,
  applyAtomically,
  check,
  Run,
  StepRejected,
  valueBytes,
  writesOf,
  type Sender,
  type Comparison,
} from "../../bulk/index.ts";
import { failure, type Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { withProgress } from "../terminal/progress.ts";
import { senderOf } from "./sender.ts";
import { BulkChange } from "./bulk-change.ts";
import { NO_UNDO } from "./undo.ts";

/** Each key takes two operations, and a transaction has room for 128. */
const ATOMIC_KEYS_MAX = 64;
/** The default and the maximum of `limits.max_txn_bytes`. */
const TXN_BYTES = { default: 2 ** 20, max: 2 ** 21 };

interface PlanOptions {
  readonly verb: "restore" | "sync";
  readonly prefix: string;
  readonly plan: Comparison;
  /** The values come from files. Others may exceed the limit of a value, as a cluster has accepted them before. */
  readonly isNewInput?: boolean;
}

/** The plan of a sync or a restore, which is shown before it is written. */
export class PlannedChange {
  readonly #args: ParsedArgs;
  readonly #client: Client;
  readonly #options: PlanOptions;

  constructor(args: ParsedArgs, client: Client, options: PlanOptions) {
    this.#args = args;
    this.#client = client;
    this.#options = options;
  }

  /** The result of a dry run. */
  preview(): BulkChange {
    const change = this.#newChange(true);
    for (const step of this.#options.plan.steps) change.run.countStep(step);
    return change;
  }

  /** Fails for the first key that the agent would reject. With `onDenied`, a missing permission is no failure. */
  async check(onDenied?: (reason: string) => void): Promise<void> {
    const [run, { steps }] = [new Run(), this.#options.plan];
    await withProgress(
      () => `Checking: ${run.keyCount} of ${steps.length} keys`,
      async () => check(this.#sized(senderOf(this.#client)), steps, run, { onDenied }),
    ).catch((cause: unknown) => {
      if (!(cause instanceof StepRejected)) throw cause;
      const done = this.#options.verb === "sync" ? "synced" : "restored";
      throw new CommandFailed(printable(`Nothing was changed, as ${cause.key} cannot be ${done}: ${cause.why}`));
    });
  }

  async fitsOneTransaction(): Promise<boolean> {
    const { steps } = this.#options.plan;
    if (steps.length <= 1) return true;
    if (steps.length > ATOMIC_KEYS_MAX) return false;
    const size = steps.reduce(
      (sum, { key, wanted }) => sum + 2 * keyBytes(key).length + (wanted === undefined ? 0 : valueBytes(wanted).length),
      0,
    );
    if (size > TXN_BYTES.max) return false;
    // A dry run takes no conditions, so writes of the same size stand in for them.
    const conditions = steps.map(({ key, wanted }) =>
      wanted === undefined ? { op: "delete", key } : { op: "set", key, value: "" },
    );
    const operations = [...conditions, ...steps.flatMap(writesOf)];
    const response = await this.#client.request("POST", "/kv/txn?dry_run=true", { operations });
    if (response.status === 403) return size <= TXN_BYTES.default;
    if (response.status >= 300 && response.status !== 413) throw failure(response);
    return response.status < 300;
  }

  /** Skips the keys that have changed since the plan. With `isAtomic`, it then writes no other key either. */
  async write({ isAtomic = false, canUndo = true } = {}): Promise<BulkChange> {
    const [change, { steps }] = [this.#newChange(false), this.#options.plan];
    if (!canUndo) change.run.ruleOutUndo(NO_UNDO);
    const write = isAtomic && steps.length > 1 ? applyAtomically : apply;
    await change.perform(this.#client, async (sender) => write(this.#sized(sender), steps, change.run), steps.length);
    return change;
  }

  #sized(sender: Sender): Sender {
    return this.#options.isNewInput === true ? sender : allowingLargeValues(sender);
  }

  #newChange(isDryRun: boolean): BulkChange {
    const { verb, prefix, plan } = this.#options;
    const change = new BulkChange(this.#args, verb, isDryRun);
    change.undo.covers({ prefix });
    change.run.countMany("unchanged", plan.unchanged);
    for (const one of plan.skipped) change.run.skip(one);
    return change;
  }
}

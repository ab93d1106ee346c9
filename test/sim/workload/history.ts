import { checkHistory } from "../../linearizability/check-history.ts";
import { versionedKv, type VersionedInput, type VersionedOutput } from "../../linearizability/index.ts";
import type { Operation } from "../../linearizability/operation.ts";
import type { KvRead, KvWrite, KvWriteResult } from "./command.ts";

/** An operation of a client. */
export type Asked = KvWrite | { readonly kind: "get"; readonly key: number };

/** The answer to a client. `undefined` as a row: there was none. */
export type Told =
  | { readonly kind: "write"; readonly result: KvWriteResult }
  | { readonly kind: "read"; readonly row: KvRead | undefined };

/** The outcome of a write, answered or not: its result, and the time before which it happened. */
export interface Outcome {
  readonly result: KvWriteResult;
  readonly at: number;
}

const CHECK_MS_MAX = 2_000;

type Seen = Operation<VersionedInput, VersionedOutput>;

export type Verdict =
  | { readonly kind: "linearizable" }
  | { readonly kind: "violation"; readonly why: string }
  /** The time for the check was over. */
  | { readonly kind: "undecided" };

/**
 * The answers to all clients. Unknown outcomes stay unknown. Writes that surely did not happen are left out, as are
 * unanswered reads.
 */
export class History {
  readonly #operations: Seen[] = [];
  #clientCount = 0;

  get size(): number {
    return this.#operations.length;
  }

  /** After an unknown outcome a client continues under a new number. */
  newClient(): number {
    this.#clientCount += 1;
    return this.#clientCount;
  }

  add(
    client: number,
    asked: Asked,
    seen: { readonly from: number; readonly to: number; readonly told: Told | undefined },
  ): void {
    if (asked.kind === "get" && seen.told === undefined) return;
    this.#operations.push({
      client,
      key: String(asked.key),
      call: seen.from,
      return: seen.told === undefined ? Infinity : seen.to,
      input: toInput(asked),
      output: seen.told === undefined ? undefined : toOutput(seen.told),
    });
  }

  /** A recovery or a restore sets this row at this moment; undefined: it leaves none. */
  replace(key: number, row: KvRead | undefined, at: number): void {
    this.#operations.push({
      client: this.newClient(),
      key: String(key),
      call: at,
      return: at,
      input: row === undefined ? { kind: "delete" } : { kind: "put", value: String(row.value) },
      output: row === undefined ? { kind: "done" } : { kind: "done", index: row.index },
    });
  }

  /** The highest index that any client was told. */
  get highestIndex(): number {
    const indexOf = ({ output }: Seen): number => (output !== undefined && "index" in output ? (output.index ?? 0) : 0);
    return this.#operations.reduce((highest, operation) => Math.max(highest, indexOf(operation)), 0);
  }

  /**
   * Checks that a single copy could have given these answers. `outcomes`, by value, comes from the log and settles the
   * writes without an answer. They must fit in, too, and the search need not try all possibilities.
   */
  check(outcomes?: ReadonlyMap<string, Outcome>): Verdict {
    const operations =
      outcomes === undefined ? this.#operations : this.#operations.flatMap((one) => resolved(one, outcomes));
    const result = checkHistory(versionedKv, operations, { timeLimitMs: CHECK_MS_MAX });
    if (result.verdict !== "violation") return { kind: result.verdict };
    return { kind: "violation", why: JSON.stringify(result.counterexample, undefined, 1).slice(0, 4000) };
  }
}

/** Empty if the write did not happen or changed nothing. */
function resolved(operation: Seen, outcomes: ReadonlyMap<string, Outcome>): readonly Seen[] {
  const { input, output } = operation;
  if (output !== undefined || !("value" in input)) return [operation];
  const outcome = outcomes.get(input.value);
  if (outcome?.result.kind !== "written") return [];
  return [{ ...operation, return: outcome.at, output: { kind: "done", index: outcome.result.index } }];
}

function toInput(asked: Asked): VersionedInput {
  if (asked.kind === "get") return { kind: "get" };
  const value = String(asked.value);
  return asked.kind === "put" ? { kind: "put", value } : { kind: "cas", expected: asked.expected, value };
}

function toOutput(told: Told): VersionedOutput {
  if (told.kind === "read") {
    const { row } = told;
    return { kind: "read", value: row === undefined ? undefined : String(row.value), index: row?.index ?? 0 };
  }
  return told.result.kind === "written" ? { kind: "done", index: told.result.index } : { kind: "refused" };
}

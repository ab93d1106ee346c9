import { decodeCommand } from "../../../src/fsm/index.ts";
import type { Entry } from "../../../src/raft/index.ts";
import type { KvRead } from "../workload/command.ts";
import type { History } from "../workload/history.ts";

/** The workload's rows in each backup that is being restored, by the ID of the restore. */
export class Backups {
  readonly #rows = new Map<string, readonly (KvRead | undefined)[]>();

  set(id: string, rows: readonly (KvRead | undefined)[]): void {
    this.#rows.set(id, rows);
  }

  /**
   * Called when a node applies an entry. A restore that ends there enters the history as one write of each key, so the
   * linearizability check demands the backup's rows from then on. True: it did.
   */
  onApplied(
    entry: Entry,
    result: unknown,
    { history, now }: { readonly history: History; readonly now: number },
  ): boolean {
    if (this.#rows.size === 0 || !isRestoreDone(result)) return false;
    const command = decodeCommand(entry.data);
    const rows = command.kind === "restore-finish" ? this.#rows.get(command.id) : undefined;
    if (command.kind !== "restore-finish" || rows === undefined) return false;
    this.#rows.delete(command.id);
    for (const [key, row] of rows.entries()) history.replace(key, row && { ...row, index: result.modifyIndex }, now);
    return true;
  }
}

function isRestoreDone(result: unknown): result is { readonly modifyIndex: number } {
  return typeof result === "object" && result !== null && "kind" in result && result.kind === "restore-done";
}

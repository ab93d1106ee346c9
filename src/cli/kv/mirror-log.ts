import type { Skipped } from "../../bulk/index.ts";
import { say } from "../terminal/messages.ts";
import { skippedText } from "./bulk-change.ts";

/** Locks and leases can have new names without end. */
const REMEMBERED_MAX = 10_000;

/** Names in the log, once, each key that a running mirror leaves out on purpose. */
export class LeftOutLog {
  #named = new Set<string>();

  name(skipped: readonly Skipped[]): void {
    const lines = skipped.filter(({ isFailure }) => isFailure !== true).map(skippedText);
    for (const line of lines) if (!this.#named.has(line)) say.info(line);
    this.#named = new Set(this.#named.size > REMEMBERED_MAX ? lines : [...this.#named, ...lines]);
  }
}

import type { LogIndex, MemberKey } from "../../../src/base/index.ts";
import type { Fail } from "./reporter.ts";

/** A read index covers every write that was acknowledged before the read began. @see thesis §6.4 */
export class ReadFloors {
  readonly #fail: Fail;
  /**
   * By asking process and number of the question. The first floor counts: a lost question is asked again under the same
   * number. Each process has numbers of its own.
   */
  readonly #floors = new Map<string, LogIndex>();

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  onAsked(by: MemberKey, request: number, acked: LogIndex): void {
    const name = `${by} ${request}`;
    if (!this.#floors.has(name)) this.#floors.set(name, acked);
  }

  onAnswered(
    by: MemberKey,
    answer: { readonly to: MemberKey; readonly request: number; readonly index: LogIndex },
  ): void {
    const floor = this.#floors.get(`${answer.to} ${answer.request}`);
    if (floor === undefined || answer.index >= floor) return;
    this.#fail(
      "reads are linearizable",
      `${by} gives ${answer.to} the read index ${answer.index}, acknowledged before it was asked was ${floor}`,
    );
  }
}

import { copyBytes } from "../../base/index.ts";

/** Answers that are kept; above it all are forgotten, so that a flood of made-up names costs no memory. */
const ANSWERS_MAX = 50_000;

/** Answers over UDP that stay the same until the registry or the rights change, by the question's bytes. */
export class KnownAnswers {
  readonly #answers = new Map<string, Uint8Array>();
  #rights = -1;

  /** The answer to this very question, with its id. `rights` is a number that changes with access control. */
  find(question: Uint8Array, rights: number): Uint8Array | undefined {
    if (rights !== this.#rights) {
      this.forget();
      this.#rights = rights;
    }
    const answer = this.#answers.get(keyOf(question));
    answer?.set(question.subarray(0, 2));
    return answer;
  }

  keep(question: Uint8Array, answer: Uint8Array): void {
    if (this.#answers.size >= ANSWERS_MAX) this.forget();
    this.#answers.set(keyOf(question), copyBytes(answer));
  }

  forget(): void {
    this.#answers.clear();
  }
}

/** All but the id. */
function keyOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("latin1", 2);
}

import { copyBytes } from "../../base/index.ts";

/**
 * The number of cached responses. Above it the cache is cleared, so that a flood of random names cannot exhaust memory.
 */
const ANSWERS_MAX = 50_000;

/** Caches UDP responses by the query's bytes, until the catalog or the permissions change. */
export class ResponseCache {
  readonly #answers = new Map<string, Uint8Array>();
  #version = -1;
  #datacenter = "";

  /** The cached response, with this query's ID. The cache is cleared whenever the other arguments change. */
  find(question: Uint8Array, version: number, datacenter: string): Uint8Array | undefined {
    if (version !== this.#version || datacenter !== this.#datacenter) {
      this.forget();
      [this.#version, this.#datacenter] = [version, datacenter];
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

import { copyBytes } from "../../base/index.ts";

/** Above this size the cache is cleared. Cookies, padding and mixed case make every query a new one, of up to 64 KiB. */
const CACHED_BYTES_MAX = 8 * 1024 * 1024;
/** The memory of an entry besides its query and response. */
const OVERHEAD_BYTES = 200;

/** Caches UDP responses by the query's bytes, until the catalog or the permissions change. */
export class ResponseCache {
  readonly #answers = new Map<string, Uint8Array>();
  #sizeBytes = 0;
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
    if (this.#sizeBytes >= CACHED_BYTES_MAX) this.forget();
    this.#sizeBytes += question.length + answer.length + OVERHEAD_BYTES;
    this.#answers.set(keyOf(question), copyBytes(answer));
  }

  forget(): void {
    this.#answers.clear();
    this.#sizeBytes = 0;
  }
}

/** All but the id. */
function keyOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("latin1", 2);
}

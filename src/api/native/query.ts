import { badRequest, checkPrefix, durationOf, type RequestUrl } from "../../app/index.ts";
import { EMPTY_BYTES, isValidUtf8, keyBytes, type LogIndex } from "../../base/index.ts";
import type { StateScope } from "../../fsm/index.ts";
import type { ReadOptions } from "../../replica/index.ts";
import { percentDecode, rawParameter } from "./keys/key-path.ts";

const DEFAULT_WAIT_MS = 300_000;

const NO_NAMES: readonly string[] = [];

const STALE_READ: ReadOptions = { isConsistent: false };

/** The query parameters of a request. An unknown or invalid parameter is rejected by name. */
export class Query {
  /** Undefined: there is no query, as with most requests, which saves a call into the runtime. */
  readonly #parameters: URLSearchParams | undefined;
  /** Most lookups are for a parameter that is absent, which this list shows without a call into the runtime. */
  readonly #names: readonly string[] = NO_NAMES;
  readonly #url: RequestUrl;

  /**
   * @param known any other parameter is rejected. Undefined: all are accepted
   * @param alternatives what to send instead of a rejected parameter, by its name
   * @throws ApiError
   */
  constructor(url: RequestUrl, known?: readonly string[], alternatives?: ReadonlyMap<string, string>) {
    this.#url = url;
    if (url.search === "") return;
    this.#parameters = url.searchParams;
    const names: string[] = [];
    // A spread of this iterator takes longer.
    for (const name of this.#parameters.keys()) names.push(name);
    this.#names = names;
    if (known === undefined) return;
    for (const name of this.#names) {
      // The pipeline has handled `dc`.
      if (!known.includes(name) && name !== "dc") {
        const advice = alternatives?.get(name) ?? `it takes ${known.join(", ") || "none"}`;
        throw badRequest(name, `is no parameter of this route; ${advice}`);
      }
    }
  }

  get isEmpty(): boolean {
    return this.#parameters === undefined;
  }

  has(name: string): boolean {
    return this.#names.includes(name);
  }

  hasAny(names: ReadonlySet<string>): boolean {
    for (const name of this.#names) if (names.has(name)) return true;
    return false;
  }

  /** The value, unparsed. */
  raw(name: string): string | undefined {
    return this.has(name) ? (this.#parameters?.get(name) ?? undefined) : undefined;
  }

  /** All values of a parameter that may be repeated. */
  all(name: string): readonly string[] {
    return this.#parameters?.getAll(name) ?? [];
  }

  /** Present without a value, or with `true`. */
  flag(name: string): boolean {
    const value = this.raw(name);
    if (value === undefined || value === "false") return false;
    if (value === "" || value === "true") return true;
    throw badRequest(name, `takes no value, "true" or "false": it is "${value}"`);
  }

  /** A key, prefix or cursor in the text form. One that is not UTF-8 is taken as it is. @throws ApiError */
  key(name: string): Uint8Array | undefined {
    const value = this.raw(name);
    if (value === undefined) return undefined;
    // The runtime also puts U+FFFD in place of bytes that are not UTF-8.
    const spelled = value.includes("\uFFFD") ? percentDecode(rawParameter(this.#url, name)) : undefined;
    return spelled === undefined || isValidUtf8(spelled) ? keyBytes(value) : spelled;
  }

  /** The prefix of keys in `?prefix=`; empty: all keys. @throws ApiError */
  prefix(): Uint8Array {
    return checkPrefix(this.key("prefix") ?? EMPTY_BYTES);
  }

  integer(name: string, range: { readonly min: number; readonly max: number }): number | undefined {
    const value = this.raw(name);
    if (value === undefined) return undefined;
    const number = /^\d{1,16}$/.test(value) ? Number(value) : NaN;
    if (!(number >= range.min && number <= range.max)) {
      throw badRequest(name, `must be an integer from ${range.min} to ${range.max}: it is "${value}"`);
    }
    return number;
  }

  index(name: string): LogIndex | undefined {
    return this.integer(name, { min: 0, max: Number.MAX_SAFE_INTEGER });
  }

  durationMs(name: string): number | undefined {
    return durationOf(name, this.raw(name));
  }

  /** Parses the read parameters. */
  readOptions(scope: StateScope, request: { readonly signal: AbortSignal }, since?: number): ReadOptions {
    if (this.#parameters === undefined) return STALE_READ;
    const index = this.index("index");
    const waitMs = this.durationMs("wait") ?? DEFAULT_WAIT_MS;
    const minIndex = this.index("min_index");
    const staleMsMax = this.durationMs("max_stale");
    const isConsistent = this.flag("consistent");
    return {
      isConsistent,
      // The runtime creates the signal at the first access, so access it only if the read waits for an index.
      signal: index === undefined && minIndex === undefined ? undefined : request.signal,
      minIndex,
      staleMsMax,
      blocking: index === undefined ? undefined : { scope, index, waitMs, since },
    };
  }
}

import { truthOf, type LogIndex } from "../../base/index.ts";
import { badRequest, type ConsulError } from "./consul-error.ts";

const U64_MAX = 0xffff_ffff_ffff_ffffn;

/** The query of a request. A flag is set if it is present, whatever its value is. Unknown parameters are ignored. */
export class Query {
  /** Undefined for an empty query string, the common case. */
  readonly #parameters: URLSearchParams | undefined;

  /** `text` is the query string without the question mark. */
  constructor(text: string) {
    if (text !== "") this.#parameters = new URLSearchParams(text);
  }

  get isEmpty(): boolean {
    return this.#parameters === undefined;
  }

  has(name: string): boolean {
    return this.#parameters?.has(name) ?? false;
  }

  /** Undefined: missing or empty. */
  text(name: string): string | undefined {
    const value = this.#parameters?.get(name) ?? "";
    return value === "" ? undefined : value;
  }

  all(name: string): readonly string[] {
    return this.#parameters?.getAll(name) ?? [];
  }

  /** For the few flags whose value matters. Undefined: missing. @throws ConsulError */
  boolean(name: string): boolean | undefined {
    const value = this.#parameters?.get(name) ?? undefined;
    if (value === undefined) return undefined;
    const parsed = value === "" ? true : truthOf(value);
    if (parsed === undefined) throw badRequest(`Invalid value for ?${name}`);
    return parsed;
  }

  /** An unsigned 64-bit integer. @throws the error of `toError` for any other value */
  number(name: string, toError: (text: string) => ConsulError): bigint | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = /^\d{1,20}$/.test(text) ? BigInt(text) : U64_MAX + 1n;
    if (value > U64_MAX) throw toError(text);
    return value;
  }

  /** Like `number`, clamped to the highest possible log index. */
  index(name: string, toError: (text: string) => ConsulError): LogIndex | undefined {
    const value = this.number(name, toError);
    return value === undefined ? undefined : Math.min(Number(value), Number.MAX_SAFE_INTEGER);
  }
}

/** For a name in a path that may have a slash: Go clients encode it twice. */
export function decodedAgain(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

// Checks of the caller's arguments, for programs that no type checker has seen. Each throws a TypeError.
import { parseDuration } from "../base/duration.ts";

/** A number with a unit, such as `500ms`, `10s`, `1m30s` or `24h`. */
export type Duration = string;

/** Text, which is stored as UTF-8, or bytes. */
export type Value = string | Uint8Array;

/** An index, a date, or text that the server understands, such as `2h` (ago) or `2026-12-24T22:00:00Z`. */
export type PointInTime = number | Date | string;

export interface CallOptions {
  /**
   * Aborts the call, which then rejects with the signal's reason. A write that was already sent rejects with an
   * `OutcomeUnknownError` instead.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * Read the agent's local state, which can lag behind the leader. That is faster, and works without a quorum.
   * Default: a linearizable read.
   */
  readonly stale?: boolean | undefined;
}

/** Above every limit of the server, which explains those. A URL that is much longer fails with obscure errors. */
const NAME_CHARACTERS_MAX = 4096;
const FLAGS: ReadonlySet<string> = new Set(["stale", "dryRun", "deleteKey", "withState", "includeUnhealthy"]);

/** Rejects options that the call does not know, so that a misspelled condition or limit is never ignored. */
export function checkOptions<Options extends object>(
  options: Options,
  known: readonly (keyof Options & string)[],
  what = "options",
): void {
  checkObject(what, options);
  for (const [name, value] of Object.entries(options)) {
    if (!known.some((one) => one === name))
      throw new TypeError(`Unknown field "${name}" in ${what}: use ${known.join(", ")}`);
    // `entry?.modifyIndex` of a missing key would make the call unconditional.
    if (name === "cas" && value === undefined)
      throw new TypeError(
        "cas is undefined: write `entry?.modifyIndex ?? 0` for a key that may be missing, or omit cas",
      );
    if (value === undefined) continue;
    if (name === "signal" && !(value instanceof AbortSignal))
      throw new TypeError(`signal must be an AbortSignal: it is ${kindOf(value)}`);
    if (FLAGS.has(name) && typeof value !== "boolean")
      throw new TypeError(`${name} must be true or false: it is ${kindOf(value)}`);
  }
}

/** A lone surrogate has no UTF-8, and would silently become another character. */
export function checkText(name: string, text: unknown): string {
  if (typeof text !== "string") throw new TypeError(`${name} must be a string: it is ${kindOf(text)}`);
  if (!text.isWellFormed()) throw new TypeError(`${name} must be valid Unicode: it contains a lone surrogate`);
  return text;
}

export function checkName(name: string, text: unknown): string {
  if (text === "") throw new TypeError(`${name} must not be empty`);
  if (typeof text === "string" && text.length > NAME_CHARACTERS_MAX)
    throw new TypeError(`${name} is too long: it has ${text.length} characters`);
  return checkText(name, text);
}

export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== "function") throw new TypeError(`${name} must be a function: it is ${kindOf(value)}`);
}

/** A Map has no fields, so its entries would be ignored. */
export function checkObject(name: string, value: unknown): void {
  if (kindOf(value) !== "an object") throw new TypeError(`${name} must be an object: it is ${kindOf(value)}`);
}

export function checkList(name: string, list: unknown): void {
  if (!Array.isArray(list)) throw new TypeError(`${name} must be an array: it is ${kindOf(list)}`);
}

export function checkInteger(name: string, value: number | undefined, min: number): number | undefined {
  if (value === undefined || (Number.isSafeInteger(value) && value >= min)) return value;
  throw new TypeError(`${name} must be an integer from ${min}: it is ${shown(value)}`);
}

/** A bare number is rejected: it means milliseconds to JavaScript, and seconds to the server. */
export function toMs(name: string, duration: unknown, minMs = 0): number {
  const ms = typeof duration === "string" ? parseDuration(duration) : undefined;
  if (ms === undefined) throw new TypeError(`${name} must be a duration such as "10s": it is ${shown(duration)}`);
  if (ms < minMs) throw new TypeError(`${name} must be at least ${minMs}ms: it is ${shown(duration)}`);
  return ms;
}

export function toBytes(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (typeof value === "string") return new TextEncoder().encode(checkText("value", value));
  throw new TypeError(`value must be a string or a Uint8Array: it is ${kindOf(value)}. Use putJson or JSON.stringify`);
}

export function toPoint(name: string, point: unknown): string {
  if (point instanceof Date && !Number.isNaN(point.getTime())) return point.toISOString();
  if (typeof point === "string" && point !== "") return point;
  if (typeof point === "number" && Number.isSafeInteger(point) && point > 0) return String(point);
  throw new TypeError(`${name} must be an index, a Date or a time such as "2h": it is ${shown(point)}`);
}

function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  return typeof value === "number" || value instanceof Date ? String(value) : kindOf(value);
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (Array.isArray(value)) return "an array";
  if (value instanceof Map) return "a Map";
  if (value instanceof AbortSignal) return "an AbortSignal";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

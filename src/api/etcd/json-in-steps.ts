import { isObject } from "../../base/index.ts";
import { EncodedList } from "./encoded-list.ts";
import { isList, toJson } from "./json.ts";
import type { AnyMessage } from "./message.ts";

/** A message with more is written in steps. */
const BYTES_AT_ONCE = 64 * 1024;
/** What each field or list item counts besides its bytes. */
const ITEM_BYTES = 64;
const CHUNK_LENGTH = 16 * 1024;

/** Only a response with a list of keys is measured, which spares the puts that work. */
export function isLargeResponse(value: unknown): boolean {
  return isObject(value) && ("kvs" in value || "prev_kvs" in value || "responses" in value) && isLargeMessage(value);
}

function isLargeMessage(value: unknown): boolean {
  return spend(value, BYTES_AT_ONCE) < 0;
}

/** The bytes of `toJson`, written a few kilobytes at a time. */
export function* jsonInSteps(type: AnyMessage, value: unknown): Generator<undefined, Uint8Array<ArrayBuffer>> {
  const chunks: Buffer[] = [];
  let text = "";
  for (const part of partsOf(type, value)) {
    text += part;
    if (text.length < CHUNK_LENGTH) continue;
    chunks.push(Buffer.from(text));
    text = "";
    yield;
  }
  return Buffer.concat([...chunks, Buffer.from(text)]);
}

function* partsOf(type: AnyMessage, value: unknown): Generator<string> {
  if (value instanceof Uint8Array || !isObject(value) || !isLargeMessage(value)) {
    yield JSON.stringify(toJson(type, value));
    return;
  }
  let separator = "{";
  for (const [name, { kind }] of Object.entries(type.fields)) {
    const one = value[name];
    const inner = typeof kind === "object" && "message" in kind && isLargeMessage(one) ? kind.message() : undefined;
    const start = inner === undefined ? JSON.stringify(toJson(type, { [name]: one })).slice(1, -1) : `"${name}":`;
    if (start === "") continue;
    yield separator + start;
    separator = ",";
    if (inner === undefined) continue;
    if (!isList(one)) yield* partsOf(inner, one);
    else {
      let before = "[";
      for (const item of one) {
        yield before;
        before = ",";
        yield* partsOf(inner, item);
      }
      yield "]";
    }
  }
  yield separator === "{" ? "{}" : "}";
}

/** What is left of the budget. It stops looking below 0. */
function spend(value: unknown, budget: number): number {
  if (value instanceof Uint8Array) return budget - ITEM_BYTES - value.length;
  // JSON has several times the bytes of a short key.
  if (value instanceof EncodedList) return budget - 4 * (value.to - value.from);
  let left = budget - ITEM_BYTES;
  if (Array.isArray(value)) for (let at = 0; at < value.length && left >= 0; at += 1) left = spend(value[at], left);
  else if (isObject(value)) for (const name in value) left = spend(value[name], left);
  return left;
}

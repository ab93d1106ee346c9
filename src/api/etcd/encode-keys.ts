// Encodes lists of keys straight from their stored rows: one buffer, and one copy of each value.
import { assert, copyInto, EMPTY_BYTES, freeBuffer, PROGRESS_BYTES, type ByteSpan } from "../../base/index.ts";
import { leaseNumber, versionOf, type KvView, type KvViews, type OutputGate } from "../../fsm/index.ts";
import { EncodedList } from "./encoded-list.ts";
import { KeyValue } from "./messages.ts";
import { encode } from "./protobuf.ts";

/** A field's number times 8, plus 2 if a length follows. */
const TAG = {
  kvs: 0x12,
  prev_kvs: 0x1a,
  key: 0x0a,
  created: 0x10,
  modified: 0x18,
  version: 0x20,
  value: 0x2a,
} as const;
const SIZED_IN_STEP = 500;
const STEP_BYTES = 32 * 1024;
/** A stream never rejects a claim that grows by only `PROGRESS_BYTES`, so a chunk is larger. */
const CHUNK_BYTES = 2 * PROGRESS_BYTES;
/** Fewer names would not fill a chunk. More are sized first, because the chunks briefly double a list's memory. */
const CHUNKED_NAMES = { min: 4000, max: 100_000 };

export interface KeyListTerms {
  readonly gate: OutputGate;
  /** The list's field in its message. Missing: `kvs`. */
  readonly field?: "prev_kvs";
  /** Claims room for the list before it is allocated. A later claim replaces an earlier one. */
  readonly reserve?: ((bytes: number) => void) | undefined;
}

/** The bytes that `encode` gives for each `KeyValue`. */
export function* encodeKeys(views: KvViews, { gate, field, reserve }: KeyListTerms): Generator<undefined, EncodedList> {
  const tag = TAG[field ?? "kvs"];
  if (views.isNames === true && views.length >= CHUNKED_NAMES.min && views.length <= CHUNKED_NAMES.max)
    return yield* encodeNames(views, tag, { gate, reserve });
  let size = 0;
  let count = 0;
  for (const view of views) {
    if (++count % SIZED_IN_STEP === 0) yield;
    gate.listedKey(view.key);
    size += sizedBytes(encodedSizeOf(view));
  }
  reserve?.(size);
  const list = new EncodedList(size);
  let at = list.from;
  let stepEnd = at + STEP_BYTES;
  for (const view of views) {
    if (at >= stepEnd) {
      yield;
      stepEnd = at + STEP_BYTES;
    }
    at = writeKeyValue(list.bytes, writeNumber(list.bytes, at, tag, encodedSizeOf(view)), view);
  }
  assert(at === list.to, "A list must not change while it is encoded");
  return list;
}

/** Reads each row once. Without values, joining the encoded chunks costs less than a pass that only adds up sizes. */
function* encodeNames(views: KvViews, tag: number, { gate, reserve }: KeyListTerms): Generator<undefined, EncodedList> {
  const chunks: Uint8Array[] = [];
  let chunk = new Uint8Array(0);
  let at = 0;
  let size = 0;
  let count = 0;
  for (const view of views) {
    if (++count % SIZED_IN_STEP === 0) yield;
    gate.listedKey(view.key);
    const viewBytes = encodedSizeOf(view);
    if (at + sizedBytes(viewBytes) > chunk.length) {
      chunks.push(chunk.subarray(0, at));
      size += at;
      reserve?.(size + CHUNK_BYTES);
      chunk = new Uint8Array(CHUNK_BYTES);
      at = 0;
    }
    at = writeKeyValue(chunk, writeNumber(chunk, at, tag, viewBytes), view);
  }
  chunks.push(chunk.subarray(0, at));
  reserve?.(size + at);
  return yield* joinChunks(chunks, new EncodedList(size + at));
}

/** Frees each chunk once it is copied, without waiting for the garbage collector. */
function* joinChunks(chunks: readonly Uint8Array[], list: EncodedList): Generator<undefined, EncodedList> {
  let at = list.from;
  for (const chunk of chunks) {
    list.bytes.set(chunk, at);
    at += chunk.length;
    freeBuffer(chunk.buffer);
    yield;
  }
  return list;
}

/** Of its `KeyValue`. */
export function encodedSizeOf(view: KvView): number {
  const { key, value, createIndex, modifyIndex, lease } = view;
  const numbers = numberBytes(createIndex) + numberBytes(modifyIndex) + numberBytes(versionOf(view));
  return sizedBytes(key.to - key.from) + numbers + sizedBytes(value.to - value.from) + leaseField(lease).length;
}

/** Returns where it ends, as the other writers do. */
function writeKeyValue(out: Uint8Array, from: Bun.int32, view: KvView): Bun.int32 {
  let at = writeSized(out, from, TAG.key, view.key);
  if (view.createIndex !== 0) at = writeNumber(out, at, TAG.created, view.createIndex);
  if (view.modifyIndex !== 0) at = writeNumber(out, at, TAG.modified, view.modifyIndex);
  if (view.version !== 0) at = writeNumber(out, at, TAG.version, versionOf(view));
  at = writeSized(out, at, TAG.value, view.value);
  if (view.lease === undefined) return at;
  const lease = leaseField(view.lease);
  out.set(lease, at);
  return (at + lease.length) | 0;
}

/** Neighbouring keys often share a lease, and its number takes long to parse. */
let lastLease = { id: "", field: EMPTY_BYTES };

function leaseField(id: string | undefined): Uint8Array {
  if (id === undefined) return EMPTY_BYTES;
  if (id !== lastLease.id) lastLease = { id, field: encode(KeyValue, { lease: leaseNumber(id) }) };
  return lastLease.field;
}

/** With its tag. A zero is omitted. */
function numberBytes(value: number): Bun.int32 {
  if (value < 0x4000) return value === 0 ? 0 : value < 0x80 ? 2 : 3;
  let size = 4;
  for (let bound = 0x20_0000; value >= bound; bound *= 0x80) size += 1;
  return size | 0;
}

/** With tag and length, which empty bytes have too. */
function sizedBytes(length: number): number {
  return length === 0 ? 2 : numberBytes(length) + length;
}

function writeSized(out: Uint8Array, from: Bun.int32, tag: Bun.int32, span: ByteSpan): Bun.int32 {
  const at = writeNumber(out, from, tag, span.to - span.from);
  copyInto(out, at, span);
  return (at + span.to - span.from) | 0;
}

function writeNumber(out: Uint8Array, from: number, tag: number, value: number): Bun.int32 {
  let at = from | 0;
  let rest = value;
  out[at++] = tag;
  for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) out[at++] = rest | 0x80;
  let low = rest | 0;
  for (; low >= 0x80; low >>= 7) out[at++] = low | 0x80;
  out[at] = low;
  return (at + 1) | 0;
}

import { exactNumber, spanText, type ByteSpan } from "../../base/index.ts";
import { lockCount, type KvRow, type KvView, type OutputGate } from "../../fsm/index.ts";

/** A key in Consul's JSON form. */
export function keyFields(name: string, row: KvRow | KvView, gate: OutputGate): Readonly<Record<string, unknown>> {
  const { lock, flags, value, createIndex, modifyIndex } = row;
  const fields = {
    LockIndex: lockCount(lock),
    Key: gate.key(name),
    Flags: exactNumber(flags),
    Value: base64(value),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
  return (lock?.session ?? "") === "" ? fields : { ...fields, Session: lock?.session };
}

/** Consul encodes an empty value as `null`. */
export function base64(bytes: Uint8Array | ByteSpan): string | null {
  const text = bytes instanceof Uint8Array ? bytes.toBase64() : spanText(bytes, "base64");
  return text === "" ? null : text;
}

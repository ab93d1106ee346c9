import { ByteReader, ByteWriter } from "../../../src/base/index.ts";

/** A client's write. Values are unique in a run. */
export type KvWrite =
  | { readonly kind: "put"; readonly key: number; readonly value: number }
  /** Writes only if the row's last write has index `expected`; 0: only if there is no row. */
  | { readonly kind: "cas"; readonly key: number; readonly value: number; readonly expected: number };

export type KvWriteResult = { readonly kind: "written"; readonly index: number } | { readonly kind: "conflict" };

export interface KvRead {
  readonly value: number;
  readonly index: number;
}

/** Clients use the keys below this one. */
export const WORKLOAD_KEYS_MAX = 8;

/** Padding for each command, so that messages and snapshots are cut in several places. */
const FILLER = new Uint8Array(24);
/** Added to a command's kind. Releases before this command version do not know the sum. */
const NEWER = 2;

/** `version`: the command version of the encoding. */
export function encodeWrite(write: KvWrite, version = 1): Uint8Array {
  const kind = write.kind === "put" ? 1 : 2;
  const out = new ByteWriter(48).u8(version < NEWER ? kind : kind + NEWER).u8(write.key);
  out.u53(write.value).u53(write.kind === "cas" ? write.expected : 0);
  return out.raw(FILLER.subarray(0, write.value % FILLER.length)).finish();
}

export function decodeWrite(bytes: Uint8Array): KvWrite {
  const reader = new ByteReader(bytes);
  const isPut = reader.u8() % NEWER === 1;
  const key = reader.u8();
  const value = reader.u53();
  const expected = reader.u53();
  return isPut ? { kind: "put", key, value } : { kind: "cas", key, value, expected };
}

/** The lowest command version that can read the bytes. */
export function versionOfWrite(bytes: Uint8Array): number {
  return (bytes[0] ?? 0) > NEWER ? NEWER : 1;
}

import { format, logIndexFormat, termFormat } from "../base/index.ts";
import type { TracedEntry } from "../telemetry/index.ts";

const { decode, encode, list, record, text, versioned } = format;

const VERSION = 1;
const ENTRIES_MAX = 65_535;
const entry = record({ index: logIndexFormat, term: termFormat, traceparent: text(64) });
const traces = versioned(VERSION, "traces", list(entry, ENTRIES_MAX));

/** Tells a follower which of the entries that are about to come belong to a trace. */
export function encodeTraces(entries: readonly TracedEntry[]): Uint8Array {
  return encode(traces, entries.slice(0, ENTRIES_MAX));
}

/** Empty for an unknown version, since tracing must never fail a call. @throws MalformedBytes */
export function decodeTraces(bytes: Uint8Array): readonly TracedEntry[] {
  return bytes[0] === VERSION ? decode(traces, bytes) : [];
}

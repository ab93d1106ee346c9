import { CHARACTERS_BEFORE_MATCH, shortText, textOf } from "../../../app/index.ts";
import { compareBytes, keyText, prefixText, type Clock } from "../../../base/index.ts";
import type { KonsulFsm, KvPair, OutputGate } from "../../../fsm/index.ts";
import type { IncrementalFields } from "../lists.ts";
import { expiryFields } from "./key-fields.ts";
import type { VisibleKeys } from "./visible-keys.ts";

/** The keys that one step reads. Each is cheap. */
const KEYS_IN_STEP = 10;
const SLASH = 0x2f;
const NAMES_MAX = 200;
const SEARCH_MS = 1000;

/**
 * The next level below a prefix: longer prefixes with their key counts at any depth, and the keys without a further
 * slash.
 */
export function* treeLevel(visible: VisibleKeys, prefix: Uint8Array, gate: OutputGate): IncrementalFields {
  const [first, end] = visible.placesUnder(prefix);
  const found: { readonly prefix: string; readonly keys: number }[] = [];
  const names: string[] = [];
  for (let [position, steps] = [first, 1]; position < end; steps += 1) {
    const key = visible.keyAt(position) ?? prefix;
    const name = gate.keyName(key);
    const slash = key.indexOf(SLASH, prefix.length);
    if (slash === -1) {
      if (names.length < NAMES_MAX) names.push(name);
      position += 1;
    } else {
      const child = key.subarray(0, slash + 1);
      const [, childEnd] = visible.placesUnder(child);
      found.push({ prefix: keyText(child), keys: childEnd - position });
      position = childEnd;
    }
    if (steps % KEYS_IN_STEP === 0) yield undefined;
  }
  yield ["keys", end - first];
  yield ["folders", found];
  yield ["names", names];
}

/** The previews from an offset on, and the total number of keys. */
export function* previews(
  visible: VisibleKeys,
  prefix: Uint8Array,
  { offset, limit, gate }: { readonly offset: number; readonly limit: number; readonly gate: OutputGate },
): IncrementalFields {
  const [first, end] = visible.placesUnder(prefix);
  const total = end - first;
  yield ["total", total];
  yield ["offset", offset];
  const after = offset === 0 ? undefined : visible.keyAt(first + offset - 1);
  const range = { prefix, limit, ...(after === undefined ? {} : { after }) };
  yield ["rows", offset > total ? [] : visible.pairs(range).map((pair) => rowFields(pair, gate))];
}

interface ExpiringKeysOptions {
  readonly prefix: Uint8Array;
  readonly limit: number;
  readonly gate: OutputGate;
  readonly isVisible: (name: string) => boolean;
}

/** Keys with a TTL or lease, sorted by expiry. */
export function* expiringKeys(
  fsm: Pick<KonsulFsm, "kv" | "leases" | "dateOf">,
  { prefix, limit, gate, isVisible }: ExpiringKeysOptions,
): IncrementalFields {
  const found: { readonly key: Uint8Array; readonly endsAt: number }[] = [];
  for (const { id, row } of fsm.leases.list()) {
    for (const key of fsm.leases.keysOf(id))
      if (hasPrefix(key, prefix) && isVisible(keyText(key))) found.push({ key, endsAt: row.endsAt });
    yield undefined;
  }
  found.sort((a, b) => a.endsAt - b.endsAt);
  yield ["total", found.length];
  const rowOf = ({ key }: { readonly key: Uint8Array }): readonly object[] => {
    const row = fsm.kv.get(key);
    // It may have expired since the first step.
    return row === undefined ? [] : [{ ...rowFields({ key, row }, gate), ...expiryFields(fsm, row) }];
  };
  yield ["rows", found.slice(0, limit).values().flatMap(rowOf)];
}

function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && compareBytes(key.subarray(0, prefix.length), prefix) === 0;
}

interface Search {
  readonly wanted: string;
  readonly limit: number;
  /** Undefined: from the first key on. */
  readonly after: Uint8Array | undefined;
  readonly clock: Pick<Clock, "now">;
  readonly gate: OutputGate;
}

/**
 * Finds keys whose name or value contains the text. The search is case-insensitive. It stops after a second;
 * `next` is then the key to continue after.
 */
export function* search(
  visible: VisibleKeys,
  prefix: Uint8Array,
  { wanted, limit, after, clock, gate }: Search,
): IncrementalFields {
  const low = wanted.toLowerCase();
  // A match may begin in the prefix, as a full name does. One within the prefix would find every key.
  const nameFrom = prefixText(prefix).length - Math.max(0, low.length - 1);
  const until = clock.now() + SEARCH_MS;
  const [first, end] = visible.placesUnder(prefix);
  const [byName, byValue]: [object[], object[]] = [[], []];
  let [names, values] = [0, 0];
  let last: Uint8Array | undefined;
  for (const pair of visible.pairs({ prefix, ...(after === undefined ? {} : { after }) })) {
    const inName = keyText(pair.key).toLowerCase().includes(low, nameFrom);
    const at = inName ? 0 : (textOf(pair.row.value)?.toLowerCase().indexOf(low) ?? -1);
    if (inName && (names += 1) <= limit) byName.push({ ...rowFields(pair, gate), found_in: "name" });
    if (!inName && at !== -1 && (values += 1) <= limit)
      byValue.push({ ...rowFields(pair, gate, at), found_in: "value" });
    last = pair.key;
    if (clock.now() >= until) break;
    yield undefined;
  }
  const searched = last === undefined ? end - first : visible.placesUnder(last)[0] + 1 - first;
  yield ["rows", [...byName, ...byValue].slice(0, limit)];
  yield ["by_name", names];
  yield ["by_value", values];
  yield ["searched", searched];
  yield ["total", end - first];
  yield ["truncated", names + values > limit];
  if (last !== undefined && searched < end - first) yield ["next", gate.keyName(last)];
}

function rowFields(pair: KvPair, gate: OutputGate, hit = 0): object {
  const { key, row } = pair;
  return {
    key: gate.key(keyText(key)),
    size: row.value.length,
    text: shortText(row.value, Math.max(0, hit - CHARACTERS_BEFORE_MATCH)),
    modify_index: row.modifyIndex,
    ...(row.lock === undefined || row.lock.session === "" ? {} : { session: row.lock.session }),
  };
}

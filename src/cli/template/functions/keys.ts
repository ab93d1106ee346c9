import { parseExact } from "../../../base/index.ts";
import { toFields } from "../../agent-api/json-record.ts";
import type { State } from "../../watch/source.ts";
import { fromBytes } from "../go-strings.ts";
import { readQuery } from "../query.ts";
import { aMap, aString, binary, records, unary, type Context, type Functions } from "../signature.ts";
import { Dict, type Struct } from "../values.ts";
import { fromSource } from "./catalog.ts";
import { pair } from "./records.ts";

/** Keys and their values. */
export const KEYS: Functions = {
  key: unary(aString, (path, context) => valueOf(path, context, true) ?? ""),
  keyExists: unary(aString, (path, context) => valueOf(path, context, false) !== undefined),
  /** An empty value also yields the default. */
  keyOrDefault: binary([aString, aString], (path, fallback, context) => {
    const value = valueOf(path, context, false) ?? "";
    return value === "" ? fallback : value;
  }),
  ls: unary(aString, (prefix, context) => below(prefix, context, isDirect)),
  tree: unary(aString, (prefix, context) => below(prefix, context, isLeaf)),
  safeLs: unary(aString, (prefix, context) => neededBelow(prefix, context, isDirect)),
  safeTree: unary(aString, (prefix, context) => neededBelow(prefix, context, isLeaf)),
  byKey: unary(records, byKey),
  explode: unary(records, (pairs) => exploded(pairs.map((one) => [String(one.get("Key")), one.get("Value")]))),
  explodeMap: unary(aMap, (map) => exploded(map.sorted().map(([key, value]) => [String(key), value]))),
};

/** Undefined: there is no such key, or it is not known yet. An empty path has none. */
function valueOf(path: string, context: Context, isNeeded: boolean): string | undefined {
  if (path === "") return undefined;
  const query = readQuery("key", path, context);
  const state = query && context.data.state({ kind: "key", key: query.name, datacenter: query.datacenter });
  if (state?.exists === true) return fromBytes(state.bytes);
  if (state !== undefined && isNeeded) context.data.wait(`key ${path.replace(/^\//, "")}`);
  return undefined;
}

type Filter = (key: string) => boolean;

const isDirect: Filter = (key) => key !== "" && !key.includes("/");
const isLeaf: Filter = (key) => key !== "" && !key.endsWith("/");

/** The pairs whose key begins with the prefix. Their `Key` is the rest of it. */
function below(written: string, context: Context, isWanted: Filter): readonly Struct[] {
  if (written === "") return [];
  const query = readQuery("key", written, context);
  if (query === undefined) return [];
  const prefix = query.name === "/" ? "" : query.name;
  const all = fromSource(context, { kind: "pairs", prefix, datacenter: query.datacenter }, (state) =>
    pairsOf(state, prefix),
  );
  return all.filter(({ fields }) => isWanted(String(fields.get("Key"))));
}

/** Blocks the rendering while there are no such keys. */
function neededBelow(written: string, context: Context, isWanted: Filter): readonly Struct[] {
  const found = below(written, context, isWanted);
  if (found.length === 0) context.data.wait(`key below ${written}`);
  return found;
}

function pairsOf({ bytes }: State, prefix: string): readonly Struct[] {
  const lines = new TextDecoder().decode(bytes).split("\n");
  return lines.filter((line) => line !== "").map((line) => pair(toFields(parseExact(line)), prefix));
}

/** Pairs by the first part of their key, and there by the rest of it. */
function byKey(pairs: readonly Struct[]): Dict {
  const groups = new Dict([], "map[string]map[string]*dependency.KeyPair", new Dict([]));
  for (const one of pairs) {
    const [top = "", ...rest] = String(one.get("Key")).split("/");
    const key = rest.join("/");
    if (key === "") continue;
    const group = groups.entries.get(top) ?? new Dict([], "map[string]*dependency.KeyPair");
    if (group instanceof Dict) group.entries.set(key, one.with("Key", key));
    groups.entries.set(top, group);
  }
  return groups;
}

/** Nested maps, one level per path segment. */
function exploded(pairs: readonly (readonly [path: string, value: unknown])[]): Dict {
  const top = new Dict([]);
  for (const [path, value] of pairs) {
    const parts = path.split("/");
    const last = parts.pop() ?? "";
    let map = top;
    for (const part of parts) {
      const inner = map.entries.get(part) ?? new Dict([]);
      if (!(inner instanceof Dict)) throw new TypeError(`${part} in ${path} has both a value and keys under it`);
      map.entries.set(part, inner);
      map = inner;
    }
    if (last !== "") map.entries.set(last, value);
  }
  return top;
}

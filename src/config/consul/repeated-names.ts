import { HclBody, type HclEntry, type HclValue } from "../../base/index.ts";

export interface Deduplicated {
  readonly body: HclBody;
  /** One for each value that is dropped. They name lines, as a value may be a secret. */
  readonly warnings: readonly string[];
}

/**
 * Resolves the names that an agent's file assigns several times, as Consul does: the last value wins, but the lists of
 * HCL are appended. Blocks stay as they are.
 */
export function withLastValues(body: HclBody, file: string, isJson: boolean): Deduplicated {
  const warnings: string[] = [];
  const merged = (earlier: HclEntry, later: HclEntry): HclEntry => {
    if (!isJson && isList(earlier.value) && isList(later.value))
      return { ...later, value: [...earlier.value, ...later.value] };
    if (earlier.value !== later.value)
      warnings.push(`${file} line ${later.line}: ${later.name} replaces its value of line ${earlier.line}: keep one`);
    return later;
  };
  const inBody = ({ entries }: HclBody): HclBody => {
    const kept = new Map<string | HclEntry, HclEntry>();
    for (const entry of entries) {
      const key = entry.isBlock ? entry : entry.name;
      const earlier = kept.get(key);
      kept.set(key, earlier === undefined ? entry : merged(earlier, entry));
    }
    return new HclBody([...kept.values()].map((entry) => ({ ...entry, value: inValue(entry.value) })));
  };
  const inValue = (value: HclValue): HclValue => {
    if (value instanceof HclBody) return inBody(value);
    return isList(value) ? value.map(inValue) : value;
  };
  return { body: inBody(body), warnings };
}

function isList(value: HclValue): value is readonly HclValue[] {
  return Array.isArray(value);
}

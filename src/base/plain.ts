import { HclBody, type HclEntry, type HclValue } from "./hcl.ts";
import { isObject } from "./is-object.ts";

/** A value as JSON has it. */
export type Plain = string | number | boolean | null | readonly Plain[] | PlainObject;

export interface PlainObject {
  readonly [name: string]: Plain;
}

/**
 * The same value as JSON has it. Blocks of HCL with the same name become a list. @throws SyntaxError with the line of
 * any other name that appears twice
 */
export function plain(value: HclValue): Plain {
  if (value instanceof HclBody) return plainObject(value);
  return isListed(value) ? value.map(plain) : value;
}

export function plainObject({ entries }: HclBody): PlainObject {
  const all = Map.groupBy(entries, ({ name }) => name);
  return Object.fromEntries(
    [...all].map(([name, found]) => {
      refuseTwice(found);
      const values = found.map((entry) => plain(entry.value));
      return [name, values.length === 1 ? (values[0] ?? null) : values];
    }),
  );
}

/** Of two values for one name, one would be lost. @throws SyntaxError with the line */
export function refuseTwice(sameName: readonly HclEntry[]): void {
  const second = sameName.length > 1 ? sameName.findLast(({ isBlock }) => !isBlock) : undefined;
  if (second !== undefined) throw new SyntaxError(`line ${second.line}: ${second.name} appears twice`);
}

export function isPlainObject(value: Plain | undefined): value is PlainObject {
  return isObject(value);
}

function isListed(value: HclValue): value is readonly HclValue[] {
  return Array.isArray(value);
}

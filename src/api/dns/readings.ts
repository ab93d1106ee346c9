import { textOf } from "./names.ts";
import type { Name } from "./record-types.ts";

export interface Reading {
  readonly name: string;
  readonly tag?: string;
}

/**
 * The possible meanings of the labels before `service`, the usual one first. Tags and service names may contain dots,
 * so any label may be the boundary.
 */
export function* readings(labels: Name): IterableIterator<Reading> {
  if (isRfc2782(labels)) {
    const [name, last = ""] = [textOf(labels.slice(0, -1)).slice(1), labels.at(-1)];
    yield last === "_tcp" ? { name } : { name, tag: textOf([last.slice(1)]) };
  }
  for (let at = labels.length - 1; at >= 0; at -= 1)
    yield { name: textOf(labels.slice(at)), ...(at === 0 ? {} : { tag: textOf(labels.slice(0, at)) }) };
}

/** The name of a prepared query, from the labels before `query`. */
export function queryName(labels: Name): string {
  return isRfc2782(labels) ? textOf(labels.slice(0, -1)).slice(1) : textOf(labels);
}

/** On the way to _web._tcp.service, a resolver with QNAME minimisation asks for _tcp.service. */
export function isProtocol(labels: Name): boolean {
  return labels.length === 1 && isUnderscored(labels);
}

export function isRfc2782(labels: Name): boolean {
  return labels.length > 1 && isUnderscored(labels);
}

export function isUnderscored(labels: Name): boolean {
  return labels[0]?.startsWith("_") === true && labels.at(-1)?.startsWith("_") === true;
}

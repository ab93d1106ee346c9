import type { Source, State } from "../watch/source.ts";
import { Dict, Int, Item, typeOf } from "./values.ts";

/** The cluster's data, as a template requests it. */
export interface Data {
  /** Undefined: it is not known yet, and the template is rendered again when it is. */
  readonly state: (source: Source) => State | undefined;
  /** Blocks the rendering until this exists. */
  readonly wait: (what: string) => void;
}

/** What functions get besides their arguments. */
export interface Context {
  readonly data: Data;
  /** The result of the function `scratch`. */
  readonly scratch: object;
  /** The text of a named template. */
  readonly execute: (name: string, dot: unknown) => string;
}

type Given = readonly unknown[];

export interface TemplateFunction {
  readonly least: number;
  readonly most: number;
  /** @throws TypeError for wrong arguments */
  readonly call: (given: Given, context: Context) => unknown;
}

export type Functions = Readonly<Record<string, TemplateFunction>>;

/** Checks and converts an argument. @throws TypeError */
export type Kind<Value> = (given: unknown) => Value;

function wrong(wanted: string, given: unknown): TypeError {
  return new TypeError(`expected ${wanted}, got ${typeOf(given)}`);
}

export const anything: Kind<unknown> = (given) => given;

export const aText: Kind<string> = (given) => {
  if (typeof given === "string") return given;
  throw wrong("a string", given);
};

/** An integer that is used as a length or an index. */
export const aWhole: Kind<number> = (given) => {
  if (given instanceof Int) return Number(given.value);
  throw wrong("an integer", given);
};

export const aTruth: Kind<boolean> = (given) => {
  if (typeof given === "boolean") return given;
  throw wrong("true or false", given);
};

export const aList: Kind<readonly unknown[]> = (given) => {
  if (given === undefined) return [];
  if (Array.isArray(given)) return given;
  throw wrong("a list", given);
};

export const textsOf: Kind<readonly string[]> = (given) => aList(given).map(aText);

export const records: Kind<readonly Item[]> = (given) =>
  aList(given).map((item) => {
    if (item instanceof Item) return item;
    throw wrong("catalog or key-value records", item);
  });

export const aMap: Kind<Dict> = (given) => {
  if (given instanceof Dict && given.isOwn) return given;
  throw wrong("a map created by the template", given);
};

export function nullary(work: (context: Context) => unknown): TemplateFunction {
  return { least: 0, most: 0, call: (_, context) => work(context) };
}

export function unary<A>(a: Kind<A>, work: (a: A, context: Context) => unknown): TemplateFunction {
  return { least: 1, most: 1, call: ([x], context) => work(a(x), context) };
}

export function binary<A, B>(
  [a, b]: readonly [Kind<A>, Kind<B>],
  work: (a: A, b: B, context: Context) => unknown,
): TemplateFunction {
  return { least: 2, most: 2, call: ([x, y], context) => work(a(x), b(y), context) };
}

export function ternary<A, B, C>(
  [a, b, c]: readonly [Kind<A>, Kind<B>, Kind<C>],
  work: (a: A, b: B, c: C) => unknown,
): TemplateFunction {
  return { least: 3, most: 3, call: ([x, y, z]) => work(a(x), b(y), c(z)) };
}

/** Takes any number of arguments of one kind, or up to `most`. */
export function variadic<A>(
  a: Kind<A>,
  { least = 0, most = Infinity }: { readonly least?: number; readonly most?: number },
  work: (given: readonly A[], context: Context) => unknown,
): TemplateFunction {
  return { least, most, call: (given, context) => work(given.map(a), context) };
}

import { messageOf } from "../../base/index.ts";
import type { Source, State } from "../watch/source.ts";
import { TemplateError } from "./syntax.ts";
import { Dict, Int, Struct, typeOf } from "./values.ts";

/** The cluster's data, as a template requests it. */
export interface TemplateData {
  /** Undefined: it is not known yet, and the template is rendered again when it is. */
  readonly state: (source: Source) => State | undefined;
  /** Blocks the rendering until this exists. */
  readonly wait: (what: string) => void;
  /** Gets the line of each function before it is called. */
  readonly onCall?: (line: number) => void;
}

/** What functions get besides their arguments. */
export interface Context {
  readonly data: TemplateData;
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
export type ArgumentType<Value> = (given: unknown) => Value;

function wrong(wanted: string, given: unknown): TypeError {
  return new TypeError(`expected ${wanted}, got ${typeOf(given)}`);
}

export const anything: ArgumentType<unknown> = (given) => given;

export const aString: ArgumentType<string> = (given) => {
  if (typeof given === "string") return given;
  throw wrong("a string", given);
};

/** An integer that is used as a length or an index. */
export const anInteger: ArgumentType<number> = (given) => {
  if (given instanceof Int) return Number(given.value);
  throw wrong("an integer", given);
};

export const aBoolean: ArgumentType<boolean> = (given) => {
  if (typeof given === "boolean") return given;
  throw wrong("true or false", given);
};

export const aList: ArgumentType<readonly unknown[]> = (given) => {
  if (given === undefined) return [];
  if (Array.isArray(given)) return given;
  throw wrong("a list", given);
};

export const aStringList: ArgumentType<readonly string[]> = (given) => aList(given).map(aString);

export const records: ArgumentType<readonly Struct[]> = (given) =>
  aList(given).map((item) => {
    if (item instanceof Struct) return item;
    throw wrong("catalog or key-value records", item);
  });

export const aMap: ArgumentType<Dict> = (given) => {
  if (given instanceof Dict && given.isOwn) return given;
  throw wrong("a map created by the template", given);
};

export function nullary(work: (context: Context) => unknown): TemplateFunction {
  return { least: 0, most: 0, call: (_, context) => work(context) };
}

export function unary<A>(a: ArgumentType<A>, work: (a: A, context: Context) => unknown): TemplateFunction {
  return { least: 1, most: 1, call: ([x], context) => work(a(x), context) };
}

export function binary<A, B>(
  [a, b]: readonly [ArgumentType<A>, ArgumentType<B>],
  work: (a: A, b: B, context: Context) => unknown,
): TemplateFunction {
  return { least: 2, most: 2, call: ([x, y], context) => work(a(x), b(y), context) };
}

export function ternary<A, B, C>(
  [a, b, c]: readonly [ArgumentType<A>, ArgumentType<B>, ArgumentType<C>],
  work: (a: A, b: B, c: C) => unknown,
): TemplateFunction {
  return { least: 3, most: 3, call: ([x, y, z]) => work(a(x), b(y), c(z)) };
}

/** Takes any number of arguments of one kind, or up to `most`. */
export function variadic<A>(
  a: ArgumentType<A>,
  { least = 0, most = Infinity }: { readonly least?: number; readonly most?: number },
  work: (given: readonly A[], context: Context) => unknown,
): TemplateFunction {
  return { least, most, call: (given, context) => work(given.map(a), context) };
}

/** @throws TypeError with the name of the function */
export function callFunction(
  name: string,
  { least, most, call }: TemplateFunction,
  given: readonly unknown[],
  context: Context,
): unknown {
  if (given.length < least || given.length > most) {
    const wanted = least === most ? `${least}` : most === Infinity ? `at least ${least}` : `${least} to ${most}`;
    throw new TypeError(`${name}: expected ${wanted} arguments, got ${given.length}`);
  }
  try {
    return call(given, context);
  } catch (cause) {
    if (cause instanceof TemplateError || isStackOverflow(cause)) throw cause;
    throw new TypeError(`${name}: ${messageOf(cause)}`, { cause });
  }
}

export function isStackOverflow(cause: unknown): boolean {
  return cause instanceof RangeError && /call stack/i.test(cause.message);
}

/** Adds the line number to an error that has none yet. */
export function withLineNumber<Result>(line: number, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof TypeError) throw new TemplateError(cause.message, line);
    throw cause;
  }
}

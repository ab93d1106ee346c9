import {
  checkPatternCost,
  mayDoNothing,
  parseExpression,
  Pattern,
  type Expression,
  type Match,
} from "../../../app/index.ts";
import { isObject, truthOf, unreachable } from "../../../base/index.ts";
import { serverError } from "../consul-error.ts";
import type { Call } from "../route.ts";
import type { Shape } from "./shape.ts";

/** Whether a row matches. */
export type Filter = (row: unknown) => boolean;

/** A filter that has a syntax error, or does not suit the fields of the rows. */
export class InvalidFilter extends Error {
  override readonly name = "InvalidFilter";
}

/** Compiles a filter expression for rows of this shape. @throws InvalidFilter */
export function compileFilter(text: string, shape: Shape): Filter {
  try {
    const expression = parseExpression(text);
    checkPatternCost(expression);
    return compile(expression, shape);
  } catch (cause) {
    if (cause instanceof SyntaxError) throw new InvalidFilter(cause.message, { cause });
    throw cause;
  }
}

function compile(expression: Expression, shape: Shape): Filter {
  switch (expression.kind) {
    case "or": {
      const parts = expression.parts.map((part) => compile(part, shape));
      return (row) => parts.some((part) => part(row));
    }
    case "and": {
      const parts = expression.parts.map((part) => compile(part, shape));
      return (row) => parts.every((part) => part(row));
    }
    case "not": {
      const part = compile(expression.part, shape);
      return (row) => !part(row);
    }
    case "match":
      return compileMatch(expression, shape);
    default:
      return unreachable(expression);
  }
}

function compileMatch(match: Match, shape: Shape): Filter {
  const [steps, end] = walk(match.selector, shape);
  const test = testOf(match, end);
  return (row) => meets(row, steps, match, test);
}

type Step = { readonly kind: "field" | "key"; readonly name: string } | { readonly kind: "each" };

/**
 * The steps from a row to the selected value, and the type of that value. @throws InvalidFilter if the rows have no
 * such field
 */
function walk(selector: readonly string[], start: Shape): readonly [readonly Step[], End] {
  const steps: Step[] = [];
  let shape = start;
  let isOfMap = false;
  for (const name of selector) {
    if (shape.kind === "list") {
      steps.push({ kind: "each" });
      shape = shape.of;
    }
    const next = shape.kind === "map" ? shape.of : shape.kind === "object" ? fieldOf(shape.fields, name) : undefined;
    if (next === undefined) throw new InvalidFilter(`Selector "${selector.join(".")}" is not valid`);
    isOfMap = shape.kind === "map";
    steps.push({ kind: isOfMap ? "key" : "field", name });
    shape = next;
  }
  return [steps, { shape, isOfMap, name: selector.join(".") }];
}

function fieldOf(fields: Readonly<Record<string, Shape>>, name: string): Shape | undefined {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

interface End {
  readonly shape: Shape;
  /** A value in a user-defined map, whose key may be missing. */
  readonly isOfMap: boolean;
  readonly name: string;
}

type Test = (value: unknown) => boolean;

/** The comparison without its negation. @throws InvalidFilter */
function testOf({ operator, value }: Match, { shape, isOfMap, name }: End): Test {
  const { kind } = shape;
  const isMany = kind === "strings" || kind === "map" || kind === "list";
  if (operator === "is-empty" && (isMany || isOfMap)) return isEmpty;
  if (operator === "contains" && kind === "strings") return (given) => Array.isArray(given) && given.includes(value);
  if (operator === "contains" && kind === "map") return (given) => isObject(given) && Object.hasOwn(given, value);
  if (kind === "string") {
    if (operator === "equals") return (given) => (given ?? "") === value;
    if (operator === "contains") return (given) => textOf(given).includes(value);
    if (operator === "matches") {
      const pattern = new Pattern(value);
      return (given) => pattern.matches(textOf(given));
    }
  }
  if (operator === "equals" && (kind === "number" || kind === "boolean")) {
    const wanted = kind === "number" ? toNumber(value) : truthOf(value);
    if (wanted === undefined) throw new InvalidFilter(`Value "${value}" does not fit the selector "${name}"`);
    return (given) => (given ?? (kind === "number" ? 0 : false)) === wanted;
  }
  throw new InvalidFilter(`Invalid match operator for selector "${name}"`);
}

function meets(value: unknown, steps: readonly Step[], match: Match, test: Test): boolean {
  const [step, ...rest] = steps;
  if (step === undefined) return test(value) !== match.isNegated;
  // One matching element is enough, also for negated operators.
  if (step.kind === "each") return Array.isArray(value) && value.some((one) => meets(one, rest, match, test));
  const isThere = isObject(value) && Object.hasOwn(value, step.name);
  if (step.kind === "key" && !isThere) return isMetWithoutKey(match);
  return meets(isThere ? value[step.name] : undefined, rest, match, test);
}

/** A missing key in a user-defined map is not an error. */
function isMetWithoutKey({ operator, isNegated }: Match): boolean {
  if (operator === "matches") return true;
  return operator === "is-empty" ? !isNegated : isNegated;
}

function toNumber(text: string): number | undefined {
  return /^-?\d{1,15}(\.\d+)?$/.test(text) ? Number(text) : undefined;
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "") return true;
  return Array.isArray(value) ? value.length === 0 : isObject(value) && Object.keys(value).length === 0;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/**
 * The predicate for `?filter=`; without one, every row matches. A filter is never ignored. @throws ConsulError if it
 * cannot be parsed
 */
export function filterOf({ query, context, caller }: Call, shape: Shape): Filter {
  const text = query.text("filter");
  if (text === undefined) return () => true;
  // It sees no row, so its filter is not worth compiling. An unknown token is rejected here.
  if (mayDoNothing(context, caller)) {
    caller.judged(true);
    return () => false;
  }
  try {
    return compileFilter(text, shape);
  } catch (cause) {
    if (!(cause instanceof InvalidFilter)) throw cause;
    throw serverError(`Failed to create boolean expression evaluator: ${cause.message}`);
  }
}

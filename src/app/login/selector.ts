import { parseExpression, type Expression, type Match } from "../expression/expression.ts";
import { checkPatternCost } from "../expression/pattern-cost.ts";
import { Pattern } from "../expression/pattern.ts";
import { isList, type Fields, type FieldSources } from "./fields.ts";
import { quoted } from "./refusals.ts";

/**
 * Undefined: the result depends on a claim that is missing. As with SQL's NULL, no negation turns that into a match,
 * so `value.env != "prod"` does not admit a JWT without that claim.
 */
export type Selector = (fields: Fields) => boolean | undefined;

/** An empty selector matches every identity. @throws SyntaxError, also for a field that the auth method does not have */
export function compileSelector(text: string, sources: FieldSources): Selector {
  if (text.trim() === "") return () => true;
  const expression = parseExpression(text);
  checkPatternCost(expression);
  // The parser would drop the backslash of "\.", and the pattern would match more than its author meant.
  for (const [literal] of text.matchAll(/`[^`]*`|"[^"]*"/g))
    if (literal.startsWith('"') && literal.replaceAll(/\\[\\nrt]/g, "").includes("\\"))
      throw new SyntaxError("a backslash in double quotes must be doubled; or use `backticks`");
  return compile(expression, sources);
}

function compile(expression: Expression, sources: FieldSources): Selector {
  if (expression.kind === "match") {
    const test = compileMatch(expression, sources);
    return expression.isNegated ? negation(test) : test;
  }
  if (expression.kind === "not") return negation(compile(expression.part, sources));
  const parts = expression.parts.map((part) => compile(part, sources));
  const deciding = expression.kind === "or";
  return (fields) => {
    const results = parts.map((part) => part(fields));
    if (results.includes(deciding)) return deciding;
    return results.includes(undefined) ? undefined : !deciding;
  };
}

function negation(selector: Selector): Selector {
  return (fields) => {
    const result = selector(fields);
    return result === undefined ? undefined : !result;
  };
}

/** The comparison without its negation. */
function compileMatch({ selector, operator, value }: Match, sources: FieldSources): Selector {
  const path = selector.join(".");
  if ((path === "value" || path === "list") && operator === "contains") {
    const field = knownField(`${path}.${value}`, sources);
    return (fields) => fields.has(field);
  }
  const field = knownField(path, sources);
  if (operator === "is-empty") return (fields) => (fields.get(field) ?? "").length === 0;
  if (operator === "contains") return (fields) => fields.get(field)?.includes(value);
  if (isList(field)) throw new SyntaxError(`${field} is a list: test a member with "NAME" in ${field}`);
  const pattern = operator === "matches" ? new Pattern(value) : undefined;
  return (fields) => {
    const text = fields.get(field);
    return typeof text === "string" ? (pattern?.matches(text) ?? text === value) : undefined;
  };
}

/** @throws SyntaxError */
export function knownField(field: string, sources: FieldSources): string {
  if (sources.has(field)) return field;
  const has = sources.size === 0 ? "it maps no claims" : `it has ${[...sources.keys()].join(", ")}`;
  throw new SyntaxError(`${quoted(field)} is no field of the auth method; ${has}`);
}

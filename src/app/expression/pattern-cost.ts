import type { Expression } from "./expression.ts";

/** So much compiles in some tens of milliseconds. */
const COST_MAX = 5000;
/** A Unicode class has hundreds of ranges. */
const CLASS_COST = 100;
/** Without regard to case, a range is expanded character by character. */
const FOLDED_RANGE_COST = 1000;

/** A quotation, an escape, a class in brackets, a repetition, or one character. */
const TOKEN = /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs;

/** Roughly the instructions that a pattern compiles to, without compiling it: that can take seconds. */
export function costOf(pattern: string): number {
  const ignoresCase = /\(\?[a-zA-Z-]*i/.test(pattern);
  /** The costs of the open groups, and that of what a repetition would apply to. */
  const outer: number[] = [];
  let [cost, last, once] = [0, 0, 0];
  for (const [token, least, most] of pattern.matchAll(TOKEN)) {
    if (token === "(") {
      outer.push(cost);
      [cost, last] = [1, 0];
    } else if (token === ")" && outer.length > 0) [cost, last] = [cost + (outer.pop() ?? 0), cost];
    else if (least === undefined) {
      last = token.startsWith("\\Q") ? token.length : 1;
      cost += last;
      once += token.startsWith("\\Q") ? 0 : setUpCostOf(token, ignoresCase);
    } else {
      const repeated = last * Math.max(1, Number(least), Number(most ?? 0));
      [cost, last] = [cost - last + repeated, repeated];
    }
  }
  return outer.reduce((sum, one) => sum + one, cost + once);
}

/** Limits the patterns of an expression together. @throws SyntaxError */
export function checkPatternCost(expression: Expression): void {
  checkCost(patternCostOf(expression));
}

function patternCostOf(expression: Expression): number {
  if (expression.kind === "match") return expression.operator === "matches" ? costOf(expression.value) : 0;
  if (expression.kind === "not") return patternCostOf(expression.part);
  return expression.parts.reduce((sum, part) => sum + patternCostOf(part), 0);
}

/** @throws SyntaxError */
export function checkCost(cost: number): void {
  if (!(cost <= COST_MAX))
    throw new SyntaxError(`regular expressions may have ${COST_MAX} elements together, repetitions included`);
}

function setUpCostOf(token: string, ignoresCase: boolean): number {
  const classes = token.match(/\\[pP]/g)?.length ?? 0;
  const wideRanges = ignoresCase ? (token.match(/-(?:\\x\{|[^\0-\u07ff])/g)?.length ?? 0) : 0;
  return classes * CLASS_COST + wideRanges * FOLDED_RANGE_COST;
}

import { messageOf } from "../../base/index.ts";
import type { RE2JS } from "re2js";
import { checkCost, costOf } from "./pattern-cost.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "re2js"): typeof import("re2js");

/** An RE2 regular expression. Matching takes linear time, so a client cannot stall the server with one. */
export class Pattern {
  readonly #expression: RE2JS;

  /** @throws SyntaxError */
  constructor(text: string) {
    checkCost(costOf(text));
    try {
      this.#expression = require("re2js").RE2JS.compile(text);
    } catch (cause) {
      throw new SyntaxError(messageOf(cause), { cause });
    }
  }

  /** Whether the expression matches anywhere in the text. */
  matches(text: string): boolean {
    return this.#expression.test(text);
  }

  /** The first match and its groups, of which unmatched ones are empty. Without a match the list is empty. */
  groupsIn(text: string): readonly string[] {
    const matcher = this.#expression.matcher(text);
    const length = matcher.find() ? matcher.groupCount() + 1 : 0;
    return Array.from({ length }, (_, group) => matcher.group(group) ?? "");
  }
}

import { messageOf } from "../../../base/index.ts";
import { RE2JS } from "re2js";

/** Regular expressions in RE2's syntax, which take time in proportion to text and pattern: no client can stop the server by one. */
export class Pattern {
  readonly #expression: RE2JS;

  /** @throws SyntaxError */
  constructor(text: string) {
    try {
      this.#expression = RE2JS.compile(text);
    } catch (cause) {
      throw new SyntaxError(messageOf(cause), { cause });
    }
  }

  /** Whether the expression fits anywhere in the text. */
  isIn(text: string): boolean {
    return this.#expression.test(text);
  }
}

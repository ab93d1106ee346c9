import type { Action, Token } from "./lex.ts";
import { literalOf } from "./literal.ts";
import { TemplateError } from "./syntax.ts";

/** A cursor over the tokens of an action. */
export class TokenCursor {
  readonly #action: Action;
  #at: number;

  constructor(action: Action, from: number) {
    [this.#action, this.#at] = [action, from];
  }

  get next(): Token | undefined {
    return this.#action.words[this.#at];
  }

  get isOver(): boolean {
    return this.next === undefined;
  }

  get line(): number {
    return this.next?.line ?? this.#action.line;
  }

  ahead(by: number): string {
    return this.#action.words[this.#at + by]?.text ?? "";
  }

  skip(count: number): void {
    this.#at += count;
  }

  /** Consumes the next token if it is this punctuation. */
  take(sign: string): boolean {
    const isNext = this.next?.kind === "sign" && this.next.text === sign;
    if (isNext) this.#at += 1;
    return isNext;
  }

  shift(): Token {
    const { next } = this;
    if (next === undefined) throw new TemplateError("a value is missing", this.line);
    this.#at += 1;
    return next;
  }

  /** The name of a template, in quotes. */
  name(): string {
    const { kind, text, line } = this.shift();
    if (kind !== "text" && kind !== "raw") throw new TemplateError("a template name must be in quotes", line);
    return String(literalOf(kind, text, line));
  }

  end(): void {
    if (this.next !== undefined) throw new TemplateError(`unexpected "${this.next.text}"`, this.line);
  }
}

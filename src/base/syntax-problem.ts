// Explains a rejected text in its author's terms. Every problem has the form "line N: cause".

export const TRUNCATED = "the text ends too early: it is truncated, or lacks a closing bracket";
export const OPEN_STRING = "a string has no closing quote: is the file truncated?";

export function problemAt(text: string, at: number, cause: string, firstLine = 1): string {
  return `line ${firstLine + text.slice(0, at).split("\n").length - 1}: ${cause}`;
}

/** Names a character that no format allows at the start of `rest`, and that editors and web pages insert. */
export function strayCharacter(rest: string): string | undefined {
  if (/^(?:<{7}|={7}|>{7})/.test(rest)) return "a merge conflict is not resolved";
  if (/^[\u2018-\u201F]/.test(rest)) return `${rest[0]} is a typographic quote: use "`;
  if (/^[\u00A0\u202F]/.test(rest)) return "a no-break space, as in text copied from a web page: use a plain space";
  const [invisible] = /^(?![ \t\r\n])[\p{Z}\p{Cf}\p{Cc}]/u.exec(rest) ?? [];
  const code = invisible?.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0");
  return code === undefined ? undefined : `an invisible character, U+${code}: remove it`;
}

/** The first mistake in JSON, including a name that appears twice in an object. Undefined: there is none. */
export function jsonProblem(text: string, firstLine = 1): string | undefined {
  const scanner = new JsonScanner(text);
  const cause = scanner.firstMistake();
  return cause === undefined ? undefined : problemAt(text, scanner.at, cause, firstLine);
}

type Wanted = "value" | "name" | "colon" | "comma";

const SPACE = /[ \t\r\n]*/y;
const LITERAL = /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)(?![\w.:-])/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** It has no recursion, so any depth is safe. Its causes quote no values, which may be secrets. */
class JsonScanner {
  /** After `firstMistake`, the position of the mistake. */
  at = 0;
  readonly #text: string;
  /** The names of each open object; undefined for a list. */
  readonly #open: (Set<string> | undefined)[] = [];
  #wanted: Wanted = "value";
  /** The position of the previous token's last character. */
  #previous = 0;

  constructor(text: string) {
    this.#text = text;
  }

  firstMistake(): string | undefined {
    for (this.#take(SPACE); this.at < this.#text.length; this.#take(SPACE)) {
      const cause = this.#token(this.#text.charAt(this.at));
      if (cause !== undefined) return cause;
      this.#previous = this.at - 1;
    }
    this.at = this.#previous;
    if (this.#open.length > 0) return TRUNCATED;
    return this.#wanted === "value" ? "the text is empty" : undefined;
  }

  #token(next: string): string | undefined {
    const foreign = next === '"' ? undefined : foreignSyntax(this.#text.slice(this.at, this.at + 7));
    if (foreign !== undefined) return foreign;
    const wanted = this.#wanted;
    if (wanted === "comma" && this.#open.length === 0) return "more text follows the end of the JSON value";
    if (wanted === "colon") return next === ":" ? this.#advance("value") : "a colon must follow the name";
    if (next === "}" || next === "]") return this.#close(next);
    if (wanted === "comma") {
      if (next === ",") return this.#advance(this.#open.at(-1) === undefined ? "value" : "name");
      return this.#atPrevious("a comma is missing after a value, or a quote inside a string lacks its backslash");
    }
    if (next === ",") return "a comma has no value before it";
    if (next === '"') return this.#string();
    if (wanted === "name") return "a name must be in double quotes";
    if (next === "{" || next === "[") {
      this.#open.push(next === "{" ? new Set() : undefined);
      return this.#advance(next === "{" ? "name" : "value");
    }
    this.#wanted = "comma";
    return this.#take(LITERAL) ? undefined : "a value must be in double quotes, or a number, true, false or null";
  }

  #close(bracket: string): string | undefined {
    const previous = this.#text[this.#previous];
    if (this.#open.length === 0 || previous === ":") return `a value is missing before ${bracket}`;
    if (previous === ",") return this.#atPrevious(`JSON allows no comma before ${bracket}: remove it`);
    const due = this.#open.pop() === undefined ? "]" : "}";
    return bracket === due ? this.#advance("comma") : `${due} is missing before ${bracket}`;
  }

  #string(): string | undefined {
    const start = this.at;
    for (this.at += 1; this.#text[this.at] !== '"';) {
      const next = this.#text[this.at] ?? "\n";
      if (next === "\n" || next === "\r") return OPEN_STRING;
      if (next < " ") return String.raw`a string contains a tab or control character: write it as \t or \uXXXX`;
      if (next !== "\\") this.at += 1;
      else if (!this.#take(ESCAPE)) return String.raw`a backslash in a string must be written as \\`;
    }
    if (this.#wanted === "value") return this.#advance("comma");
    const name = String(JSON.parse(this.#text.slice(start, this.at + 1)));
    const names = this.#open.at(-1);
    if (names?.has(name) === true) return `${JSON.stringify(name)} appears twice: keep one`;
    names?.add(name);
    return this.#advance("colon");
  }

  #advance(wanted: Wanted): undefined {
    this.at += 1;
    this.#wanted = wanted;
    return undefined;
  }

  #atPrevious(cause: string): string {
    this.at = this.#previous;
    return cause;
  }

  #take(pattern: RegExp): boolean {
    pattern.lastIndex = this.at;
    const isFound = pattern.test(this.#text);
    if (isFound) this.at = pattern.lastIndex;
    return isFound;
  }
}

/** What JSON does not have, at the start of `rest`. */
export function foreignSyntax(rest: string): string | undefined {
  if (/^(?:\/[/*]|#)/.test(rest)) return "JSON has no comments: remove this one";
  return rest.startsWith("'") ? `a string needs double quotes, not single quotes` : strayCharacter(rest);
}

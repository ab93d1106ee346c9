import { fromUtf8 } from "./bytes.ts";
import { messageOf } from "./message-of.ts";
import { OPEN_STRING, TRUNCATED } from "./syntax-problem.ts";
import { foldName } from "./user-text.ts";

/** A value of a settings text. */
export type HclValue = string | number | boolean | null | readonly HclValue[] | HclBody;

/**
 * What stands between two braces, or in the whole text, in its order. A name may stand more than once, and the reader
 * keeps each: whoever uses the entries has to merge them by a rule of its own, or to refuse the second one by its line.
 * `service "web" { port = 80 }` is an entry `service` whose body has one entry `web`, as in JSON.
 */
export class HclBody {
  readonly entries: readonly HclEntry[];

  constructor(entries: readonly HclEntry[]) {
    this.entries = entries;
  }
}

export interface HclEntry {
  readonly name: string;
  readonly value: HclValue;
  readonly line: number;
  /** The entry is one of HCL's blocks, which are meant to repeat. Names of JSON are not. */
  readonly isBlock: boolean;
}

const DEPTH_MAX = 50;

/** Reads HCL, or JSON, which it contains. @throws SyntaxError with the line */
export function parseHcl(text: string): HclBody {
  const parser = new Parser(text.replace(/^\uFEFF/, ""));
  return parser.isObject() ? parser.whole() : parser.body(undefined);
}

/**
 * Says which name appears twice in an object of this JSON text, in any spelling that fields may have. `JSON.parse` keeps
 * the last value alone, which may be the one that allows. Undefined: none does.
 */
export function repetitionIn(json: string): string | undefined {
  const values: HclValue[] = [];
  try {
    values.push(parseHcl(json));
  } catch (cause) {
    return messageOf(cause);
  }
  // The list grows while it is read.
  for (const value of values) {
    if (!(value instanceof HclBody)) {
      if (typeof value === "object" && value !== null) for (const one of value) values.push(one);
      continue;
    }
    const known = new Set<string>();
    for (const { name, value: inner } of value.entries) {
      const folded = foldName(name);
      if (known.has(folded)) return `${JSON.stringify(name)} appears twice in one object`;
      known.add(folded);
      values.push(inner);
    }
  }
  return undefined;
}

/** Hexadecimal after `0x`, octal after `0`. */
function goInteger(written: string): number {
  return Number.parseInt(written, /x/i.test(written) ? 16 : 8);
}

const ESCAPE = /(\\(?:x[\da-fA-F]{2}|[0-3][0-7]{2}))+|\\U[\da-fA-F]{8}|\\u[\da-fA-F]{4}|\\./g;
const LETTERS = new Map(Object.entries({ a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13, '"': 34, "/": 47, "\\": 92 }));

/** Decodes a string literal with the escapes of Go and JSON. Undefined: one is invalid, or its bytes are not UTF-8. */
function unquoted(literal: string): string | undefined {
  try {
    return literal.slice(1, -1).replaceAll(ESCAPE, (escape, byte: string | undefined) => {
      if (byte === undefined)
        return String.fromCodePoint(
          LETTERS.get(escape.slice(1)) ?? (escape.length > 2 ? Number(`0x${escape.slice(2)}`) : -1),
        );
      const codes = escape.split("\\").slice(1);
      return fromUtf8(Uint8Array.from(codes, (code) => goInteger(`0${code}`)));
    });
  } catch {
    return undefined;
  }
}

class Parser {
  readonly #text: string;
  #at = 0;
  #depth = 0;
  /** The line of the place up to which lines were counted. */
  #counted = { line: 1, at: 0 };

  constructor(text: string) {
    this.#text = text;
    this.#skip();
  }

  /** The text is one object in braces, as in JSON. */
  isObject(): boolean {
    return this.#text[this.#at] === "{";
  }

  whole(): HclBody {
    this.#expect("{");
    const body = this.body("}");
    if (this.#at < this.#text.length) throw this.#wrong("nothing more");
    return body;
  }

  /** Up to `end`, or to the end of the text. */
  body(end: "}" | undefined): HclBody {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw this.#wrong(`at most ${DEPTH_MAX} levels`);
    const entries: HclEntry[] = [];
    while (!this.#take(end)) {
      entries.push(this.#entry());
      this.#take(",");
    }
    this.#depth -= 1;
    return new HclBody(entries);
  }

  #entry(): HclEntry {
    const line = this.#line();
    const name = this.#name();
    if (this.#take(":")) return { name, value: this.#value(), line, isBlock: false };
    if (this.#take("=")) {
      const value = this.#value();
      return { name, value, line, isBlock: value instanceof HclBody };
    }
    const labels: string[] = [];
    while (this.#text[this.#at] !== "{") {
      // The mistake is in the line of the name, which the error for the next token may be far from.
      if (!/["A-Za-z_]/.test(this.#text[this.#at] ?? "") && this.#foreign() === undefined)
        throw new SyntaxError(`line ${line}: ${JSON.stringify(name)} must be followed by = and a value, or by a block`);
      if (labels.length === DEPTH_MAX) throw this.#wrong(`at most ${DEPTH_MAX} labels`);
      labels.push(this.#name());
    }
    this.#expect("{");
    const value = labels.reduceRight(
      (inner, label) => new HclBody([{ name: label, value: inner, line, isBlock: true }]),
      this.body("}"),
    );
    return { name, value, line, isBlock: true };
  }

  #value(): HclValue {
    const next = this.#text[this.#at];
    if (next === '"') return this.#string();
    if (next === "{") {
      this.#expect("{");
      return this.body("}");
    }
    if (next === "[") return this.#list();
    if (this.#text.startsWith("<<", this.#at)) return this.#document();
    const integer = this.#match(/-?0(?:[xX][\da-fA-F]+|[0-7]+)(?![\w.])/y);
    if (integer !== undefined) return goInteger(integer);
    const number = this.#match(/-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.])/y);
    if (number !== undefined) return Number(number);
    const word = this.#match(/(?:true|false|null)\b/y);
    if (word === "true" || word === "false") return word === "true";
    if (word === "null") return null;
    throw this.#wrong("a value, with text in plain double quotes");
  }

  #list(): readonly HclValue[] {
    this.#expect("[");
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw this.#wrong(`at most ${DEPTH_MAX} levels`);
    const values: HclValue[] = [];
    while (!this.#take("]")) {
      values.push(this.#value());
      if (!this.#take(",") && this.#text[this.#at] !== "]") throw this.#wrong('"," or "]"');
    }
    this.#depth -= 1;
    return values;
  }

  /** Lines between `<<NAME` and `NAME`; with `<<-` without their common indentation. */
  #document(): string {
    const head = /<<(-?)(\w+)[^\S\n]*\r?\n/y;
    head.lastIndex = this.#at;
    const found = head.exec(this.#text);
    if (found === null) throw this.#wrong("the name that ends this text");
    const [all, dash, name = ""] = found;
    const from = this.#at + all.length;
    const end = new RegExp(`^[^\\S\\n]*${name}[^\\S\\n]*\\r?$`, "m");
    const length = this.#text.slice(from).search(end);
    if (length === -1) throw this.#wrong(`a line with ${name}`);
    const lines = this.#text.slice(from, from + length);
    this.#at = from + length;
    this.#match(/[^\n]*/y);
    if (dash === "") return lines;
    const indents = lines
      .split("\n")
      .flatMap((line) => (line.trim() === "" ? [] : [/^\s*/.exec(line)?.[0].length ?? 0]));
    const indent = Math.min(...indents, Infinity);
    return lines.replaceAll(/^[^\S\n]*/gm, (space) => space.slice(Number.isFinite(indent) ? indent : 0));
  }

  #name(): string {
    if (this.#text[this.#at] === '"') return this.#string();
    const name = this.#match(/[A-Za-z_][\w.-]*/y);
    if (name === undefined) throw this.#wrong("a name");
    return name;
  }

  #string(): string {
    const line = this.#line();
    const raw = this.#match(/"(?:[^"\\\n]|\\.)*"/y);
    if (raw === undefined) throw new SyntaxError(`line ${line}: ${OPEN_STRING}`);
    const text = unquoted(raw);
    if (text === undefined)
      throw new SyntaxError(String.raw`line ${line}: a string must have valid escapes: write a backslash as \\`);
    return text;
  }

  #expect(sign: string): void {
    if (!this.#take(sign)) throw this.#wrong(`"${sign}"`);
  }

  /** Undefined: the end of the text. */
  #take(sign: string | undefined): boolean {
    if (sign === undefined) return this.#at >= this.#text.length;
    if (!this.#text.startsWith(sign, this.#at)) return false;
    this.#at += sign.length;
    this.#skip();
    return true;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found === undefined) return undefined;
    this.#at += found.length;
    this.#skip();
    return found;
  }

  /** Spaces and comments. */
  #skip(): void {
    const space = /(?:\s+|#[^\n]*|\/\/[^\n]*|\/\*[^]*?\*\/)*/y;
    space.lastIndex = this.#at;
    this.#at += space.exec(this.#text)?.[0].length ?? 0;
  }

  /** The line of this place. */
  #line(): number {
    let { line } = this.#counted;
    for (let at = this.#counted.at; at < this.#at; at += 1) if (this.#text[at] === "\n") line += 1;
    this.#counted = { line, at: this.#at };
    return line;
  }

  /** Why the next characters are not HCL at all. */
  #foreign(): string | undefined {
    const rest = this.#text.slice(this.#at, this.#at + 7);
    if (rest === "") return TRUNCATED;
    if (rest.startsWith("/*")) return "a comment has no closing */";
    return /^(?:---|- )/.test(rest) ? "this is YAML, but HCL or JSON is expected" : undefined;
  }

  #wrong(wanted: string): SyntaxError {
    const cause = this.#foreign();
    if (cause !== undefined) return new SyntaxError(`line ${this.#line()}: ${cause}`);
    // The text is not quoted, as it may be a secret.
    return new SyntaxError(`line ${this.#line()} must have ${wanted}`);
  }
}

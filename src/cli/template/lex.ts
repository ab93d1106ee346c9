import { TemplateError } from "./syntax.ts";

/** A token of an action. */
export interface Token {
  readonly kind: "text" | "raw" | "letter" | "number" | "field" | "variable" | "name" | "sign";
  readonly text: string;
  readonly line: number;
  /** It follows the previous token without a space, as its field. */
  readonly isAttached: boolean;
}

/** The tokens between `{{` and `}}`. */
export interface Action {
  readonly words: readonly Token[];
  readonly line: number;
}

const KINDS = {
  text: String.raw`"(?:[^"\\\n]|\\.)*"`,
  raw: "`[^`]*`",
  letter: String.raw`'(?:[^'\\\n]|\\.)+'`,
  number: String.raw`[+-]?(?:0[xX][\da-fA-F_]+|0[oO][0-7_]+|0[bB][01_]+|(?:\d[\d_]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:[eE][+-]?\d+)?)(?![\w.])`,
  field: String.raw`\.[\p{L}\p{Nd}_]+`,
  variable: String.raw`\$[\p{L}\p{Nd}_]*`,
  name: String.raw`[\p{L}_][\p{L}\p{Nd}_]*`,
  sign: String.raw`:=|[=|,().]`,
} as const;
const WORD = new RegExp(
  String.raw`(?<blank>[ \t\r\n]*)(?:${Object.entries(KINDS)
    .map(([kind, pattern]) => `(?<${kind}>${pattern})`)
    .join("|")})`,
  "uy",
);
const KIND_NAMES: readonly Token["kind"][] = ["text", "raw", "letter", "number", "field", "variable", "name", "sign"];
const CLOSE = /[ \t\r\n]*(?:[ \t\r\n]-)?\}\}/y;
const COMMENT = /(?:-[ \t\r\n])?\/\*[^]*?\*\/[ \t\r\n]*-?\}\}/y;
/** The whitespace that `{{-` and `-}}` trim. */
const LEADING = /^[ \t\r\n]+/;

/** Splits a template into text and actions, without comments. @throws TemplateError */
export function lex(text: string): readonly (string | Action)[] {
  const parts: (string | Action)[] = [];
  const lines = new Lines(text);
  let [at, isTrimmed] = [0, false];
  for (;;) {
    const open = text.indexOf("{{", at);
    const before = text.slice(at, open === -1 ? text.length : open);
    const start = isTrimmed ? before.replace(LEADING, "") : before;
    const isTrimming = open !== -1 && /^-[ \t\r\n]/.test(text.slice(open + 2, open + 4));
    const kept = isTrimming ? withoutTrailing(start) : start;
    if (kept !== "") parts.push(kept);
    if (open === -1) return parts;
    COMMENT.lastIndex = open + 2;
    if (COMMENT.test(text)) at = COMMENT.lastIndex;
    else {
      const line = lines.at(open);
      const { words, end } = wordsOf(text, open + (isTrimming ? 3 : 2), lines);
      parts.push({ words, line });
      at = end;
    }
    isTrimmed = text[at - 3] === "-";
  }
}

/** A regular expression would be quadratic on long runs of whitespace. */
function withoutTrailing(text: string): string {
  return /[ \t\r\n]$/.test(text.slice(-1)) ? text.slice(0, lastKept(text) + 1) : text;
}

function lastKept(text: string): number {
  let at = text.length - 1;
  while (at >= 0 && " \t\r\n".includes(text.charAt(at))) at -= 1;
  return at;
}

function wordsOf(text: string, from: number, lines: Lines): { readonly words: readonly Token[]; readonly end: number } {
  const words: Token[] = [];
  for (let at = from; ;) {
    CLOSE.lastIndex = at;
    if (CLOSE.test(text)) return { words, end: CLOSE.lastIndex };
    WORD.lastIndex = at;
    const groups = WORD.exec(text)?.groups;
    if (groups === undefined) throw unreadable(text, at, lines);
    const kind = KIND_NAMES.find((name) => groups[name] !== undefined) ?? "sign";
    const { length } = groups["blank"] ?? "";
    words.push({ kind, text: groups[kind] ?? "", line: lines.at(at + length), isAttached: length === 0 && at > from });
    at = WORD.lastIndex;
  }
}

function unreadable(text: string, at: number, lines: Lines): TemplateError {
  const from = at + (/^[ \t\r\n]*/.exec(text.slice(at))?.[0].length ?? 0);
  const rest = text.slice(from, from + 200).split("\n", 1)[0] ?? "";
  const message = rest === "" ? "an action has no }}" : `syntax error at: ${rest.slice(0, 40)}`;
  return new TemplateError(message, lines.at(Math.min(from, text.length - 1)));
}

/** Line numbers for increasing offsets. */
class Lines {
  readonly #text: string;
  #at = 0;
  #line = 1;

  constructor(text: string) {
    this.#text = text;
  }

  at(place: number): number {
    for (; this.#at < place; this.#at += 1) if (this.#text[this.#at] === "\n") this.#line += 1;
    return this.#line;
  }
}

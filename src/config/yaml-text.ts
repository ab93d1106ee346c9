import type { Document, ErrorCode, Scalar, YAMLError } from "yaml";
import { err, ok, problemAt, TOO_DEEP, type Result } from "../base/index.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "yaml"): typeof import("yaml");

export interface ParsedYaml {
  readonly value: unknown;
  /** The line of a key, such as `raft.zone`. */
  readonly lineOf: (key: string) => number | undefined;
}

/**
 * Parses YAML, or JSON, which it contains. It also rejects valid YAML that was hardly meant so, such as a value in
 * typographic quotes. With `isAllText`, numbers and booleans stay as they were written.
 */
export function parseYaml(text: string, isAllText = false): Result<ParsedYaml, string> {
  const { parseDocument, visit } = require("yaml");
  try {
    const document = parseDocument(text, { logLevel: "error", prettyErrors: false });
    const [error] = document.errors;
    const misread = misreadAt(text, document);
    // The parser may have taken anything for a plain value after the line of its error.
    const isBeforeError = error === undefined || !text.slice(error.pos[1], misread).includes("\n");
    if (misread !== undefined && isBeforeError) return err(problemAt(text, misread, MISREAD_CAUSE));
    if (error !== undefined) return err(explained(text, document, error));
    if (isPlainText(document.contents)) return err(problemAt(text, document.contents.range?.[0] ?? 0, NO_MAPPING));
    let unknown: string | undefined;
    visit(document, {
      Alias: (_, alias) => {
        if (alias.resolve(document) === undefined) unknown ??= problemAt(text, alias.range?.[0] ?? 0, NEEDS_QUOTES);
      },
      Scalar: (_, scalar) => {
        if (isAllText && scalar.value !== null && typeof scalar.value !== "string") scalar.value = scalar.source;
      },
    });
    if (unknown !== undefined) return err(unknown);
    const value: unknown = document.toJS();
    return ok({ value, lineOf: (key) => lineOf(text, document, key) });
  } catch {
    return err(`${TOO_DEEP}, or has too many aliases`);
  }
}

/** Whether the text begins as JSON does, perhaps after a comment, and not as YAML's `{name: value}`. */
export function looksLikeJson(text: string): boolean {
  return /^\s*(?:\/[/*][^{[]*)?[[{][\s[{]*(?![\s[{\w])/.test(text);
}

/** Whether a line assigns a value or opens a block as HCL does. */
export function looksLikeHcl(text: string): boolean {
  return /^[ \t]*\w[\w-]*(?:[ \t]*=|(?:[ \t]+"[^"\n]*")*[ \t]*\{)/m.test(text);
}

const NEEDS_QUOTES = "a value that begins with a special character, such as * @ % ` ! or &, must be in quotes";
const NOT_YAML = "this is not valid YAML: check the indentation, colons and quotes";
const NO_MAPPING = 'write "name: value", with a space after the colon: this file is read as YAML or JSON';

/** The explanation for each of the parser's codes, because its own messages can quote a secret. */
const CAUSES: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: String.raw`a backslash in double quotes must be written as \\`,
  BAD_INDENT: "a closing bracket is missing, or the indentation does not match the lines around it",
  BAD_SCALAR_START: NEEDS_QUOTES,
  BLOCK_AS_IMPLICIT_KEY: 'the next line is indented too far, or a value that contains ": " lacks quotes',
  DUPLICATE_KEY: "this name appears twice: keep one",
  MISSING_CHAR: "a comma, closing quote or closing bracket is missing, or the colon and space after a name",
  MULTILINE_IMPLICIT_KEY: "a comma is missing, or the colon and plain space after a name",
  MULTIPLE_DOCS: "--- begins a second document, but the file may have only one",
  RESOURCE_EXHAUSTION: TOO_DEEP,
  TAB_AS_INDENT: "a tab is used as indentation: use spaces",
};

/** YAML reads these as part of a text without quotes. A pattern may begin with a slash and a star. */
const MISREAD = /^[\u2018-\u201F«»‹›]|(?![ \t])[\p{Z}\p{Cf}]|^\/\/|^\/\*+\s|(?<=\s)\/[/*]/mu;
const MISREAD_CAUSE =
  "YAML reads a typographic quote, an invisible character or a // comment as text: remove it, or put the value in straight quotes";

function explained(text: string, document: Document, { code, pos: [at] }: YAMLError): string {
  let start = at;
  // The parser notices an open quote only where the string ends.
  if (code === "MISSING_CHAR")
    require("yaml").visit(document, {
      Scalar: (_, { range }) => {
        if (range?.[1] === at) [start] = range;
      },
    });
  return problemAt(text, start, CAUSES[code] ?? NOT_YAML);
}

/** The offset of the first character that became part of a value by mistake. */
function misreadAt(text: string, document: Document): number | undefined {
  let first: number | undefined;
  require("yaml").visit(document, {
    Scalar: (_, { type, range }) => {
      const [start = 0, end = 0] = range ?? [];
      const at = type === "PLAIN" ? text.slice(start, end).search(MISREAD) : -1;
      if (at !== -1) first ??= start + at;
    },
  });
  return first;
}

function isPlainText(node: unknown): node is Scalar {
  return require("yaml").isScalar(node) && node.type === "PLAIN" && node.value !== null;
}

function lineOf(text: string, document: Document, key: string): number | undefined {
  const { visit, isPair, isScalar } = require("yaml");
  let at: number | undefined;
  visit(document, {
    Pair: (_, pair, path) => {
      const names = [...path, pair].flatMap((node) => (isPair(node) ? [String(node.key)] : []));
      if (names.join(".") === key && isScalar(pair.key)) at = pair.key.range?.[0];
    },
  });
  return at === undefined ? undefined : text.slice(0, at).split("\n").length;
}

import type { Document, ErrorCode, YAMLError } from "yaml";
import { err, jsonProblem, ok, OPEN_STRING, problemAt, strayCharacter, TRUNCATED, type Result } from "../base/index.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "yaml"): typeof import("yaml");

export interface ParsedYaml {
  readonly value: unknown;
  /** Valid YAML that was hardly meant so, as "line N: cause". It is the likely cause if the value is rejected. */
  readonly suspicion: () => string | undefined;
  /** The line of a key, such as `raft.zone`. */
  readonly lineOf: (key: string) => number | undefined;
}

/** Parses YAML, or JSON, which it contains. With `isAllText`, numbers and booleans stay as they were written. */
export function parseYaml(text: string, isAllText = false): Result<ParsedYaml, string> {
  const { parseDocument, visit } = require("yaml");
  try {
    const document = parseDocument(text, { logLevel: "error", prettyErrors: false });
    const [error] = document.errors;
    if (error !== undefined) return err(explained(text, document, error));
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
    return ok({
      value,
      suspicion: () => suspicionIn(text, document)?.problem,
      lineOf: (key) => lineOf(text, document, key),
    });
  } catch {
    return err(TOO_DEEP);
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

const TOO_DEEP = "is nested too deeply, or has too many aliases";
const NEEDS_QUOTES = "a value that begins with a special character, such as * @ % ` ! or &, must be in quotes";
const INDENTATION = "the indentation does not match the lines around it, or a colon is missing or needs quotes";

const CAUSES: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: String.raw`a backslash in double quotes must be written as \\`,
  BAD_INDENT: INDENTATION,
  BAD_SCALAR_START: NEEDS_QUOTES,
  BLOCK_AS_IMPLICIT_KEY: 'the next line is indented too far, or a value that contains ": " lacks quotes',
  MULTILINE_IMPLICIT_KEY: INDENTATION,
  MULTIPLE_DOCS: "--- begins a second document, but the file may have only one",
  TAB_AS_INDENT: "a tab is used as indentation: use spaces",
};

function explained(text: string, document: Document, { code, message, pos: [at, end] }: YAMLError): string {
  if (code === "RESOURCE_EXHAUSTION" || /call stack/i.test(message)) return TOO_DEEP;
  const asJson = looksLikeJson(text) ? jsonProblem(text) : undefined;
  if (asJson !== undefined) return asJson;
  // The parser often fails only in the line after the mistake.
  const suspicion = suspicionIn(text, document);
  if (suspicion !== undefined && suspicion.at <= end) return suspicion.problem;
  if (code === "DUPLICATE_KEY")
    return problemAt(text, at, `${/^[^:\n]*/.exec(text.slice(at))?.[0]} appears twice: keep one`);
  if (/closing .quote/.test(message)) return problemAt(text, openQuoteIn(document, at), OPEN_STRING);
  if (/end with a [\]}]/.test(message)) return problemAt(text, Math.min(at, text.trimEnd().length), TRUNCATED);
  if (message.startsWith("Missing ,")) return problemAt(text, at, "a comma is missing");
  const cause = strayCharacter(text.slice(at, at + 7)) ?? CAUSES[code];
  return problemAt(text, at, cause ?? "this is not valid YAML: check the indentation, colons and quotes");
}

/** The start of the string that runs up to `end`. */
function openQuoteIn(document: Document, end: number): number {
  let start = end;
  require("yaml").visit(document, {
    Scalar: (_, { range }) => {
      if (range !== undefined && range !== null && range[0] < end && range[1] >= end) start = range[0];
    },
  });
  return start;
}

/** YAML reads most mistakes as text without quotes. */
function suspicionIn(text: string, document: Document): { readonly at: number; readonly problem: string } | undefined {
  const { visit } = require("yaml");
  let found: { readonly at: number; readonly problem: string } | undefined;
  visit(document, {
    Scalar: (role, { type, range }) => {
      if (type !== "PLAIN" || range === undefined || range === null) return undefined;
      let [at] = range;
      const isFirstInLine = typeof role !== "number" && text.slice(text.lastIndexOf("\n", at) + 1, at).trim() === "";
      for (const line of text.slice(at, range[1]).split("\n")) {
        const cause = plainTextMistake(line, isFirstInLine || at > range[0]);
        if (cause !== undefined) {
          found = { at, problem: problemAt(text, at, cause) };
          return visit.BREAK;
        }
        at += line.length + 1;
      }
      return undefined;
    },
  });
  return found;
}

function plainTextMistake(line: string, isFirstInLine: boolean): string | undefined {
  const written = line.replace(/^[ \t]+/, "");
  const stray = strayCharacter(written) ?? strayCharacter(/(?![ \t])[\p{Z}\p{Cf}]/u.exec(written)?.[0] ?? "");
  if (stray !== undefined) return stray;
  if (/(?:^| )\/[/*]/.test(written)) return "// and /* begin no comment here: remove the comment, or use #";
  if (!isFirstInLine) return undefined;
  const [name] = /^[a-z_][\w.]*:(?=\S)/i.exec(written) ?? [];
  if (name !== undefined) return `a space must follow "${name}"`;
  return looksLikeHcl(written) ? 'write "name: value": this file is read as YAML or JSON, not as HCL' : undefined;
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

import { KEY_ESCAPE } from "../base/index.ts";
import { pathExists } from "../disk/index.ts";
import type { Setting } from "./setting.ts";

/** An unparsed value and its source. */
export interface RawValue {
  /** One text, or the parts of a list. */
  readonly texts: readonly string[];
  /** Such as `--port`, `KONSUL_PORT` or `konsul.yaml: port`. */
  readonly source: string;
  /** It comes from a flag or a variable, where no parser has removed quotes and comments. */
  readonly isVerbatim?: boolean;
}

/**
 * Splits a comma-separated list, or returns one text. Surrounding whitespace is removed, except from a path, where it
 * is an error.
 */
export function splitValue(
  { isRepeatable, kind, restPrefix }: Pick<Setting, "isRepeatable" | "kind" | "restPrefix">,
  text: string,
): readonly string[] {
  if (!isRepeatable) return [kind === "path" ? text : text.trim()];
  const parts = text.split(",");
  const restAt = restPrefix === undefined ? -1 : parts.findIndex((part) => part.trim().startsWith(restPrefix));
  if (restAt >= 0) parts.push(parts.splice(restAt).join(","));
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}

/**
 * Finds characters that environment files, scripts and editors leave in a value by accident, such as quotes, which
 * would make a path name another directory. Returns words that complete "KEY …", or undefined.
 */
export function strayCharactersError(setting: Setting, { texts, isVerbatim = false }: RawValue): string | undefined {
  if (setting.kind === "pem") return undefined;
  if (setting.isSecret === true) return secretError(setting, texts, isVerbatim);
  // Quotes around a comma list are at the ends of two of its parts.
  for (const text of [...texts, texts.join(",")]) {
    // Its prefixes are in the text form of keys.
    const unescaped = setting.key === "history.exclude" ? text.replaceAll(KEY_ESCAPE, "_") : text;
    const pasted = isVerbatim ? pastedError(text, setting.kind === "path" || setting.kind === "text") : undefined;
    const error = pasted ?? textError(unescaped) ?? (setting.kind === "path" ? pathError(text) : undefined);
    if (error === undefined) continue;
    // Data may be stored under the path as it is spelled.
    const isUsed = setting.kind === "path" && pathExists(text);
    return isUsed
      ? `${error}. A directory with exactly this name exists: move its contents to the intended path`
      : error;
  }
  return undefined;
}

/** A secret is never corrected, because all members of a cluster must have the same one, whatever their release. */
function secretError(
  { key, isRepeatable }: Setting,
  texts: readonly string[],
  isVerbatim: boolean,
): string | undefined {
  if (isRepeatable && texts.some((text) => text.trim() === "")) return "must not have an empty entry";
  // A command has quotes, and may have a comment for its shell.
  if (!isVerbatim || key === "checks.commands") return undefined;
  return [...texts, texts.join(",")].map((text) => pastedError(text, true)).find((error) => error !== undefined);
}

/** Finds the quotes around a text, and with `mayHaveComment` a comment behind it. Returns words that complete "KEY …". */
export function pastedError(text: string, mayHaveComment: boolean): string | undefined {
  if (IN_QUOTES.test(text) || /^[\u2018-\u201F«»‹›]/.test(text)) return "must not be in quotes";
  return mayHaveComment && /\s(?:#|\/\/)(?:\s|$)/.test(text) ? "must not be followed by a comment" : undefined;
}

const IN_QUOTES = /^(["']).*\1$/s;

function textError(text: string): string | undefined {
  if (/\p{Cc}/u.test(text)) return "must not contain control characters";
  if (text.includes("\uFFFD")) return "must be UTF-8: \uFFFD replaces characters in another encoding";
  return IN_QUOTES.test(text) ? "must not be in quotes" : undefined;
}

function pathError(text: string): string | undefined {
  if (text !== text.trim()) return "must not begin or end with whitespace";
  if (/^~(?:\/|$)/.test(text)) return "must not begin with ~, which only a shell expands";
  // Neither environment files nor the configuration expand variables, and Kubernetes leaves an unknown `$(NAME)` as it
  // is.
  return /\$(?:\w|\{|\()/.test(text) ? "must not contain a variable, because it is not expanded" : undefined;
}

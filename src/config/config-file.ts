import { err, isObject, ok, type Result } from "../base/index.ts";
import { splitValue, type RawValue } from "./raw-value.ts";
import type { ConfigError, Setting } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import { suggestion } from "./suggestion.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "yaml"): typeof import("yaml");

export interface FileValues {
  /** The raw values by key. */
  readonly values: ReadonlyMap<string, RawValue>;
  /** Keys with an invalid value. For a section that is not a mapping, all its settings. */
  readonly invalid: readonly string[];
  readonly errors: readonly ConfigError[];
}

/** Reads the settings from a YAML or JSON file. Fails if the file is neither. */
export function parseConfigFile(file: {
  readonly name: string;
  readonly text: string;
}): Result<FileValues, ConfigError> {
  const parsed = parse(file.text);
  if (!parsed.ok) return err({ source: file.name, message: parsed.error });
  const values = new Map<string, RawValue>();
  const invalid: string[] = [];
  const errors: ConfigError[] = [];
  if (parsed.value === null || parsed.value === undefined) return ok({ values, invalid, errors });
  if (!isObject(parsed.value)) return err({ source: file.name, message: "must be a mapping of settings" });
  const known = new Map(SETTINGS.map((setting) => [setting.key, setting]));
  walk([parsed.value], "", (key, value) => {
    const source = `${file.name}: ${key}`;
    const setting = known.get(key);
    const texts = setting === undefined ? err(unknownKey(key)) : toTexts(value, setting);
    // As `acl.enabled`, and as `enabled` in the section `acl`.
    if (values.has(key)) errors.push({ source, message: "is set twice: keep one" });
    else if (texts.ok) values.set(key, { texts: texts.value, source });
    else {
      invalid.push(key, ...settingsIn(key));
      errors.push({ source, message: texts.error });
    }
  });
  return ok({ values, invalid, errors });
}

/** Parses the file. Numbers stay text, because `007` and `1.10` may be names. */
function parse(text: string): Result<unknown, string> {
  try {
    // Silence the parser's warnings, because the checks below report the same problems.
    const { parseDocument, visit } = require("yaml");
    const document = parseDocument(text, { logLevel: "error" });
    const [problem] = document.errors;
    if (problem !== undefined) throw problem;
    visit(document, {
      Scalar: (_, scalar) => {
        if (scalar.value !== null && typeof scalar.value !== "string") scalar.value = scalar.source;
      },
    });
    return ok(document.toJS());
  } catch (cause) {
    const message = cause instanceof Error ? (cause.message.split("\n")[0] ?? "") : String(cause);
    // The parser reports its own stack overflow as a syntax error.
    if (cause instanceof RangeError || /call stack/i.test(message)) return err("is nested too deeply");
    const copied = text.slice(0, text.indexOf("\u00A0") + 1).split("\n").length;
    const hint = text.includes("\u00A0")
      ? ` (line ${copied} has a no-break space, which is common in text copied from a web page)`
      : "";
    return err(`is neither JSON nor YAML: ${message}${hint}`);
  }
}

/** Keys of settings whose value is a mapping. */
const PAIRS: ReadonlySet<string> = new Set(SETTINGS.filter(({ kind }) => kind === "k=v").map(({ key }) => key));

function isEmpty(value: unknown): boolean {
  return value === null || (isObject(value) && Object.keys(value).length === 0);
}

/** Keys of all settings in a section; empty if there is no such section. */
function settingsIn(key: string): readonly string[] {
  return SETTINGS.map((setting) => setting.key).filter((one) => one.startsWith(`${key}.`));
}

function unknownKey(key: string): string {
  const [one] = settingsIn(key);
  if (one !== undefined) return `is a section and takes no value: set a key in it, such as ${one}`;
  const keys = SETTINGS.map((setting) => setting.key);
  return `is not a setting${suggestion(key, keys)}`;
}

/** A section without any settings. */
function isEmptySection(key: string, value: unknown): boolean {
  return isEmpty(value) && settingsIn(key).length > 0;
}

/**
 * `within` has this mapping and all mappings around it, because a YAML alias can refer to one of them and make a loop.
 */
function walk(
  within: readonly [object, ...object[]],
  prefix: string,
  visitSetting: (key: string, value: unknown) => void,
): void {
  const [node] = within;
  const fields: readonly (readonly [string, unknown])[] = Object.entries(node);
  for (const [name, value] of fields) {
    const key = prefix === "" ? name : `${prefix}.${name}`;
    const isSection = isObject(value) && !isEmpty(value) && !within.includes(value) && !PAIRS.has(key);
    if (isSection) walk([value, ...within], key, visitSetting);
    else if (!isEmptySection(key, value)) visitSetting(key, value);
  }
}

function toTexts(value: unknown, setting: Setting): Result<readonly string[], string> {
  if (isEmpty(value)) return err("has no value: set one, or remove the key");
  if (isObject(value)) return pairsOf(value, setting);
  if (!Array.isArray(value)) return ok(splitValue(setting, String(value)));
  const parts: readonly unknown[] = value;
  if (!setting.isRepeatable) return err("must be a single value, not a list");
  if (parts.some((part) => typeof part === "object")) return err("must be a list of strings");
  // A secret may contain a comma.
  return ok(parts.flatMap((part) => (setting.isSecret === true ? [String(part)] : splitValue(setting, String(part)))));
}

function pairsOf(mapping: object, { kind }: Setting): Result<readonly string[], string> {
  const pairs: readonly (readonly [string, unknown])[] = Object.entries(mapping);
  if (kind !== "k=v") return err("must be a single value, not a mapping");
  if (pairs.some(([, value]) => typeof value === "object")) return err("must be a mapping of strings");
  return ok(pairs.map(([name, value]) => `${name}=${String(value)}`));
}

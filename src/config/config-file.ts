import { err, isObject, ok, suggestion, type Result } from "../base/index.ts";
import { splitValue, type RawValue } from "./raw-value.ts";
import { flagOf, type ConfigError, type Setting } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import { looksLikeHcl, parseYaml } from "./yaml-text.ts";

export interface FileValues {
  /** The raw values by key. */
  readonly values: ReadonlyMap<string, RawValue>;
  /** Keys with an invalid value. For a section that is not a mapping, all its settings. */
  readonly invalid: readonly string[];
  readonly errors: readonly ConfigError[];
}

/** Reads the settings from a YAML or JSON file, or only those of one section. Fails if the file is neither. */
export function parseConfigFile(
  file: {
    readonly name: string;
    readonly text: string;
  },
  section?: string,
): Result<FileValues, ConfigError> {
  const reject = (cause: string): Result<FileValues, ConfigError> => {
    const hint = looksLikeHcl(file.text) ? ". For Consul's configuration, run consul agent -config-file" : "";
    return err({ source: file.name, message: cause + hint });
  };
  if (/^export KONSUL_\w+=/m.test(file.text))
    return err({
      source: file.name,
      message: "is for a shell, as admin.env is: an agent needs server.yaml or client.yaml",
    });
  // Numbers stay text, because `007` and `1.10` may be names.
  const parsed = parseYaml(file.text, true);
  if (!parsed.ok) return reject(parsed.error);
  const content = parsed.value.value;
  const values = new Map<string, RawValue>();
  const invalid: string[] = [];
  const errors: ConfigError[] = [];
  if (content === null || content === undefined) return ok({ values, invalid, errors });
  if (!isObject(content)) return reject('must be a mapping of settings, such as "port: 8888"');
  const known = new Map(SETTINGS.map((setting) => [setting.key, setting]));
  walk([content], "", (key, value) => {
    if (section !== undefined && key.split(".")[0] !== section) return;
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

/** Adds the line to each error about a key of the file. */
export function explainErrors(
  file: { readonly name: string; readonly text: string },
  errors: readonly ConfigError[],
): readonly ConfigError[] {
  const parsed = parseYaml(file.text);
  const start = `${file.name}: `;
  if (!parsed.ok) return errors;
  return errors.map(({ source, message }) => {
    const line = source.startsWith(start) ? parsed.value.lineOf(source.slice(start.length)) : undefined;
    return { source, message: line === undefined ? message : `${message} (line ${line})` };
  });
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

/** Settings by their names in Consul, or on the command line. */
const OTHER_NAMES: ReadonlyMap<string, string> = new Map([
  ...SETTINGS.map((setting) => [flagOf(setting).replaceAll("-", "_"), setting.key] as const),
  ["retry_join", "raft.join_addresses"],
  ["start_join", "raft.join_addresses"],
  ["encrypt", "raft.join_tokens"],
  ["client_addr", "host"],
  ["ports.http", "port"],
  ["ports.dns", "dns.port"],
]);

function unknownKey(key: string): string {
  const [one] = settingsIn(key);
  // YAML reads `enabled:true` below a section as the section's text.
  if (one !== undefined)
    return `is a section and takes no value: set a key in it, such as ${one}, with a space after its colon`;
  if (/join_wan$|^primary_datacenter$/.test(key))
    return "is not a setting: link datacenters with konsul datacenter invite";
  const keys = SETTINGS.map((setting) => setting.key);
  const meant = OTHER_NAMES.get(key.replace(/^raft\./, "")) ?? keys.find((known) => known === `raft.${key}`);
  return `is not a setting${meant === undefined ? suggestion(key, keys) : ` (did you mean ${meant}?)`}`;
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

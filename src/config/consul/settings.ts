import {
  HclBody,
  type HclEntry,
  type HclValue,
  isPlainObject,
  parseDuration,
  plain,
  type Plain,
  refuseTwice,
} from "../../base/index.ts";
import { SettingsError } from "./settings-error.ts";
import { hintFor, isGroup, settingAt } from "./table.ts";

/** A service, check or watch block, with its location. */
export interface Definition {
  readonly kind: "service" | "check" | "watch";
  readonly body: HclBody;
  readonly file: string;
  readonly line: number;
}

const DEFINITIONS: ReadonlyMap<string, Definition["kind"]> = new Map([
  ["service", "service"],
  ["services", "service"],
  ["check", "check"],
  ["checks", "check"],
  ["watches", "watch"],
]);

interface Given {
  readonly value: Plain;
  /** The file and line, or the flag, for messages. */
  readonly at: string;
}

/**
 * Consul's configuration from all files and flags, by setting path. As in Consul, a later value replaces an earlier
 * one, lists are appended and maps are merged.
 */
export class Settings {
  /** The paths of the files that were read. */
  readonly files: string[] = [];
  readonly #given = new Map<string, Given>();
  readonly #definitions: Definition[] = [];
  /** The values of the current file: a later file may override a value, but the same file may not. */
  #inFile = new Map<string, Plain>();

  /** @throws SettingsError that names the line of a setting that Consul does not have */
  addFile(file: string, body: HclBody): void {
    this.#inFile = new Map();
    try {
      this.#addGroup(file, body, "");
    } catch (cause) {
      if (cause instanceof SyntaxError) throw new SettingsError(`Error parsing ${file}: ${cause.message}`);
      throw cause;
    }
  }

  /** `name` is a setting's path in the table. */
  add(name: string, value: Plain, at: string): void {
    const known = this.#given.get(name)?.value;
    this.#given.set(name, { value: joined(known, value), at });
  }

  get names(): IterableIterator<string> {
    return this.#given.keys();
  }

  definitions(kind: Definition["kind"]): readonly Definition[] {
    return this.#definitions.filter((one) => one.kind === kind);
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }

  /** Unset, or an empty string, list or block, which Consul treats as unset. */
  isEmpty(name: string): boolean {
    const value = this.value(name) ?? "";
    return value === "" || (typeof value === "object" && Object.keys(value).length === 0);
  }

  value(name: string): Plain | undefined {
    return this.#given.get(name)?.value;
  }

  /** Where the setting was given, and its name. */
  named(name: string): string {
    const at = this.#given.get(name)?.at;
    const shown = name.replace(/\.\*$/, "");
    return at === undefined ? shown : `${at}: ${shown}`;
  }

  /** An empty string counts as unset. @throws SettingsError */
  text(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined || value === "") return undefined;
    if (typeof value === "object") throw this.error(name, "must be a string");
    return String(value);
  }

  /** A number may be quoted. @throws SettingsError */
  number(name: string): number | undefined {
    const text = this.text(name)?.trim();
    if (text === undefined) return undefined;
    if (!/^-?\d+$/.test(text)) throw this.error(name, `must be a whole number, not ${JSON.stringify(text)}`);
    return Number(text);
  }

  /** In ms. @throws SettingsError */
  duration(name: string): number | undefined {
    const text = this.text(name)?.trim();
    const found = text === undefined ? undefined : parseDuration(text);
    if (text !== undefined && found === undefined)
      throw this.error(name, `must be a duration such as 30s, not ${JSON.stringify(text)}`);
    return found;
  }

  /** A boolean may be quoted. Undefined: not set. @throws SettingsError */
  boolean(name: string): boolean | undefined {
    const text = this.text(name)?.trim().toLowerCase();
    if (text === undefined) return undefined;
    if (text !== "true" && text !== "false")
      throw this.error(name, `must be true or false, not ${JSON.stringify(text)}`);
    return text === "true";
  }

  /** A single string needs no list. @throws SettingsError */
  strings(name: string): readonly string[] {
    const value = this.value(name) ?? [];
    const all: readonly Plain[] = isList(value) ? value : [value];
    if (all.some((one) => typeof one === "object")) throw this.error(name, "must be a list of strings");
    return [...new Set(all.map(String))].filter((one) => one !== "");
  }

  /** A map of strings with user-defined keys. @throws SettingsError */
  map(name: string): Readonly<Record<string, string>> {
    const value = this.value(name) ?? {};
    if (!isPlainObject(value)) throw this.error(name, "must be a map of strings");
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => {
        if (typeof one === "object") throw this.error(name, "must be a map of strings");
        return [key, String(one)] as const;
      }),
    );
  }

  error(name: string, why: string): SettingsError {
    return new SettingsError(`${this.named(name)} ${why}`);
  }

  #addGroup(file: string, { entries }: HclBody, group: string): void {
    const byName = Map.groupBy(entries, ({ name }) => name.toLowerCase());
    for (const [name, found] of byName) {
      refuseTwice(found);
      const path = group === "" ? name : `${group}.${name}`;
      for (const entry of found) this.#addEntry(file, entry, { group, path });
    }
  }

  #addEntry(file: string, entry: HclEntry, { group, path }: { readonly group: string; readonly path: string }): void {
    const { value, line } = entry;
    const kind = DEFINITIONS.get(path);
    if (kind !== undefined) return this.#addDefinitions(file, entry, kind);
    const setting = settingAt(path);
    if (setting !== undefined) {
      // As in Consul, null counts as unset.
      if (value !== null) this.#addOnce(setting, plain(value), { file, line });
      return;
    }
    const shown = group === "" ? entry.name : `${group}.${entry.name}`;
    if (!isGroup(path)) throw new SyntaxError(`line ${line}: invalid config key ${shown}${hintFor(group, entry.name)}`);
    for (const part of partsOf(value)) {
      if (!(part instanceof HclBody)) throw new SyntaxError(`line ${line}: ${shown} must be a block`);
      this.#addGroup(file, part, path);
    }
  }

  #addOnce(name: string, value: Plain, { file, line }: { readonly file: string; readonly line: number }): void {
    const known = this.#inFile.get(name);
    if (known !== undefined && isLostIn(known, value))
      throw new SyntaxError(`line ${line}: ${name.replace(/\.\*$/, "")} appears twice`);
    this.#inFile.set(name, joined(known, value));
    this.add(name, value, `${file} line ${line}`);
  }

  #addDefinitions(file: string, { name, value, line }: HclEntry, kind: Definition["kind"]): void {
    for (const body of partsOf(value)) {
      if (!(body instanceof HclBody)) throw new SyntaxError(`line ${line}: ${name} must be a block`);
      this.#definitions.push({ kind, body, file, line: body.entries[0]?.line ?? line });
    }
  }
}

function partsOf(value: HclValue): readonly HclValue[] {
  if (value === null) return [];
  return isHclList(value) ? value : [value];
}

function isHclList(value: HclValue): value is readonly HclValue[] {
  return Array.isArray(value);
}

function isList(value: Plain | undefined): value is readonly Plain[] {
  return Array.isArray(value);
}

/** Whether merging the second value would lose part of the first. */
function isLostIn(known: Plain, value: Plain): boolean {
  if (known === value || (isList(known) && isList(value))) return false;
  return !isPlainObject(known) || !isPlainObject(value) || Object.keys(known).some((key) => key in value);
}

function joined(known: Plain | undefined, value: Plain): Plain {
  if (isList(known) && isList(value)) return [...known, ...value];
  return isPlainObject(known) && isPlainObject(value) ? { ...known, ...value } : value;
}

// What a command has removed from an ACL object, and the command that restores it. Both CLIs print it.
import { foldName, isObject, printable, shellWord } from "../../base/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { say } from "../terminal/messages.ts";
import { text } from "../terminal/output.ts";

type Fields = Readonly<Record<string, unknown>>;

/** A flag with its value, or a field that no flag sets. */
export type Setting = readonly [name: string, value?: string];

export interface Replacement {
  /** Such as `policy shop`. */
  readonly label: string;
  readonly before: readonly Setting[];
  /** Undefined: the token cannot read the object any more. */
  readonly after: readonly Setting[] | undefined;
  readonly restore: string;
  /** What that command cannot restore. */
  readonly caveat?: string | undefined;
}

/** Prints to standard error, and only if something was removed. */
export function reportRemoved({ label, before, after, restore, caveat }: Replacement): void {
  const kept = new Set(after?.map(settingText));
  const removed = before.map(settingText).filter((one) => !kept.has(one));
  if (removed.length === 0) return;
  const subject = printable(label);
  say.info(
    after === undefined ? `Cannot read ${subject} after the change` : `Removed from ${subject}: ${removed.join(" ")}`,
  );
  say.info(`To restore it: ${restore}`);
  if (caveat !== undefined) say.warn(caveat);
}

/** A command on one line, for a POSIX shell. `input` is its standard input. */
export function commandLine(words: readonly string[], settings: readonly Setting[], input?: string): string {
  const command = [...words.map(quoted), ...settings.map(settingText)].join(" ");
  return input === undefined ? command : `${printing(input)} | ${command}`;
}

/** The fields that have a value, under their flags. `flags` has the field of each flag. */
export function settingsOf(fields: Fields, flags: Readonly<Record<string, string>>): readonly Setting[] {
  return Object.entries(flags).flatMap(([flag, field]) => valuesOf(flag, fields[field]));
}

/** One setting for each element of a list, and for each field of an object. */
export function valuesOf(name: string, value: unknown): readonly Setting[] {
  if (Array.isArray(value)) return value.flatMap((one) => valuesOf(name, one));
  if (isObject(value)) return Object.entries(value).flatMap(([key, one]) => valuesOf(`${name}.${key}`, one));
  return value === undefined || value === null || value === "" ? [] : [[name, text(value)]];
}

/** The flag for each object of a list, with the value `FIRST` or `FIRST:REST,…` from its fields. */
export function entryFlags(flag: string, list: unknown, first: string, rest = ""): readonly Setting[] {
  return (Array.isArray(list) ? list.map(toFields) : []).map((entry) => {
    const more = valuesOf(flag, entry[rest]).map(([, value]) => value);
    return [flag, `${text(entry[first])}${more.length === 0 ? "" : ":"}${more.join(",")}`];
  });
}

/** The flags by which the restoring command reaches the same cluster. A token, or a URL with a password, is left out. */
export function connectionSettings(
  dashes: string,
  valueOf: (flag: string) => string | undefined,
  flags: readonly string[],
): readonly Setting[] {
  return flags.flatMap((flag): readonly Setting[] => {
    const value = valueOf(flag);
    const isSecret =
      flag === "token" ||
      value?.includes("PRIVATE KEY") === true ||
      (flag === "http-addr" && value?.includes("@") === true);
    return value === undefined || isSecret ? [] : [[`${dashes}${flag}`, value]];
  });
}

/** An auth method's configuration without its secrets, which a write for the same provider keeps. */
export async function withoutSecrets(config: unknown): Promise<{ readonly config: Fields; readonly caveat?: string }> {
  const { CONFIG_FIELDS } = await import("../../app/index.ts");
  const secrets = new Set(CONFIG_FIELDS.filter(({ isSecret }) => isSecret).map(({ name }) => foldName(name)));
  const entries = Object.entries(toFields(config));
  const hidden = entries.filter(([name, value]) => secrets.has(foldName(name)) && value !== "" && value !== null);
  const visible = Object.fromEntries(entries.filter((entry) => !hidden.includes(entry)));
  const names = hidden.map(([name]) => name).join(", ");
  const caveat = `That command keeps the present ${names}, since secrets are not printed. If the provider has changed, add the former one's to its configuration`;
  return { config: visible, ...(names === "" ? {} : { caveat }) };
}

function settingText([name, value]: Setting): string {
  if (value === undefined) return quoted(name);
  return `${quoted(name)}${name.startsWith("-") && !/^-./s.test(value) ? " " : "="}${quoted(value)}`;
}

/** A shell word without control characters, except for final line ends, which a command substitution would drop. */
function quoted(word: string): string {
  if (printable(word) === word) return shellWord(word);
  const body = word.replace(/\n+$/, "");
  return `"$(${printing(body)})"${body === word ? "" : `'${word.slice(body.length)}'`}`;
}

/** A command that prints exactly this text. */
function printing(content: string): string {
  if (printable(content) === content) return `printf %s ${shellWord(content)}`;
  const escaped = content.replaceAll(/[\\\p{Cc}]/gu, (character) => {
    if (character === "\\" || character === "\n") return JSON.stringify(character).slice(1, -1);
    return Array.from(Buffer.from(character), (byte) => `\\0${byte.toString(8).padStart(3, "0")}`).join("");
  });
  return `printf %b ${shellWord(escaped)}`;
}

import { isObject } from "../../base/index.ts";
import { looksLikeHcl, looksLikeJson, parseYaml } from "../../config/index.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { parseJson, readText } from "../input.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The object in a JSON or YAML file. Undefined: it has something else. @throws CommandFailed */
export function readDocument(file: string): Fields | undefined {
  const written = readText(file);
  const name = nameOfInput(file);
  const content = looksLikeJson(written)
    ? parseJson(written, name)
    : looksLikeHcl(written)
      ? undefined
      : fromYaml(written, name);
  return isObject(content) ? content : undefined;
}

/** The object in the file that a flag names. Undefined: the flag is not given. @throws CommandFailed */
export function documentOfFlag(args: ParsedArgs, flag: string): Fields | undefined {
  const file = args.one(flag);
  if (file === undefined) return undefined;
  const content = readDocument(file);
  if (content === undefined) throw new CommandFailed(`${nameOfInput(file)} must have an object in JSON or YAML`);
  return content;
}

export function nameOfInput(file: string): string {
  return file === "-" ? "standard input" : file;
}

/** The flags that are given, under the names that the API has for them. */
export function fieldsOfFlags(
  args: ParsedArgs,
  fields: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([flag, field]) => {
      const value = args.one(flag);
      return value === undefined ? [] : [[field, value]];
    }),
  );
}

/** The path of a list, with the given flags as its parameters. */
export function listPath(path: string, args: ParsedArgs, parameters: Readonly<Record<string, string>>): string {
  const query = new URLSearchParams(fieldsOfFlags(args, parameters));
  return query.size === 0 ? path : `${path}?${query.toString()}`;
}

/** The path of the object that the first argument names. */
export function pathOfNamed(list: string, args: ParsedArgs): string {
  const [name = ""] = args.positionals;
  return `${list}/${encodeURIComponent(name)}`;
}

function fromYaml(written: string, name: string): unknown {
  const parsed = parseYaml(written, true);
  if (!parsed.ok) throw new CommandFailed(`Error parsing ${name}: ${parsed.error}`);
  return withIndexes(parsed.value.value);
}

/** These are the only numbers in what a `get` prints. */
function withIndexes(document: unknown): unknown {
  if (!isObject(document)) return document;
  const indexes = ["create_index", "modify_index"].filter((field) => field in document);
  return { ...document, ...Object.fromEntries(indexes.map((field) => [field, Number(document[field])])) };
}

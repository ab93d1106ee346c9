import type { JSX } from "preact";

/** The syntax of a value, guessed from its key and its content. */
export type Syntax = "JSON" | "YAML" | "Text";

export function syntaxOf(name: string, value: string): Syntax {
  if (/\.ya?ml$/i.test(name)) return "YAML";
  if (/\.json$/i.test(name)) return "JSON";
  return /^\s*[{[]/.test(value) && isJson(value) ? "JSON" : "Text";
}

function isJson(value: string): boolean {
  try {
    JSON.parse(value);
    return true;
  } catch {
    return false;
  }
}

/** Longer values are not highlighted: it would slow down each keystroke. */
export const HIGHLIGHTED_MAX = 100_000;

const NAME = /^(\s*(?:- )*(?:"(?:[^"\\]|\\.)*"|'[^']*'|[\w./-]+)\s*:(?=\s|$))?(.*)$/s;
const PARTS: Readonly<Record<Exclude<Syntax, "Text">, RegExp>> = {
  // A name is matched with its colon, or its closing quote would begin a string.
  JSON: /("(?:[^"\\]|\\.)*"(?:\s*:)?|(?<![\w"])-?\d[\d.eE+-]*|\b(?:true|false|null)\b)/,
  YAML: /("(?:[^"\\]|\\.)*"|'[^']*'|(?:^|(?<=\s))#.*$|(?<=^|[\s[,:])-?\d[\w.%]*(?=$|[\s,\]])|\b(?:true|false|null)\b)/,
};

function kindOf(part: string): string {
  if (part.startsWith("#")) return "is-comment";
  return /^["']/.test(part) ? "is-text" : "is-number";
}

/** Highlights strings, numbers and comments. The value is always rendered as text. */
export function Highlighted({ value, syntax }: { readonly value: string; readonly syntax: Syntax }): JSX.Element {
  if (syntax === "Text" || value.length > HIGHLIGHTED_MAX) return <>{`${value}\n`}</>;
  return (
    <>
      {value.split("\n").map((line, position) => (
        <Line key={position} line={line} syntax={syntax} />
      ))}
    </>
  );
}

function Line({ line, syntax }: { readonly line: string; readonly syntax: Exclude<Syntax, "Text"> }): JSX.Element {
  const [, name = "", rest = line] = syntax === "YAML" ? (NAME.exec(line) ?? []) : ["", "", line];
  return (
    <>
      {name}
      {rest.split(PARTS[syntax]).map((part, position) =>
        position % 2 === 1 && !(syntax === "JSON" && part.endsWith(":")) ? (
          <span key={position} class={kindOf(part)}>
            {part}
          </span>
        ) : (
          part
        ),
      )}
      {"\n"}
    </>
  );
}

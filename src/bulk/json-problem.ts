import { printParseErrorCode, visit } from "jsonc-parser";
import { OPEN_STRING, problemAt, TOO_DEEP, TRUNCATED } from "../base/syntax-problem.ts";

const BAD_ESCAPE = String.raw`a backslash in a string must be written as \\`;
const CAUSES: Partial<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  CloseBraceExpected: TRUNCATED,
  CloseBracketExpected: TRUNCATED,
  ColonExpected: "a colon must follow the name",
  CommaExpected: "a comma is missing before this value, or a bracket does not match",
  EndOfFileExpected: "more text follows the end of the JSON value",
  InvalidCharacter: String.raw`a string contains a tab or control character: write it as \t or \uXXXX`,
  InvalidCommentToken: "JSON has no comments: remove this one",
  InvalidEscapeCharacter: BAD_ESCAPE,
  InvalidUnicode: BAD_ESCAPE,
  PropertyNameExpected: "a name is missing: remove the last comma, unless the file is truncated",
  UnexpectedEndOfString: OPEN_STRING,
  ValueExpected: "a value is missing: remove the last comma, unless the file is empty or truncated",
};
const NOT_JSON = "this is not JSON: put names and text in plain double quotes, and use plain spaces";

/**
 * The first mistake in JSON, including a name that appears twice in an object. Undefined: there is none. It quotes no
 * value, which may be a secret.
 */
export function jsonProblem(text: string, firstLine = 1): string | undefined {
  let problem: string | undefined;
  const found = (at: number, cause: string): void => void (problem ??= problemAt(text, at, cause, firstLine));
  const namesOfOpenObjects: Set<string>[] = [];
  try {
    visit(
      text,
      {
        onObjectBegin: () => void namesOfOpenObjects.push(new Set()),
        onObjectEnd: () => void namesOfOpenObjects.pop(),
        onObjectProperty: (name, at) => {
          const names = namesOfOpenObjects.at(-1);
          if (names?.has(name) === true) found(at, `${JSON.stringify(name)} appears twice: keep one`);
          names?.add(name);
        },
        onError: (code, at) => found(at, CAUSES[printParseErrorCode(code)] ?? NOT_JSON),
      },
      { disallowComments: true },
    );
  } catch {
    // The parser is recursive.
    found(0, TOO_DEEP);
  }
  return problem;
}

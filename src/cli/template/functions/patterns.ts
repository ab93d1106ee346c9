import { RE2JS } from "re2js";
import { messageOf } from "../../../base/index.ts";
import { anInteger, aString, binary, ternary, unary, type Functions } from "../signature.ts";
import { stringList } from "../values.ts";

/** Regular expressions as Go has them. */
export const PATTERNS: Functions = {
  regexMatch: binary([aString, aString], isMatch),
  regexReplaceAll: ternary([aString, aString, aString], (pattern, by, value) => replaced(pattern, value, expander(by))),
};

export const SPRIG_PATTERNS: Functions = {
  regexMatch: binary([aString, aString], isMatch),
  regexFind: binary([aString, aString], (pattern, value) => matches(pattern, value, 1)[0]?.text ?? ""),
  regexFindAll: ternary([aString, aString, anInteger], (pattern, value, most) =>
    stringList(matches(pattern, value, most).map((match) => match.text)),
  ),
  regexReplaceAll: ternary([aString, aString, aString], (pattern, value, by) => replaced(pattern, value, expander(by))),
  regexReplaceAllLiteral: ternary([aString, aString, aString], (pattern, value, by) =>
    replaced(pattern, value, () => by),
  ),
  regexSplit: ternary([aString, aString, anInteger], (pattern, value, most) => stringList(split(pattern, value, most))),
  regexQuoteMeta: unary(aString, (value) => value.replaceAll(/[\\.+*?()|[\]{}^$]/g, String.raw`\$&`)),
};

interface Match {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly group: (name: string) => string;
}

const compiled = new Map<string, RE2JS>();

/** A template uses the same pattern for each of many values. @throws TypeError */
function compile(pattern: string): RE2JS {
  const known = compiled.get(pattern);
  if (known !== undefined) return known;
  try {
    const made = RE2JS.compile(pattern);
    compiled.set(pattern, made);
    return made;
  } catch (cause) {
    throw new TypeError(`"${pattern}" is not a valid regular expression: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function isMatch(pattern: string, value: string): boolean {
  return compile(pattern).matcher(value).find();
}

/** The first `most` matches, or all for -1. */
function matches(pattern: string, value: string, most = -1): readonly Match[] {
  const matcher = compile(pattern).matcher(value);
  const found: Match[] = [];
  let end = -1;
  while (found.length !== most && matcher.find()) {
    const [from, to] = [matcher.start(), matcher.end()];
    // As in Go, an empty match directly after another does not count.
    if (from === to && from === end) continue;
    end = to;
    const groups = Array.from({ length: matcher.groupCount() + 1 }, (_, at) => matcher.group(at) ?? "");
    const names = matcher.getNamedGroups();
    const group = (name: string): string => (/^\d+$/.test(name) ? groups[Number(name)] : names[name]) ?? "";
    found.push({ from, to, text: value.slice(from, to), group });
  }
  return found;
}

function replaced(pattern: string, value: string, by: (match: Match) => string): string {
  let [result, end] = ["", 0];
  for (const match of matches(pattern, value)) {
    result += value.slice(end, match.from) + by(match);
    end = match.to;
  }
  return result + value.slice(end);
}

/** `$1`, `${1}` and `${name}` expand to the captured groups, and `$$` to a dollar sign. */
function expander(by: string): (match: Match) => string {
  return ({ group }) =>
    by.replaceAll(/\$(?:(\$)|(\w+)|\{(\w+)\})/g, (_, dollar?: string, name?: string, other?: string) =>
      dollar === undefined ? group(name ?? other ?? "") : "$",
    );
}

function split(pattern: string, value: string, most: number): readonly string[] {
  if (most === 0) return [];
  if (pattern !== "" && value === "") return [""];
  const parts: string[] = [];
  let [begin, end] = [0, 0];
  for (const { from, to } of matches(pattern, value)) {
    if (most > 0 && parts.length === most - 1) break;
    end = from;
    if (to !== 0) parts.push(value.slice(begin, end));
    begin = to;
  }
  if (end !== value.length) parts.push(value.slice(begin));
  return parts;
}

// Checks the JSON and YAML that a sync would write. A key's extension gives its format, and no message quotes a value.
import type { Document } from "yaml";
import { plural, printable, problemAt, TOO_DEEP } from "../../base/index.ts";
import { valueBytes, type PlannedStep } from "../../bulk/index.ts";
import { jsonProblem } from "../../bulk/json-problem.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** The parser's search for repeated keys takes quadratic time, so it is off for a longer text. */
const UNIQUE_KEYS_CHARACTERS_MAX = 64 * 1024;

interface SyntaxOptions {
  readonly isStrict: boolean;
  /** Where the value of a key comes from, as the subject of a sentence. */
  readonly nameOf: (key: string) => string;
}

/** Warns of each malformed value. @throws CommandFailed after that, if `isStrict` */
export async function checkSyntax(steps: readonly PlannedStep[], { isStrict, nameOf }: SyntaxOptions): Promise<void> {
  let count = 0;
  for (const step of steps) {
    const problem = await syntaxProblem(step, isStrict);
    if (problem === undefined) continue;
    say.warn(printable(`${nameOf(step.key)} is not valid ${problem}`));
    count += 1;
  }
  if (isStrict && count > 0)
    throw new CommandFailed(`Nothing was changed, as --strict rejects ${plural(count, "malformed value")}`);
}

/** The format and the first mistake. An empty value may be a placeholder, so only `isStrict` rejects it as JSON. */
async function syntaxProblem({ key, wanted }: PlannedStep, isStrict: boolean): Promise<string | undefined> {
  const format = /\.json$/i.test(key) ? "JSON" : /\.ya?ml$/i.test(key) ? "YAML" : undefined;
  if (format === undefined || wanted === undefined) return undefined;
  if (wanted.value === undefined) {
    const lossy = new TextDecoder().decode(valueBytes(wanted));
    return `${format}: ${problemAt(lossy, lossy.indexOf("\uFFFD"), "it is not UTF-8")}`;
  }
  const text = wanted.value.replace(/^\uFEFF/, "");
  if (text.trim() === "" && !isStrict) return undefined;
  const problem = conflictProblem(text) ?? (format === "JSON" ? jsonProblem(text) : await yamlProblem(text));
  return problem === undefined ? undefined : `${format}: ${problem}`;
}

/** YAML reads a list between such markers as one long string. */
function conflictProblem(text: string): string | undefined {
  const at = text.search(/^<{7} /m);
  return at === -1 ? undefined : problemAt(text, at, "it has the markers of a merge conflict");
}

/** It gives the parser's code, as its messages can quote a secret. */
async function yamlProblem(text: string): Promise<string | undefined> {
  const { parseAllDocuments } = await import("yaml");
  const options = { prettyErrors: false, uniqueKeys: text.length <= UNIQUE_KEYS_CHARACTERS_MAX };
  try {
    for (const document of parseAllDocuments(text, options)) {
      const [error] = document.errors;
      if (error !== undefined) return problemAt(text, error.pos[0], error.code.toLowerCase().replaceAll("_", " "));
      const at = await unknownAliasIn(document);
      if (at !== undefined) return problemAt(text, at, "an alias has no anchor: quote a value that begins with *");
    }
    return undefined;
  } catch {
    return TOO_DEEP;
  }
}

/** The position of the first one. The parser notices it only when it builds the value. */
async function unknownAliasIn(document: Document): Promise<number | undefined> {
  const { isAlias, visit } = await import("yaml");
  const anchors = new Set<string | undefined>();
  let at: number | undefined;
  visit(document, {
    Node: (_, node) => {
      if (!isAlias(node)) anchors.add(node.anchor);
      else if (!anchors.has(node.source)) at ??= node.range?.[0];
    },
  });
  return at;
}

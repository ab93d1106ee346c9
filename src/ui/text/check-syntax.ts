import type { Syntax } from "./highlight.tsx";

export interface SyntaxProblem {
  readonly message: string;
  /** From 1; undefined if the browser does not report it. */
  readonly line: number | undefined;
}

/** The first syntax error of a text, if any. The YAML parser is loaded on first use. */
export async function checkSyntax(value: string, syntax: Syntax): Promise<SyntaxProblem | undefined> {
  if (syntax === "Text" || value.trim() === "") return undefined;
  if (syntax === "JSON") return checkJson(value);
  const { parseAllDocuments } = await import("yaml");
  const documents = parseAllDocuments(value, { prettyErrors: true });
  const [error] = "empty" in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  if (error === undefined) return undefined;
  return { message: (error.message.split("\n")[0] ?? "").replace(/ at line .*$/, ""), line: error.linePos?.[0].line };
}

function checkJson(value: string): SyntaxProblem | undefined {
  try {
    JSON.parse(value);
    return undefined;
  } catch (cause) {
    const message = cause instanceof Error ? cause.message : String(cause);
    const line = /line (\d+)/.exec(message)?.[1];
    const position = /position (\d+)/.exec(message)?.[1];
    const from = position === undefined ? undefined : value.slice(0, Number(position)).split("\n").length;
    return {
      message: message.replace(/^JSON\.parse: /, "").replace(/,? (in JSON )?at (position|line) .*$/, ""),
      line: line === undefined ? from : Number(line),
    };
  }
}

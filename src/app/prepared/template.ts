import type { QueryDefinition, QuerySelection } from "../../fsm/index.ts";
import { Pattern } from "../expression/pattern.ts";

/** An escaped `${`, or a variable. One without its closing brace is matched too, to be rejected. */
const VARIABLE = /\$\$\{|\$\{([^}]*)(\}?)/g;
const PATTERNS_MAX = 256;

const patterns = new Map<string, Pattern>();

/**
 * The query with its variables filled in for this name. A value is never read as a variable again.
 * @throws SyntaxError for an invalid template, whatever the name is
 */
export function render<Query extends QueryDefinition>(query: Query, name: string): Query {
  const { template } = query;
  if (template === undefined) return query;
  const groups = template.pattern === "" ? [] : patternOf(template.pattern).groupsIn(name);
  const values = new Map([
    ["name.full", name],
    ["name.prefix", query.name],
    ["name.suffix", name.slice(query.name.length)],
    ["agent.segment", ""],
  ]);
  const fill = (text: string): string =>
    text.replaceAll(VARIABLE, (_, variable: string | undefined, end: string | undefined) => {
      if (variable === undefined) return "${";
      const [, group] = /^match\(\s*(\d+)\s*\)$/.exec(variable.trim()) ?? [];
      const value = group === undefined ? values.get(variable.trim()) : (groups[Number(group)] ?? "");
      if (value !== undefined && end === "}") return value;
      throw new SyntaxError(
        `Bad format '${text}' in Service: the variables are \${name.full}, \${name.prefix}, \${name.suffix} and \${match(N)}`,
      );
    });
  const selection = mapTexts(query.selection, fill);
  const tags = selection.tags.filter((tag) => tag !== "" || !template.removesEmptyTags);
  return { ...query, selection: { ...selection, tags } };
}

function mapTexts(selection: QuerySelection, map: (text: string) => string): QuerySelection {
  return {
    ...selection,
    service: map(selection.service),
    tags: selection.tags.map(map),
    ignoredChecks: selection.ignoredChecks.map(map),
    nodeMeta: selection.nodeMeta.map(([name, value]) => [name, map(value)]),
    serviceMeta: selection.serviceMeta.map(([name, value]) => [name, map(value)]),
    near: map(selection.near),
    datacenters: selection.datacenters.map(map),
  };
}

/** Compiling costs far more than matching. @throws SyntaxError */
function patternOf(text: string): Pattern {
  if (patterns.size >= PATTERNS_MAX && !patterns.has(text)) patterns.clear();
  try {
    return patterns.getOrInsertComputed(text, () => new Pattern(text));
  } catch (cause) {
    throw cause instanceof SyntaxError ? new SyntaxError(`Bad Regexp: ${cause.message}`, { cause }) : cause;
  }
}

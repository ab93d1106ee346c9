import type { Schema } from "../../app/index.ts";
import type { QueryParameter } from "../http/index.ts";
import type { ModeParameters, ResponseBody } from "./route.ts";
import { anyOf } from "./schemas/schema.ts";

/** Which parameters go together, in Markdown, for the OpenAPI document. */
export function describeModes(shared: readonly QueryParameter[], modes: readonly ModeParameters[]): string {
  const lines = modes.map((one) => `- ${selectorText(one)}: ${parametersText(one) || "no other parameter"}`);
  const common = shared.length === 0 ? "" : ` Every mode takes ${namesOf(shared).join(", ")}.`;
  const rule = "The first mode that fits is chosen, and a parameter that it does not take is rejected.";
  return `${rule}${common}\n\n${lines.join("\n")}`;
}

export function selectorText({ when }: ModeParameters): string {
  return when.length === 0 ? "Otherwise" : namesOf(when).join(", ");
}

export function parametersText({ requires, query }: ModeParameters): string {
  return [...namesOf(requires).map((name) => `${name} (required)`), ...namesOf(query)].join(", ");
}

/** The response of a route, from those of its modes. Its usual form, that of the last mode, comes first. */
export function mergeResponses(bodies: readonly ResponseBody[]): ResponseBody {
  const forms = new Map<string, Set<Schema>>();
  for (const body of bodies.toReversed()) {
    const content = "content" in body ? body.content : { "application/json": { schema: body } };
    for (const [type, { schema }] of Object.entries(content))
      forms.set(type, new Set([...(forms.get(type) ?? []), ...variantsOf(schema)]));
  }
  const description = "the result of the mode";
  const merged = [...forms].map(([type, [only = {}, ...others]]) => {
    const schema = others.length === 0 ? only : anyOf([only, ...others], description);
    return [type, { schema }] as const;
  });
  return { description, content: Object.fromEntries(merged) };
}

function variantsOf(schema: Schema): readonly Schema[] {
  return schema.anyOf ?? [schema];
}

function namesOf(parameters: readonly QueryParameter[]): readonly string[] {
  return parameters.map(({ name }) => `\`${name}\``);
}

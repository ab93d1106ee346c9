import type { AclAuthMethodRow } from "../../fsm/index.ts";
import { checkBoundName, type BindingRule } from "./bound-name.ts";
import { configOf } from "./config.ts";
import { fieldSourcesOf } from "./fields.ts";
import { compileSelector } from "./selector.ts";

/** Why the method's claim mappings do not fit the rule's selector or variables; undefined: they do. */
export function claimsProblem(
  method: Pick<AclAuthMethodRow, "type" | "config">,
  rule: BindingRule,
): string | undefined {
  const sources = fieldSourcesOf(method.type, configOf(method));
  try {
    compileSelector(rule.selector, sources);
    checkBoundName(rule, sources);
    return undefined;
  } catch (cause) {
    if (cause instanceof SyntaxError) return cause.message;
    throw cause;
  }
}

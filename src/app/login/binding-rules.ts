import { TEMPLATES } from "../../acl/index.ts";
import { ACL_LIMITS, type AclAuthMethodRow, type AclBindingRuleRow, type AclCommand } from "../../fsm/index.ts";
import { checkUnchanged, editAcl, type AclEditView, type ComputeAclChanges } from "../acl-edit.ts";
import type { Context } from "../context.ts";
import { ApiError, badRequest } from "../errors.ts";
import { parseExpression } from "../expression/expression.ts";
import { unexpectedResult, type WriteCall } from "../write.ts";
import { checkSize, inCasing, writeAcl } from "./acl-writes.ts";
import { isDeleted } from "./auth-methods.ts";
import { checkBoundName, type BindingRule } from "./bound-name.ts";
import type { Casing } from "./config-fields.ts";
import { configOf } from "./config.ts";
import { fieldSourcesOf } from "./fields.ts";
import { BIND_TYPES } from "./load.ts";
import { METHOD_NAME, unknownMethod, untilCurrent } from "./method.ts";
import { quoted } from "./refusals.ts";
import { bindingRuleWarning, misreadProblem, missingLinkWarning, openRuleProblem } from "./rule-warning.ts";
import { compileSelector } from "./selector.ts";

export interface BindingRuleInput {
  /** Missing: the rule is new, and gets a random ID. */
  readonly id?: string | undefined;
  /** Creates a rule with the given ID, as a migration does. */
  readonly mustBeNew?: boolean | undefined;
  readonly cas?: number | undefined;
  /** Empty: that of the existing rule. */
  readonly method: string;
  readonly description?: string | undefined;
  readonly selector?: string | undefined;
  readonly bindType: string;
  readonly bindName: string;
  readonly bindVariable?: string | undefined;
  readonly casing: Casing;
}

const ID = /^[\w-]{1,128}$/;

/** Creates or replaces a binding rule. Its texts are stored verbatim. @throws ApiError */
export async function putBindingRule(
  context: Context,
  call: WriteCall,
  input: BindingRuleInput,
): Promise<{ readonly id: string; readonly rule: AclBindingRuleRow }> {
  const { id = crypto.randomUUID() } = input;
  if (!ID.test(id)) throw new ApiError("not_found", "There is no such binding rule");
  await untilCurrent(context);
  let planned = plan(context.replica.fsm.acl, id, input);
  const result = await editAcl(
    context,
    (look) => {
      planned = plan(look, id, input);
      return [{ kind: "acl-binding-set", id, ...planned.rule } satisfies AclCommand];
    },
    async (edit) => writeAcl(context, call, edit),
  );
  if (result.kind === "acl-too-many")
    throw new ApiError("conflict", `An auth method may have at most ${result.countMax} binding rules`);
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
  const { modifyIndex } = result;
  const { rule, method, createIndex = modifyIndex } = planned;
  const warning = bindingRuleWarning(method, rule);
  // Consul's API has no place for it.
  if (warning !== undefined) context.logger.warn("A binding rule may be unsafe", { id, method: rule.method, warning });
  const missing = missingLinkWarning(context.replica.fsm.acl, rule);
  if (missing !== undefined)
    context.logger.warn("A binding rule names a missing role or policy", { id, method: rule.method, warning: missing });
  return { id, rule: { ...rule, createIndex, modifyIndex } };
}

/** Tokens that it has bound stay. False: there was no such rule. @throws ApiError */
export async function deleteBindingRule(context: Context, call: WriteCall, id: string, cas?: number): Promise<boolean> {
  await untilCurrent(context);
  const compute: ComputeAclChanges = (look) => {
    if (cas !== undefined) checkUnchanged(cas, look.bindingRule(id));
    return [{ kind: "acl-binding-delete", id }];
  };
  return ID.test(id) && isDeleted(await editAcl(context, compute, async (edit) => writeAcl(context, call, edit)));
}

interface Plan {
  readonly rule: BindingRule;
  readonly method: AclAuthMethodRow;
  /** Undefined: the rule is new. */
  readonly createIndex: number | undefined;
}

function plan(look: AclEditView, id: string, input: BindingRuleInput): Plan {
  const { description = "", selector = "", bindName, bindVariable = "", casing } = input;
  const before = look.bindingRule(id);
  checkUnchanged(input.cas, before);
  const isNew = input.id === undefined || input.mustBeNew === true;
  if (before === undefined && !isNew) throw new ApiError("not_found", `There is no binding rule ${id}`);
  if (before !== undefined && isNew) throw new ApiError("conflict", `The binding rule ${id} already exists`);
  const name = before?.method ?? input.method;
  if (name === "") throw badRequest(inCasing("AuthMethod", casing), "is required");
  if (input.method !== "" && input.method !== name)
    throw badRequest(inCasing("AuthMethod", casing), `is immutable: the rule belongs to ${name}`);
  const method = METHOD_NAME.test(name) ? look.authMethod(name) : undefined;
  if (method === undefined) throw unknownMethod(name);
  const bindType = BIND_TYPES.find((one) => one === input.bindType);
  if (bindType === undefined) throw badRequest(inCasing("BindType", casing), `must be one of ${BIND_TYPES.join(", ")}`);
  const rule = { method: name, description, selector, bindType, bindName, bindVariable };
  checkRule(method, rule, casing);
  return { rule, method, createIndex: before?.createIndex };
}

function checkRule(method: AclAuthMethodRow, rule: BindingRule, casing: Casing): void {
  const selectorField = inCasing("Selector", casing);
  const nameField = inCasing("BindName", casing);
  const variableField = casing === "consul" ? "BindVars.Name" : "bind_variable";
  checkSize(inCasing("Description", casing), rule.description, ACL_LIMITS.descriptionBytesMax);
  checkSize(selectorField, rule.selector, ACL_LIMITS.selectorBytesMax);
  checkSize(nameField, rule.bindName, ACL_LIMITS.bindNameBytesMax);
  checkSize(variableField, rule.bindVariable, ACL_LIMITS.bindNameBytesMax);
  if (rule.bindName === "") throw badRequest(nameField, "is required");
  const isTemplated = rule.bindType === "templated-policy";
  if (isTemplated && !TEMPLATES.has(rule.bindName))
    throw badRequest(
      nameField,
      `${quoted(rule.bindName)} is no templated policy; there are ${[...TEMPLATES.keys()].join(", ")}`,
    );
  const takesVariable = isTemplated && TEMPLATES.get(rule.bindName)?.variable !== undefined;
  if (takesVariable === (rule.bindVariable === ""))
    throw badRequest(
      variableField,
      takesVariable ? `is required for ${rule.bindName}` : "is only for a templated policy that takes a name",
    );
  const sources = fieldSourcesOf(method.type, configOf(method));
  inField(selectorField, () => compileSelector(rule.selector, sources));
  inField(isTemplated ? variableField : nameField, () => checkBoundName(rule, sources));
  const isEmpty = rule.selector.trim() === "";
  const problem = isEmpty ? openRuleProblem(method, rule) : misreadProblem(parseExpression(rule.selector));
  if (problem !== undefined) throw badRequest(selectorField, problem);
}

function inField(field: string, check: () => unknown): void {
  try {
    check();
  } catch (cause) {
    throw cause instanceof SyntaxError ? badRequest(field, `is invalid: ${cause.message}`) : cause;
  }
}

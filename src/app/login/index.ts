export { deleteAuthMethod, putAuthMethod, type AuthMethodInput } from "./auth-methods.ts";
export type { RuleResult } from "./bind.ts";
export { deleteBindingRule, putBindingRule, type BindingRuleInput } from "./binding-rules.ts";
export { dryRun, type DryRun } from "./dry-run.ts";
export type { IssuedToken } from "./issue-token.ts";
export { login, logout } from "./login.ts";

export { policyDetail, policyId, tokenDetail, type PolicyDetail, type TokenDetail } from "./consul-details.ts";
export { toNeed, type ConsulPermission, type Level, type Resource } from "./consul-permission.ts";
export { parseRules, type RuleLevel } from "./consul-rules.ts";
export { DnsAccess } from "./dns-access.ts";
export { anywhere, CLUSTER_ADMIN, hasPermission, reachOf, type Capability, type Reach } from "./native-permissions.ts";
export { tokenRulesOf, type TokenPolicies } from "./token-rules.ts";

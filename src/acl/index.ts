export { policyDetail, policyId, tokenDetail, type PolicyDetail, type TokenDetail } from "./consul-details.ts";
export { toNativePermission, type ConsulPermission, type Level, type Resource } from "./consul-permission.ts";
export { DnsAccess } from "./dns-access.ts";
export {
  CLUSTER_ADMIN,
  clusterWidePermission,
  hasPermission,
  hasRuleFor,
  tokenScopeOf,
  type Capability,
  type TokenScope,
} from "./native-permissions.ts";
export { toNativeRules } from "./native-rules.ts";
export {
  checkPermission,
  permissionsForCheck,
  permissionsForRows,
  permissionsForService,
  permissionsToRegister,
  servicePermission,
} from "./registry-permissions.ts";
export { tokenRulesOf, type TokenPolicies } from "./token-rules.ts";
export { CHOSEN_SECRET, isChosenSecretValid } from "./token-secret.ts";

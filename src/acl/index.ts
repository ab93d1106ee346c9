export { AclAdmins } from "./acl-admins.ts";
export { applicationOf, applicationOfWriter, type Application } from "./application.ts";
export { policyDetail, policyId, tokenDetail, type PolicyDetail, type TokenDetail } from "./consul-details.ts";
export { toNativePermission, type ConsulPermission, type Level, type Resource } from "./consul-permission.ts";
export { Denials } from "./denials.ts";
export { DnsAccess } from "./dns-access.ts";
export { etcdNameOf, storedEtcdName } from "../base/index.ts";
export { questionFor, questionOf, removalOf, type Question } from "./explain-question.ts";
export {
  generalRemedyOf,
  isShownToHolder,
  remedyOf,
  removalNote,
  ruleText,
  sourceName,
  summaryOf,
  summaryOfElsewhere,
} from "./explain-text.ts";
export { explain, type Explanation, type SourcedRule } from "./explain.ts";
export { grantsOfToken, identitiesToConsul, NO_GRANTS, rulesOfGrants, type TokenGrants } from "./grants.ts";
export { problemOfGrants, problemOfName, problemOfVariable, ROLE_NAME, type NameRule } from "./grant-names.ts";
export {
  CLUSTER_ADMIN,
  clusterWidePermission,
  hasPermission,
  hasRuleFor,
  isAllowedBy,
  tokenScopeOf,
  type Capability,
  type TokenScope,
} from "./native-permissions.ts";
export { problemOfPattern, toNativeRules } from "./native-rules.ts";
export {
  checkPermission,
  permissionsForCheck,
  permissionsForRows,
  permissionsForService,
  permissionsToRegister,
  servicePermission,
} from "./registry-permissions.ts";
export { loginDenialsIn, ruleSourcesOf, sourcesElsewhere } from "./rule-sources.ts";
export { MANAGEMENT_RULES, NAME as IDENTITY_NAME, READ_ONLY_RULES, TEMPLATES, type Template } from "./templates.ts";
export { tokenRulesOf, type HeldRules, type TokenPolicies } from "./token-rules.ts";
export { CHOSEN_SECRET, isChosenSecretValid, weaknessOfSecret } from "./token-secret.ts";

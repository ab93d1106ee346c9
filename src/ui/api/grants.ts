import type { Token } from "../../client/api-types.ts";

/** The fields of a token that give it permissions. A role has all but `roles`. */
export type Grants = Pick<
  Token,
  "policies" | "roles" | "service_identities" | "node_identities" | "templated_policies"
>;

export const NO_GRANTS: Grants = {
  policies: [],
  roles: [],
  service_identities: [],
  node_identities: [],
  templated_policies: [],
};

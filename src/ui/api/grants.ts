import { list, object, or, text } from "./decode.ts";

/** The fields of a token or role that give it permissions. A role has no roles. */
export const GRANTS = {
  policies: list(text),
  roles: or(list(text), []),
  service_identities: or(list(object({ name: text, datacenters: list(text) })), []),
  node_identities: or(list(object({ name: text, datacenter: text })), []),
  templated_policies: or(list(object({ template: text, name: text, datacenters: list(text) })), []),
};

export type Grants = { readonly [Field in keyof typeof GRANTS]: ReturnType<(typeof GRANTS)[Field]> };

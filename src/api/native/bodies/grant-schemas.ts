// The request bodies of tokens and roles. See `request-schemas.ts`.
import { duration, list, object, orNull, text } from "../../../app/index.ts";
import { ACL_LIMITS } from "../../../fsm/index.ts";
import { descriptionField, ECHOED_INDEXES } from "./request-schemas.ts";

const maxItems = ACL_LIMITS.identitiesMax;
const datacenters = orNull(
  list(text("dc1"), ["dc1"], { maxItems, description: "where it counts; everywhere by default" }),
);

const IDENTITY_BODIES = {
  service_identities: object(
    { name: text("web", { description: "the name of the service" }), datacenters },
    { required: ["name"] },
  ),
  node_identities: object(
    {
      name: text("app-1", { description: "the name of the node" }),
      datacenter: orNull(text("dc1", { description: "where it counts; this datacenter by default" })),
    },
    { required: ["name"] },
  ),
  templated_policies: object(
    {
      template: text("builtin/dns", { description: "the name of the template" }),
      name: orNull(text("", { description: "the service, node or key prefix, if the template takes one" })),
      datacenters,
    },
    { required: ["template"] },
  ),
} as const;

const GRANTS = {
  policies: list(text("example"), ["example"], {
    maxItems: ACL_LIMITS.policiesMax,
    description: "the names of its policies",
  }),
  service_identities: list(IDENTITY_BODIES.service_identities, [{ name: "web" }], {
    maxItems,
    description: "the services that it may register",
  }),
  node_identities: list(IDENTITY_BODIES.node_identities, [{ name: "app-1" }], {
    maxItems,
    description: "the nodes that it may register",
  }),
  templated_policies: list(IDENTITY_BODIES.templated_policies, [{ template: "konsul/key-prefix", name: "web" }], {
    maxItems,
    description: "its templated policies",
  }),
};

const TOKEN_FIELDS = {
  description: descriptionField("purpose of the token"),
  ...GRANTS,
  roles: list(text("deploy"), [], { maxItems: ACL_LIMITS.rolesMax, description: "the names of its roles" }),
};

export const TOKEN_CHANGE_BODY = object(TOKEN_FIELDS);
export const TOKEN_BODY = object({
  ...TOKEN_FIELDS,
  ttl: duration("12h", "it expires after this time; never by default"),
});

export const ROLE_BODY = object({
  description: descriptionField("purpose of the role"),
  ...GRANTS,
  id: orNull(text("", { description: "has no effect; a role can be sent back as it was read" })),
  name: orNull(text("deploy", { description: "has no effect: the path names the role" })),
  ...ECHOED_INDEXES,
});

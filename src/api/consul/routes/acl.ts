import { json } from "../reply.ts";
import { ConsulError } from "../consul-error.ts";
import { READ } from "../parameters.ts";
import { read } from "../reads.ts";
import type { Route, ServerCall } from "../route.ts";
import { METHOD_ROUTES } from "./acl-auth-methods.ts";
import { RULE_ROUTES } from "./acl-binding-rules.ts";
import { LOGIN_ROUTES } from "./acl-login.ts";
import { OIDC_ROUTES } from "./acl-oidc.ts";
import { POLICY_ROUTES } from "./acl-policies.ts";
import { ROLE_ROUTES } from "./acl-roles.ts";
import { TEMPLATE_ROUTES } from "./acl-templated-policies.ts";
import { TOKEN_ROUTES } from "./acl-tokens.ts";

const NEVER = "0001-01-01T00:00:00Z";

/** Linked datacenters replicate nothing. Clients query this incidentally. */
const REPLICATION = {
  Enabled: false,
  Running: false,
  SourceDatacenter: "",
  ReplicationType: "",
  ReplicatedIndex: 0,
  LastSuccess: NEVER,
  LastError: NEVER,
};

const REPLICATION_ROUTE: Route = {
  method: "GET",
  path: "acl/replication",
  needs: ["acl", "read"],
  summary: "Not supported: always disabled",
  query: READ,
  handle: (call) => read(call, { scope: { all: "acl" }, handle: () => json(REPLICATION) }),
};

/** All of these are rejected while ACLs are disabled. */
export const ACL_ROUTES: readonly Route[] = [
  ...TOKEN_ROUTES,
  ...POLICY_ROUTES,
  ...ROLE_ROUTES,
  ...TEMPLATE_ROUTES,
  ...METHOD_ROUTES,
  ...RULE_ROUTES,
  ...LOGIN_ROUTES,
  ...OIDC_ROUTES,
  REPLICATION_ROUTE,
].map((route) => ({
  ...route,
  atClient: undefined,
  handle: (call: ServerCall) => {
    if (!call.context.access.isEnabled) throw new ConsulError(401, "ACL support disabled");
    return route.handle(call);
  },
}));

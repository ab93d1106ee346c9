import { json } from "../reply.ts";
import { ConsulError } from "../consul-error.ts";
import { READ } from "../parameters.ts";
import { read } from "../reads.ts";
import type { Route, ServerCall } from "../route.ts";
import { POLICY_ROUTES } from "./acl-policies.ts";
import { TOKEN_ROUTES } from "./acl-tokens.ts";

const NEVER = "0001-01-01T00:00:00Z";

/** Responses for unsupported features. Clients query them incidentally, and continue if they are empty. */
const UNSUPPORTED: Readonly<Record<string, unknown>> = {
  "acl/roles": [],
  "acl/auth-methods": [],
  "acl/binding-rules": [],
  "acl/templated-policies": {},
  "acl/replication": {
    Enabled: false,
    Running: false,
    SourceDatacenter: "",
    ReplicationType: "",
    ReplicatedIndex: 0,
    LastSuccess: NEVER,
    LastError: NEVER,
  },
};

const UNSUPPORTED_ROUTES = Object.entries(UNSUPPORTED).map(([path, none]): Route => ({
  method: "GET",
  path,
  needs: ["acl", "read"],
  summary: "Not supported: always empty",
  query: READ,
  handle: (call) => read(call, { scope: { all: "acl" }, handle: () => json(none) }),
}));

/** All of these are rejected while ACLs are disabled. */
export const ACL_ROUTES: readonly Route[] = [...TOKEN_ROUTES, ...POLICY_ROUTES, ...UNSUPPORTED_ROUTES].map((route) => ({
  ...route,
  atClient: undefined,
  handle: (call: ServerCall) => {
    if (!call.context.access.isEnabled) throw new ConsulError(401, "ACL support disabled");
    return route.handle(call);
  },
}));

import { json } from "../answer.ts";
import { ConsulError } from "../consul-error.ts";
import { READ } from "../parameters.ts";
import { read } from "../reads.ts";
import type { Route, ServerCall } from "../route.ts";
import { POLICY_ROUTES } from "./acl-policies.ts";
import { TOKEN_ROUTES } from "./acl-tokens.ts";

const NEVER = "0001-01-01T00:00:00Z";

/** Responses for unsupported features. Clients query them incidentally, and continue if they are empty. */
const LEFT_OUT: Readonly<Record<string, unknown>> = {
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

const LEFT_OUT_ROUTES = Object.entries(LEFT_OUT).map(([path, none]): Route => ({
  method: "GET",
  path,
  needs: ["acl", "read"],
  summary: "Not supported: always empty",
  query: READ,
  answer: (call) => read(call, { scope: { all: "acl" }, answer: () => json(none) }),
}));

/** All of these are rejected while ACLs are disabled. */
export const ACL_ROUTES: readonly Route[] = [...TOKEN_ROUTES, ...POLICY_ROUTES, ...LEFT_OUT_ROUTES].map((route) => ({
  ...route,
  atClient: undefined,
  answer: (call: ServerCall) => {
    if (!call.context.access.isEnabled) throw new ConsulError(401, "ACL support disabled");
    return route.answer(call);
  },
}));

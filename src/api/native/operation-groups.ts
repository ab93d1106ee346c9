import { assert } from "../../base/index.ts";

/** The tags of the OpenAPI document in the order of the page, each with the beginnings of its paths. */
export const GROUPS: Readonly<Record<string, readonly string[]>> = {
  Keys: ["/kv"],
  "Watches and search": ["/watch", "/changes", "/find"],
  Services: ["/services", "/register", "/deregister", "/heartbeat", "/health/service", "/health/check"],
  Sessions: ["/sessions"],
  Machines: ["/machines"],
  Agent: ["/health", "/metrics", "/leave", "/debug"],
  Backups: ["/snapshot", "/backup", "/cluster/backups"],
  Cluster: ["/cluster", "/security"],
  Datacenters: ["/datacenters"],
  Tokens: ["/acl/tokens", "/acl/bootstrap"],
  Login: ["/acl/login", "/acl/logout", "/acl/oidc", "/acl/auth-methods", "/acl/binding-rules"],
  "Policies and roles": ["/acl"],
  "Consul keys": ["/v1/kv", "/v1/txn"],
  "Consul sessions": ["/v1/session"],
  "Consul catalog": ["/v1/catalog", "/v1/coordinate"],
  "Consul health": ["/v1/health"],
  "Consul prepared queries": ["/v1/query"],
  "Consul agent": ["/v1/agent"],
  "Consul events": ["/v1/event"],
  "Consul cluster": ["/v1/status", "/v1/operator", "/v1/snapshot"],
  "Consul ACLs": ["/v1/acl"],
  "Consul service mesh": ["/v1/connect", "/v1/config"],
};

/** The first group that matches. */
export function groupOf(path: string): string {
  const group = Object.entries(GROUPS).find(([, starts]) => starts.some((start) => path.startsWith(start)));
  assert(group !== undefined, () => `${path} must be in a group of the OpenAPI document`);
  return group[0];
}

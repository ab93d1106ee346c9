import type { AclCommand, AclRule } from "../../../fsm/index.ts";

const READ = [
  onAll("kv", "read", "list"),
  onAll("service", "read"),
  onAll("health", "read"),
  onAll("session", "read"),
  onAll("cluster", "read"),
];

const EDIT = [
  onAll("kv", "read", "list", "write", "delete"),
  onAll("service", "read", "register", "deregister"),
  onAll("health", "read"),
  onAll("session", "read", "write"),
];

/** The policies of `acl.initial_policies`. */
export const INITIAL_POLICIES: readonly AclCommand<"acl-policy-set">[] = [
  policy("read-only", "Reads all keys, services, sessions and the state of the cluster", READ),
  policy("daily-work", "Changes keys, services and sessions, and reads the state of the cluster", [
    ...EDIT,
    onAll("cluster", "read"),
  ]),
  policy("operator", "Changes keys, services, sessions and the cluster. Takes backups, which may contain secrets", [
    ...EDIT,
    onAll("cluster", "read", "admin"),
  ]),
  policy("monitoring", "Reads the metrics and the state of the cluster", [onAll("cluster", "read")]),
  policy("backup", "Takes backups, which contain all data and may contain secrets", [onAll("cluster", "backup")]),
];

function policy(name: string, description: string, rules: readonly AclRule[]): AclCommand<"acl-policy-set"> {
  return { kind: "acl-policy-set", name, description, rules };
}

function onAll(resource: AclRule["resource"], ...capabilities: AclRule["capabilities"]): AclRule {
  return { resource, match: { kind: "prefix", pattern: "" }, capabilities };
}

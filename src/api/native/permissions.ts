import { CLUSTER_ADMIN, clusterWidePermission, type Capability } from "../../acl/index.ts";
import { checkKey } from "../../app/index.ts";
import { EMPTY_BYTES, keyText, prefixText } from "../../base/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { decodeName } from "./keys/key-path.ts";
import { Query } from "./query.ts";
import type { Call, RequiredPermission } from "./route.ts";
import { splitCheckId } from "./services/check-id.ts";

export const CLUSTER_READ = clusterWidePermission("cluster", "read");
/** To read the health of the servers, as `/cluster/status` shows it. */
export const STATUS_READ = ({ caller }: Call): readonly AclNeed[] =>
  caller.isStatusForAdmins ? CLUSTER_ADMIN() : CLUSTER_READ();
/** To take a backup; `cluster:admin` includes it. */
export const BACKUP = clusterWidePermission("cluster", "backup");
export const ACL_ADMIN = clusterWidePermission("acl", "admin");
/** A backup contains tokens and policies, so the permission to restore one implies every other permission. */
export const RESTORE = (): readonly AclNeed[] => [...CLUSTER_ADMIN(), ...ACL_ADMIN()];
export const SESSION_READ = clusterWidePermission("session", "read");
export const SESSION_WRITE = clusterWidePermission("session", "write");
/** Any valid token, or none. */
export const ANY_TOKEN = (): readonly AclNeed[] => [];
/** Like `ANY_TOKEN`, for a report about the cluster that omits what the token may not read. */
export const FILTERED_STATUS_READ = (): readonly AclNeed[] => [];

/** On the service that the path names. */
export function onNamed(resource: "service" | "health", capability: Capability): (call: Call) => readonly AclNeed[] {
  return ({ rawName }) => [{ resource, capability, scope: { exact: decodeName(rawName) } }];
}

/** To list all services. With `?readable` the handler checks each of them. */
export function toListServices({ url }: Call): readonly AclNeed[] {
  return new Query(url).flag("readable") ? [] : onEveryService("service")();
}

export function onEveryService(resource: "service" | "health"): () => readonly AclNeed[] {
  return () => [{ resource, capability: "read", scope: { prefix: "" } }];
}

/** On the service of the check `service:NAME:INSTANCE`. */
export function onCheck({ rawName }: Call): readonly AclNeed[] {
  const [, name = ""] = splitCheckId(decodeName(rawName));
  return [{ resource: "health", capability: "write", scope: { exact: name } }];
}

/** To list the names of the keys under `?prefix=`. */
export function toList({ url }: Call): readonly AclNeed[] {
  const [list] = underPrefix(new Query(url));
  return [list];
}

/** To list them with anything that tells about their values. */
export function toListValues({ url }: Call): readonly AclNeed[] {
  return underPrefix(new Query(url));
}

/** To write and to delete all keys under `?prefix=`, and to read the values that are restored. */
export function toRevert({ url }: Call): readonly AclNeed[] {
  const needs = underPrefix(new Query(url));
  const [{ scope }] = needs;
  const others = (["write", "delete"] as const).map((capability) => ({ resource: "kv", capability, scope }) as const);
  return [...others, ...needs];
}

/** To watch the keys under `?prefix=`, or the one of `?key=`. */
export function toWatch({ url }: Call): readonly AclNeed[] {
  const query = new Query(url);
  if (!query.has("key")) return underPrefix(query);
  const key = checkKey(query.key("key") ?? EMPTY_BYTES);
  return [{ resource: "kv", capability: "read", scope: { exact: keyText(key) } }];
}

function underPrefix(query: Query): readonly [list: AclNeed, read: AclNeed] {
  const scope = { prefix: prefixText(query.prefix()) };
  return [
    { resource: "kv", capability: "list", scope },
    { resource: "kv", capability: "read", scope },
  ];
}

/** Operator actions are logged with their actor and outcome. */
export function isOperatorAction(needs: RequiredPermission): boolean {
  return needs === CLUSTER_ADMIN || needs === BACKUP || needs === ACL_ADMIN || needs === RESTORE;
}

/** Reports about the cluster show the view of the server that is called. Its changes find the leader by themselves. */
export function isAboutCluster(needs: RequiredPermission): boolean {
  return needs === CLUSTER_READ || needs === STATUS_READ || needs === CLUSTER_ADMIN;
}

/** Whether a route with these permissions only reads about the cluster. */
export function readsCluster(needs: RequiredPermission): boolean {
  return needs === CLUSTER_READ || needs === STATUS_READ || needs === FILTERED_STATUS_READ;
}

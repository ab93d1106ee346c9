// The permission that `explain` is asked about, in either rule language.
import { ACL_CAPABILITIES, ACL_RESOURCES, type AclNeed } from "../fsm/index.ts";
import type { Result } from "../base/index.ts";
import { toNativePermission, type ConsulPermission, type Resource } from "./consul-permission.ts";
import { toRight } from "./native-permissions.ts";

/** A permission in the terms of both languages, as a decision needs it. */
export interface Question {
  /** The API that asks it this way. */
  readonly language: "native" | "consul";
  /** As it was asked, such as `kv:write`. */
  readonly permission: string;
  readonly need: AclNeed;
  readonly right: ConsulPermission;
  /** Undefined: the resource has no names. */
  readonly scope: AclNeed["scope"] | undefined;
}

export interface Asked {
  readonly permission: string;
  /** Undefined: all names. */
  readonly name: string | undefined;
  readonly isPrefix: boolean;
}

const CONSUL_RESOURCES: readonly Resource[] = [
  "key",
  "node",
  "service",
  "session",
  "agent",
  "event",
  "query",
  "operator",
  "acl",
];
const NAMELESS: ReadonlySet<string> = new Set(["cluster", "acl", "operator"]);

/** The error names the permissions that exist, or says that the resource has no names. */
export function questionOf(asked: Asked): Result<Question, { readonly field: string; readonly problem: string }> {
  const { permission, name, isPrefix } = asked;
  const [resource = ""] = permission.split(":");
  const question = nativeQuestion(asked) ?? consulQuestion(asked);
  if (question === undefined) {
    const problem = `must be one of ${permissionsLike(resource).join(", ")}: it is ${JSON.stringify(permission)}`;
    return { ok: false, error: { field: "permission", problem } };
  }
  if (question.scope === undefined && ((name ?? "") !== "" || isPrefix))
    return { ok: false, error: { field: "name", problem: `does not go with ${permission}, which has no names` } };
  return { ok: true, value: question };
}

/** How the native API asks for `need`. */
export function questionFor(need: AclNeed): Question {
  const { resource, capability, scope } = need;
  const isNamed = !NAMELESS.has(resource) && resource !== "session";
  const permission = `${resource}:${capability}`;
  return { language: "native", permission, need, right: toRight(need), scope: isNamed ? scope : undefined };
}

/** For Consul's `write` on keys or services: the removal that it includes, which native rules grant apart. */
export function removalOf(question: Question): Question | undefined {
  const {
    language,
    right: { resource, level },
  } = question;
  if (language !== "consul" || level !== "write" || (resource !== "key" && resource !== "service")) return undefined;
  const right = { ...question.right, isRemoval: true };
  return { ...question, right, need: toNativePermission(right) };
}

function nativeQuestion({ permission, name, isPrefix }: Asked): Question | undefined {
  const found = nativePermissions().find(({ resource, capability }) => `${resource}:${capability}` === permission);
  // Only in Consul's rules does a session have a name: that of its node.
  if (found === undefined || (found.resource === "session" && name !== undefined)) return undefined;
  const { scope } = questionFor({ ...found, scope: { exact: "" } });
  if (scope === undefined) return questionFor({ ...found, scope: { exact: "" } });
  const isOfAll = isPrefix || name === undefined || found.capability === "list";
  return questionFor({ ...found, scope: isOfAll ? { prefix: name ?? "" } : { exact: name } });
}

function consulQuestion({ permission, name, isPrefix }: Asked): Question | undefined {
  const found = consulPermissions().find(({ resource, level }) => `${resource}:${level}` === permission);
  if (found === undefined) return undefined;
  const isNamed = !NAMELESS.has(found.resource);
  const right = { ...found, name: name ?? "", isPrefix: isNamed && (isPrefix || name === undefined) };
  const scope = right.isPrefix ? { prefix: right.name } : { exact: right.name };
  return { language: "consul", permission, need: toNativePermission(right), right, scope: isNamed ? scope : undefined };
}

function nativePermissions(): readonly Omit<AclNeed, "scope">[] {
  return ACL_RESOURCES.flatMap((resource) =>
    ACL_CAPABILITIES[resource].flatMap((capability) => (capability === "deny" ? [] : [{ resource, capability }])),
  );
}

function consulPermissions(): readonly Pick<ConsulPermission, "resource" | "level">[] {
  return CONSUL_RESOURCES.flatMap((resource) =>
    (["read", "list", "write"] as const).flatMap((level) =>
      level === "list" && resource !== "key" ? [] : [{ resource, level }],
    ),
  );
}

/** Those of the resource, or all if there is no such resource. */
function permissionsLike(wanted: string): readonly string[] {
  const all = new Set([
    ...nativePermissions().map(({ resource, capability }) => `${resource}:${capability}`),
    ...consulPermissions().map(({ resource, level }) => `${resource}:${level}`),
  ]);
  const ofResource = [...all].filter((one) => one.startsWith(`${wanted}:`));
  return ofResource.length > 0 ? ofResource : [...all];
}

import { isObject } from "../../base/index.ts";
import type { AclSubject } from "../../fsm/index.ts";
import type { Caller } from "../caller.ts";

/** The fields of an audit line that say who made the request. */
export interface AuditActor {
  /** The accessor ID of the token; `anybody`: ACLs are disabled; `unknown`: there is no such token. */
  readonly actor: string;
  /** Of a token from a login. */
  readonly subject?: AclSubject | undefined;
}

/** A login, or a step of one that failed. */
export interface AuditLogin {
  /** Empty: there is no such auth method. */
  readonly method: string;
  /** The person or workload, once the provider has vouched for it. */
  readonly name?: string;
  /** The outcome, as in the metric `konsul_acl_logins_total`, or `invalid_password` in etcd's API. */
  readonly result: string;
}

/** Undefined: the token is not known here, or no longer. */
export function actorOf(caller: Pick<Caller, "isOff" | "identity">): AuditActor | undefined {
  if (caller.isOff) return { actor: "anybody" };
  const { identity } = caller;
  return identity && { actor: identity.accessor, subject: identity.subject };
}

/** The actor in the report of another node. One of an earlier release reports none. */
export function readActor({ actor, subject }: Readonly<Record<string, unknown>>): AuditActor | undefined {
  if (typeof actor !== "string") return undefined;
  if (!isObject(subject)) return { actor };
  return { actor, subject: { method: String(subject["method"]), name: String(subject["name"]) } };
}

export function readLogin({ login }: Readonly<Record<string, unknown>>): AuditLogin | undefined {
  if (!isObject(login)) return undefined;
  const { method, name, result } = login;
  return { method: String(method), ...(typeof name === "string" && { name }), result: String(result) };
}

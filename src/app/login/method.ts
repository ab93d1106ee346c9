import { type AclAuthMethodRow, type AclBindingRuleRow } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { retryWithoutLeader } from "../retry.ts";
import { untilReadable } from "../until-readable.ts";
import type { MethodConfig } from "./config-fields.ts";
import { configOf } from "./config.ts";
import { fieldSourcesOf, type FieldSources } from "./fields.ts";
import { KeyCache } from "./key-cache.ts";
import type { Selector } from "./selector.ts";
import { loadKeys } from "./signing-keys.ts";

export const METHOD_NAME = /^[\w-]{1,128}$/;

/** One version of an auth method, with what this server caches for it. */
export interface AuthMethod {
  readonly name: string;
  readonly row: AclAuthMethodRow;
  readonly config: MethodConfig;
  readonly sources: FieldSources;
  /** Also has the discovery document. */
  readonly keys: KeyCache;
  readonly selectors: WeakMap<AclBindingRuleRow, Selector>;
}

const cached = new WeakMap<Replica, Map<string, AuthMethod>>();

/** The method as the leader has it. Every write of a method drops its cached keys. @throws ApiError */
export async function findMethod(context: Context, name: string): Promise<AuthMethod> {
  await untilCurrent(context);
  const { replica, clock } = context;
  const methods = cached.get(replica) ?? new Map<string, AuthMethod>();
  const known = methods.get(name);
  if (known !== undefined && isUnchanged(context, known)) return known;
  const row = METHOD_NAME.test(name) ? replica.fsm.acl.authMethod(name) : undefined;
  if (row === undefined) throw unknownMethod(name);
  for (const method of methods.values()) if (!isUnchanged(context, method)) methods.delete(method.name);
  const config = configOf(row);
  const keys = new KeyCache(clock, async () => loadKeys(config));
  const method: AuthMethod = {
    name,
    row,
    config,
    sources: fieldSourcesOf(row.type, config),
    keys,
    selectors: new WeakMap(),
  };
  cached.set(replica, methods.set(name, method));
  return method;
}

export function isUnchanged({ replica }: Context, { name, row }: AuthMethod): boolean {
  const present = replica.fsm.acl.authMethod(name);
  // A restore gives all rows one index.
  return present?.modifyIndex === row.modifyIndex && present.secret === row.secret && present.config === row.config;
}

/** Waits until this server has the leader's ACLs, through an election too. @throws ApiError, also if logins are off */
export async function untilCurrent({ access, replica, clock }: Context): Promise<void> {
  if (!access.isEnabled)
    throw new ApiError("conflict", "ACLs are disabled: set acl.enabled", { fields: { reason: "acl-disabled" } });
  if (!replica.isSettledLeader())
    await retryWithoutLeader(clock, async () => untilReadable(replica, { isConsistent: true }));
}

/** Only a valid name is repeated: a client may have put its JWT there. */
export function unknownMethod(name: string): ApiError {
  const message = `There is no auth method ${METHOD_NAME.test(name) ? name : "with such a name"}`;
  return new ApiError("not_found", message, { fields: { reason: "unknown-method" } });
}

import { formatDuration } from "../../base/index.ts";
import { ACL_LIMITS, type AclAuthMethodRow, type AclCommand, type AclResult } from "../../fsm/index.ts";
import { checkUnchanged, editAcl, type ComputeAclChanges } from "../acl-edit.ts";
import type { Context } from "../context.ts";
import { ApiError, badRequest } from "../errors.ts";
import { unexpectedResult, type WriteCall } from "../write.ts";
import { checkSize, inCasing, writeAcl } from "./acl-writes.ts";
import { checkConfig, checkProvider } from "./check-config.ts";
import { claimsProblem } from "./claims-problem.ts";
import { AUTH_METHOD_TYPES, storedConfig, type AuthMethodType, type Casing } from "./config-fields.ts";
import { configOf, readConfig } from "./config.ts";
import { METHOD_NAME, untilCurrent } from "./method.ts";
import { quoted } from "./refusals.ts";
import { reviewerEndOf } from "./reviewer-token.ts";
import { openRuleProblem } from "./rule-warning.ts";

export interface AuthMethodInput {
  readonly name: string;
  /** Empty: that of the existing method. */
  readonly type: string;
  readonly displayName?: string | undefined;
  readonly description?: string | undefined;
  /** 0: its tokens never expire. */
  readonly maxTokenTtlMs?: number | undefined;
  /** Missing: local, and in Consul's API it reads back as unset. */
  readonly isGlobal?: boolean | undefined;
  readonly config: unknown;
  readonly casing: Casing;
  readonly mustBeNew?: boolean | undefined;
  readonly cas?: number | undefined;
}

const TTL_MS_MIN = 60_000;
const TTL_MS_MAX = 24 * 3_600_000;

/** Creates or replaces an auth method. Its tokens stay. @throws ApiError */
export async function putAuthMethod(
  context: Context,
  call: WriteCall,
  input: AuthMethodInput,
): Promise<AclAuthMethodRow> {
  const { name, casing } = input;
  if (!METHOD_NAME.test(name))
    throw badRequest(inCasing("Name", casing), 'must be 1 to 128 letters, digits, "_" or "-"');
  await untilCurrent(context);
  const { acl } = context.replica.fsm;
  const first = commandFor(input, acl.authMethod(name));
  // `konsul migrate` uses Consul's API, and must copy a method as it is.
  if (casing === "native") rejectExpiredReviewer(first, acl.authMethod(name), context.clock.wall());
  await checkProvider(configOf(first), casing);
  const result = await editAcl(
    context,
    (look) => {
      const before = look.authMethod(name);
      const command = commandFor(input, before);
      for (const [id, rule] of look.bindingRules(name)) {
        const problem = openRuleProblem(command, rule);
        if (problem !== undefined) throw new ApiError("conflict", `The selector of the binding rule ${id} ${problem}`);
        // Terraform and `konsul migrate` use Consul's API, and write the method before its rules.
        if (casing === "consul" || before === undefined || claimsProblem(before, rule) !== undefined) continue;
        const broken = claimsProblem(command, rule);
        if (broken !== undefined) throw brokenRule(id, broken);
      }
      return [command];
    },
    async (edit) => writeAcl(context, call, edit),
  );
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
  const row = acl.authMethod(name);
  if (row === undefined || row.modifyIndex < result.modifyIndex) throw notShown(name);
  return row;
}

/** A method whose stored token has expired may still be changed in other ways. @throws ApiError */
function rejectExpiredReviewer(
  method: { readonly config: string },
  before: AclAuthMethodRow | undefined,
  now: number,
): void {
  const at = reviewerEndOf(method)?.at ?? Infinity;
  if (at > now || (before !== undefined && configOf(before).ServiceAccountJWT === configOf(method).ServiceAccountJWT))
    return;
  throw badRequest("service_account_jwt", `expired at ${new Date(at).toISOString()}, so nobody could log in`);
}

function brokenRule(id: string, why: string): ApiError {
  return new ApiError(
    "conflict",
    `The binding rule ${id} would be invalid: ${why}. Nothing was changed. Keep the old mapping until no rule uses it`,
  );
}

/** It was deleted at once, or this server is far behind the leader. */
function notShown(name: string): ApiError {
  return new ApiError("outcome_unknown", `The auth method ${name} was written, but this server does not have it now`);
}

/** Deletes its binding rules and tokens, too. False: there was no such method. @throws ApiError */
export async function deleteAuthMethod(
  context: Context,
  call: WriteCall,
  name: string,
  cas?: number,
): Promise<boolean> {
  await untilCurrent(context);
  const compute: ComputeAclChanges = (look) => {
    if (cas !== undefined) checkUnchanged(cas, look.authMethod(name));
    return [{ kind: "acl-method-delete", name }];
  };
  return (
    METHOD_NAME.test(name) && isDeleted(await editAcl(context, compute, async (edit) => writeAcl(context, call, edit)))
  );
}

export function isDeleted(result: AclResult): boolean {
  if (result.kind !== "acl-changed" && result.kind !== "acl-not-found") throw unexpectedResult(result);
  return result.kind === "acl-changed";
}

function commandFor(input: AuthMethodInput, before: AclAuthMethodRow | undefined): AclCommand<"acl-method-set"> {
  const { name, displayName = "", description = "", maxTokenTtlMs = 0, isGlobal = false, casing } = input;
  checkUnchanged(input.cas, before);
  if (before !== undefined && input.mustBeNew === true)
    throw new ApiError("conflict", `The auth method ${name} already exists`);
  const type = typeOf(input, before);
  checkSize(inCasing("DisplayName", casing), displayName, ACL_LIMITS.descriptionBytesMax);
  checkSize(inCasing("Description", casing), description, ACL_LIMITS.descriptionBytesMax);
  checkTtl(inCasing("MaxTokenTTL", casing), maxTokenTtlMs, type);
  const previous = before === undefined ? {} : storedConfig(before);
  const isWithoutLocality = casing === "consul" && input.isGlobal === undefined;
  const config = readConfig(input.config, { type, casing, previous, isWithoutLocality });
  checkSize(inCasing("Config", casing), config, ACL_LIMITS.detailBytesMax);
  checkConfig(type, configOf({ config }), casing);
  const secret = before?.secret ?? crypto.randomUUID();
  return { kind: "acl-method-set", name, secret, type, displayName, description, maxTokenTtlMs, isGlobal, config };
}

function typeOf({ type: given, casing }: AuthMethodInput, before: AclAuthMethodRow | undefined): AuthMethodType {
  const field = inCasing("Type", casing);
  if (before !== undefined) {
    if (given === "" || given === before.type) return before.type;
    throw badRequest(field, `is immutable: the auth method has the type ${before.type}`);
  }
  const type = AUTH_METHOD_TYPES.find((one) => one === given);
  if (type !== undefined) return type;
  const problem = given === "" ? "is required" : `${quoted(given)} is not supported`;
  throw badRequest(field, `${problem}: the types are ${AUTH_METHOD_TYPES.join(", ")}`);
}

function checkTtl(field: string, ttlMs: number, type: AuthMethodType): void {
  if (ttlMs === 0 && type === "oidc") throw badRequest(field, "is required for type oidc, such as 8h");
  if (ttlMs !== 0 && !(Number.isInteger(ttlMs) && ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX))
    throw badRequest(field, `must be between ${formatDuration(TTL_MS_MIN)} and ${formatDuration(TTL_MS_MAX)}`);
}

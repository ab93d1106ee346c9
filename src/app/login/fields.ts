// What binding rules see of an identity: `value.NAME`, `list.NAME` and `serviceaccount.NAME`.
import { isObject } from "../../base/index.ts";
import { ACL_LIMITS } from "../../fsm/index.ts";
import type { MethodConfig } from "./config-fields.ts";
import type { Claims } from "./jwt.ts";
import { invalidToken, quoted } from "./refusals.ts";

/** By field name. A claim that is missing has no entry. */
export type Fields = ReadonlyMap<string, string | readonly string[]>;

/** The claim or JSON pointer behind each field of an auth method. */
export type FieldSources = ReadonlyMap<string, string>;

export function fieldSourcesOf(
  type: string,
  config: Pick<MethodConfig, "ClaimMappings" | "ListClaimMappings">,
): FieldSources {
  if (type === "kubernetes")
    return new Map(["namespace", "name", "uid"].map((name) => [`serviceaccount.${name}`, `/serviceaccount/${name}`]));
  return new Map([
    ...Object.entries(config.ClaimMappings).map(([claim, name]) => [`value.${name}`, claim] as const),
    ...Object.entries(config.ListClaimMappings).map(([claim, name]) => [`list.${name}`, claim] as const),
  ]);
}

export function isList(field: string): boolean {
  return field.startsWith("list.");
}

/** @throws ApiError if a claim has a type that its field cannot take */
export function fieldsOf(sources: FieldSources, claims: Claims): Fields {
  const fields = new Map<string, string | readonly string[]>();
  for (const [field, source] of sources) {
    const claim = claimAt(claims, source);
    if (claim === undefined || claim === null) continue;
    const toText = (value: unknown): string => {
      const text = textOf(value);
      if (text !== undefined) return text;
      const wanted = isList(field) ? "a list of strings, numbers or booleans" : "a string, number or boolean";
      throw invalidToken(`The claim ${quoted(source)} must be ${wanted}`);
    };
    const elements: readonly unknown[] = Array.isArray(claim) ? claim : [claim];
    fields.set(field, isList(field) ? elements.map(toText) : toText(claim));
  }
  return fields;
}

/** The name of the person or workload, for lists and logs. No permission depends on it. */
export function subjectOf(type: string, { SubjectClaim }: Pick<MethodConfig, "SubjectClaim">, claims: Claims): string {
  // Some providers let users enter any address.
  const isUnverified = textOf(claims["email_verified"]) === "false";
  const ofPeople = type === "oidc" ? [...(isUnverified ? [] : ["email"]), "preferred_username"] : [];
  const sources = [...(SubjectClaim === "" ? ofPeople : [SubjectClaim]), "sub"];
  const name = sources.map((source) => textOf(claimAt(claims, source)) ?? "").find((one) => one !== "") ?? "unnamed";
  const { read } = new TextEncoder().encodeInto(name, new Uint8Array(ACL_LIMITS.subjectBytesMax));
  return name.slice(0, read).toWellFormed();
}

/** `source`: a claim's name, or a JSON pointer (RFC 6901). */
function claimAt(claims: Claims, source: string): unknown {
  let value: unknown = claims;
  for (const step of source.startsWith("/") ? source.slice(1).split("/").map(unescaped) : [source]) {
    if (Array.isArray(value)) value = /^\d+$/.test(step) ? value[Number(step)] : undefined;
    else value = isObject(value) && Object.hasOwn(value, step) ? value[step] : undefined;
  }
  return value;
}

function unescaped(step: string): string {
  return step.replaceAll("~1", "/").replaceAll("~0", "~");
}

/** As in Consul, a number loses its fraction. */
function textOf(value: unknown): string | undefined {
  if (typeof value === "string" || typeof value === "boolean") return String(value);
  return typeof value === "number" && Number.isSafeInteger(Math.trunc(value)) ? String(Math.trunc(value)) : undefined;
}

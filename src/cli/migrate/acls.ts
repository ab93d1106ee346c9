import { Unreachable } from "../errors.ts";
import type { Identity, OwnRow } from "./copy-record.ts";
import { attempt, type Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

interface Policy {
  readonly ID: string;
  readonly Name: string;
  readonly Description: string;
  readonly Rules: string;
  readonly ModifyIndex?: number;
}

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Description: string;
  readonly Policies?: readonly { readonly Name: string }[] | null;
  readonly Roles?: readonly unknown[] | null;
  readonly ServiceIdentities?: readonly unknown[] | null;
  readonly NodeIdentities?: readonly unknown[] | null;
  readonly TemplatedPolicies?: readonly unknown[] | null;
  /** The rules of a token from before Consul 1.4. */
  readonly Rules?: string;
  readonly Local: boolean;
  readonly ExpirationTime?: string;
  readonly Hash?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

/** A policy or token to be written. */
interface Write {
  readonly identity: Identity;
  readonly what: string;
  readonly path: string;
  readonly body: object;
}

/** Other fields, such as `AuthMethod`, are rejected. `Hash` and `CreateIndex` mark a copy, which may have any secret. */
const COPIED_FIELDS = [
  "AccessorID",
  "Description",
  "ServiceIdentities",
  "NodeIdentities",
  "TemplatedPolicies",
  "Local",
  "ExpirationTime",
  "Hash",
  "CreateIndex",
] as const;

const BUILT_IN = "00000000-0000-0000-0000-";
/** The status of both systems while ACLs are disabled. */
const OFF = 401;

/** Copies policies and tokens, if both clusters have ACLs enabled. */
export async function copyAcls(migration: Migration): Promise<{ readonly policies: number; readonly tokens: number }> {
  const { from, to, differences } = migration;
  const theirs = await from.request("acl/policies", { expected: [OFF] });
  if (theirs.status === OFF) return { policies: 0, tokens: 0 };
  const own = await to.request("acl/policies", { expected: [OFF] });
  if (own.status === OFF) {
    differences.push("ACLs are disabled in Konsul, so policies and tokens were not copied: see acl.enabled");
    return { policies: 0, tokens: 0 };
  }
  // All is decided before the first write, which raises the index of ACLs.
  const { writes: policies, deleted } = await planPolicies(migration);
  const tokens = await planTokens(migration, deleted);
  return { policies: await writeAll(migration, policies), tokens: await writeAll(migration, tokens) };
}

/** `deleted`: names of the policies that Konsul will not have. */
async function planPolicies(
  migration: Migration,
): Promise<{ readonly writes: Write[]; readonly deleted: Set<string> }> {
  const { from, to } = migration;
  const known = new Map((await to.json<readonly Policy[]>("acl/policies")).map((policy) => [policy.Name, policy]));
  const all = (await from.json<readonly Policy[]>("acl/policies")).filter(({ ID }) => !ID.startsWith(BUILT_IN));
  const skipped = new Skipped(migration, "policies");
  const [writes, deleted]: [Write[], Set<string>] = [[], new Set()];
  for (const { ID } of all) {
    const { Name, Description, Rules } = await from.json<Policy>(`acl/policy/${ID}`);
    const own = known.get(Name);
    const identity = ["policy", Name] as const;
    const path = own === undefined ? "acl/policy" : `acl/policy/${own.ID}`;
    const differs = async (): Promise<boolean> => (await to.json<Policy>(path)).Rules !== Rules;
    if ((await skipped.reason({ identity, name: Name, own, path: "acl/policies", differs })) === undefined) {
      const body = { ...(own === undefined ? {} : { ID: own.ID }), Name, Description, Rules };
      writes.push({ identity, what: `The policy ${JSON.stringify(Name)}`, path, body });
    } else if (own === undefined) deleted.add(Name);
  }
  skipped.report();
  return { writes, deleted };
}

async function planTokens(migration: Migration, deletedPolicies: ReadonlySet<string>): Promise<Write[]> {
  const { from, to, differences } = migration;
  const known = new Map((await to.json<readonly Token[]>("acl/tokens")).map((token) => [token.AccessorID, token]));
  const skipped = new Skipped(migration, "tokens");
  const writes: Write[] = [];
  let [withoutSecret, withRoles, withRules] = [0, 0, 0];
  for (const { AccessorID } of await from.json<readonly Token[]>("acl/tokens")) {
    const token = await from.json<Token>(`acl/token/${AccessorID}`);
    const { SecretID, Policies, Roles, Rules = "" } = token;
    const rest = Object.fromEntries(COPIED_FIELDS.map((name) => [name, token[name]]));
    const own = known.get(AccessorID);
    const identity = ["token", AccessorID] as const;
    const differs = (): boolean => namesOf(own?.Policies) !== namesOf(Policies);
    if ((await skipped.reason({ identity, name: AccessorID, own, path: "acl/tokens", differs })) !== undefined)
      continue;
    if (SecretID === "<hidden>") {
      withoutSecret += 1;
      continue;
    }
    if ((Roles ?? []).length > 0) withRoles += 1;
    if (Rules !== "") withRules += 1;
    const links = (Policies ?? []).filter(({ Name }) => !deletedPolicies.has(Name)).map(({ Name }) => ({ Name }));
    const body = { ...rest, ...(own === undefined ? { SecretID } : {}), Policies: links };
    const path = own === undefined ? "acl/token" : `acl/token/${AccessorID}`;
    writes.push({ identity, what: `The token ${AccessorID}`, path, body });
  }
  skipped.report();
  if (withoutSecret > 0)
    differences.push(`${withoutSecret} tokens were not copied: --from-token needs acl:write to read their secrets`);
  if (withRoles > 0)
    differences.push(
      `${withRoles} tokens have roles, which Konsul does not support: attach the policies of those roles to them`,
    );
  if (withRules > 0)
    differences.push(
      `${withRules} legacy tokens have rules of their own, which were not copied: attach policies to them`,
    );
  return writes;
}

async function writeAll(migration: Migration, writes: readonly Write[]): Promise<number> {
  let copied = 0;
  for (const { identity, what, path, body } of writes) {
    const put = async (): Promise<void> => {
      const request = { method: "PUT", body: JSON.stringify(body) } as const;
      const written = await migration.to.json<OwnRow>(path, request).catch((cause: unknown) => {
        if (cause instanceof Unreachable) migration.record.noteUnknown(identity);
        throw cause;
      });
      migration.record.noteCopied(identity, written);
    };
    if (await attempt(migration, what, put)) copied += 1;
  }
  return copied;
}

function namesOf(policies: Token["Policies"]): string {
  return (policies ?? [])
    .map(({ Name }) => Name)
    .toSorted()
    .join();
}

import type { ConsulClient } from "../consul-api/client.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import type { Migration } from "./run.ts";

/** What decides permissions besides the ACL objects. */
export interface AclSettings {
  /** Konsul's default policy. */
  readonly isAllowedByDefault: boolean;
  /** Consul's `acl.enable_key_list_policy`. */
  readonly hasListPolicy: boolean;
}

interface DebugConfig {
  readonly ACLDefaultPolicy?: string;
  readonly ACLEnableKeyListPolicy?: boolean;
}

interface AgentSelf {
  readonly Config?: { readonly Server?: boolean };
  readonly DebugConfig?: DebugConfig;
}

interface Namespace {
  readonly Name: string;
  readonly ACLs?: Readonly<Record<string, readonly unknown[] | null>> | null;
}

/** Why nothing that has `read` on a key prefix is copied from a Consul with that setting. */
export const READ_LISTS = "Konsul lacks acl.enable_key_list_policy, so read on a prefix includes list";

/** The status of both systems while ACLs are disabled. */
const OFF = 401;
const DEFAULT_POLICY = "x-consul-default-acl-policy";

const DISABLED = "ACLs are disabled in Konsul. Set acl.enabled";

function allowsOnlyInKonsul(source: string): string {
  return `the default policy is allow in Konsul, but not in ${source}. Set acl.default_policy to deny`;
}

/** What Konsul does with a request without a token. The response tells that to any token. */
async function protectionOf(to: ConsulClient): Promise<"off" | "allow" | "deny"> {
  const { status, headers } = await to.request("acl/policies", { expected: [OFF, 403] });
  if (status === OFF) return "off";
  return headers.get(DEFAULT_POLICY) === "allow" ? "allow" : "deny";
}

/** Why the keys of an etcd with authentication would be less protected in Konsul. */
export async function refusalOfEtcd(to: ConsulClient): Promise<string | undefined> {
  const own = await protectionOf(to);
  if (own === "deny") return undefined;
  return own === "off" ? `etcd has authentication, and ${DISABLED}` : allowsOnlyInKonsul("etcd");
}

/** Why the data of a source that demands client certificates would be less protected in Konsul. */
export async function refusalOfCertificates(to: ConsulClient): Promise<string | undefined> {
  if ((await protectionOf(to)) === "deny" || (await to.demandsCertificate())) return undefined;
  return "the source demands a client certificate, and Konsul needs neither one nor a token. Set acl.enabled with the default policy deny, or tls.client_auth";
}

/** What the clients of an etcd with certificates and no users need in Konsul, if anything. */
export async function adviceForCertificates(to: ConsulClient): Promise<readonly string[]> {
  if ((await protectionOf(to)) !== "deny") return [];
  return [
    "In etcd a certificate alone gives access, but Konsul denies it without a user. Set etcd.client_auth and etcd.ca_file, and for each common name run etcdctl user add NAME --no-password and etcdctl user grant-role NAME ROLE",
  ];
}

/** `off`: Consul has no ACLs. `refusal`: why any data would be less protected in Konsul. */
export async function compareAclSettings(
  migration: Migration,
): Promise<AclSettings | "off" | { readonly refusal: string }> {
  const { from, to, differences } = migration;
  const theirs = await from.request("acl/policies", { expected: [OFF] });
  if (theirs.status === OFF) return "off";
  const own = await protectionOf(to);
  if (own === "off") return { refusal: DISABLED };
  const { Config, DebugConfig: config } = (await ifReadable<AgentSelf>(migration, "agent/self")) ?? {};
  const hasListPolicy = config?.ACLEnableKeyListPolicy === true;
  if (!hasListPolicy && (config === undefined || Config?.Server === false))
    differences.push(
      "It is not known whether Consul's servers set acl.enable_key_list_policy, which is off by default. If they do, tokens with read on a key prefix can list it only in Konsul: run the command with a server in --from and a token with agent:read",
    );
  // Consul has sent the header since version 1.9.
  const wasAllowed = (theirs.headers.get(DEFAULT_POLICY) ?? config?.ACLDefaultPolicy) === "allow";
  const isAllowedByDefault = own === "allow";
  if (isAllowedByDefault && !wasAllowed) return { refusal: allowsOnlyInKonsul("Consul") };
  if (wasAllowed && !isAllowedByDefault)
    differences.push("The default policy is allow in Consul and deny in Konsul: tokens keep only what a rule allows");
  const namespaces = await ifReadable<readonly Namespace[]>(migration, "namespaces");
  const defaults = namespaces?.find(({ Name }) => Name === "default")?.ACLs;
  if (Object.values(defaults ?? {}).flatMap((links) => links ?? []).length > 0)
    return { refusal: "Konsul cannot keep the ACL defaults of Consul's default namespace. Move them to the tokens" };
  return { isAllowedByDefault, hasListPolicy };
}

/** Undefined: this edition lacks the route, or the token the permission. */
async function ifReadable<T>({ from }: Migration, path: string): Promise<T | undefined> {
  return from.json<T>(path).catch((cause: unknown) => {
    if (cause instanceof CommandFailed && !(cause instanceof Unreachable)) return undefined;
    throw cause;
  });
}

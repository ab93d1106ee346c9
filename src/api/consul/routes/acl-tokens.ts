import { tokenDetail, type TokenDetail } from "../../../acl/index.ts";
import { hashSecret as hashOf, unexpectedResult, type AclView } from "../../../app/index.ts";
import { NANOSECONDS_PER_MS } from "../../../base/index.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclCommand, type AclQueries } from "../../../fsm/index.ts";
import { identityRules } from "../acl/identity-rules.ts";
import {
  accessorOf,
  policyNamed,
  policyWithId,
  READ_ONLY,
  READ_ONLY_RULES,
  secretOf,
  tokenFields,
  tokens,
  tokenWith,
  type Policy,
  type TokenEntry,
} from "../acl/objects.ts";
import { readAclFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { readAcl } from "../lists.ts";
import { READ } from "../parameters.ts";
import { read } from "../reads.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route } from "../route.ts";
import { write, writeAclEdit } from "../writes.ts";

const TOKEN =
  "Description, Policies, ServiceIdentities, NodeIdentities, TemplatedPolicies and ExpirationTTL, all optional";

export const TOKEN_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "acl/bootstrap",
    needs: "nothing",
    summary: "Creates the bootstrap token, which has all permissions",
    body: { json: "BootstrapSecret, optional" },
    handle: bootstrap,
  },
  {
    method: "GET",
    path: "acl/tokens",
    needs: ["acl", "read"],
    summary: "All tokens",
    query: {
      ...READ,
      policy: "only tokens with the policy of this ID",
      servicename: "only tokens with the identity of this service",
    },
    handle: listTokens,
  },
  {
    method: "PUT",
    path: "acl/token",
    needs: ["acl", "write"],
    summary: "Creates a token",
    body: { json: TOKEN },
    handle: async (call) => putToken(call, undefined),
  },
  {
    method: "GET",
    path: "acl/token/self",
    needs: "nothing",
    summary: "The token of the request",
    handle: ownToken,
  },
  {
    method: "GET",
    path: "acl/token/{accessor}",
    needs: ["acl", "read"],
    summary: "A token by its accessor ID",
    query: { ...READ, expanded: "includes the full policies" },
    handle: oneToken,
  },
  {
    method: "PUT",
    path: "acl/token/{accessor}/clone",
    needs: ["acl", "write"],
    summary: "Clones a token",
    body: { json: "Description, optional" },
    handle: cloneToken,
  },
  {
    method: "PUT",
    path: "acl/token/{accessor}",
    needs: ["acl", "write"],
    summary: "Updates a token",
    body: { json: TOKEN },
    handle: async (call) => putToken(call, accessorOf(call.name)),
  },
  {
    method: "DELETE",
    path: "acl/token/{accessor}",
    needs: ["acl", "write"],
    summary: "Deletes a token",
    handle: deleteToken,
  },
];

const ALL = { all: "acl" } as const;

async function bootstrap(call: Call): Promise<Reply> {
  const fields = await readAclFields(call.request, true);
  const secret = fields.text("BootstrapSecret") || crypto.randomUUID();
  const accessor = crypto.randomUUID();
  const detail = { ...NEW_TOKEN, secret, createTime: now(call) };
  const token = { accessor, description: "Bootstrap Token (Global Management)", policies: [MANAGEMENT_POLICY] };
  const result = await writeAclEdit(call, () => [
    { kind: "acl-bootstrap", accessor, secretHash: hashOf(secret), resetIndex: 0 },
    toCommand({ ...token, expiresAt: 0, detail }),
  ]);
  if (result.kind === "acl-bootstrapped") {
    throw new ConsulError(403, `Permission denied: ACL bootstrap no longer allowed (reset index: ${result.index})`);
  }
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
  return json({ ...tokenResponse(call, accessor), ID: secret });
}

const NEW_TOKEN: TokenDetail = {
  secret: "",
  createTime: "",
  isLocal: false,
  serviceIdentities: [],
  nodeIdentities: [],
  templatedPolicies: [],
  rules: [],
  isReadOnly: false,
};

function now({ context }: Call): string {
  return new Date(context.clock.wall()).toISOString();
}

function rowOf({ context }: Call, accessor: string): TokenEntry | undefined {
  return tokenWith(context.replica.fsm.acl, accessor);
}

function tokenResponse(call: Call, accessor: string): Readonly<Record<string, unknown>> {
  const row = rowOf(call, accessor);
  if (row === undefined) throw new ConsulError(404, "Requested token does not exist: ACL not found");
  return tokenFields(call.context.replica.fsm.acl, row, true);
}

async function listTokens(call: Call): Promise<Reply> {
  const { query } = call;
  const given = ["policy", "role", "authmethod", "servicename"].filter((name) => query.has(name));
  if (given.length > 1) throw badRequest("can only filter by one of: policy, role, authmethod, servicename");
  const policy = policyWithId(call.context.replica.fsm.acl, query.text("policy") ?? "")?.name;
  const service = JSON.stringify(query.text("servicename") ?? "");
  return readAcl(call, function* (acl, allows) {
    const showsSecret = allows({ resource: "acl", level: "write", name: "" });
    for (const token of tokens(acl)) {
      const [accessor, row] = token;
      const identities = JSON.stringify(tokenDetail(acl, accessor)?.serviceIdentities ?? []);
      const isWanted =
        given.length === 0 ||
        (given[0] === "policy" && policy !== undefined && row.policies.includes(policy)) ||
        (given[0] === "servicename" && identities.includes(service));
      yield isWanted ? tokenFields(acl, token, showsSecret) : undefined;
    }
  });
}

function oneToken(call: Call): Reply | Promise<Reply> {
  return read(call, {
    scope: ALL,
    handle: () => {
      const accessor = accessorOf(call.name);
      const showsSecret = call.access.allows({ resource: "acl", level: "write", name: "" });
      const row = rowOf(call, accessor);
      if (row === undefined) throw new ConsulError(404, "Requested token does not exist: ACL not found");
      const { acl } = call.context.replica.fsm;
      const fields = tokenFields(acl, row, showsSecret);
      if (!call.query.has("expanded")) return json(fields);
      const expanded = row[1].policies.flatMap((name) => policyNamed(acl, name) ?? []);
      return json({ ...fields, ExpandedPolicies: expanded.map((one) => one.fields), ExpandedRoles: null });
    },
  });
}

function ownToken(call: Call): Reply {
  const accessor = call.caller.accessor;
  if (accessor === undefined) throw new ConsulError(403, "ACL not found");
  // Native tokens store only a hash of the secret, but the caller has just presented it.
  const secret = call.caller.secret === undefined ? {} : { SecretID: call.caller.secret };
  return json(
    { ...tokenResponse(call, accessor), ...secret },
    {
      state: { consistency: "leader", index: call.context.replica.fsm.indexOf(ALL) },
    },
  );
}

/** The policies that a body links to by ID or name. @throws ConsulError */
function linksOf(acl: AclQueries, look: AclView, fields: Fields): readonly Policy[] {
  const role = fields.objects("Roles")[0];
  if (role !== undefined) throw serverError(`No such ACL role with name "${role.text("Name") || role.text("ID")}"`);
  const links = fields.objects("Policies").map((link) => {
    const [id, name] = [link.text("ID"), link.text("Name")];
    const found = id === "" ? policyNamed(look, name) : policyWithId(acl, id, look);
    if (found === undefined)
      throw serverError(`No such ACL policy with ${id === "" ? `name "${name}"` : `ID "${id}"`}`);
    return found;
  });
  return [...new Map(links.map((policy) => [policy.name, policy] as const)).values()];
}

interface Written {
  readonly accessor: string;
  readonly secretHash?: string;
  readonly description: string;
  readonly policies: readonly string[];
  readonly expiresAt: number;
  readonly detail: TokenDetail;
}

function toCommand({ detail, ...token }: Written): AclCommand<"acl-token-write"> {
  return { kind: "acl-token-write", ...token, detail: JSON.stringify(detail) };
}

async function editToken(call: Call, compute: (look: AclView) => Written): Promise<void> {
  const result = await writeAclEdit(call, (look) => [toCommand(compute(look))]);
  if (result.kind === "acl-exists") throw serverError("Invalid Token: AccessorID is already in use");
  if (result.kind === "acl-not-found") throw new ConsulError(404, "Cannot find token to update: ACL not found");
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
}

async function putToken(call: Call, known: string | undefined): Promise<Reply> {
  const { replica, clock } = call.context;
  const fields = await readAclFields(call.request, true);
  const accessor = known ?? (fields.text("AccessorID") || crypto.randomUUID());
  const fresh = fields.text("SecretID") || crypto.randomUUID();
  const ttlMs = (fields.duration("ExpirationTTL") ?? 0) / NANOSECONDS_PER_MS;
  const given = fields.text("ExpirationTime");
  const expiresAt = ttlMs > 0 ? clock.wall() + ttlMs : given === "" || given.startsWith("0001") ? 0 : Date.parse(given);
  const identities = identityRules(fields, call.context.datacenter);
  await editToken(call, (look) => {
    const before = known === undefined ? undefined : tokenDetail(look, known);
    const secret = known === undefined ? fresh : secretOf(look.token(known), before);
    if (known === undefined && replica.fsm.acl.identify(hashOf(secret)) !== undefined)
      throw serverError("Invalid Token: SecretID is already in use");
    const links = linksOf(replica.fsm.acl, look, fields);
    const isReadOnly = links.some(({ name }) => name === READ_ONLY);
    return {
      accessor,
      ...(known === undefined ? { secretHash: hashOf(secret) } : {}),
      description: fields.text("Description"),
      policies: links.map(({ name }) => name).filter((name) => name !== READ_ONLY),
      expiresAt: Math.floor(expiresAt),
      detail: {
        secret,
        createTime: before?.createTime ?? now(call),
        isLocal: before?.isLocal ?? fields.boolean("Local"),
        serviceIdentities: fields.list("ServiceIdentities"),
        nodeIdentities: fields.list("NodeIdentities"),
        templatedPolicies: fields.list("TemplatedPolicies"),
        rules: isReadOnly ? [...identities, READ_ONLY_RULES] : identities,
        isReadOnly,
      },
    };
  });
  return json(tokenResponse(call, accessor));
}

async function cloneToken(call: Call): Promise<Reply> {
  const source = accessorOf(call.name);
  const fields = await readAclFields(call.request, true);
  const [accessor, secret] = [crypto.randomUUID(), crypto.randomUUID()];
  await editToken(call, (look) => {
    const row = tokenWith(look, source)?.[1];
    if (row === undefined) throw new ConsulError(404, "Cannot find token to clone: ACL not found");
    return {
      accessor,
      secretHash: hashOf(secret),
      description: fields.text("Description") || row.description,
      policies: row.policies,
      expiresAt: row.expiresAt,
      detail: { ...(tokenDetail(look, source) ?? NEW_TOKEN), secret, createTime: now(call) },
    };
  });
  return json(tokenResponse(call, accessor));
}

async function deleteToken(call: Call): Promise<Reply> {
  const accessor = accessorOf(call.name);
  if (accessor === ANONYMOUS) throw serverError("Delete operation not permitted on the anonymous token");
  if (accessor === call.caller.accessor)
    throw serverError("Deletion of the request's authorization token is not permitted");
  const result = await write(call, { kind: "acl-token-delete", accessor });
  if (result.kind === "acl-not-found") throw new ConsulError(404, "Cannot find token to delete: ACL not found");
  return json(true);
}

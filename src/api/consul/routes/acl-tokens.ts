import { tokenDetail, type TokenDetail } from "../../../acl/index.ts";
import {
  hashSecret as hashOf,
  hasInitialToken,
  retryWithoutLeader,
  settledBootstrapIndex,
  TOKEN_SOURCE_HEADER,
  unexpectedResult,
  type AclView,
} from "../../../app/index.ts";
import { ACL_LIMITS, ANONYMOUS, MANAGEMENT_POLICY, type AclCommand } from "../../../fsm/index.ts";
import { readGrants } from "../acl/grants.ts";
import {
  accessorOf,
  policyNamed,
  policyWithId,
  secretOf,
  tokenFields,
  tokens,
  tokenWith,
  type TokenEntry,
} from "../acl/objects.ts";
import { checkTokenUpdate, chosenSecret, readNewToken } from "../acl/token-body.ts";
import { descriptionIn, readAclFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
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
    handle: createToken,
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
    handle: updateToken,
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
  // It needs no token, so its limit is low.
  const fields = await readAclFields(call.request, true, 4096);
  fields.rejectUnknown("BootstrapSecret");
  const secret = chosenSecret(fields, "BootstrapSecret");
  const { context } = call;
  if (hasInitialToken(context.access))
    throw alreadyBootstrapped(await retryWithoutLeader(context.clock, async () => settledBootstrapIndex(context)));
  const accessor = crypto.randomUUID();
  const detail = { ...NEW_TOKEN, secret, createTime: now(call) };
  const token = { accessor, description: "Bootstrap Token (Global Management)", policies: [MANAGEMENT_POLICY] };
  const result = await writeAclEdit(call, () => [
    { kind: "acl-bootstrap", accessor, secretHash: hashOf(secret), resetIndex: 0 },
    toCommand({ ...token, expiresAt: 0, detail }),
  ]);
  if (result.kind === "acl-bootstrapped") throw alreadyBootstrapped(result.index);
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
  return json({ ...tokenResponse(call, accessor), ID: secret });
}

function alreadyBootstrapped(index: number): ConsulError {
  return new ConsulError(403, `Permission denied: ACL bootstrap no longer allowed (reset index: ${index})`);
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

function tokenResponse(call: Call, accessor: string, showsSecret = true): Readonly<Record<string, unknown>> {
  const row = rowOf(call, accessor);
  if (row === undefined) throw new ConsulError(404, "Requested token does not exist: ACL not found");
  return tokenFields(call.context.replica.fsm.acl, row, showsSecret);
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
  const isOwn = !call.request.headers.has(TOKEN_SOURCE_HEADER);
  const secret = isOwn && call.caller.secret !== undefined ? { SecretID: call.caller.secret } : {};
  return json(
    { ...tokenResponse(call, accessor, isOwn), ...secret },
    {
      state: { consistency: "leader", index: call.context.replica.fsm.indexOf(ALL) },
    },
  );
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
  const text = JSON.stringify(detail);
  if (Buffer.byteLength(text) > ACL_LIMITS.detailBytesMax)
    throw serverError("Invalid Token: too many ServiceIdentities, NodeIdentities and TemplatedPolicies: use a policy");
  return { kind: "acl-token-write", ...token, detail: text };
}

async function editToken(call: Call, compute: (look: AclView) => Written): Promise<void> {
  const result = await writeAclEdit(call, (look) => [toCommand(compute(look))]);
  if (result.kind === "acl-exists") throw serverError("Invalid Token: AccessorID is already in use");
  if (result.kind === "acl-not-found") throw new ConsulError(404, "Cannot find token to update: ACL not found");
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
}

async function createToken(call: Call): Promise<Reply> {
  const { replica, clock, datacenter } = call.context;
  const fields = await readAclFields(call.request, true);
  const { accessor, secret, expiresAt, isLocal } = readNewToken(fields, clock.wall());
  await editToken(call, (look) => {
    const { acl } = replica.fsm;
    // An accessor ID is public, so it must not be any token's secret.
    for (const [name, id] of Object.entries({ AccessorID: accessor, SecretID: secret }))
      if (acl.token(id) !== undefined || acl.identify(hashOf(id)) !== undefined)
        throw serverError(`Invalid Token: ${name} is already in use`);
    const { policies, ...grants } = readGrants(fields, { acl, look, datacenter, before: undefined });
    const detail = { secret, createTime: now(call), isLocal, ...grants };
    return { accessor, secretHash: hashOf(secret), description: descriptionIn(fields), policies, expiresAt, detail };
  });
  return json(tokenResponse(call, accessor));
}

async function updateToken(call: Call): Promise<Reply> {
  const { replica, datacenter } = call.context;
  const accessor = accessorOf(call.name);
  const fields = await readAclFields(call.request, true);
  await editToken(call, (look) => {
    const [token, before] = [tokenWith(look, accessor), tokenDetail(look, accessor)];
    if (token === undefined) throw new ConsulError(404, "Cannot find token to update: ACL not found");
    const [[, row], isLocal] = [token, before?.isLocal ?? false];
    checkTokenUpdate(fields, token, isLocal);
    const { policies, ...grants } = readGrants(fields, { acl: replica.fsm.acl, look, datacenter, before });
    const detail = { secret: secretOf(row, before), createTime: before?.createTime ?? now(call), isLocal, ...grants };
    return { accessor, description: descriptionIn(fields), policies, expiresAt: row.expiresAt, detail };
  });
  return json(tokenResponse(call, accessor));
}

async function cloneToken(call: Call): Promise<Reply> {
  const source = accessorOf(call.name);
  const fields = await readAclFields(call.request, true);
  fields.rejectUnknown("Description");
  const [accessor, secret] = [crypto.randomUUID(), crypto.randomUUID()];
  await editToken(call, (look) => {
    const row = tokenWith(look, source)?.[1];
    const isExpired = row !== undefined && row.expiresAt !== 0 && row.expiresAt <= call.context.clock.wall();
    if (row === undefined || isExpired) throw new ConsulError(404, "Cannot find token to clone: ACL not found");
    return {
      accessor,
      secretHash: hashOf(secret),
      description: descriptionIn(fields) || row.description,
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

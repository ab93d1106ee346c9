import { grantsOfToken, rulesOfGrants, tokenDetail, type TokenDetail, type TokenGrants } from "../../../acl/index.ts";
import {
  hashSecret as hashOf,
  hasInitialToken,
  LOGIN_TOKENS_MAX,
  checkBootstrapOrigin,
  loginCommand,
  refuseLinkToken,
  retryWithoutLeader,
  settledBootstrapIndex,
  TOKEN_SOURCE_HEADER,
  tokenChanges,
  unexpectedResult,
  type AclEditView,
  type ComputeAclChanges,
} from "../../../app/index.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclQueries } from "../../../fsm/index.ts";
import { GRANTS, readGrants, readRoles, validated } from "../acl/grants.ts";
import {
  accessorOf,
  policyNamed,
  policyWithId,
  roleFields,
  syntheticPolicy,
  tokenFields,
  tokens,
  tokenWith,
  type Json,
} from "../acl/objects.ts";
import {
  bodyWarnings,
  checkClonedGrants,
  checkSameToken,
  readBootstrapSecret,
  readCredentials,
} from "../acl/token-body.ts";
import { checkKeptExpiry, expiryOffsetOf, expiryWarnings, newExpiry } from "../acl/token-expiry.ts";
import { descriptionIn, readAclFields } from "../body.ts";
import { badRequest, ConsulError, serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { readAcl, readAclObject } from "../lists.ts";
import { READ } from "../parameters.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { write, writeAclEdit } from "../writes.ts";

const TOKEN = `Description, Roles, ${GRANTS}, and ExpirationTTL, all optional`;

export const TOKEN_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "acl/bootstrap",
    needs: "nothing",
    summary: "Creates the bootstrap token, which has all permissions",
    body: { json: "BootstrapSecret, optional" },
    skipsDetour: true,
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
      role: "only tokens with the role of this ID",
      authmethod: "only tokens from logins with this auth method",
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
    // The anonymous token must not be taken for the caller's.
    covers: () => [{ resource: "acl", level: "write", name: "" }],
    needs: "nothing",
    summary: "The token of the request",
    handle: ownToken,
  },
  {
    method: "GET",
    path: "acl/token/{accessor}",
    needs: ["acl", "read"],
    summary: "A token by its accessor ID",
    query: { ...READ, expanded: "includes its roles, and the rules of its policies and identities" },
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

async function bootstrap(call: ServerCall): Promise<Reply> {
  // It needs no token, so its limit is low.
  const fields = await readAclFields(call.request, true, 4096);
  const secret = readBootstrapSecret(fields);
  const { context } = call;
  checkBootstrapOrigin(context, call);
  if (hasInitialToken(context.access))
    throw alreadyBootstrapped(await retryWithoutLeader(context.clock, async () => settledBootstrapIndex(context)));
  const accessor = crypto.randomUUID();
  const createTime = new Date(context.clock.wall()).toISOString();
  const detail = JSON.stringify({ ...NEW_TOKEN, secret, createTime, isBootstrap: true });
  const description = descriptionIn(fields) || "Bootstrap Token (Global Management)";
  const token = { accessor, description, policies: [MANAGEMENT_POLICY] };
  const result = await writeAclEdit(call, () => [
    { kind: "acl-bootstrap", accessor, secretHash: hashOf(secret), resetIndex: 0 },
    { kind: "acl-token-write", ...token, expiresAt: 0, detail },
  ]);
  if (result.kind === "acl-bootstrapped") throw alreadyBootstrapped(result.index);
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
  logWarnings(call, accessor, bodyWarnings(fields, "BootstrapSecret"));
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

function tokenResponse({ context }: Call, accessor: string, showsSecret = true): Json {
  const { acl } = context.replica.fsm;
  const token = tokenWith(acl, accessor);
  if (token === undefined) throw new ConsulError(404, "Requested token does not exist: ACL not found");
  return tokenFields(acl, token, showsSecret);
}

async function listTokens(call: Call): Promise<Reply> {
  const { query } = call;
  const [filter, other] = ["policy", "role", "authmethod", "servicename"].filter(
    (name) => query.text(name) !== undefined,
  );
  if (other !== undefined) throw badRequest("can only filter by one of: policy, role, authmethod, servicename");
  const wanted = query.text(filter ?? "") ?? "";
  return readAcl(call, function* (acl, allows) {
    const showsSecret = allows({ resource: "acl", level: "write", name: "" });
    const policy = policyWithId(call.context.replica.fsm.acl, wanted)?.name ?? "";
    const isWanted = (accessor: string): boolean => {
      const { policies, roles, login, serviceIdentities, templatedPolicies } = grantsOfToken(acl, accessor);
      if (filter === "policy") return policies.includes(policy);
      if (filter === "role") return roles.includes(wanted);
      if (filter === "authmethod") return login?.method === wanted;
      const services = [...serviceIdentities, ...templatedPolicies.filter((one) => one.template === "builtin/service")];
      return services.some(({ name }) => name.toLowerCase() === wanted.toLowerCase());
    };
    for (const token of tokens(acl))
      yield filter === undefined || isWanted(token[0]) ? tokenFields(acl, token, showsSecret) : undefined;
  });
}

function oneToken(call: Call): Reply | Promise<Reply> {
  return readAclObject(call, "token", (acl) => {
    const token = tokenWith(acl, accessorOf(call.name));
    if (token === undefined) return undefined;
    const fields = tokenFields(acl, token, call.access.allows({ resource: "acl", level: "write", name: "" }));
    return call.query.has("expanded") ? { ...fields, ...expansionOf(call, acl, token[0]) } : fields;
  });
}

/** All that grants something to a token, directly or through its roles. */
function expansionOf({ context }: Call, acl: AclQueries, accessor: string): Json {
  const { roles } = acl.links(accessor);
  const all = [grantsOfToken(acl, accessor), ...roles];
  const linked = all.flatMap(({ policies }) => policies).flatMap((name) => policyNamed(acl, name) ?? []);
  const named = linked.map(({ fields }) => fields);
  const implied = all
    .flatMap((grants) => rulesOfGrants({ ...grants, policies: [] }, context.datacenter))
    .map(({ kind, template = kind, name, rules }) =>
      syntheticPolicy(`synthetic policy generated from ${template} ${name}`.trim(), rules),
    );
  return {
    ExpandedPolicies: [...new Map([...named, ...implied].map((policy) => [policy["ID"], policy])).values()],
    ExpandedRoles: roles.length === 0 ? null : roles.map((role) => roleFields(acl, role)),
    AgentACLDefaultPolicy: context.access.isAllowedByDefault ? "allow" : "deny",
    AgentACLDownPolicy: "extend-cache",
    ResolvedByAgent: context.ownNodeName(),
  };
}

function ownToken(call: Call): Reply {
  const accessor = call.caller.accessor;
  if (accessor === undefined) throw new ConsulError(403, "ACL not found");
  // Throws for an expired token, which stays stored for a while.
  call.caller.judged(true);
  // Native tokens and those of logins store only a hash of the secret, but the caller has just presented it.
  const isOwn = !call.request.headers.has(TOKEN_SOURCE_HEADER);
  const secret = isOwn && call.caller.secret !== undefined ? { SecretID: call.caller.secret } : {};
  return json(
    { ...tokenResponse(call, accessor, isOwn), ...secret },
    {
      state: { consistency: "leader", index: call.context.replica.fsm.indexOf(ALL) },
    },
  );
}

async function editToken(call: Call, compute: ComputeAclChanges): Promise<void> {
  const result = await writeAclEdit(call, (look) => validated("Token", () => compute(look)));
  if (result.kind === "acl-exists") throw serverError("Invalid Token: AccessorID is already in use");
  if (result.kind === "acl-too-many")
    throw serverError(`Invalid Token: an auth method may have at most ${result.countMax} tokens`);
  if (result.kind === "acl-not-found") throw new ConsulError(404, "Cannot find token to update: ACL not found");
  if (result.kind !== "acl-changed") throw unexpectedResult(result);
}

function grantsIn({ context }: Call, fields: Fields, look: AclEditView): TokenGrants {
  return { ...readGrants(context, fields, look), roles: readRoles(fields, look) };
}

function logWarnings({ context }: Call, accessor: string, warnings: Iterable<string>): void {
  for (const warning of warnings) context.logger.warn(warning, { accessor });
}

/** A migrated token of a login, which can log out here. Consul does not record who has logged in. */
const COPIED_LOGIN = { subject: "(copied from Consul)", node: "", tokensMax: LOGIN_TOKENS_MAX };

async function createToken(call: Call): Promise<Reply> {
  const { context } = call;
  const fields = await readAclFields(call.request, true);
  const { accessor, secret } = readCredentials(fields);
  const now = context.clock.wall();
  const expiresAt = newExpiry(fields, now);
  const expiryOffset = expiryOffsetOf(fields);
  const method = fields.text("AuthMethod");
  await editToken(call, (look) => {
    const { acl } = context.replica.fsm;
    // An accessor ID is public, so it must not be any token's secret.
    for (const [name, id] of Object.entries({ AccessorID: accessor, SecretID: secret }))
      if (acl.token(id) !== undefined || acl.identify(hashOf(id)) !== undefined)
        throw serverError(`Invalid Token: ${name} is already in use`);
    const token = { accessor, description: descriptionIn(fields), expiryOffset, ...grantsIn(call, fields, look) };
    const created = { expiresAt, isLocal: fields.boolean("Local"), secretHash: hashOf(secret) };
    if (acl.authMethod(method) === undefined)
      return tokenChanges(context, look, { ...token, created: { ...created, secret } });
    const login = { ...COPIED_LOGIN, method, revision: acl.methodRevision(method) };
    return [loginCommand(context, look, { ...token, ...created, ...login })];
  });
  logWarnings(call, accessor, [...bodyWarnings(fields, "SecretID"), ...expiryWarnings(fields, now, expiresAt)]);
  return json({ ...tokenResponse(call, accessor), SecretID: secret });
}

async function updateToken(call: Call): Promise<Reply> {
  const { context } = call;
  const accessor = accessorOf(call.name);
  const fields = await readAclFields(call.request, true);
  const now = context.clock.wall();
  let expiresAt = 0;
  await editToken(call, (look) => {
    const token = tokenWith(look, accessor);
    if (token === undefined) throw new ConsulError(404, "Cannot find token to update: ACL not found");
    checkSameToken(fields, look, token);
    ({ expiresAt } = token[1]);
    checkKeptExpiry(fields, now, accessor, expiresAt);
    const edit = { accessor, description: descriptionIn(fields), becomesLocal: fields.boolean("Local") };
    return tokenChanges(context, look, {
      ...edit,
      expiryOffset: expiryOffsetOf(fields),
      ...grantsIn(call, fields, look),
    });
  });
  logWarnings(call, accessor, [...bodyWarnings(fields), ...expiryWarnings(fields, now, expiresAt)]);
  return json(tokenResponse(call, accessor));
}

async function cloneToken(call: Call): Promise<Reply> {
  const { context } = call;
  const source = accessorOf(call.name);
  refuseLinkToken(source);
  const fields = await readAclFields(call.request, true);
  const now = context.clock.wall();
  const accessor = crypto.randomUUID();
  const secret = crypto.randomUUID();
  let expiresAt = 0;
  await editToken(call, (look) => {
    const row = tokenWith(look, source)?.[1];
    const isExpired = row !== undefined && row.expiresAt !== 0 && row.expiresAt <= now;
    if (row === undefined || isExpired) throw new ConsulError(404, "Cannot find token to clone: ACL not found");
    const { login, ...stored } = grantsOfToken(look, source);
    if (login !== undefined) throw serverError("Cannot clone a token created from an auth method");
    // Release 0.4.0 stored node identities without a datacenter.
    const nodeIdentities = stored.nodeIdentities.map(({ name, datacenter }) => ({
      name,
      datacenter: datacenter || context.datacenter,
    }));
    const grants = { ...stored, nodeIdentities };
    checkSameToken(fields, look, [source, row]);
    checkClonedGrants(fields, grantsIn(call, fields, look), grants);
    expiresAt = newExpiry(fields, now, row.expiresAt);
    const isLocal = fields.boolean("Local") || (tokenDetail(look, source)?.isLocal ?? false);
    const created = { secret, secretHash: hashOf(secret), expiresAt, isLocal };
    const description = descriptionIn(fields) || row.description;
    const expiryOffset = expiryOffsetOf(fields) ?? tokenDetail(look, source)?.expiryOffset;
    return tokenChanges(context, look, { accessor, description, expiryOffset, ...grants, created });
  });
  logWarnings(call, accessor, [...bodyWarnings(fields), ...expiryWarnings(fields, now, expiresAt)]);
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

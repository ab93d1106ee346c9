import { grantsOfToken, NO_GRANTS } from "../../../acl/index.ts";
import {
  ApiError,
  canForward,
  checkBootstrapOrigin,
  checkUnchanged,
  forwardToLeader,
  hashSecret,
  hasInitialToken,
  settledBootstrapIndex,
  tokenChanges,
  toResponse,
  write,
  writeFailure,
  type AclEditView,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import { ANONYMOUS, MANAGEMENT_POLICY } from "../../../fsm/index.ts";
import { bodyOf } from "../../http/index.ts";
import {
  ACLS_DISABLED,
  CAS_OR_DISABLED,
  changeAclFromState,
  deleteAcl,
  failureOf,
  requireEnabled,
} from "../acl-writes.ts";
import { checkAclName, readBootstrapSecret } from "../bodies/acl-body.ts";
import { TOKEN_BODY, TOKEN_CHANGE_BODY } from "../bodies/grant-schemas.ts";
import { readToken, readTokenChange } from "../bodies/grants-body.ts";
import { BOOTSTRAP_BODY, jsonBody } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { ACL_CAS, NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN, ANY_TOKEN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { ANONYMOUS_TOKEN, BOOTSTRAP_TOKEN, TOKEN, TOKEN_CHANGED, TOKEN_CREATED, TOKEN_LIST } from "../schemas/acl.ts";
import { anyOf } from "../schemas/schema.ts";
import { fieldsOfPlainToken, tokenFields } from "../token-fields.ts";
import { TOKEN_FILTERS, tokenListOf } from "../token-list.ts";

const ACCESSOR = "the accessor ID of the token, not its secret";
const NO_TOKEN = "the token does not exist";

/** ACL tokens. */
export function tokenRoutes(router: Router): void {
  router
    .post("/acl/bootstrap", bootstrapAcl, {
      needs: "open",
      skipsDetour: true,
      summary: "Creates the bootstrap token, which has all permissions",
      body: jsonBody(BOOTSTRAP_BODY, { required: false }),
      responses: {
        200: BOOTSTRAP_TOKEN,
        ...WRITE_FAILURES,
        403: "the caller is not on this server's host",
        409: "ACLs are disabled, or already bootstrapped: the message explains how to reset that",
      },
    })
    .get("/acl/tokens", listTokens, {
      needs: ACL_ADMIN,
      summary: "Lists tokens, without their secrets",
      query: [...TOKEN_FILTERS, ...NON_BLOCKING_READ],
      responses: { 200: TOKEN_LIST, 409: ACLS_DISABLED },
    })
    .post("/acl/tokens", createToken, {
      needs: ACL_ADMIN,
      summary: "Creates a token. The body needs at least one of the lists, which may be empty",
      body: jsonBody(TOKEN_BODY),
      responses: { 200: TOKEN_CREATED, ...WRITE_FAILURES, 409: ACLS_DISABLED },
    })
    .get("/acl/tokens/self", ownToken, {
      needs: ANY_TOKEN,
      summary: "Reads the token of the request",
      query: NON_BLOCKING_READ,
      responses: {
        200: anyOf([TOKEN, ANONYMOUS_TOKEN], "the token"),
        404: "the token was just deleted",
        409: ACLS_DISABLED,
      },
    })
    .get("/acl/tokens/:id", getToken, {
      needs: ACL_ADMIN,
      summary: "Reads a token",
      name: ACCESSOR,
      query: NON_BLOCKING_READ,
      responses: { 200: TOKEN, 404: NO_TOKEN, 409: ACLS_DISABLED },
    })
    .put("/acl/tokens/:id", updateToken, {
      needs: ACL_ADMIN,
      summary: "Replaces the fields of a token that the body has",
      query: [ACL_CAS],
      name: ACCESSOR,
      body: jsonBody(TOKEN_CHANGE_BODY),
      responses: { 200: TOKEN_CHANGED, ...WRITE_FAILURES, 404: NO_TOKEN, 409: CAS_OR_DISABLED },
    })
    .delete("/acl/tokens/:id", deleteToken, {
      needs: ACL_ADMIN,
      summary: "Deletes a token",
      query: [ACL_CAS],
      name: ACCESSOR,
      responses: { 200: TOKEN_CHANGED, ...WRITE_FAILURES, 404: NO_TOKEN, 409: CAS_OR_DISABLED },
    });
}

/**
 * A client on a server's host may create the bootstrap token, once. To repeat that, it must be able to write the index
 * from the error into a file on the leader's host.
 */
async function bootstrapAcl(context: ServerContext, call: Call<typeof BOOTSTRAP_TOKEN>): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  checkBootstrapOrigin(context, call);
  const { accessor, secret, secretHash } = newCredentials(await readBootstrapSecret(request));
  // After a redirect, the client would not be on the leader's host.
  if (context.replica.leadingTerm() === undefined && canForward(context, call)) {
    // The leader may still lack the configured token, which no caller may get ahead of.
    if (hasInitialToken(context.access)) await settledBootstrapIndex(context);
    return toResponse(await forwardToLeader(context, call, { body: await bodyOf(request) }));
  }
  const resetIndex = await readReset(context);
  const done = await lastBootstrapIndex(context);
  // Rejected without a log entry, because this route needs no token.
  if (done !== undefined && done !== resetIndex) throw alreadyBootstrapped(context, done);
  const command = { kind: "acl-bootstrap", accessor, secretHash, resetIndex } as const;
  const result = await write(context, call, command, { forwards: false });
  if (result.kind === "acl-bootstrapped") throw alreadyBootstrapped(context, result.index);
  if (result.kind !== "acl-changed") throw failureOf(result);
  await clearReset(context);
  context.logger.warn("The ACL bootstrap token was created", { accessor, request_id: respond.requestId });
  return respond.json({ accessor_id: accessor, secret, policies: [MANAGEMENT_POLICY] });
}

/** Undefined: there was none, or this server is not the leader. @throws ApiError */
async function lastBootstrapIndex(context: ServerContext): Promise<number | undefined> {
  const { access, replica } = context;
  const isLeader = replica.leadingTerm() !== undefined;
  if (!hasInitialToken(access)) return isLeader ? replica.fsm.acl.bootstrapIndex : undefined;
  if (!isLeader) throw writeFailure({ kind: "refused", refusal: replica.notLeaderRefusal() });
  return settledBootstrapIndex(context);
}

/** Names the leader, as a redirect does: whoever needs this has no token to ask for it. */
function alreadyBootstrapped({ aclReset, replica }: ServerContext, index: number): ApiError {
  const { core, self } = replica.status();
  const { id = "", name = "", address = "", httpAddress = "" } = core.membership.members.get(self) ?? {};
  return new ApiError(
    "conflict",
    `The bootstrap token was already created. If it is lost, write ${index} into the file ${aclReset.file} on the ` +
      `leader's host, ${name} (${httpAddress}), and retry`,
    { fields: { reset_index: index, leader: { id, name, address, http_address: httpAddress } } },
  );
}

/** Reads the bootstrap reset file. Root often creates it, and then the agent may not be allowed to read it. */
async function readReset({ aclReset }: ServerContext): Promise<number> {
  try {
    return await aclReset.read();
  } catch (cause) {
    throw new ApiError(
      "conflict",
      `The leader cannot read ${aclReset.file} (${messageOf(cause)}): make the file readable for the agent's user, and retry`,
    );
  }
}

/**
 * Must not fail the request: only this response has the new token's secret, and the index in the file is now obsolete.
 */
async function clearReset({ aclReset, logger }: ServerContext): Promise<void> {
  try {
    await aclReset.clear();
  } catch (cause) {
    logger.warn("The ACL bootstrap reset file cannot be removed", { why: messageOf(cause) });
  }
}

export async function listTokens(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  const fieldsOf = tokenListOf(query);
  await prepareRead(context, call, query);
  const { acl } = context.replica.fsm;
  return listResponse(context, call, { scopes: [{ all: "acl" }], fields: () => fieldsOf(acl.moment()) });
}

/** Only this response contains the secret. */
async function createToken(context: Context, call: Call<typeof TOKEN_CREATED>): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const { description, grants: given, ttlMs } = await readToken(request, context.datacenter);
  const grants = { ...NO_GRANTS, roles: [], ...given };
  const { accessor, secret, secretHash } = newCredentials();
  const expiresAt = ttlMs === undefined ? 0 : context.clock.wall() + ttlMs;
  const modifyIndex = await changeAclFromState(context, call, (look) =>
    tokenChanges(context, look, {
      accessor,
      description,
      ...grants,
      roles: roleIdsOf(look, grants.roles),
      created: { secretHash, expiresAt },
    }),
  );
  // Not from the state: this server may not have applied the write yet.
  const row = { description, expiresAt, createIndex: modifyIndex, modifyIndex };
  return respond.json({ ...fieldsOfPlainToken(accessor, row, grants), secret });
}

export async function getToken(context: Context, call: Call<typeof TOKEN>, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  return call.respond.json(tokenFields(context.replica.fsm.acl, nameOf(call)));
}

/** The caller's own token. */
async function ownToken(
  context: Context,
  call: Call<typeof TOKEN | typeof ANONYMOUS_TOKEN>,
  query: Query,
): Promise<Response> {
  const { respond, caller } = call;
  requireEnabled(context);
  await prepareRead(context, call, query);
  if (caller.actor === ANONYMOUS) return respond.json({ accessor_id: ANONYMOUS, policies: [] });
  return respond.json(tokenFields(context.replica.fsm.acl, caller.actor));
}

async function updateToken(context: Context, call: Call<typeof TOKEN_CHANGED>, query: Query): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const accessor = nameOf(call);
  const { description, grants } = await readTokenChange(request, context.datacenter);
  const modifyIndex = await changeAclFromState(context, call, (look) => {
    checkUnchanged(query.index("cas"), look.token(accessor));
    const before = grantsOfToken(look, accessor);
    return tokenChanges(context, look, {
      accessor,
      description: description ?? look.token(accessor)?.description ?? "",
      ...before,
      ...grants,
      roles: grants.roles === undefined ? before.roles : roleIdsOf(look, grants.roles),
    });
  });
  return respond.json({ message: "Updated", accessor_id: accessor, modify_index: modifyIndex });
}

async function deleteToken(context: Context, call: Call<typeof TOKEN_CHANGED>, query: Query): Promise<Response> {
  const { respond } = call;
  requireEnabled(context);
  const accessor = nameOf(call);
  const modifyIndex = await deleteAcl(context, call, { kind: "acl-token-delete", accessor }, query.index("cas"));
  return respond.json({ message: "Deleted", accessor_id: accessor, modify_index: modifyIndex });
}

/** A new secret of 256 random bits. Nobody can guess it, so one round of SHA-256 is enough to store it safely. */
function newCredentials(given?: string): {
  readonly accessor: string;
  readonly secret: string;
  readonly secretHash: string;
} {
  const secret = given ?? Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64url");
  return { accessor: crypto.randomUUID(), secret, secretHash: hashSecret(secret) };
}

/** @throws ApiError */
function roleIdsOf(look: AclEditView, names: readonly string[]): readonly string[] {
  return names.map((name) => {
    const role = look.roleNamed(name);
    if (role !== undefined) return role.id;
    throw new ApiError("bad_request", `There is no role ${name}: create it first`, { fields: { field: "roles" } });
  });
}

function nameOf({ rawName }: Call): string {
  return checkAclName("name", decodeName(rawName));
}

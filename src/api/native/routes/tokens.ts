import {
  ApiError,
  hashSecret,
  hasInitialToken,
  settledBootstrapIndex,
  write,
  writeFailure,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclTokenRow } from "../../../fsm/index.ts";
import { ACLS_DISABLED, changeAcl, changeAclFromState, failureOf, requireEnabled } from "../acl-writes.ts";
import { checkAclName, readBootstrapSecret, readToken, readTokenChange } from "../bodies/acl-body.ts";
import { BOOTSTRAP_BODY, jsonBody, TOKEN_BODY, TOKEN_CHANGE_BODY } from "../bodies/request-schemas.ts";
import { decodeName } from "../keys/key-path.ts";
import { listResponse } from "../lists.ts";
import { NON_BLOCKING_READ } from "../parameters.ts";
import { ACL_ADMIN, ANY_TOKEN } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import type { Responder } from "../respond.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { ANONYMOUS_TOKEN, BOOTSTRAP_TOKEN, TOKEN, TOKEN_CHANGED, TOKEN_CREATED, TOKEN_LIST } from "../schemas/acl.ts";
import { anyOf } from "../schemas/schema.ts";

const ACCESSOR = "the accessor ID of the token, not its secret";
const NO_TOKEN = "the token does not exist";

/** ACL tokens. */
export function tokenRoutes(router: Router): void {
  router
    .post("/acl/bootstrap", bootstrapAcl, {
      needs: "open",
      summary: "Creates the bootstrap token, which has all permissions",
      body: jsonBody(BOOTSTRAP_BODY, { required: false }),
      responses: {
        200: BOOTSTRAP_TOKEN,
        ...WRITE_FAILURES,
        409: "ACLs are disabled, or already bootstrapped: the message explains how to reset that",
      },
    })
    .get("/acl/tokens", listTokens, {
      needs: ACL_ADMIN,
      summary: "Lists tokens, without their secrets",
      query: NON_BLOCKING_READ,
      responses: { 200: TOKEN_LIST, 409: ACLS_DISABLED },
    })
    .post("/acl/tokens", createToken, {
      needs: ACL_ADMIN,
      summary: "Creates a token",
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
      summary: "Updates a token's policies or description",
      name: ACCESSOR,
      body: jsonBody(TOKEN_CHANGE_BODY),
      responses: { 200: TOKEN_CHANGED, ...WRITE_FAILURES, 404: NO_TOKEN, 409: ACLS_DISABLED },
    })
    .delete("/acl/tokens/:id", deleteToken, {
      needs: ACL_ADMIN,
      summary: "Deletes a token",
      name: ACCESSOR,
      responses: { 200: TOKEN_CHANGED, ...WRITE_FAILURES, 404: NO_TOKEN, 409: ACLS_DISABLED },
    });
}

/**
 * Any client may create the bootstrap token, once. To repeat that, it must be able to write the index from the error
 * into a file on the leader's host.
 */
async function bootstrapAcl(context: ServerContext, call: Call): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const { accessor, secret, secretHash } = newCredentials(await readBootstrapSecret(request));
  const done = await lastBootstrapIndex(context);
  const resetIndex = readReset(context);
  // Rejected without a log entry, because this route needs no token.
  if (done !== undefined && done !== resetIndex) throw alreadyBootstrapped(context, done);
  const command = { kind: "acl-bootstrap", accessor, secretHash, resetIndex } as const;
  const result = await write(context, call, command, { forwards: false });
  if (result.kind === "acl-bootstrapped") throw alreadyBootstrapped(context, result.index);
  if (result.kind !== "acl-changed") throw failureOf(result);
  clearReset(context);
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

function alreadyBootstrapped({ aclReset }: ServerContext, index: number): ApiError {
  return new ApiError(
    "conflict",
    `The bootstrap token was already created. If it is lost, write ${index} into the file ${aclReset.file} on the ` +
      "leader's host, and retry",
    { fields: { reset_index: index } },
  );
}

/** Reads the bootstrap reset file. Root often creates it, and then the agent may not be allowed to read it. */
function readReset({ aclReset }: ServerContext): number {
  try {
    return aclReset.read();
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
function clearReset({ aclReset, logger }: ServerContext): void {
  try {
    aclReset.clear();
  } catch (cause) {
    logger.warn("The ACL bootstrap reset file cannot be removed", { why: messageOf(cause) });
  }
}

export async function listTokens(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  const { acl } = context.replica.fsm;
  return listResponse(context, call, {
    scopes: [{ all: "acl" }],
    fields: () => [
      ["tokens", Iterator.from(acl.moment().tokens()).map(([accessor, row]) => tokenFields(accessor, row))],
    ],
  });
}

/** Only this response contains the secret. */
async function createToken(context: Context, call: Call): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const { description, policies, ttlMs } = await readToken(request);
  const { accessor, secret, secretHash } = newCredentials();
  const expiresAt = ttlMs === undefined ? 0 : context.clock.wall() + ttlMs;
  const command = { accessor, secretHash, description, policies, expiresAt } as const;
  const modifyIndex = await changeAcl(context, call, { kind: "acl-token-create", ...command });
  const row = { ...command, createIndex: modifyIndex, modifyIndex };
  return respond.json({ ...tokenFields(accessor, row), secret });
}

export async function getToken(context: Context, call: Call, query: Query): Promise<Response> {
  requireEnabled(context);
  await prepareRead(context, call, query);
  return tokenResponse(context, call.respond, nameOf(call));
}

/** The caller's own token. */
async function ownToken(context: Context, call: Call, query: Query): Promise<Response> {
  const { respond, caller } = call;
  requireEnabled(context);
  await prepareRead(context, call, query);
  if (caller.actor === ANONYMOUS) return respond.json({ accessor_id: ANONYMOUS, policies: [] });
  return tokenResponse(context, respond, caller.actor);
}

async function updateToken(context: Context, call: Call): Promise<Response> {
  const { request, respond } = call;
  requireEnabled(context);
  const accessor = nameOf(call);
  const { description, policies } = await readTokenChange(request);
  const change = { kind: "acl-token-update", accessor, description } as const;
  const modifyIndex =
    policies === undefined
      ? await changeAclFromState(context, call, (state) => [
          { ...change, policies: state.token(accessor)?.policies ?? [] },
        ])
      : await changeAcl(context, call, { ...change, policies });
  return respond.json({ message: "Updated", accessor_id: accessor, modify_index: modifyIndex });
}

async function deleteToken(context: Context, call: Call): Promise<Response> {
  const { respond } = call;
  requireEnabled(context);
  const accessor = nameOf(call);
  const modifyIndex = await changeAcl(context, call, { kind: "acl-token-delete", accessor });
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

function tokenResponse({ replica }: Context, respond: Responder, accessor: string): Response {
  const row = replica.fsm.acl.token(accessor);
  if (row === undefined) throw new ApiError("not_found", "There is no such token");
  return respond.json(tokenFields(accessor, row));
}

function tokenFields(accessor: string, row: AclTokenRow): Readonly<Record<string, unknown>> {
  return {
    accessor_id: accessor,
    description: row.description,
    policies: row.policies,
    expires_at: row.expiresAt === 0 ? null : new Date(row.expiresAt).toISOString(),
    create_index: row.createIndex,
    modify_index: row.modifyIndex,
  };
}

function nameOf({ rawName }: Call): string {
  return checkAclName("name", decodeName(rawName));
}

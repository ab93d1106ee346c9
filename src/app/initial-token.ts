import { isPlaceholder, pause, type Clock, type LogIndex } from "../base/index.ts";
import type { Replica } from "../replica/index.ts";
import { ApiError } from "./errors.ts";
import { readFailure } from "./failures.ts";
import { hashSecret } from "./secret-hash.ts";

/** The settings that give the bootstrap token. At most one of the secret and its hash is not empty. */
export interface InitialToken {
  readonly isEnabled: boolean;
  readonly initialManagementToken: string;
  readonly initialManagementTokenHash: string;
}

interface InitialTokenContext {
  readonly access: InitialToken;
  readonly replica: Replica;
  readonly clock: Clock;
}

/** A cluster with a leader creates the bootstrap token within this time. */
const FIRST_TOKEN_MS = 7000;
const ASK_AGAIN_MS = 50;

/** Why the configured token does not exist while it is due. */
export function whyNoInitialToken(access: InitialToken): string {
  return isPlaceholder(access.initialManagementToken)
    ? "acl.initial_management_token is a variable that was not expanded, so no bootstrap token is created: set the secret itself, and restart this server"
    : "the configured bootstrap token has not been created yet";
}

export function hasInitialToken(access: InitialToken): boolean {
  return access.isEnabled && (access.initialManagementToken !== "" || access.initialManagementTokenHash !== "");
}

/** The value of `acl.initial_management_token_hash` for a secret. */
export function initialTokenHashOf(secret: string): string {
  return `sha256:${hashSecret(secret)}`;
}

/** The hash of the configured token's secret, as tokens keep it. Undefined: there is none. */
export function configuredTokenHash(access: InitialToken): string | undefined {
  if (!hasInitialToken(access)) return undefined;
  return access.initialManagementTokenHash === ""
    ? hashSecret(access.initialManagementToken)
    : access.initialManagementTokenHash.replace("sha256:", "").toLowerCase();
}

/** Whether this is the secret of the configured token. A variable that was not expanded is no secret. */
export function isInitialToken(access: InitialToken, secret: string | undefined): boolean {
  if (secret === undefined || isPlaceholder(access.initialManagementToken)) return false;
  return hashSecret(secret) === configuredTokenHash(access);
}

/** Whether this cluster is about to create the configured bootstrap token, as far as this server knows. */
export function isInitialTokenDue({ access, replica }: Omit<InitialTokenContext, "clock">): boolean {
  return (
    hasInitialToken(access) && replica.fsm.acl.bootstrapIndex === undefined && replica.pendingRestore() === undefined
  );
}

/** Waits for a limited time while the token is due. */
export async function untilInitialToken(context: InitialTokenContext): Promise<void> {
  const { clock, access } = context;
  if (isPlaceholder(access.initialManagementToken)) return;
  const end = clock.now() + FIRST_TOKEN_MS;
  while (isInitialTokenDue(context) && clock.now() < end) await pause(clock, ASK_AGAIN_MS);
}

/**
 * The index of the last bootstrap, on a server with a configured token. Such a server proposes a client's bootstrap only
 * as a reset of this index: any other could be applied before the configured token. @throws ApiError
 */
export async function settledBootstrapIndex(context: InitialTokenContext): Promise<LogIndex> {
  const failure = await context.replica.prepareRead({ isConsistent: true });
  if (failure !== undefined) throw readFailure(failure);
  await untilInitialToken(context);
  const index = context.replica.fsm.acl.bootstrapIndex;
  if (index !== undefined) return index;
  throw new ApiError(
    "no_leader",
    `No token was created, as none can take the place of the configured one: ${whyNoInitialToken(context.access)}`,
    {
      headers: { "Retry-After": "1" },
    },
  );
}

// Logins: by a token's secret, by a user's password, or by a certificate with a user's name. Each yields a token's secret.
import { storedEtcdName } from "../../acl/index.ts";
import { Caller, Failure, resultOf, untilReadable, type ServerContext } from "../../app/index.ts";
import { WITHHELD_SECRET } from "../../fsm/index.ts";
import type { CertificateUsers } from "../http/index.ts";
import { editIfNeeded } from "./auth-edit.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { PasswordQueue } from "./passwords.ts";
import { perServer } from "./per-server.ts";
import { credentialsOf, withNewSecret } from "./users.ts";

const queueOf = perServer(() => new PasswordQueue());

/** A token's secret is the password of any name. */
export async function authenticate(
  call: Call,
  { name, password }: ValueOf<typeof M.AuthenticateRequest>,
): Promise<GivenOf<typeof M.AuthenticateResponse>> {
  call.caller.open();
  if (call.caller.isOff) throw new EtcdError(CODE.failedPrecondition, "authentication is not enabled");
  const token = (await isSecret(call, password)) ? password : await logIn(call, name, password);
  if (token !== undefined) return { header: call.header(), token };
  // An unknown name is not logged, because it may be a secret in the wrong field.
  const isUser = credentialsOf(call.context.replica.fsm.acl, name) !== undefined;
  call.incoming.trail?.noteWrongPassword(isUser ? storedEtcdName(name) : undefined);
  throw invalid("authentication failed, invalid user ID or password");
}

export async function authStatus(call: Call): Promise<GivenOf<typeof M.AuthStatusResponse>> {
  call.caller.open();
  const { access, replica } = call.context;
  // Scripts skip their setup if it is true, so it must mean that a request without a user is denied.
  const enabled = access.isEnabled && !access.isAllowedByDefault;
  return { header: call.header(), enabled, authRevision: replica.fsm.acl.changedIndex };
}

/** `isMapped`: the settings give this common name a token, so it stands for no user. */
export function certificateUsers(context: ServerContext, isMapped: (name: string) => boolean): CertificateUsers {
  const secretOf = (name: string): string | undefined => {
    const secret = isMapped(name) ? undefined : credentialsOf(context.replica.fsm.acl, name)?.secret;
    return secret === WITHHELD_SECRET ? undefined : secret;
  };
  const find = async (name: string): Promise<void> => {
    // Without a leader the call continues as an anonymous one.
    if ((await context.replica.prepareRead({ isConsistent: true })) !== undefined) return;
    await replaceWithheldSecret(context, name).catch((cause: unknown) => {
      throw cause instanceof Failure ? new EtcdError(CODE.unavailable, cause.message) : cause;
    });
  };
  return { secretOf, prepare: (name) => (isMapped(name) || secretOf(name) !== undefined ? undefined : find(name)) };
}

/** Before it says no, a follower catches up with the leader. @throws Failure */
async function isSecret({ context }: Call, password: string): Promise<boolean> {
  const caller = new Caller(context, password);
  try {
    await caller.whenKnown(() => caller.judged());
    return true;
  } catch (cause) {
    if (cause instanceof Failure && cause.status === 401) return false;
    throw cause;
  }
}

/** The user's secret; undefined: the name or the password is wrong. @throws Failure */
async function logIn({ context, request }: Call, name: string, password: string): Promise<string | undefined> {
  const hash = credentialsOf(context.replica.fsm.acl, name)?.passwordHash ?? "";
  if (!(await queueOf(context).verify(request, hash, password))) return undefined;
  await replaceWithheldSecret(context, name);
  // The user may have been deleted, or given another password, during the wait.
  const user = credentialsOf(context.replica.fsm.acl, name);
  return user?.passwordHash === hash ? user.secret : undefined;
}

/** Gives a new secret to a user that was restored from a backup without it. @throws Failure */
async function replaceWithheldSecret(context: ServerContext, name: string): Promise<void> {
  const { replica } = context;
  if (credentialsOf(replica.fsm.acl, name)?.secret !== WITHHELD_SECRET) return;
  await editIfNeeded(
    context,
    (look) => {
      const user = credentialsOf(look, name);
      return user?.secret === WITHHELD_SECRET ? withNewSecret(context, look, name, user.passwordHash) : [];
    },
    async (command) => resultOf(await replica.write(command, { forwards: true, awaitsLeader: true })),
  );
  // A follower must have applied the change before it can read the secret.
  await untilReadable(replica, { isConsistent: true });
}

import { Caller, Failure } from "../../app/index.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";

/** The password is a token's secret. The name is ignored. */
export async function authenticate(
  call: Call,
  { password }: ValueOf<typeof M.AuthenticateRequest>,
): Promise<GivenOf<typeof M.AuthenticateResponse>> {
  call.caller.open();
  if (call.caller.isOff) throw new EtcdError(CODE.failedPrecondition, "authentication is not enabled");
  const caller = new Caller(call.context, password);
  try {
    await caller.whenKnown(() => caller.judged());
  } catch (cause) {
    const isWrong = cause instanceof Failure && cause.status === 401;
    throw isWrong ? invalid("authentication failed, invalid user ID or password") : cause;
  }
  return { header: call.header(), token: password };
}

export async function authStatus(call: Call): Promise<GivenOf<typeof M.AuthStatusResponse>> {
  call.caller.open();
  const { access, replica } = call.context;
  return { header: call.header(), enabled: access.isEnabled, authRevision: replica.fsm.acl.changedIndex };
}

import { Caller, isDenial, type CallerContext } from "../../../app/index.ts";
import type { RegistryRegister } from "../../../fsm/index.ts";
import { Access } from "../access.ts";
import { rightsOnRows } from "./write-rights.ts";

/** Why this token may not register these services and checks; undefined: it may. */
export async function registrationDenial(
  context: CallerContext,
  secret: string,
  command: RegistryRegister,
): Promise<string | undefined> {
  const caller = new Caller(context, secret === "" ? undefined : secret);
  const access = new Access(context, caller);
  const rights = rightsOnRows(context.replica.fsm.registry, command);
  try {
    await caller.whenKnown(() => {
      for (const right of rights) access.demand(right);
    });
    return undefined;
  } catch (cause) {
    if (isDenial(cause) && cause instanceof Error) return cause.message;
    throw cause;
  }
}

// What the calls about users and roles share.
import { storedEtcdName } from "../../acl/index.ts";
import { editAcl, type AclEditView, type ServerContext } from "../../app/index.ts";
import { ACL_LIMITS, type AccessEdit, type AclChange, type AclQueries, type AclResult } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type { OnlyHeader } from "./messages.ts";

export type Done = GivenOf<typeof OnlyHeader>;
/** The changes for `editAcl`, which may also be none. */
type Compute = (look: AclEditView) => readonly AclChange[];

/** The name of the user and of the role that may do everything. */
export const ROOT = "root";

const UNCHANGED = new Error("There is nothing to change");

export function refuse(reason: string): never {
  throw new EtcdError(CODE.failedPrecondition, reason);
}

/** Rejects a change that would take the role `root` from the user `root`, as etcd does. @throws EtcdError */
export function keepRoot(...names: readonly string[]): void {
  if (names.every((name) => name === ROOT)) throw invalid("invalid auth management");
}

/** @throws EtcdError */
export function checkNewName(kind: "user" | "role", name: string): void {
  if (name === "") throw invalid(`${kind} name is empty`);
  if (storedEtcdName(name).length > ACL_LIMITS.nameBytesMax)
    throw invalid(`A ${kind} name may have 61 bytes, or 123 if it has only lowercase letters, digits, - and _`);
}

/** The ACLs, after all acknowledged changes. @throws Failure */
export async function currentAcl(call: Call): Promise<AclQueries> {
  await call.demand();
  if (call.caller.isOff) refuse("Users and roles need ACLs: set acl.enabled on the servers");
  await call.readable(true);
  return call.context.replica.fsm.acl;
}

/** @throws Failure */
export async function edit(call: Call, compute: Compute): Promise<Done> {
  await currentAcl(call);
  await editIfNeeded(call.context, compute, async (command) => call.command(command));
  return { header: call.header() };
}

/** @throws Failure */
export async function editIfNeeded(
  context: ServerContext,
  compute: Compute,
  write: (command: AccessEdit) => Promise<AclResult>,
): Promise<void> {
  const changes = (look: AclEditView): readonly [AclChange, ...AclChange[]] => {
    const [first, ...rest] = compute(look);
    if (first === undefined) throw UNCHANGED;
    return [first, ...rest];
  };
  try {
    const { kind } = await editAcl(context, changes, write);
    if (kind !== "acl-changed") refuse(`The change conflicts with another one (${kind}): try again`);
  } catch (cause) {
    if (cause !== UNCHANGED) throw cause;
  }
}

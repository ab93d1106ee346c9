import {
  editAcl,
  retryWithoutLeader,
  withoutIdempotency,
  write as writeOnce,
  type ComputeAclChanges,
} from "../../app/index.ts";
import { InvalidCommand, type AclResult, type Command, type ResultOf } from "../../fsm/index.ts";
import type { WriteOptions } from "../../replica/index.ts";
import { badRequest } from "./consul-error.ts";
import type { Call } from "./route.ts";

/**
 * Writes a command through the log, on any server. @throws Failure if the write did not happen, or if its outcome is
 * unknown
 */
export async function write<C extends Command>(call: Call, command: C): Promise<ResultOf<C>> {
  const written = command.kind === "txn" ? { ...command, endsLeases: true } : command;
  return attempt(call, async () => writeOnce(call.context, call, written, optionsOf(call)));
}

/** Edits tokens and policies based on their current state; see `editAcl`. @throws Failure */
export async function writeAclEdit(call: Call, compute: ComputeAclChanges): Promise<AclResult> {
  return attempt(call, async () =>
    editAcl(call.context, compute, async (command) => writeOnce(call.context, call, command, optionsOf(call))),
  );
}

function optionsOf(call: Call): WriteOptions {
  return { ...withoutIdempotency(call.context, call), forwards: true };
}

async function attempt<T>({ context }: Call, once: () => Promise<T>): Promise<T> {
  return retryWithoutLeader(context.clock, once).catch((cause: unknown) => {
    // The message names the field's limit.
    throw cause instanceof InvalidCommand ? badRequest(`Request decode failed: ${cause.message}`) : cause;
  });
}

import {
  editAcl,
  retryWithoutLeader,
  withoutIdempotency,
  write as writeOnce,
  type ComputeAcl,
} from "../../app/index.ts";
import { ENDS_LEASES_SINCE, InvalidCommand, type AclResult, type Command, type ResultOf } from "../../fsm/index.ts";
import type { WriteTerms } from "../../replica/index.ts";
import { badRequest } from "./consul-error.ts";
import type { Call } from "./route.ts";

/**
 * Writes a command through the log, on any server. @throws Failure if the write did not happen, or if its outcome is
 * unknown
 */
export async function write<C extends Command>(call: Call, command: C): Promise<ResultOf<C>> {
  const endsLeases = command.kind === "txn" && call.deps.replica.clusterVersion() >= ENDS_LEASES_SINCE;
  const written = endsLeases ? { ...command, endsLeases } : command;
  return attempt(call, async () => writeOnce(call.deps, call, written, termsOf(call)));
}

/** Changes tokens and policies by what follows from the present ones, as `editAcl` of `http` says. @throws Failure */
export async function edit(call: Call, compute: ComputeAcl): Promise<AclResult> {
  return attempt(call, async () =>
    editAcl(call.deps, compute, async (command) => writeOnce(call.deps, call, command, termsOf(call))),
  );
}

function termsOf(call: Call): WriteTerms {
  return { ...withoutIdempotency(call.deps, call), handsOver: true };
}

async function attempt<T>({ deps }: Call, once: () => Promise<T>): Promise<T> {
  return retryWithoutLeader(deps.clock, once).catch((cause: unknown) => {
    // The message says how much a field may hold.
    throw cause instanceof InvalidCommand ? badRequest(`Request decode failed: ${cause.message}`) : cause;
  });
}

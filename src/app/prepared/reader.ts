import type { OutputGate, PlacedInstance } from "../../fsm/index.ts";
import type { CallerContext } from "../caller-token.ts";
import { Caller } from "../caller.ts";
import { ConsulAccess } from "../consul-access.ts";
import { hashSecret } from "../secret-hash.ts";
import { checksWithoutNode, visibleInstance } from "../visible-instance.ts";

/** Whose permissions filter the result of a query. */
export interface QueryReader {
  /** The instance as the reader may see it; undefined: not at all. */
  readonly visible: (placed: PlacedInstance) => PlacedInstance | undefined;
  readonly gate: OutputGate;
  /** Readers with the same key see the same, and share their selections. Missing: this one shares none. */
  readonly key?: string;
  /** The reader's permissions have hidden an instance. */
  readonly onFiltered?: () => void;
}

/** Sees what the caller sees in `/v1/health/service` now. @throws Failure for a bad token */
export function readerOf(caller: Caller, access: ConsulAccess): QueryReader {
  const permissions = access.permissions();
  return {
    gate: caller.gateOfRules,
    key: permissions.name,
    onFiltered: () => access.noteFiltered(),
    visible: (placed) => {
      const seen = visibleInstance((permission) => permissions.allows(permission), placed, true);
      if (seen === placed) return placed;
      return seen && { ...placed, ...seen, checks: checksWithoutNode(placed) };
    },
  };
}

/** The same for the token that a query stores. @throws ApiError if that token counts for nothing now */
export function storedReader(context: CallerContext, secretHash: string): QueryReader {
  const caller = new Caller(context, undefined, secretHash === hashSecret("anonymous") ? undefined : secretHash);
  return readerOf(caller, new ConsulAccess(context, caller));
}

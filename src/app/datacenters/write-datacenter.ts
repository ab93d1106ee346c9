import type { DatacenterCommand } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { withoutIdempotency, write, type WriteCall } from "../write.ts";

/**
 * Returns whether the row was the expected one. A follower never redirects, since the request may already have had an
 * effect in the other datacenter. @throws ApiError
 */
export async function writeDatacenter(context: Context, call: WriteCall, command: DatacenterCommand): Promise<boolean> {
  const result = await write(context, call, command, { ...withoutIdempotency(context, call), forwards: true });
  return result.kind === "datacenter-changed";
}

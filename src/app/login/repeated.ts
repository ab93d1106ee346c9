// A client agent repeats a login whose server has failed. That server may have created a token which nobody has.
import { createHash } from "node:crypto";
import type { Context } from "../context.ts";
import { attemptOf } from "../forward/attempts.ts";
import { retryWithoutLeader } from "../retry.ts";
import { writeAcl } from "./acl-writes.ts";
import type { LoginCall } from "./attempt.ts";
import { untilCurrent } from "./method.ts";

/**
 * Deletes the tokens of this request's earlier attempts, and returns the accessor by which a later one finds its own.
 * Undefined: the request is never repeated. @throws ApiError
 */
export async function replaceEarlierAttempts(context: Context, call: LoginCall): Promise<string | undefined> {
  const attempt = attemptOf(call);
  if (attempt === undefined) return undefined;
  const { id, earlierCount } = attempt;
  if (earlierCount > 0) await untilCurrent(context);
  for (let earlier = 0; earlier < earlierCount; earlier += 1) {
    const command = { kind: "acl-token-delete", accessor: accessorOf(id, earlier) } as const;
    if (context.replica.fsm.acl.token(command.accessor) !== undefined)
      await retryWithoutLeader(context.clock, async () => writeAcl(context, call, command));
  }
  return accessorOf(id, earlierCount);
}

function accessorOf(id: string, earlierCount: number): string {
  const hex = createHash("sha256").update(`${id} ${earlierCount}`).digest("hex");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, "$1-$2-$3-$4-$5");
}

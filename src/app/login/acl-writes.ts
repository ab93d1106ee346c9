import type { AccessEdit, AclChange, AclResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { badRequest } from "../errors.ts";
import { withoutIdempotency, write, type WriteCall } from "../write.ts";

/** A follower always forwards: a redirect would make the client send its JWT or secret again, to another host. */
export async function writeAcl(context: Context, call: WriteCall, command: AclChange | AccessEdit): Promise<AclResult> {
  return write(context, call, command, { ...withoutIdempotency(context, call), forwards: true });
}

/** @throws ApiError */
export function checkSize(field: string, text: string, bytesMax: number): void {
  if (!text.isWellFormed()) throw badRequest(field, "must be valid Unicode");
  if (Buffer.byteLength(text) > bytesMax) throw badRequest(field, `must have at most ${bytesMax} bytes`);
}

/** `name`: a field of Consul's API in mixed case, such as `BindName`. */
export function inCasing(name: string, casing: "consul" | "native"): string {
  return casing === "consul" ? name : name.replaceAll(/([a-z])([A-Z])/g, "$1_$2").toLowerCase();
}

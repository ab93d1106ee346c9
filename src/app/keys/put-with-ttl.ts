import type { Command, KvResult } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { resultOf, write, writeOptionsOf, type WriteCall } from "../write.ts";

type TtlPut = Omit<Extract<Command, { readonly kind: "lease-put" }>, "kind" | "id">;

/**
 * Writes a key with a lease of its own. @throws ApiError
 *
 * A retry is recognised by the bytes of its command, so with an `Idempotency-Key` the lease ID is derived from that
 * header. A client may use the header again after an hour, and the key must then get a new lease, because the old one
 * may be about to expire. So there are two IDs: a new write takes the free one, and a retry finds the one that matches.
 */
export async function putWithTtl(context: Context, call: WriteCall, put: TtlPut): Promise<KvResult> {
  const terms = writeOptionsOf(context, call);
  const command = (id: string): TtlPut & { kind: "lease-put"; id: string } => ({ kind: "lease-put", id, ...put });
  if (terms.onceKey === undefined) return write(context, call, command(crypto.randomUUID()), terms);
  const digest = new Bun.CryptoHasher("sha256").update(`${terms.onceKey} `).update(put.key).digest("hex");
  const [one, other] = [digest.slice(0, 32), digest.slice(32)];
  const [first, second] = context.replica.fsm.leases.get(one) === undefined ? [one, other] : [other, one];
  const outcome = await context.replica.write(command(first), terms);
  const result: { readonly kind: string } | undefined = outcome.kind === "done" ? outcome.result : undefined;
  return result?.kind === "once-mismatch" ? write(context, call, command(second), terms) : resultOf(outcome);
}

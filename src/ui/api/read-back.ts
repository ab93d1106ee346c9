// The writes whose routes take no idempotency key. If the browser has repeated one, the second attempt may be rejected
// because of the first: it conflicts with it, finds its object gone, or has lost its permission by it.
import { isDenial, RequestError } from "./request.ts";

/**
 * Succeeds if the write does. After a conflict or a 404, `isApplied` reads whether the state is as the write would have
 * left it, which is a success too. @throws RequestError
 */
export async function orReadBack(write: Promise<unknown>, isApplied: () => Promise<boolean>): Promise<void> {
  try {
    await write;
  } catch (cause) {
    if (!isConflict(cause)) throw withOwnLoss(cause);
    const isDone = await isApplied().catch((failure: unknown) => {
      const why = failure instanceof Error ? failure.message : String(failure);
      throw new RequestError("unreachable", `The change may or may not have been applied. ${why}`);
    });
    if (!isDone) throw cause;
  }
}

export function isConflict(cause: unknown): boolean {
  return cause instanceof RequestError && (cause.code === "cas_conflict" || cause.code === "not_found");
}

/** The error of a write that can change the user's own permissions. After a denial, nothing can be read back. */
export function withOwnLoss(cause: unknown): unknown {
  if (!(cause instanceof RequestError && isDenial(cause))) return cause;
  const message = `${cause.message}. If this change takes away your own permission, it may have been applied`;
  return new RequestError(cause.code, message, cause);
}

import { BulkError, ClusterFull, NotApplied } from "./error.ts";
import type { Run } from "./run.ts";
import { bodyOf, mayBeApplied, type Sender, type SenderReply, type SenderRequest } from "./sender.ts";

/** These reject a request before the agent looks up its idempotency key, so they say nothing about an earlier attempt. */
const NOT_ADMITTED: ReadonlySet<number> = new Set([401, 403, 429]);
const FULL: ReadonlySet<unknown> = new Set(["state_full", "disk_full"]);

/**
 * Sends a write under an idempotency key, and returns a success or a rejection. Until its outcome is known, the run can
 * repeat it. `onWritten` records a success, also that of such a repeat. @throws BulkError, or what the sender throws
 */
export async function writeOnce(
  sender: Sender,
  request: SenderRequest,
  run: Run,
  onWritten: (reply: SenderReply) => void,
): Promise<SenderReply> {
  // Without HTTPS, a browser has no `randomUUID`.
  const onceKey = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const attempt = async (isRepeat: boolean): Promise<SenderReply> => {
    const reply = await sender.send({ ...request, onceKey }).catch((cause: unknown) => {
      if (cause instanceof NotApplied && !isRepeat) endWrite();
      throw cause;
    });
    const hidesEarlier = isRepeat && (reply.status >= 500 || NOT_ADMITTED.has(reply.status));
    if (!mayBeApplied(reply) && !hidesEarlier) endWrite();
    if (reply.status >= 500 && FULL.has(bodyOf(reply).error)) throw new ClusterFull(sender.explain(reply));
    if (reply.status >= 500 || hidesEarlier) throw new BulkError(sender.explain(reply));
    if (reply.status < 300) onWritten(reply);
    return reply;
  };
  const endWrite = run.beginWrite(async () => attempt(true));
  return attempt(false);
}

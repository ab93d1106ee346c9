import { NotApplied, type Sender, type SenderRequest } from "../../bulk/index.ts";
import { KonsulError, mayBeApplied } from "../../client/index.ts";
import { failure, toCommandError, type ApiResponse, type Client } from "../agent-api/client.ts";
import { say } from "../terminal/messages.ts";

/** How long a request is retried, which is enough for an election or for the restart of an agent. */
const RETRY_TIMEOUT_MS = 60_000;

interface Patience {
  /** Also retries while no agent has responded yet. */
  readonly waitsForAgent?: boolean;
  /** Whether the command is to end, and so to retry no more. */
  readonly isStopping?: () => boolean;
}

/**
 * A client as the module `bulk` uses it. Once an agent has responded, it retries every transient failure, so that a
 * change seldom stops halfway, and the outcome of a write seldom stays unknown.
 */
export function senderOf(client: Client, { waitsForAgent = false, isStopping }: Patience = {}): Sender<ApiResponse> {
  return {
    send: async (request) =>
      waitsForAgent || client.transport.hasReached || isWrite(request)
        ? sendPatiently(client, request, isStopping)
        : client.request(request.method, request.path, request.body),
    explain: (reply) => failure(reply).message,
  };
}

/** The transport has idempotency keys of its own, which cover its retries. A command repeats no write after those. */
async function sendPatiently(
  { transport, onRetry }: Client,
  request: SenderRequest,
  isStopping: Patience["isStopping"],
): Promise<ApiResponse> {
  const { method, path, body, onceKey, onRepeat } = request;
  let isFirst = true;
  const shouldRetry = (error: KonsulError): boolean => {
    if (isStopping?.() === true) return false;
    if (onRetry !== undefined) onRetry(toCommandError(error));
    else if (isFirst) say.warn(`Retrying for up to ${RETRY_TIMEOUT_MS / 1000} s: ${toCommandError(error).message}`);
    isFirst = false;
    onRepeat?.(error.details, mayBeApplied(error));
    return true;
  };
  const retry = onceKey === undefined ? "always" : "with-key";
  try {
    return await transport.request({ method, path, body, retry, timeoutMs: RETRY_TIMEOUT_MS, shouldRetry });
  } catch (cause) {
    if (!(cause instanceof KonsulError) || !isWrite(request)) throw toCommandError(cause);
    const failed = toCommandError(cause, method);
    throw mayBeApplied(cause) ? failed : new NotApplied(failed.message);
  }
}

function isWrite({ onceKey, onRepeat }: SenderRequest): boolean {
  return onceKey !== undefined || onRepeat !== undefined;
}

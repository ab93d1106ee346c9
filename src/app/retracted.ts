import { retainedBy, retaining, type KeyRange, type LogIndex } from "../base/index.ts";
import { keysOf, type Replica } from "../replica/index.ts";
import { BackupCancelled, type StateScope } from "../fsm/index.ts";
import type { Caller } from "./caller.ts";
import { ApiError, Failure } from "./errors.ts";

// Requests that last learn here of erasures and revocations: those that wait, and those whose response is a stream.

type Source = Pick<Replica, "retractions">;

/** Throws if the rest of a response may no longer be sent. @throws Failure */
export type Recheck = () => void;

/** Runs a wait. Its signal is aborted when the client disconnects, or when the caller is rejected. @throws Failure then */
export async function whileAllowed<T>(
  { retractions }: Source,
  { caller, signal }: { readonly caller: Caller; readonly signal: AbortSignal | undefined },
  wait: (signal: AbortSignal | undefined) => Promise<T> | T,
): Promise<T> {
  if (caller.isOff) return wait(signal);
  const ended = new AbortController();
  const end = (): void => ended.abort();
  let failure: Failure | undefined;
  const check = async (): Promise<void> => {
    await caller.refresh();
    failure ??= caller.rejection();
    if (failure !== undefined) end();
  };
  // The check after the wait reports an unexpected error.
  const stop = retractions.onRevocation(() => void check().catch(end));
  if (signal?.aborted === true) end();
  signal?.addEventListener("abort", end);
  try {
    const result = await wait(ended.signal);
    await check();
    if (failure !== undefined) throw failure;
    return result;
  } finally {
    stop();
    signal?.removeEventListener("abort", end);
  }
}

/** For a response that is sent from a copy of the state at this index. `keys`: those of which it may have values. */
export function recheckOfState({ retractions }: Source, caller: Caller, index: LogIndex, keys?: KeyRange): Recheck {
  return () => {
    confirm(caller);
    if (retractions.affectsState(index, keys)) throw erasedMeanwhile();
  };
}

/** For a list that was built at this index. It may be of an earlier state. */
export function recheckOfList(
  { retractions }: Source,
  caller: Caller,
  index: LogIndex,
  scopes: readonly StateScope[],
): Recheck {
  return () => {
    confirm(caller);
    const keys = keysOf(scopes);
    if (keys !== undefined && retractions.hasErasure(index, keys)) throw erasedMeanwhile();
  };
}

/** A body that breaks off when the check fails. Its client decides how long it takes, so one check is not enough. */
export function rechecked(body: Uint8Array | ReadableStream<Uint8Array>, recheck: Recheck): typeof body {
  if (body instanceof Uint8Array) return body;
  const reader = body.getReader();
  const stream = new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        try {
          const { value } = await reader.read();
          if (value === undefined) return controller.close();
          recheck();
          controller.enqueue(value);
        } catch (cause) {
          await reader.cancel().catch(() => undefined);
          if (!(cause instanceof Failure || cause instanceof BackupCancelled)) throw cause;
          // The runtime would print a reason to stderr.
          controller.error();
        }
      },
      cancel: async () => reader.cancel(),
    },
    { highWaterMark: 0 },
  );
  const retainedBytes = retainedBy(body);
  return retainedBytes === undefined ? stream : retaining(stream, retainedBytes);
}

export function erasedMeanwhile(): ApiError {
  return new ApiError("forgotten", "A value of this response was erased while it was being sent: repeat the request");
}

function confirm(caller: Caller): void {
  const failure = caller.rejection();
  if (failure !== undefined) throw failure;
}

import { pause, type Clock, type LogIndex } from "../../base/index.ts";
import { isStampOvertaken, type RestoreProgress } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import { ApiError } from "../errors.ts";
import { readFailure } from "../failures.ts";

/** A new leader is there long before this, if there is a quorum. */
export const PATIENCE_MS = 60_000;
export const ASK_AGAIN_MS = 100;
const OVERTAKEN =
  "The backup was not restored: another restore or an advance of the index has just ended. Nothing was changed. Try again";

interface Deps {
  readonly replica: Pick<Replica, "fsm" | "prepareRead">;
  readonly clock: Clock;
}

/** Call this before the last command of a staged restore, so that it lowers no index. @throws ApiError */
export async function confirmStamp(deps: Deps, stamp: LogIndex, staged: RestoreProgress): Promise<void> {
  await untilApplied(deps, staged);
  if (isStampOvertaken(stamp, deps.replica.fsm.stateIndex)) throw new ApiError("conflict", OVERTAKEN);
}

/** A follower that lags acknowledges writes that it has not applied. */
async function untilApplied({ replica, clock }: Deps, staged: RestoreProgress): Promise<void> {
  for (const deadline = clock.now() + PATIENCE_MS; ; await pause(clock, ASK_AGAIN_MS)) {
    const progress = replica.fsm.restoreProgress();
    if (progress?.id === staged.id && progress.parts === staged.parts) return;
    const failure = await replica.prepareRead({ isConsistent: true });
    if (failure === undefined) return;
    if (clock.now() > deadline) throw readFailure(failure);
  }
}

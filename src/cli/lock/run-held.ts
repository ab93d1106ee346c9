import type { KeptSession } from "../../client/index.ts";
import { CommandFailed } from "../failures.ts";
import { say } from "../terminal/messages.ts";
import { HeldCommand } from "./held-command.ts";
import type { StopTimes } from "./stop-times.ts";

interface HeldLock {
  readonly key: string;
  readonly session: KeptSession;
  readonly times: StopTimes;
  /**
   * Resolves with the reason when the key no longer names the session. It may also resolve once the command has ended.
   */
  readonly untilTakenAway: (command: HeldCommand) => Promise<string>;
  readonly hasInput?: boolean;
}

/**
 * Runs a command under a lock, and stops it as soon as the lock may be lost. Gives its exit code. @throws CommandFailed
 * if it was stopped
 */
export async function runHeld(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
  { key, session, times, untilTakenAway, hasInput = true }: HeldLock,
): Promise<number> {
  const held = HeldCommand.start(command, { session: session.id, environment, hasInput });
  if (typeof held === "number") return held;
  const lost = Promise.race([
    session.lost.then((reason) => ({ reason, graceMs: times.silentGraceMs })),
    untilTakenAway(held).then((reason) => ({ reason, graceMs: times.takenGraceMs })),
  ]);
  const end = await Promise.race([held.ended(times.silentGraceMs), lost]);
  if (typeof end === "number") return end;
  say.warn(`The lock ${key} is lost: ${end.reason}. Stopping the command`);
  await held.stop(end.graceMs);
  throw new CommandFailed(`The lock ${key} was lost while the command ran: it was stopped`);
}

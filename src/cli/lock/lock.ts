import { LogLevels } from "consola/core";
import { hasCode, Lock, type LockRequest } from "../../client/index.ts";
import { parseDuration } from "../../config/index.ts";
import { Client, toCommandError } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { readInheritance } from "../processes/inheritance.ts";
import { say } from "../terminal/messages.ts";
import { ownLabel, replaceOldLabel } from "./label.ts";
import { runUnderLock } from "./locked-command.ts";
import { LastRun, periodStart } from "./once-per.ts";
import { lockWaitLog } from "./retry.ts";
import { stopTimes } from "./stop-times.ts";
import { uptimeMs } from "./uptime.ts";

const LOCK_DELAY_MS = 15_000;

/** The command does not run, because another process has the lock or has already done the job. */
class Conflict extends CommandFailed {}

/** Runs a command while it holds the lock, and stops it as soon as the lock may be lost. */
export async function lock(args: ParsedArgs): Promise<number> {
  const conflictCode = Number(args.one("conflict-exit-code") ?? 1);
  if (!Number.isInteger(conflictCode) || conflictCode < 0 || conflictCode > 255)
    throw new UsageError("--conflict-exit-code must be a whole number from 0 to 255");
  // With 0 a conflict is not a failure, and it prints no message either, as cron sends every line by mail.
  if (conflictCode === 0) say.level = LogLevels.warn;
  try {
    return await runLocked(args);
  } catch (cause) {
    if (!(cause instanceof Conflict)) throw cause;
    if (conflictCode !== 0) say.error(cause.message);
    return conflictCode;
  }
}

async function runLocked(args: ParsedArgs): Promise<number> {
  const [key = "", ...command] = args.positionals;
  const ttlMs = durationOf(args, "ttl") ?? 15_000;
  const lockDelayMs = durationOf(args, "lock-delay") ?? LOCK_DELAY_MS;
  const periodMs = durationOf(args, "once-per");
  const waitMs = durationOf(args, "wait") ?? Infinity;
  const inheritance = readInheritance();
  const client = new Client(args);
  const name = args.one("name") ?? ownLabel();
  const times = stopTimes({ ttlMs, lockDelayMs });
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.json("GET", "/health/live");
  const bytes = new TextEncoder().encode(name);
  const content = args.one("name") === undefined ? { label: bytes } : { value: bytes };
  const { lostAfterMs } = times;
  const last = new LastRun(client, key);
  const arrival = periodMs === undefined ? undefined : await last.now();
  const held = await acquire(client, { key, ...content, name, ttlMs, lockDelayMs, lostAfterMs, uptimeMs, waitMs });
  try {
    if ("label" in content) await replaceOldLabel(client, key, name);
    const { session, fencingToken, takenAway } = held;
    const environment = {
      KONSUL_LOCK_KEY: key,
      KONSUL_LOCK_INDEX: String(fencingToken),
      KONSUL_LOCK_SESSION: session.id,
    };
    const work = async (): Promise<number> =>
      runUnderLock(command, environment, { key, session, times, inheritance, untilTakenAway: async () => takenAway });
    if (periodMs === undefined || arrival === undefined) return await work();
    const now = await last.now();
    const doneAt = await last.covering(periodMs, arrival, now);
    if (doneAt !== undefined) throw new Conflict(`Nothing to do: the job of ${key} was done at ${doneAt}`);
    // A failed job is not recorded, so a waiter repeats it.
    const code = await work();
    if (code === 0) await last.store(periodStart(periodMs, arrival, now), session.lost);
    return code;
  } finally {
    await held.release();
  }
}

/** @throws Conflict when the lock was not free in time, else CommandFailed */
async function acquire(client: Client, request: LockRequest): Promise<Lock> {
  const { key } = request;
  try {
    return await Lock.acquire(client.transport, {
      ...request,
      onTaken: () => say.info(`Waiting for the lock ${key}`),
      onFailure: lockWaitLog(),
    });
  } catch (cause) {
    if (!hasCode(cause, "lock_held")) throw toCommandError(cause, "PUT");
    throw new Conflict(`The lock ${key} was not acquired in time: try again, or use a longer --wait`);
  }
}

function durationOf(args: ParsedArgs, flag: string): number | undefined {
  const given = args.one(flag);
  if (given === undefined) return undefined;
  const parsed = parseDuration(given);
  if (!parsed.ok) throw new UsageError(`--${flag} ${parsed.error}`);
  return parsed.value;
}

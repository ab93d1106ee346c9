import { parseDuration } from "../../base/index.ts";
import {
  CommandFailed,
  KeptSession,
  lockWaitLog,
  readInheritance,
  RETRY_MS,
  retryUntilLeader,
  runUnderLock,
  stopTimes,
  unlessUnreachable,
  Unreachable,
  uptimeMs,
  UsageError,
  type ConsulClient,
  type LockedCommand,
  type SessionCalls,
} from "../index.ts";
import { apiCommand } from "./api-command.ts";
import { duration, number, string, boolean, type Command } from "./declaration.ts";
import { normalizeKey } from "./key.ts";
import { REQUEST_TIMEOUT_MS, Mutex, type Lock } from "./mutex.ts";
import { out, printError } from "./output.ts";
import { Semaphore } from "./semaphore.ts";
import { childArgv, SHELL } from "./shell.ts";
import type { Args } from "./args.ts";

const [TTL_MS, LOCK_DELAY_MS] = [15_000, 15_000];
const TIMES = { ttlMs: TTL_MS, uptimeMs, ...stopTimes({ ttlMs: TTL_MS, lockDelayMs: LOCK_DELAY_MS }) };
/** The maximum wait of one blocking query. */
const POLL_MS = 3000;
/** With -child-exit-code, every failure of the command gives this exit code. */
const CHILD_FAILED = 2;

export const LOCK_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "lock",
    summary: "Runs a command while it holds the lock PREFIX/.lock",
    usage: "PREFIX COMMAND...",
    flags: {
      n: number("the number of simultaneous holders; 1 by default"),
      name: string("the name of the lock's session"),
      timeout: duration("maximum wait for the lock, such as 30s; unlimited by default"),
      try: duration("deprecated: use -timeout"),
      "child-exit-code": boolean("exits with code 2 if the command fails; otherwise with 0"),
      "pass-stdin": boolean("the command reads standard input"),
      "monitor-retry": number(
        "consecutive failed reads of the lock, 1s apart, that do not stop the command; by default the session decides",
      ),
      shell: SHELL,
      verbose: boolean("prints each step"),
    },
    run: runLocked,
  }),
];

/** Runs a command while this process holds the lock, and stops it as soon as the lock may be lost. */
async function runLocked(client: ConsulClient, args: Args): Promise<number> {
  const [given = "", ...command] = args.positionals;
  const prefix = normalizeKey(given);
  if (prefix === "") throw new UsageError("Missing PREFIX argument");
  const limit = Number(args.one("n") ?? "1");
  if (limit < 1) throw new UsageError("Lock holder limit must be positive");
  const line = childArgv(args, command);
  const inheritance = readInheritance();
  const deadline = deadlineOf(args);
  const say = args.has("verbose") ? out : () => undefined;
  const name = args.one("name") ?? `Consul lock for '${command.join(" ")}' at '${prefix}'`;
  const sessions = sessionsOf(client, { Name: name, ...(limit > 1 ? { Behavior: "delete" } : {}) });
  const retries = args.one("monitor-retry");
  const [reportsChildExit, hasInput] = [args.has("child-exit-code"), args.has("pass-stdin")];
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.request("status/leader", { timeoutMs: REQUEST_TIMEOUT_MS });
  for (;;) {
    const session = await retryUntilLeader(async () => KeptSession.open(sessions, TIMES), deadline);
    try {
      say("Attempting lock acquisition");
      const lock = await retryUntilLeader(async () => lockOf(client, session, { prefix, limit }), deadline);
      if (!(await acquire(lock, session, deadline))) continue;
      say("Starting handler");
      const untilTaken = async (held: LockedCommand): Promise<string> =>
        untilTakenAway(lock, held, retries === undefined ? Infinity : Number(retries));
      const held = { key: lock.key, session, times: TIMES, untilTakenAway: untilTaken, hasInput, inheritance };
      const code = await runUnderLock(line, { CONSUL_LOCK_HELD: "true" }, held);
      if (code !== 0) printError(`Error running handler: exit status ${code}`);
      say("Child terminated, releasing lock");
      await unlessUnreachable(async () => lock.release());
      return reportsChildExit && code !== 0 ? CHILD_FAILED : 0;
    } finally {
      await session.end();
    }
  }
}

interface LockOptions {
  readonly prefix: string;
  readonly limit: number;
}

async function lockOf(client: ConsulClient, session: KeptSession, options: LockOptions): Promise<Lock> {
  if (options.limit === 1) return new Mutex(client, session, options.prefix);
  const semaphore = new Semaphore(client, session, options);
  await semaphore.addContender();
  return semaphore;
}

/** The deadline for acquiring the lock; Infinity if the timeout is 0 or unset. */
function deadlineOf(args: Args): number {
  const waitMs = parseDuration(args.one("timeout") ?? args.one("try") ?? "0") ?? 0;
  return waitMs === 0 ? Infinity : performance.now() + waitMs;
}

function sessionsOf(client: ConsulClient, fields: Readonly<Record<string, string>>): SessionCalls {
  const request = { method: "PUT", timeoutMs: REQUEST_TIMEOUT_MS } as const;
  const body = JSON.stringify({ ...fields, TTL: `${TTL_MS}ms`, LockDelay: `${LOCK_DELAY_MS}ms` });
  return {
    open: async () => (await client.json<{ readonly ID: string }>("session/create", { ...request, body })).ID,
    renew: async (id) =>
      (await unlessUnreachable(async () => client.request(`session/renew/${id}`, request))) !== undefined,
    end: async (id) => {
      await client.request(`session/destroy/${id}`, request);
    },
  };
}

/** Waits for the lock; false: the session may have expired meanwhile. @throws CommandFailed on timeout */
async function acquire(lock: Lock, session: KeptSession, deadline: number): Promise<boolean> {
  const onFailure = lockWaitLog();
  let failures = 0;
  const noteFailure = (cause: unknown): undefined => {
    if (!(cause instanceof Unreachable)) throw cause;
    failures += 1;
    onFailure(cause, failures);
  };
  for (let index = "0"; ;) {
    const waitMs = Math.max(1, Math.min(deadline - performance.now(), POLL_MS));
    const seen = await lock.read(index, waitMs).catch(noteFailure);
    const isHeld = seen?.isOurs === true || (seen?.isFree === true && (await lock.acquire().catch(noteFailure)));
    if (seen !== undefined && isHeld !== undefined) failures = 0;
    // Checked first: a late response may describe a lock that has another holder by now.
    if (!session.isCertain) return false;
    if (isHeld === true) return true;
    if (performance.now() >= deadline) throw new CommandFailed(`The lock ${lock.key} was not free in time`);
    const isTaken = seen !== undefined && !seen.isFree;
    index = isTaken ? seen.index : "0";
    // After a holder's session ends, the lock delay blocks everyone.
    if (!isTaken) await Bun.sleep(RETRY_MS);
  }
}

const MONITOR_MS = 1000;

/**
 * Resolves when this session no longer holds the lock, or after more than `retries` consecutive failed reads. While the
 * agent is unreachable or rejects reads, the session's renewals decide otherwise.
 */
async function untilTakenAway(lock: Lock, command: LockedCommand, retries: number): Promise<string> {
  let failures = 0;
  for (let index = "0"; ;) {
    const seen = await lock.read(index, POLL_MS).catch((cause: unknown) => {
      if (!(cause instanceof CommandFailed)) throw cause;
      return undefined;
    });
    if (command.hasEnded) return "the command ended";
    if (seen?.isOurs === false) return "the key was deleted or given to another, or its session ended";
    failures = seen === undefined ? failures + 1 : 0;
    if (failures > retries) return `the agent did not show it ${failures} times in a row`;
    if (seen === undefined) await Bun.sleep(retries === Infinity ? RETRY_MS : MONITOR_MS);
    index = seen?.index ?? "0";
  }
}

import { parseDuration } from "../../base/index.ts";
import {
  CommandFailed,
  KeptSession,
  RETRY_MS,
  retryUntilLeader,
  runUnderLock,
  stopTimes,
  unlessUnreachable,
  UsageError,
  type ConsulClient,
  type LockedCommand,
  type SessionCalls,
} from "../index.ts";
import { asking } from "./asking.ts";
import { duration, number, text, truth, type Command } from "./declaration.ts";
import { keyNamed } from "./key.ts";
import { ANSWER_MS, Mutex, type Holding } from "./mutex.ts";
import { out, problem } from "./output.ts";
import { Semaphore } from "./semaphore.ts";
import { lineOf, SHELL } from "./shell.ts";
import type { Words } from "./words.ts";

const [TTL_MS, LOCK_DELAY_MS] = [15_000, 15_000];
const TIMES = { ttlMs: TTL_MS, ...stopTimes({ ttlMs: TTL_MS, lockDelayMs: LOCK_DELAY_MS }) };
/** The maximum wait of one blocking query. */
const POLL_MS = 3000;
/** With -child-exit-code, every failure of the command gives this exit code. */
const CHILD_FAILED = 2;

export const LOCK_COMMANDS: readonly Command[] = [
  asking({
    name: "lock",
    summary: "Runs a command while it holds the lock PREFIX/.lock",
    takes: "PREFIX COMMAND...",
    flags: {
      n: number("the number of simultaneous holders; 1 by default"),
      name: text("the name of the lock's session"),
      timeout: duration("maximum wait for the lock, such as 30s; unlimited by default"),
      try: duration("deprecated: use -timeout"),
      "child-exit-code": truth("exits with code 2 if the command fails; otherwise with 0"),
      "pass-stdin": truth("the command reads standard input"),
      "monitor-retry": number(
        "consecutive failed reads of the lock, 1s apart, that do not stop the command; by default the session decides",
      ),
      shell: SHELL,
      verbose: truth("prints each step"),
    },
    run: lock,
  }),
];

/** Runs a command while this process holds the lock, and stops it as soon as the lock may be lost. */
async function lock(client: ConsulClient, words: Words): Promise<number> {
  const [given = "", ...command] = words.positions;
  const prefix = keyNamed(given);
  if (prefix === "") throw new UsageError("Missing PREFIX argument");
  const limit = Number(words.one("n") ?? "1");
  if (limit < 1) throw new UsageError("Lock holder limit must be positive");
  const line = lineOf(words, command);
  const deadline = deadlineOf(words);
  const say = words.has("verbose") ? out : () => undefined;
  const name = words.one("name") ?? `Consul lock for '${command.join(" ")}' at '${prefix}'`;
  const sessions = sessionsOf(client, { Name: name, ...(limit > 1 ? { Behavior: "delete" } : {}) });
  const retries = words.one("monitor-retry");
  const [areErrorsTold, hasInput] = [words.has("child-exit-code"), words.has("pass-stdin")];
  // If no agent can be reached at the start, the command fails. Later it waits for the agent to return.
  await client.request("status/leader", { timeoutMs: ANSWER_MS });
  for (;;) {
    const session = await retryUntilLeader(async () => KeptSession.open(sessions, TIMES), deadline);
    try {
      say("Attempting lock acquisition");
      const holding = await retryUntilLeader(async () => holdingOf(client, session, { prefix, limit }), deadline);
      if (!(await acquire(holding, session, deadline))) continue;
      say("Starting handler");
      const untilTaken = async (held: LockedCommand): Promise<string> =>
        untilTakenAway(holding, held, retries === undefined ? Infinity : Number(retries));
      const held = { key: holding.key, session, times: TIMES, untilTakenAway: untilTaken, hasInput };
      const code = await runUnderLock(line, { CONSUL_LOCK_HELD: "true" }, held);
      if (code !== 0) problem(`Error running handler: exit status ${code}`);
      say("Child terminated, releasing lock");
      await unlessUnreachable(async () => holding.release());
      return areErrorsTold && code !== 0 ? CHILD_FAILED : 0;
    } finally {
      await session.end();
    }
  }
}

interface Terms {
  readonly prefix: string;
  readonly limit: number;
}

async function holdingOf(client: ConsulClient, session: KeptSession, terms: Terms): Promise<Holding> {
  if (terms.limit === 1) return new Mutex(client, session, terms.prefix);
  const semaphore = new Semaphore(client, session, terms);
  await semaphore.announce();
  return semaphore;
}

/** The deadline for acquiring the lock; Infinity if the timeout is 0 or unset. */
function deadlineOf(words: Words): number {
  const waitMs = parseDuration(words.one("timeout") ?? words.one("try") ?? "0") ?? 0;
  return waitMs === 0 ? Infinity : performance.now() + waitMs;
}

function sessionsOf(client: ConsulClient, wishes: Readonly<Record<string, string>>): SessionCalls {
  const asked = { method: "PUT", timeoutMs: ANSWER_MS } as const;
  const body = JSON.stringify({ ...wishes, TTL: `${TTL_MS}ms`, LockDelay: `${LOCK_DELAY_MS}ms` });
  return {
    open: async () => (await client.json<{ readonly ID: string }>("session/create", { ...asked, body })).ID,
    renew: async (id) =>
      (await unlessUnreachable(async () => client.request(`session/renew/${id}`, asked))) !== undefined,
    end: async (id) => {
      await client.request(`session/destroy/${id}`, asked);
    },
  };
}

/** Waits for the lock; false: the session may have expired meanwhile. @throws CommandFailed on timeout */
async function acquire(holding: Holding, session: KeptSession, deadline: number): Promise<boolean> {
  for (let index = "0"; ;) {
    const waitMs = Math.max(1, Math.min(deadline - performance.now(), POLL_MS));
    const seen = await unlessUnreachable(async () => holding.look(index, waitMs));
    const isHeld =
      seen?.isOurs === true || (seen?.isFree === true && (await unlessUnreachable(async () => holding.take())));
    // Checked first: a late response may describe a lock that has another holder by now.
    if (session.isLost) return false;
    if (isHeld === true) return true;
    if (performance.now() >= deadline) throw new CommandFailed(`The lock ${holding.key} was not free in time`);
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
async function untilTakenAway(holding: Holding, command: LockedCommand, retries: number): Promise<string> {
  let failures = 0;
  for (let index = "0"; ;) {
    const seen = await holding.look(index, POLL_MS).catch((cause: unknown) => {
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

// No imports: the web UI uses this file.
// What a change of many keys may do with the keys of locks. The servers' revert and the module `bulk` both ask here.

/** The flags by which Consul's lock libraries recognise the keys of semaphores. */
export const SEMAPHORE_FLAGS = "16210313421097356768";
/** The flags that mark the record of `konsul lock --once-per`. Their bytes spell "once". */
export const LAST_RUN_FLAGS = "1869505381";
/** The value that `konsul lock` gives a key of its own. */
export const LOCK_LABEL = /^konsul lock on \S+ \(pid \d+\)$/;

export interface KeyState {
  /** The value as text; missing: it is binary. */
  readonly value?: string | undefined;
  readonly flags: string;
  /** The holder of its lock; missing: none. */
  readonly session?: string | undefined;
  /** The session deletes the key when it ends; missing: not known. */
  readonly ephemeral?: boolean | undefined;
  /** It is attached to an etcd lease. */
  readonly leased?: boolean | undefined;
}

/** Why a key is left out. `isFailure`: its data is then not as requested. */
export interface Hold {
  readonly reason: "locked" | "leased" | "lock_record";
  readonly isFailure: boolean;
}

/** Why a key's value must not be stored elsewhere or later: it ends with its holder, or may. Undefined: it is data. */
export function sourceHold({ value, flags, session, ephemeral, leased }: KeyState): Hold | undefined {
  if (leased === true) return { reason: "leased", isFailure: false };
  if (flags === SEMAPHORE_FLAGS) return { reason: "locked", isFailure: false };
  if (session === undefined) return undefined;
  if (ephemeral === true || LOCK_LABEL.test(value ?? "")) return { reason: "locked", isFailure: false };
  return ephemeral === false ? undefined : { reason: "locked", isFailure: true };
}

/** Why an existing key must not get the value `next`, or be deleted: a running lock, semaphore or job relies on it. */
export function targetHold(current: KeyState, next: Pick<KeyState, "value" | "flags"> | undefined): Hold | undefined {
  const { value = "", flags, session, leased } = current;
  // The key that lists a semaphore's holders has no session, but all slots are free without it.
  if (flags === SEMAPHORE_FLAGS) return { reason: "locked", isFailure: false };
  if (session !== undefined || leased === true)
    return { reason: session === undefined ? "leased" : "locked", isFailure: next !== undefined };
  if (flags !== LAST_RUN_FLAGS) return undefined;
  // Without its last run, a job would run twice in a period. The times sort as text.
  const isKept = next?.flags === LAST_RUN_FLAGS && (next.value ?? "") >= value;
  return isKept ? undefined : { reason: "lock_record", isFailure: false };
}

// No imports: the web UI uses this file.
// What a change of many keys may do with the keys of locks. The servers' revert and the module `bulk` both ask here.

/** The flags by which Consul's lock libraries recognise the keys of semaphores. */
export const SEMAPHORE_FLAGS = "16210313421097356768";
/** The value that `konsul lock` gives a key of its own. */
export const LOCK_LABEL = /^konsul lock on \S+ \(pid \d+\)$/;

export interface KeyState {
  readonly key: string;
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
export function targetHold(current: KeyState, next: Pick<KeyState, "value"> | undefined): Hold | undefined {
  const { key, value = "", flags, session, leased } = current;
  // The key that lists a semaphore's holders has no session, but all slots are free without it.
  if (flags === SEMAPHORE_FLAGS) return { reason: "locked", isFailure: false };
  if (session !== undefined || leased === true)
    return { reason: session === undefined ? "leased" : "locked", isFailure: next !== undefined };
  // Without its last run, a job would run twice in a period.
  const nextValue = next?.value ?? "";
  const isSetBack = isLastRun(key, value) && !(isLastRun(key, nextValue) && nextValue >= value);
  return isSetBack ? { reason: "lock_record", isFailure: false } : undefined;
}

/** Whether a key and its value look like the record of `konsul lock --once-per`. */
export function isLastRun(key: string, value: string): boolean {
  return key.endsWith("/last-run") && /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/.test(value);
}

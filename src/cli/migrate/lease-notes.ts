import type { CopyRecord } from "./copy-record.ts";

/** What the record has about the copy of a lease. Times are those of the wall clock, in ms. 0: it is not known. */
export interface LeaseNotes {
  /** Drawn at each grant. A key that was attached under another stamp has expired with its lease. */
  stamp: number;
  /** Unless a client renews it, the copy expires between these two. */
  endsFrom: number;
  endsUntil: number;
  /** etcd's lease cannot expire before. */
  lastsInEtcd: number;
  /** 1: its holder was seen in Konsul, and not in etcd since. */
  switched: number;
}

/** A lease's response to time-to-live, and when it was asked for and received. */
export interface LeaseSighting {
  /** The granted TTL in seconds. 0: there is no such lease. */
  readonly ttl: number;
  /** In whole seconds. */
  readonly left: number;
  readonly askedAt: number;
  readonly answeredAt: number;
}

const FIELDS = ["stamp", "endsFrom", "endsUntil", "lastsInEtcd", "switched"] as const;
/** The rounding to whole seconds, and the duration of a request. */
const BLUR_MS = 1500;
const CLOCK_SLACK_MS = 20;

export function readNotes(record: CopyRecord, source: string, id: string): LeaseNotes {
  const notes = { stamp: 0, endsFrom: 0, endsUntil: 0, lastsInEtcd: 0, switched: 0 };
  for (const field of FIELDS) notes[field] = record.indexOf(["lease", source, id, field]) ?? 0;
  return notes;
}

export function writeNotes(record: CopyRecord, source: string, id: string, notes: LeaseNotes): void {
  for (const field of FIELDS) record.note(["lease", source, id, field], notes[field]);
}

/** The next time at which whole seconds show any renewal: those of an untouched copy have just fallen by one. */
export function bestTimeToAsk({ endsUntil }: LeaseNotes, now: number): number {
  return endsUntil < now ? now : now + ((endsUntil + CLOCK_SLACK_MS - now) % 1000);
}

/**
 * Whether the holder has switched to Konsul: it has renewed or revoked the copy. A new leader renews all leases too,
 * so a later renewal in etcd proves the opposite.
 */
export function hasSwitched(notes: LeaseNotes, theirs: LeaseSighting, own: LeaseSighting): boolean {
  const isRenewed = notes.endsUntil > 0 && own.left > 0 && lastsUntil(own) > notes.endsUntil;
  const isRevoked = own.ttl === 0 && own.answeredAt < notes.endsFrom;
  const isRenewedInEtcd = theirs.ttl > 0 && lastsUntil(theirs) > notes.lastsInEtcd + BLUR_MS;
  return isRenewed || isRevoked || (notes.switched === 1 && !isRenewedInEtcd);
}

/** It is gone before it could expire. A lease that may have expired may be one whose holder has switched unseen. */
export function isRevokedInEtcd(notes: LeaseNotes, theirs: LeaseSighting): boolean {
  return theirs.ttl === 0 && theirs.answeredAt < notes.lastsInEtcd;
}

export function lastsUntil({ askedAt, left }: LeaseSighting): number {
  return askedAt + left * 1000;
}

import { toFields } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import type { EtcdConnection, Json } from "./etcd-connection.ts";
import { NO_PORT, type EtcdApiTarget } from "./etcd-target.ts";
import {
  bestTimeToAsk,
  hasSwitched,
  isRevokedInEtcd,
  lastsUntil,
  readNotes,
  writeNotes,
  type LeaseNotes,
  type LeaseSighting,
} from "./lease-notes.ts";
import { toHex } from "./left-in-etcd.ts";
import { addDifference, groupsOf, leftOut, orRejection, type Run } from "./run.ts";

/** A lease of etcd, or the copy of one. */
export interface Lease {
  readonly id: string;
  readonly notes: LeaseNotes;
  /** In seconds. 0: etcd no longer has it. */
  ttl: number;
  isInKonsul: boolean;
  /** Its holder uses Konsul. */
  isSwitched: boolean;
  /** Its holder has revoked it in etcd, so its copy is to go. */
  isEnded: boolean;
  /** Why it has no copy. */
  problem?: string;
}

export interface LeaseParts {
  readonly run: Run;
  readonly etcd: EtcdConnection;
  /** Tells this etcd from others that were migrated to the same Konsul. */
  readonly source: string;
  /** Undefined: the agent cannot write through etcd's API. */
  readonly api: EtcdApiTarget | undefined;
}

/** Konsul raises a shorter TTL, as etcd does by default. */
const TTL_MIN = 2;
const RENEWAL_POLL_MS = 100;
const AT_ONCE = 32;
const RENEWED_AT_ONCE = 1000;

/** Grants etcd's leases in Konsul under their own IDs and TTLs, and renews the copies while the run lasts. */
export class LeaseCopies {
  readonly #parts: LeaseParts;
  readonly #leases = new Map<string, Lease>();
  readonly #byStamp = new Map<number, Lease>();
  #renewAt = Infinity;

  constructor(parts: LeaseParts) {
    this.#parts = parts;
  }

  /** Copies those that etcd lists, and looks at the copies of earlier runs. */
  async open(): Promise<void> {
    const { run, etcd, source, api } = this.#parts;
    const theirs = await etcd.list("lease/leases", "leases");
    if (typeof theirs === "string")
      run.differences.push(`Leases without keys were not copied, because etcd does not list its leases: ${theirs}`);
    const own = api && (await orRejection(api.call("lease/leases", {})));
    const copies = idsOf(toFields(own)["leases"]).filter((id) => readNotes(run.record, source, id).stamp > 0);
    await this.add([...idsOf(theirs), ...copies]);
  }

  /** Copies further leases, and grants those again whose copy has expired. */
  async add(ids: readonly string[]): Promise<void> {
    const { run, source } = this.#parts;
    const added = [...new Set(ids)]
      .filter((id) => !this.#leases.has(id))
      .map((id): Lease => {
        const notes = readNotes(run.record, source, id);
        return { id, notes, ttl: 0, isInKonsul: false, isSwitched: false, isEnded: false };
      });
    const now = Date.now();
    const inTurn = added.toSorted((a, b) => bestTimeToAsk(a.notes, now) - bestTimeToAsk(b.notes, now));
    await this.#each(inTurn, async (lease) => this.#inspect(lease, bestTimeToAsk(lease.notes, now)));
    for (const lease of added) this.#leases.set(lease.id, lease);
    await this.#renew(added.filter(isKeptAlive));
    await this.renewIfDue();
    const missing = [...this.#leases.values()].filter(isMissing);
    for (const lease of missing) {
      this.#byStamp.delete(lease.notes.stamp);
      this.#note(lease, { stamp: newStamp(), endsFrom: 0, endsUntil: 0 });
    }
    // Otherwise the run after a killed one would take the copies for leases of others.
    if (missing.length > 0) await run.record.save("running");
    await this.#each(missing, async (lease) => this.#grant(lease));
    for (const lease of [...added, ...missing]) this.#byStamp.set(lease.notes.stamp, lease);
  }

  get(id: string): Lease | undefined {
    return this.#leases.get(id);
  }

  /** Undefined: that copy has ended. */
  withStamp(stamp: number): Lease | undefined {
    return this.#byStamp.get(stamp);
  }

  async secondsLeftInEtcd(id: string): Promise<number> {
    return (await sight(async () => this.#parts.etcd.timeToLive(id))).left;
  }

  /** Keeps the copies alive until other work has ended, however long it waits. */
  async renewDuring<T>(work: Promise<T>): Promise<T> {
    const ended = Promise.allSettled([work]).then(() => true);
    while (!(await Promise.race([ended, Bun.sleep(RENEWAL_POLL_MS).then(() => false)]))) await this.renewIfDue();
    return work;
  }

  async renewIfDue(): Promise<void> {
    if (Date.now() >= this.#renewAt) await this.#renewAll();
  }

  /** Revokes the copies that etcd's holders have revoked, unless they still have keys. */
  async revokeEnded(): Promise<void> {
    const ended = [...this.#leases.values()].filter(({ isEnded, isInKonsul }) => isEnded && isInKonsul);
    for (const some of groupsOf(ended, AT_ONCE))
      await Promise.all(some.map(async (one) => orRejection(this.#revoke(one))));
  }

  /** Renews all a last time, and reports. Returns the TTLs of the copies. */
  async finish(): Promise<readonly number[]> {
    await this.#renewAll();
    const { run } = this.#parts;
    const all = [...this.#leases.values()];
    for (const lease of all.filter(isMissing)) lease.problem = "it expired in Konsul during the run";
    for (const [problem, leases] of Map.groupBy(all, (lease) => lease.problem)) {
      // Keys fail by themselves. A holder whose lease is merely gone grants a new one.
      const list = problem === NO_PORT ? run.differences : run.failures;
      if (problem !== undefined) list.push(leftOut(leases.map(hexOf), "lease", problem));
    }
    const switched = all.filter(({ isSwitched }) => isSwitched).map(hexOf);
    addDifference(
      run,
      switched,
      "lease{|s} {was|were} renewed or revoked in Konsul, by a client or by a new leader, so {its holder counts|their holders count} as switched, unless you give --overwrite",
    );
    return all.filter(isKeptAlive).map(({ ttl }) => ttl);
  }

  async #inspect(lease: Lease, askAt: number): Promise<void> {
    const { run, etcd, api } = this.#parts;
    if (api === undefined) throw new CommandFailed(NO_PORT);
    const { id: ID, notes } = lease;
    const theirs = await sight(async () => etcd.timeToLive(ID));
    await Bun.sleep(Math.max(0, askAt - Date.now()));
    const own = await sight(async () => api.call("lease/timetolive", { ID }));
    const { overwrites } = run.record;
    lease.ttl = theirs.ttl && Math.max(theirs.ttl, TTL_MIN);
    if (lease.ttl > 0 && own.ttl > 0 && (own.ttl !== lease.ttl || (notes.stamp === 0 && !overwrites)))
      throw new CommandFailed("Konsul already has a lease with this ID");
    if (lease.ttl === 0 && notes.stamp === 0) return;
    lease.isInKonsul = own.ttl > 0;
    lease.isSwitched = !overwrites && hasSwitched(notes, theirs, own);
    lease.isEnded = theirs.ttl === 0 && !lease.isSwitched && (overwrites || isRevokedInEtcd(notes, theirs));
    this.#note(lease, {
      switched: Number(lease.isSwitched),
      ...(theirs.ttl === 0 ? {} : { lastsInEtcd: lastsUntil(theirs) }),
      ...(lease.isInKonsul ? { stamp: notes.stamp || newStamp() } : { endsFrom: 0 }),
    });
  }

  async #grant(lease: Lease): Promise<void> {
    const askedAt = Date.now();
    await this.#parts.api?.call("lease/grant", { ID: lease.id, TTL: lease.ttl });
    lease.isInKonsul = true;
    this.#noteRenewal(lease, askedAt);
  }

  async #revoke({ id: ID }: Lease): Promise<void> {
    const { api } = this.#parts;
    const found = await api?.call("lease/timetolive", { ID, keys: true });
    if (found?.["keys"] === undefined) await api?.call("lease/revoke", { ID });
  }

  async #renewAll(): Promise<void> {
    this.#renewAt = Infinity;
    await this.#renew([...this.#leases.values()].filter(isKeptAlive));
  }

  async #renew(leases: readonly Lease[]): Promise<void> {
    const { api } = this.#parts;
    if (api === undefined) return;
    for (const some of groupsOf(leases, RENEWED_AT_ONCE)) {
      const askedAt = Date.now();
      const requests = some.map(({ id }) => ({ ID: id }));
      const responses = await orRejection(api.stream("lease/keepalive", requests));
      for (const [at, lease] of some.entries()) {
        if (responses instanceof CommandFailed) lease.problem = responses.message;
        else if (Number(toFields(responses[at]?.["result"])["TTL"]) > 0) this.#noteRenewal(lease, askedAt);
        else this.#noteLoss(lease);
      }
    }
  }

  #noteRenewal(lease: Lease, askedAt: number): void {
    const ttlMs = lease.ttl * 1000;
    this.#note(lease, { endsFrom: askedAt + ttlMs, endsUntil: Date.now() + ttlMs });
    this.#renewAt = Math.min(this.#renewAt, askedAt + ttlMs / 3);
  }

  #noteLoss(lease: Lease): void {
    lease.isInKonsul = false;
    lease.isSwitched ||= Date.now() < lease.notes.endsFrom;
    this.#note(lease, { endsFrom: 0, switched: Number(lease.isSwitched) });
  }

  #note({ id, notes }: Lease, changes: Partial<LeaseNotes>): void {
    writeNotes(this.#parts.run.record, this.#parts.source, id, Object.assign(notes, changes));
  }

  /** A rejection becomes the problem of its lease. */
  async #each(leases: readonly Lease[], work: (lease: Lease) => Promise<void>): Promise<void> {
    const attempt = async (lease: Lease): Promise<void> => {
      const outcome = await orRejection(work(lease));
      if (outcome instanceof CommandFailed) lease.problem = outcome.message;
    };
    for (const some of groupsOf(leases, AT_ONCE)) {
      await Promise.all(some.map(attempt));
      await this.renewIfDue();
    }
  }
}

function isKeptAlive({ ttl, isInKonsul, problem }: Lease): boolean {
  return ttl > 0 && isInKonsul && problem === undefined;
}

function isMissing({ ttl, isInKonsul, isSwitched, problem }: Lease): boolean {
  return ttl > 0 && !isInKonsul && !isSwitched && problem === undefined;
}

async function sight(timeToLive: () => Promise<Json>): Promise<LeaseSighting> {
  const askedAt = Date.now();
  const { grantedTTL = 0, TTL = 0 } = await timeToLive();
  const ttl = Number(grantedTTL);
  return { ttl, left: Math.max(0, Math.min(Number(TTL), ttl)), askedAt, answeredAt: Date.now() };
}

function idsOf(leases: unknown): readonly string[] {
  return Array.isArray(leases) ? leases.map((one) => String(toFields(one)["ID"])) : [];
}

function hexOf({ id }: Lease): string {
  return toHex(id);
}

function newStamp(): number {
  return 1 + Math.floor(Math.random() * 2 ** 48);
}

import type { Epoch, LogIndex, Term } from "../../src/base/index.ts";
import { decodeMembership, type Entry, type Membership, type RaftCore } from "../../src/raft/index.ts";

/** A broken promise. `rule` is the same for all schedules that break it. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly rule: string;

  constructor(rule: string, detail: string) {
    super(`${rule}: ${detail}`);
    this.rule = rule;
  }
}

/** A recovered cluster begins at this index, with the state of these entries of the epoch before. */
export interface Origin {
  readonly index: LogIndex;
  readonly membership: Membership;
  readonly before: History;
  readonly entries: readonly Entry[];
}

/** The oracle of one epoch: what is committed, and who led. It sees only the effects of the cores. */
export class History {
  readonly cluster: { readonly clusterId: string; readonly epoch: Epoch };
  readonly votersExpected: number;
  readonly origin: Origin | undefined;
  readonly committed: Entry[] = [];
  /** Every membership that any server has appended. */
  readonly memberships: { readonly index: LogIndex; readonly membership: Membership }[] = [];
  /** The newest committed membership. */
  membership: { readonly index: LogIndex; readonly membership: Membership } | undefined;
  /** The cluster has had its expected voters. */
  isFormed = false;
  readonly #appended = new Map<string, Entry>();
  /** The term in which each entry became known as committed. */
  readonly #knownIn: Term[] = [];
  readonly #leaders = new Map<Term, string>();

  constructor(cluster: History["cluster"], votersExpected: number, origin?: Origin) {
    this.cluster = cluster;
    this.votersExpected = votersExpected;
    this.origin = origin;
    if (origin === undefined) return;
    this.memberships.push(origin);
    this.#onMembership(origin);
  }

  get baseIndex(): LogIndex {
    return this.origin?.index ?? 0;
  }

  get commit(): LogIndex {
    return this.baseIndex + this.committed.length;
  }

  at(index: LogIndex): Entry | undefined {
    return this.committed[index - this.baseIndex - 1];
  }

  onAppended(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const name = `${entry.index}/${entry.chain}`;
      if (this.#appended.has(name)) continue;
      this.#appended.set(name, entry);
      if (entry.kind === "membership")
        this.memberships.push({ index: entry.index, membership: decodeMembership(entry.data) });
    }
  }

  onLeader(boot: string, core: RaftCore): void {
    const { term, firstIndex } = core.status();
    if (this.#leaders.has(term)) throw new Violation("a term has one leader", `${boot} and ${this.#leaders.get(term)}`);
    this.#leaders.set(term, boot);
    const last = this.committed[this.#knownIn.findLastIndex((known) => known < term)];
    if (last !== undefined && last.index >= firstIndex - 1 && core.entryId(last.index)?.chain !== last.chain)
      throw new Violation("a leader has all committed entries", `${boot} lacks ${last.index} in term ${term}`);
  }

  onCommit(boot: string, core: RaftCore, commit: LogIndex): void {
    while (this.commit < commit) {
      const entry = this.#appended.get(`${this.commit + 1}/${core.entryId(this.commit + 1)?.chain}`);
      this.committed.push(entry!);
      this.#knownIn.push(core.term);
      if (entry!.kind === "membership")
        this.#onMembership({ index: entry!.index, membership: decodeMembership(entry!.data) });
      if (entry!.kind === "command" && !this.isFormed)
        throw new Violation("no write is committed before the expected voters", `${boot} commits ${entry!.index}`);
    }
    const known = this.at(commit);
    if (known !== undefined && core.entryId(commit)?.chain !== known.chain)
      throw new Violation("all servers commit the same entries", `${boot} has another at ${commit}`);
  }

  #onMembership(point: NonNullable<History["membership"]>): void {
    const { voters, outgoing } = point.membership;
    this.membership = point;
    this.isFormed ||= outgoing.length === 0 && voters.length >= this.votersExpected;
  }
}

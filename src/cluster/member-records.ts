import { EMPTY_BYTES, format, memberKey, repeat, type Clock, type MemberKey } from "../base/index.ts";
import type { Member, RaftNode } from "../node/index.ts";
import { findAddressTrade } from "./address-trade.ts";
import { joinRequestFormat } from "./join-wire.ts";
import type { PeerCalls } from "./peer-calls.ts";

const CHANGE_MS_MAX = 10_000;
const ASK_MS_MAX = 3_000;
/** Between two changes of a member's address, so that two copies of a data directory cannot make it flap. */
const BETWEEN_MOVES_MS = 60_000;
const BETWEEN_TRADE_SEARCHES_MS = 3_000;
const POLL_MS = 500;

export interface RecordOptions {
  readonly node: RaftNode;
  readonly clock: Clock;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly note: (message: string, fields: Readonly<Record<string, string>>) => void;
}

/**
 * Whether the membership agrees with the member's own record. Role and key do not count, as the member cannot choose
 * them.
 */
export function isSameRecord(known: Member, said: Member): boolean {
  return known.address === said.address && isSameBesidesAddress(known, said);
}

/** Puts a member's own record into the membership. It needs no retry, because the member compares again soon. */
export function putRecord(
  { node, clock }: Pick<RecordOptions, "node" | "clock">,
  { known, said }: { readonly known: Member; readonly said: Member },
  onRefused?: () => void,
): void {
  const { name, address, httpAddress, zone, version, commandVersion } = said;
  const member = { ...known, name, address, httpAddress, zone, version, commandVersion };
  const request = { changes: [{ kind: "update", member }], expectIndex: node.status().core.membershipIndex } as const;
  node.change(request, clock.now() + CHANGE_MS_MAX, ({ kind }) => {
    if (kind === "refused") onRefused?.();
  });
}

/**
 * On the leader: accepts the records that authenticated members send. A new address is accepted only if the member does
 * not respond at the old one, and no other member has the new one. Members that have each other's addresses move together.
 */
export class MemberRecordUpdater {
  readonly #options: RecordOptions;
  readonly #movesNotBefore = new Map<MemberKey, number>();
  readonly #tradesNotBefore = new Map<MemberKey, number>();

  constructor(options: RecordOptions) {
    this.#options = options;
  }

  take(said: Member): void {
    const { core, self } = this.#options.node.status();
    const key = memberKey(said.id, said.incarnation);
    const known = core.membership.members.get(key);
    if (core.role !== "leader" || known === undefined || isSameRecord(known, said)) return;
    // With another address, the sender may run on a copy of the member's data directory. Accept nothing until the move
    // is confirmed.
    if (known.address === said.address) return putRecord(this.#options, { known, said });
    const isTaken = [...core.membership.members.values()].some(({ address }) => address === said.address);
    if (isTaken) void this.#trade(known);
    else if (key === self) putRecord(this.#options, { known, said });
    else if (known.publicKey !== "") this.#move(known, said);
  }

  /** Changes only the peer addresses. The rest of each record follows with that member's next report. */
  async #trade(known: Member): Promise<void> {
    const { node, clock, calls, note } = this.#options;
    const key = memberKey(known.id, known.incarnation);
    if (clock.now() < (this.#tradesNotBefore.get(key) ?? -Infinity)) return;
    this.#tradesNotBefore.set(key, clock.now() + BETWEEN_TRADE_SEARCHES_MS);
    const { membership, membershipIndex } = node.status().core;
    const traders = await findAddressTrade(calls, membership.members, known);
    if (traders === undefined) return;
    const changes = traders.map((member) => ({ kind: "update", member }) as const);
    node.change({ changes, expectIndex: membershipIndex }, clock.now() + CHANGE_MS_MAX, ({ kind }) => {
      const members = traders.map(({ id, address }) => `${id} at ${address}`).join(", ");
      if (kind === "ok") note("Members have traded addresses: the membership is updated", { members });
    });
  }

  #move(known: Member, said: Member): void {
    const { clock, calls, note } = this.#options;
    const key = memberKey(known.id, known.incarnation);
    if (clock.now() < (this.#movesNotBefore.get(key) ?? -Infinity)) return;
    this.#movesNotBefore.set(key, clock.now() + BETWEEN_MOVES_MS);
    const request = { method: "standing", body: EMPTY_BYTES, timeoutMs: ASK_MS_MAX };
    const fields = { member: known.id, from: known.address, to: said.address };
    calls.ask(known.address, request, (_, peer) => {
      // A server that listens on all interfaces responds at both, and advertises the new address. A copy does not.
      if (peer?.key === key && peer.address !== said.address) {
        return note("A member reports a new address, but still responds at its old one: the change is ignored", fields);
      }
      note("A member has a new address: updating the membership", fields);
      // Several members may move at once, but the membership can change only once at a time. So allow a retry.
      putRecord(this.#options, { known, said }, () => this.#movesNotBefore.delete(key));
    });
  }
}

function isSameBesidesAddress(known: Member, said: Member): boolean {
  const isSoftware = known.version === said.version && known.commandVersion === said.commandVersion;
  const isPlace = known.httpAddress === said.httpAddress && known.zone === said.zone;
  return isSoftware && isPlace && known.name === said.name;
}

export interface OwnRecordOptions {
  readonly node: RaftNode;
  readonly clock: Clock;
  readonly self: Member;
  /** Undefined: there is no peer port, so this node is alone. */
  readonly calls: Pick<PeerCalls, "call"> | undefined;
  /** Takes the record while this node leads. Undefined: there is no peer port. */
  readonly records: Pick<MemberRecordUpdater, "take"> | undefined;
}

/**
 * Keeps this node's record in the membership up to date, after a restart with another release, zone, name or address. A
 * follower tells the leader, which changes the membership. Returns a function that stops this.
 */
export function keepOwnRecord({ node, clock, self, calls, records }: OwnRecordOptions): () => void {
  return repeat(clock, POLL_MS, () => {
    const { core } = node.status();
    const known = core.membership.members.get(memberKey(self.id, self.incarnation));
    if (known !== undefined && !isSameRecord(known, self)) {
      if (core.role === "leader" && records !== undefined) records.take(self);
      else if (core.role === "leader") putRecord({ node, clock }, { known, said: self });
      else if (core.leader !== undefined) {
        const body = format.encode(joinRequestFormat, { member: self, formerCluster: "" });
        calls?.call(core.leader, { method: "record", body, timeoutMs: POLL_MS }, () => undefined);
      }
    }
  });
}

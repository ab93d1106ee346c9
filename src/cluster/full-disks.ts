import { EMPTY_BYTES, format, repeat, type Clock, type MemberKey } from "../base/index.ts";
import type { NodeStatus } from "../node/index.ts";
import { tryDecode, type PeerCalls } from "./peer-calls.ts";

const TELL_EVERY_MS = 500;
/** A report that is not repeated within this time expires: the member has space again, or is down. */
const BELIEVED_MS = 5_000;
/** The result is cached, since each write checks it. */
const COUNT_EVERY_MS = 50;

/** Releases before 0.4.0 send nothing, and ignore it. */
const toFreeFormat = format.versioned(1, "the bytes to free", format.u53);

export interface FullDisksOptions {
  readonly clock: Clock;
  readonly status: () => Pick<NodeStatus, "core" | "self">;
  readonly isOwnFull: () => boolean;
  /** As `bytesToFree`, of this node. */
  readonly ownBytesToFree?: () => number;
  /** Undefined: there is no peer port, so this node is alone. */
  readonly calls: Pick<PeerCalls, "call"> | undefined;
}

/**
 * Tracks the members whose disks are full. Such a member reports to all others, since it cannot store a new term and so
 * may not know the leader. Without the report, a follower that still responds to heartbeats would count as healthy, and
 * one that cannot follow a new leader as dead. Older releases ignore the call.
 */
export class FullDisks {
  readonly #options: FullDisksOptions;
  readonly #toldAt = new Map<MemberKey, number>();
  readonly #toFree = new Map<MemberKey, number>();
  readonly #end: () => void;
  #counted = { at: -Infinity, isQuorumFull: false };

  constructor(options: FullDisksOptions) {
    this.#options = options;
    this.#end = repeat(options.clock, TELL_EVERY_MS, () => {
      if (options.isOwnFull()) this.#tell();
    });
  }

  has(key: MemberKey): boolean {
    const { clock, status, isOwnFull } = this.#options;
    return key === status().self ? isOwnFull() : clock.now() - (this.#toldAt.get(key) ?? -Infinity) < BELIEVED_MS;
  }

  /** How much must be freed on a member's disk before it accepts deletes; 0: it accepts them. */
  bytesToFree(key: MemberKey): number {
    if (key === this.#options.status().self) return this.#options.ownBytesToFree?.() ?? 0;
    return this.has(key) ? (this.#toFree.get(key) ?? 0) : 0;
  }

  /** No majority of the voters has space for more data. */
  get isQuorumFull(): boolean {
    const now = this.#options.clock.now();
    if (now - this.#counted.at >= COUNT_EVERY_MS) {
      const { voters } = this.#options.status().core.membership;
      const room = voters.filter((key) => !this.has(key)).length;
      this.#counted = { at: now, isQuorumFull: voters.length > 0 && room <= voters.length / 2 };
    }
    return this.#counted.isQuorumFull;
  }

  /** Records a member's report of a full disk. */
  note(key: MemberKey, body: Uint8Array = EMPTY_BYTES): void {
    this.#toFree.set(key, tryDecode(toFreeFormat, body) ?? 0);
    this.#toldAt.set(key, this.#options.clock.now());
  }

  stop(): void {
    this.#end();
  }

  #tell(): void {
    const { status, calls } = this.#options;
    const { core, self } = status();
    const body = format.encode(toFreeFormat, this.bytesToFree(self));
    for (const key of core.membership.members.keys()) {
      if (key !== self) calls?.call(key, { method: "disk-full", body, timeoutMs: TELL_EVERY_MS }, () => undefined);
    }
  }
}

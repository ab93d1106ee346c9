import { EMPTY_BYTES, format, type MemberKey } from "../base/index.ts";
import { Announcements, type AnnouncementsOptions } from "./announcements.ts";
import { tryDecode } from "./peer-calls.ts";

/** The result is cached, since each write checks it. */
const COUNT_EVERY_MS = 50;

const toFreeFormat = format.versioned(1, "the bytes to free", format.u53);

export interface FullDisksOptions extends AnnouncementsOptions {
  readonly isOwnFull: () => boolean;
  /** As `bytesToFree`, of this node. */
  readonly ownBytesToFree?: () => number;
}

/**
 * Tracks the members whose disks are full. Without their announcements, a follower that still responds to heartbeats
 * would count as healthy, and one that cannot follow a new leader as dead.
 */
export class FullDisks {
  readonly #options: FullDisksOptions;
  readonly #announcements: Announcements;
  readonly #self: MemberKey;
  #counted = { at: -Infinity, isQuorumFull: false };

  constructor(options: FullDisksOptions) {
    this.#options = options;
    this.#self = options.status().self;
    this.#announcements = new Announcements(options, "disk-full", () =>
      options.isOwnFull() ? format.encode(toFreeFormat, this.bytesToFree(this.#self)) : undefined,
    );
  }

  has(key: MemberKey): boolean {
    return key === this.#self ? this.#options.isOwnFull() : this.#announcements.of(key) !== undefined;
  }

  /** How much to free on a member's disk so that it accepts deletes; 0: it accepts them. */
  bytesToFree(key: MemberKey): number {
    if (key === this.#self) return this.#options.ownBytesToFree?.() ?? 0;
    return tryDecode(toFreeFormat, this.#announcements.of(key) ?? EMPTY_BYTES) ?? 0;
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
    this.#announcements.note(key, body);
  }

  stop(): void {
    this.#announcements.stop();
  }
}

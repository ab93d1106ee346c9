import { EMPTY_BYTES, repeat, type MemberKey } from "../base/index.ts";
import type { NodeStatus } from "../node/index.ts";
import { Announcements, type AnnouncementsOptions } from "./announcements.ts";

/** Waits are counted in polls, so that a pause of this process is blamed on neither a disk nor a follower. */
const POLL_MS = 500;
const STALL_MS_MIN = 5000;
const SLOW_MS_MIN = 1000;
/** Raft works with writes of two election timeouts. A disk that always takes clearly longer counts as stalled. */
const SLOW_TIMEOUTS = 2.5;
/** The leader waits this much longer, so that a follower's own report of the cause arrives first. */
const REPORT_MS = 3000;

/**
 * Why a running server takes no part in writes. `disk`: the server reports that its disk does not respond. `log`: the
 * server responds to heartbeats, but the leader sees it store or apply nothing.
 */
export type Stall = "disk" | "log";

export interface StallsOptions extends AnnouncementsOptions {
  /** A longer timeout than usual also allows the disk more time. */
  readonly electionTimeoutMs: number;
  /** Calls back once the log's disk has completed a recent write, with the time of the fastest of its last three. */
  readonly probeDisk: (done: (steadyWriteMs: number) => void) => void;
}

type Core = NodeStatus["core"];

/** Tracks the stalled servers. Heartbeats do not reveal them, as a response to a heartbeat needs no disk. */
export class Stalls {
  readonly announcements: Announcements;
  /** This server's disk does not respond. That ends with the first probe that completes in time. */
  isOwnDiskStalled = false;
  readonly #options: StallsOptions;
  readonly #self: MemberKey;
  readonly #limitMs: number;
  readonly #stopPolls: () => void;
  #probe: { waitedMs: number } | undefined;
  /** The followers with work to do: the index at which each stands, and for how long. */
  #standing = new Map<MemberKey, { readonly index: number; readonly waitedMs: number }>();

  constructor(options: StallsOptions) {
    this.#options = options;
    this.#self = options.status().self;
    this.#limitMs = Math.max(STALL_MS_MIN, SLOW_TIMEOUTS * options.electionTimeoutMs);
    this.#stopPolls = repeat(options.clock, POLL_MS, () => {
      this.#pollDisk();
      this.#pollFollowers();
    });
    this.announcements = new Announcements(options, "disk-stalled", () =>
      this.isOwnDiskStalled ? EMPTY_BYTES : undefined,
    );
  }

  of(key: MemberKey): Stall | undefined {
    if (key === this.#self ? this.isOwnDiskStalled : this.announcements.of(key) !== undefined) return "disk";
    return (this.#standing.get(key)?.waitedMs ?? 0) >= this.#limitMs + REPORT_MS ? "log" : undefined;
  }

  stop(): void {
    this.#stopPolls();
    this.announcements.stop();
  }

  #pollDisk(): void {
    if (this.#probe !== undefined) {
      this.#probe.waitedMs += POLL_MS;
      this.isOwnDiskStalled ||= this.#probe.waitedMs >= this.#limitMs;
      return;
    }
    const probe = { waitedMs: 0 };
    this.#probe = probe;
    this.#options.probeDisk((steadyWriteMs) => {
      const isTooSlow = steadyWriteMs > Math.max(SLOW_MS_MIN, SLOW_TIMEOUTS * this.#options.electionTimeoutMs);
      this.isOwnDiskStalled = isTooSlow || probe.waitedMs >= this.#limitMs;
      this.#probe = undefined;
    });
  }

  #pollFollowers(): void {
    const { core } = this.#options.status();
    const heardSince = this.#options.clock.now() - this.#limitMs;
    const before = this.#standing;
    this.#standing = new Map();
    for (const peer of core.peers) {
      const index = peer.isConnected && peer.lastContact >= heardSince ? indexToAdvance(core, peer) : undefined;
      if (index === undefined) continue;
      const known = before.get(peer.key);
      this.#standing.set(peer.key, { index, waitedMs: known?.index === index ? known.waitedMs + POLL_MS : 0 });
    }
  }
}

/** Undefined: the follower has nothing to do, or receives or loads a snapshot, which shows no progress until its end. */
function indexToAdvance(core: Core, { state, match, applied }: Core["peers"][number]): number | undefined {
  if (state === "snapshot") return undefined;
  if (applied < Math.min(match, core.commit) && applied >= core.firstIndex - 1) return applied;
  return match < core.lastIndex ? match : undefined;
}

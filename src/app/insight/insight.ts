import { statfsSync } from "node:fs";
import { parseMemberKey, repeat, type Clock, type LogIndex } from "../../base/index.ts";
import { registryScope, SERVERS } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { ContactTerms } from "../contact.ts";
import { addInSteps } from "../past/health-rewinder.ts";
import type { EarlyChange } from "./early-change.ts";
import { lastDay } from "./last-day.ts";
import { Outages } from "./outages.ts";
import { SharedView } from "./shared-view.ts";

const LOOK_MS = 2000;
const ELECTIONS_MAX = 20;

/** A server that began to lead. */
export interface Election {
  readonly server: string;
  /** Ms since 1970. */
  readonly at: number;
  readonly index: LogIndex;
  /** Who led before. */
  readonly before: string | undefined;
}

export interface InsightOptions extends ContactTerms {
  readonly replica: Replica;
  readonly history: History | undefined;
  readonly clock: Clock;
  readonly health: { readonly lagEntriesMax: number; readonly lastContactMsMax: number };
  /** Undefined: nothing is on a disk. */
  readonly dataDir: string | undefined;
}

/** A backup that a client has received completely. */
export interface Backup {
  /** Ms since 1970. */
  readonly at: number;
  readonly index: LogIndex;
  readonly sizeBytes: number;
  /** Accessor of the token, or `anybody`. */
  readonly actor: string;
}

/** What this server sees of the cluster: for people, and for the metrics. */
export class Insight {
  readonly day: ReturnType<typeof lastDay>;
  readonly outages: Outages;
  /** When any key changed last, as far as this server has seen. */
  keysChangedAt: LogIndex;
  /** What `/cluster/servers` tells. */
  readonly serversView: SharedView<Readonly<Record<string, unknown>>>;
  /** How many services did not pass at the last look. */
  failingServices = 0;
  /** Since when servers have been behind, as the leader sees it. By id. */
  readonly behindSince = new Map<string, number>();
  /** The elections that this server has seen since its start, the newest first. Of use until leaders note them for all. */
  readonly elections: Election[] = [];
  /** Backups whose note is still on its way to the other servers. */
  readonly unnoted = new Set<Backup>();
  /** What was changed right before a failure. */
  readonly earlier = new Map<string, Promise<readonly EarlyChange[] | undefined>>();
  readonly #options: InsightOptions;
  /** The index of the registry at which failing services were counted. */
  #countedAt: LogIndex = 0;
  readonly #stop: () => void;

  constructor(options: InsightOptions) {
    this.#options = options;
    const { clock, replica } = options;
    this.day = lastDay(options);
    this.outages = new Outages({ replica, clock });
    this.serversView = new SharedView(clock);
    this.keysChangedAt = Math.max(1, replica.fsm.stateIndex);
    const leave = replica.fsm.changes.onChange(({ index }) => (this.keysChangedAt = index));
    const rest = repeat(clock, LOOK_MS, () => {
      this.#lookAtServers();
      void this.#countFailing();
    });
    this.#stop = () => {
      leave();
      rest();
    };
  }

  /** Undefined: the file system does not tell. */
  freeBytes(): number | undefined {
    return this.space()?.freeBytes;
  }

  /** The disk with the data folder; undefined: the file system does not tell. */
  space(): { readonly freeBytes: number; readonly sizeBytes: number } | undefined {
    const { dataDir } = this.#options;
    if (dataDir === undefined) return undefined;
    try {
      const { blocks, bavail, bsize, files, ffree } = statfsSync(dataDir);
      // Without a free inode no new file can be made.
      const isOutOfFiles = files > 0 && ffree === 0;
      return blocks === 0 ? undefined : { freeBytes: isOutOfFiles ? 0 : bavail * bsize, sizeBytes: blocks * bsize };
    } catch {
      return undefined;
    }
  }

  stop(): void {
    this.#stop();
  }

  #lookAtServers(): void {
    const { replica, clock, health, hasFullDisk } = this.#options;
    const { core } = replica.status();
    const server = core.leader === undefined ? undefined : parseMemberKey(core.leader).id;
    const before = this.elections[0]?.server;
    if (server !== undefined && server !== before) {
      this.elections.unshift({ server, at: clock.wall(), index: replica.fsm.stateIndex, before });
      this.elections.splice(ELECTIONS_MAX);
    }
    const known = new Map(this.behindSince);
    this.behindSince.clear();
    for (const key of core.membership.members.keys()) {
      const peer = core.peers.find((one) => one.key === key);
      const isLate = peer !== undefined && core.lastIndex - peer.match > health.lagEntriesMax;
      const { id } = parseMemberKey(key);
      if (isLate || hasFullDisk(key)) this.behindSince.set(id, known.get(id) ?? clock.wall());
    }
  }

  async #countFailing(): Promise<void> {
    const { fsm, lists } = this.#options.replica;
    const index = fsm.indexOf(registryScope.everything);
    if (index === this.#countedAt) return;
    this.#countedAt = index;
    const names = new Set<string>();
    await lists.run(addInSteps(fsm.registry.moment().failingServices(), names));
    names.delete(SERVERS);
    this.failingServices = names.size;
  }
}

import { addInSteps, parseMemberKey, repeat, type Clock, type LogIndex } from "../../base/index.ts";
import type { BackupStatus, Datacenter, SecurityReport, ServerOverview } from "../../client/api-types.ts";
import { diskCall } from "../../disk/index.ts";
import { registryScope, SERVERS } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { ReachabilityOptions } from "../cluster/reachability.ts";
import { Usage } from "../usage/usage.ts";
import { BootstrapToken } from "./bootstrap-token.ts";
import { CachedView } from "./cached-view.ts";
import { ClusterDates } from "./cluster-dates.ts";
import { ExpiringReviewers } from "./expiring-reviewers.ts";
import { ExpiringTokens } from "./expiring-tokens.ts";
import { HealthReporter } from "./incidents.ts";
import { lastDay } from "./last-day.ts";
import { MaintenanceEnds } from "./maintenance-ends.ts";
import type { RecentChanges } from "./recent-changes.ts";
import { ServiceLevels } from "./service-levels.ts";
import { UnloggedTimes } from "./unlogged-times.ts";

const INTERVAL_MS = 2000;
const DATING_MS = 100;

/** A change of the leader. */
export interface Election {
  readonly server: string;
  /** In Unix ms. */
  readonly at: number;
  readonly index: LogIndex;
  /** The previous leader. */
  readonly before: string | undefined;
}

export interface InsightOptions extends ReachabilityOptions {
  readonly replica: Replica;
  readonly history: History | undefined;
  readonly clock: Clock;
  readonly health: { readonly lagEntriesMax: number; readonly lastContactMsMax: number };
  /** A reload may change them. */
  readonly limits: () => { readonly stateBytesMax: number };
  /** Undefined: the state is in memory only. */
  readonly dataDir: string | undefined;
}

/** A backup that a client has received completely. */
export interface Backup {
  /** In Unix ms. */
  readonly at: number;
  readonly index: LogIndex;
  readonly sizeBytes: number;
  /** Accessor of the token, or `anybody`. */
  readonly actor: string;
}

/** This server's observations of the cluster, for the web UI, the status and the metrics. */
export class Insight {
  readonly day: ReturnType<typeof lastDay>;
  readonly dates: ClusterDates;
  readonly unlogged: UnloggedTimes;
  readonly health: HealthReporter;
  readonly levels: ServiceLevels;
  readonly maintenanceEnds: MaintenanceEnds;
  readonly usage: Usage;
  readonly expiringTokens: ExpiringTokens;
  readonly expiringReviewers: ExpiringReviewers;
  readonly bootstrapToken: BootstrapToken;
  /** The index of the last change of any key that this server has seen. */
  keysChangedAt: LogIndex;
  /** The response of `/cluster/servers`. */
  readonly serversView: CachedView<ServerOverview>;
  /** What the other servers report about their security settings. */
  readonly securityView: CachedView<readonly (Partial<SecurityReport> & { readonly server: string })[]>;
  /** What the other servers report about continuous backup, with their IDs. */
  readonly backupViews: CachedView<readonly (readonly [string, BackupStatus])[]>;
  /** What the other servers report about links, with their names. */
  readonly datacenterViews: CachedView<readonly (readonly [string, Datacenter])[]>;
  /** The number of services that did not pass at the last count. */
  failingServices = 0;
  /** Since when servers have been lagging, as the leader sees it, by ID. */
  readonly behindSince = new Map<string, number>();
  #seenLeader: Pick<Election, "server" | "at"> | undefined;
  /** Backups whose record is not committed yet. */
  readonly unrecordedBackups = new Set<Backup>();
  /** An LRU cache of the changes of keys around outages. */
  readonly recentChanges = new Map<string, Promise<RecentChanges | undefined>>();
  /** The file system of the data directory, as last measured; undefined: it reports no size. */
  space: { readonly freeBytes: number; readonly sizeBytes: number } | undefined;
  #isMeasuring = false;
  readonly #options: InsightOptions;
  /** The index of the registry at which failing services were counted. */
  #countedAt: LogIndex = 0;
  readonly #stop: () => void;

  constructor(options: InsightOptions) {
    this.#options = options;
    const { clock, replica } = options;
    this.day = lastDay(options);
    this.dates = new ClusterDates(replica.fsm, options.history);
    this.unlogged = new UnloggedTimes(options, this.dates);
    this.maintenanceEnds = new MaintenanceEnds(replica.fsm, clock);
    this.health = new HealthReporter({ replica, clock, dates: this.dates, ends: this.maintenanceEnds });
    this.levels = new ServiceLevels({ replica, clock, ends: this.maintenanceEnds });
    this.usage = new Usage(replica, clock, options.limits);
    this.expiringTokens = new ExpiringTokens(options);
    this.expiringReviewers = new ExpiringReviewers(options.replica.fsm);
    this.bootstrapToken = new BootstrapToken(replica);
    this.serversView = new CachedView(clock);
    this.securityView = new CachedView(clock);
    this.backupViews = new CachedView(clock);
    this.datacenterViews = new CachedView(clock);
    this.keysChangedAt = Math.max(1, replica.fsm.stateIndex);
    const unsubscribe = replica.fsm.changes.onChange(({ index }) => (this.keysChangedAt = index));
    const stopObserving = replica.fsm.registry.onChange((change) =>
      this.maintenanceEnds.observe(change, replica.fsm.appliedTime),
    );
    void this.#measureSpace();
    const stopDating = repeat(
      clock,
      DATING_MS,
      async () => Promise.all([this.dates.update(), this.unlogged.update()]),
      {
        changes: replica.changes,
        isIdle: () => this.unlogged.isIdle,
      },
    );
    const stopTimer = repeat(clock, INTERVAL_MS, () => {
      this.#observeServers();
      void this.#measureSpace();
      void this.#countFailing();
      this.maintenanceEnds.prune();
      void this.expiringTokens.poll();
    });
    this.#stop = () => {
      unsubscribe();
      stopObserving();
      stopDating();
      stopTimer();
      this.usage.stop();
    };
  }

  stop(): void {
    this.#stop();
  }

  /** The current leader, and since when this server has seen it. Undefined: there is none. */
  observeLeader(): Pick<Election, "server" | "at"> | undefined {
    const { replica, clock } = this.#options;
    const { leader } = replica.status().core;
    if (leader === undefined) return undefined;
    const server = parseMemberKey(leader).id;
    if (server !== this.#seenLeader?.server) this.#seenLeader = { server, at: clock.wall() };
    return this.#seenLeader;
  }

  /** One call at a time, as each would occupy a thread while the disk hangs. */
  async #measureSpace(): Promise<void> {
    const { dataDir } = this.#options;
    if (dataDir === undefined || this.#isMeasuring) return;
    this.#isMeasuring = true;
    try {
      const { blocks, bavail, bsize, files, ffree } = await diskCall("statfs", dataDir);
      // Without a free inode, no file can be created.
      const freeBytes = files > 0 && ffree === 0 ? 0 : bavail * bsize;
      this.space = blocks === 0 ? undefined : { freeBytes, sizeBytes: blocks * bsize };
    } catch {
      this.space = undefined;
    }
    this.#isMeasuring = false;
  }

  #observeServers(): void {
    const { replica, clock, health, hasFullDisk, stalls } = this.#options;
    const { core } = replica.status();
    this.observeLeader();
    const known = new Map(this.behindSince);
    this.behindSince.clear();
    for (const key of core.membership.members.keys()) {
      const peer = core.peers.find((one) => one.key === key);
      const isLate = peer !== undefined && core.lastIndex - peer.match > health.lagEntriesMax;
      const { id } = parseMemberKey(key);
      if (isLate || hasFullDisk(key) || stalls.of(key) !== undefined)
        this.behindSince.set(id, known.get(id) ?? clock.wall());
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

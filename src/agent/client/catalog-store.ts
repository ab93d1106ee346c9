// Keeps the catalog in the data directory, for a start without servers. `catalog.bin` has the rows. While they do not
// change, only `catalog.json` is written, with the time of their last confirmation. No request waits for either file.
import { join } from "node:path";
import {
  codeOf,
  decodeCheckedRecord,
  encodeCheckedRecord,
  inTime,
  messageOf,
  roughDuration,
  type Timer,
} from "../../base/index.ts";
import { PUBLIC_JOIN_TOKEN } from "../../config/index.ts";
import { diskCall, SerialTask, writeAtomically } from "../../disk/index.ts";
import type { RegistryQueries } from "../../fsm/index.ts";
import type { StartOptions } from "../start-options.ts";
import { decryptCatalog, encryptCatalog, packParts, type StoredCatalog } from "./catalog-file.ts";
import type { ClusterInfo } from "./cluster-info.ts";
import type { RegistryCache } from "./registry-cache.ts";

/** The time that the servers have after a start, before the file is read. */
const SERVERS_FIRST_MS = 5_000;
/** The minimum time between writes for the same occasion. A connection may be lost again and again. */
const INTERVAL_MS = { pong: 300_000, alone: 10_000 };
/** A stop abandons a write that takes longer. */
const STOP_MS_MAX = 2_000;

export interface CatalogStoreOptions extends Pick<StartOptions, "config" | "clock" | "logger" | "isDev" | "tokens"> {
  readonly cache: RegistryCache;
  readonly registry: Pick<RegistryQueries, "rows">;
  readonly cluster: ClusterInfo;
  /** The cluster had ACLs when the agent last ran. */
  readonly hadAcls: boolean;
  /** Whether the anonymous token's permissions are known. */
  readonly hasPermissions: () => boolean;
  readonly isWaitingForJoin: () => boolean;
  /** `cluster` has got the stored settings. */
  readonly onClusterChange: () => void;
}

export class CatalogStore {
  readonly #options: CatalogStoreOptions;
  readonly #paths: { readonly rows: string; readonly time: string };
  readonly #writes = new SerialTask(async () => this.#write());
  readonly #loadTimer: Timer | undefined;
  readonly #dueAt = { pong: -Infinity, alone: -Infinity };
  #isActive: boolean;
  /** The file's catalog, until a server's replaces it. */
  #loaded: StoredCatalog | undefined;
  /** The cache's last confirmation on both clocks. The monotonic one stands still while the host is suspended. */
  #confirmed = { now: -Infinity, wall: -Infinity };
  /** What the files hold. `terms` is from `#terms`, and `revision` is the cache's. */
  #written: { readonly id: string; readonly terms: string; readonly revision: number; confirmedAt: number } | undefined;
  #polledTerms = "";
  #problem = "";

  constructor(options: CatalogStoreOptions) {
    this.#options = options;
    const { config, clock, isDev } = options;
    this.#paths = { rows: join(config.dataDir, "catalog.bin"), time: join(config.dataDir, "catalog.json") };
    this.#isActive = !isDev && config.machine.catalogAgeMsMax > 0;
    if (this.#isActive) this.#loadTimer = clock.at(clock.now() + SERVERS_FIRST_MS, () => void this.#load());
    else if (!isDev) void remove(Object.values(this.#paths));
  }

  /** Writes in the background if that is due. Call this after each pong, and whenever the agent finds no server. */
  poll(occasion: keyof typeof INTERVAL_MS): void {
    const { clock } = this.#options;
    if (!this.#isActive) return;
    this.#noteAge();
    if (!this.#hasCatalogToStore()) return;
    const terms = this.#terms();
    if (terms === this.#polledTerms && clock.now() < this.#dueAt[occasion]) return;
    this.#polledTerms = terms;
    this.#dueAt[occasion] = clock.now() + INTERVAL_MS[occasion];
    clock.defer(() => void (this.#isActive && this.#writes.run()));
  }

  /** Writes for the last time. */
  async close(): Promise<void> {
    const { clock } = this.#options;
    if (!this.#isActive) return;
    this.#isActive = false;
    this.#loadTimer?.cancel();
    await inTime(clock, clock.now() + STOP_MS_MAX, this.#writes.run(), undefined);
  }

  /** What decides who can read the stored catalog. A change of it is written at once. */
  #terms(token = this.#options.tokens("agent")[0]): string {
    return JSON.stringify([token, this.#options.cluster]);
  }

  /** Relates the cache's age to the wall clock. */
  #noteAge(): void {
    const { cache, clock } = this.#options;
    const wallOffset = clock.wall() - clock.now();
    if (!cache.isStored) this.#loaded = undefined;
    // The host's clock may be corrected after a boot.
    if (this.#loaded !== undefined) cache.currentAt = Math.min(cache.currentAt, this.#loaded.confirmedAt - wallOffset);
    else if (cache.currentAt !== this.#confirmed.now)
      this.#confirmed = { now: cache.currentAt, wall: Math.floor(cache.currentAt + wallOffset) };
  }

  #hasCatalogToStore(): boolean {
    const { cache, clock, config } = this.#options;
    return (
      this.#loaded !== undefined || (cache.isReady && clock.now() - cache.currentAt <= config.machine.catalogAgeMsMax)
    );
  }

  async #write(): Promise<void> {
    const { cache, tokens, logger } = this.#options;
    const [token] = tokens("agent");
    this.#noteAge();
    if (token === undefined || token === PUBLIC_JOIN_TOKEN || !this.#hasCatalogToStore()) return;
    const { revision } = cache;
    const terms = this.#terms();
    const written = this.#written;
    const confirmedAt = this.#loaded?.confirmedAt ?? this.#confirmed.wall;
    try {
      if (written?.terms !== terms || written.revision !== revision) {
        const catalog = this.#loaded ?? (await this.#snapshot(confirmedAt));
        await writeAtomically(this.#paths.rows, encryptCatalog(catalog, token), { isDurable: true });
        this.#written = { id: catalog.id, terms, revision, confirmedAt };
      } else if (written.confirmedAt !== confirmedAt) {
        const confirmation = encodeCheckedRecord({ id: written.id, confirmedAt });
        await writeAtomically(this.#paths.time, confirmation, { isDurable: true });
        written.confirmedAt = confirmedAt;
      }
      this.#problem = "";
    } catch (cause) {
      const why = messageOf(cause);
      if (why !== this.#problem) logger.warn("Cannot store the catalog for a start without servers", { why });
      this.#problem = why;
      // On a full disk, the agent's services need the space of the unfinished file.
      await remove([`${this.#paths.rows}.new`]);
    }
  }

  async #snapshot(confirmedAt: number): Promise<StoredCatalog> {
    const { cache, cluster, registry, clock } = this.#options;
    return {
      id: crypto.randomUUID(),
      confirmedAt,
      ...cache.position,
      datacenter: cluster.datacenter,
      access: { ...cluster.access },
      // The servers have redacted the checks already, and a second pass would remove the marks of that.
      parts: await packParts(registry.rows.all(true), clock),
    };
  }

  async #load(): Promise<void> {
    const { cache, clock, config, logger, tokens } = this.#options;
    const isNeeded = (): boolean => this.#isActive && cache.revision === 0;
    try {
      const file = isNeeded() ? await readIfExists(this.#paths.rows) : undefined;
      if (file === undefined) return;
      const time = await readIfExists(this.#paths.time).catch(() => undefined);
      if (!isNeeded()) return;
      const { catalog, token } = decryptCatalog(file, tokens("agent"));
      const later = decodeCheckedRecord(new TextDecoder().decode(time));
      const confirmedAt = later?.get("id") === catalog.id ? Number(later.get("confirmedAt")) : catalog.confirmedAt;
      const ageMs = clock.wall() - confirmedAt;
      const currentAt = clock.now() - ageMs;
      if (ageMs < 0) throw new Error("it is dated in the future");
      if (ageMs > config.machine.catalogAgeMsMax)
        throw new Error(`its age of ${roughDuration(ageMs)} exceeds machine.catalog_max_age`);
      this.#serve(catalog);
      cache.currentAt = currentAt;
      this.#loaded = { ...catalog, confirmedAt };
      this.#written = { id: catalog.id, terms: this.#terms(token), revision: cache.revision, confirmedAt };
      logger.warn("No server has sent the catalog: serving the stored one", { age: roughDuration(ageMs) });
    } catch (cause) {
      logger.warn("Ignoring the stored catalog", { file: this.#paths.rows, why: messageOf(cause) });
    }
  }

  /** @throws Error that says why this catalog must not be served */
  #serve(catalog: StoredCatalog): void {
    const { cache, cluster, hadAcls, hasPermissions, isWaitingForJoin, onClusterChange } = this.#options;
    const { access, datacenter } = catalog;
    if (isWaitingForJoin()) throw new Error("this agent has left its cluster");
    if (hadAcls && !access.isEnabled) throw new Error("it was stored before the cluster had ACLs");
    if (access.isEnabled && !hasPermissions()) throw new Error("the stored permissions are missing");
    cache.takeStored(catalog);
    // The settings of a server's welcome are newer.
    if (cluster.clusterId !== "") return;
    cluster.datacenter = datacenter;
    Object.assign(cluster.access, access);
    onClusterChange();
  }
}

async function readIfExists(path: string): Promise<Uint8Array | undefined> {
  return diskCall("readFile", path).catch((cause: unknown) => {
    if (codeOf(cause) === "ENOENT") return undefined;
    throw cause;
  });
}

async function remove(paths: readonly string[]): Promise<void> {
  for (const path of paths) await diskCall("rm", path, { force: true }).catch(() => undefined);
}

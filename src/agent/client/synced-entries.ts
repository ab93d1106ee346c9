// What a client agent knows of each of its entries in the catalog. An entry is:
//
// - synced: the servers have confirmed its rows, or the cache shows them.
// - unsynced: it has changed, or differs from the cache. It is sent until a server confirms or denies it.
// - denied: its token does not allow it. Each comparison makes it unsynced again, until the servers accept it.
//
// Invariants:
// - An entry is compared only with a cache that contains its last write, or the agent would undo that write.
// - Only a comparison that finds every entry equal lets later ones be skipped, so a repair without effect is noticed.
import type { LogIndex } from "../../base/index.ts";
import {
  differences,
  isMaintenance,
  registryScope,
  rowsOn,
  SERF_HEALTH,
  type Command,
  type KonsulFsm,
  type NodeRows,
} from "../../fsm/index.ts";
import { isEmpty, keysOf, NO_ROWS, nodeCheckOf, rowsOfEntry, type EntryKey } from "./entries.ts";
import type { CatalogEntry } from "./reconcile.ts";
import type { RegistryCache } from "./registry-cache.ts";

/** The agent's state, as the sync sees it. */
export interface LocalEntries {
  readonly keys: () => Iterable<EntryKey>;
  readonly rows: (key: EntryKey) => NodeRows;
  readonly token: (key: EntryKey) => string;
  readonly hasCheck: (id: string) => boolean;
  /** Applies what others may change in the catalog. */
  readonly adopt: (key: EntryKey, catalog: CatalogEntry) => void;
  readonly onSynced: (key: EntryKey, synced: Synced) => void;
  /** Runs before anti-entropy. False: the agent does not know all of its services yet, so it must remove none. */
  readonly prepare: () => Promise<boolean>;
}

/** Rows that the servers have. */
interface Synced {
  readonly rows: NodeRows;
  /** The entry has not changed since. */
  readonly isCurrent: boolean;
  /** The cache shows its maintenance, or this write has sent it. Otherwise a restore may have lost it. */
  readonly isMaintenanceConfirmed: boolean;
  readonly generation: number;
}

export interface CachedCatalog {
  /** The name of this agent's node. */
  readonly name: string;
  readonly cache: Pick<RegistryCache, "isReady" | "isUnconfirmed" | "isUnreadable" | "index">;
  /** The state machine that holds the cache. */
  readonly catalog: Pick<KonsulFsm, "registry" | "services">;
}

interface Known {
  /** `isCopy`: the rows were read from the cache, which lacks secrets and long outputs. */
  readonly rows: NodeRows & { readonly isCopy?: boolean };
  /** A cache at this index contains the rows. */
  readonly index: LogIndex;
  /** The service's modify index in the native API, as its last write returned it. */
  readonly modifyIndex?: LogIndex | undefined;
}

export class SyncedEntries {
  /** What the servers have. An entry that is missing here is sent in full. */
  readonly known = new Map<EntryKey, Known>();
  readonly unsynced = new Set<EntryKey>();
  /** With the servers' reason. */
  readonly denied = new Map<EntryKey, string>();
  /** The index of the node when the cache was found equal to all entries. While it stays, there is nothing to repair. */
  equalAt: LogIndex | undefined;
  readonly #cached: CachedCatalog;
  readonly #local: LocalEntries;

  constructor(cached: CachedCatalog, local: LocalEntries) {
    this.#cached = cached;
    this.#local = local;
  }

  /** Records rows that the servers have confirmed, at an index that is not known. */
  restore(key: EntryKey, rows: NodeRows): void {
    this.known.set(key, { rows, index: 0 });
  }

  markChanged(key: EntryKey): void {
    this.unsynced.add(key);
    this.equalAt = undefined;
    // Compared with the cache, a new header or body of a check would not show.
    if (this.known.get(key)?.rows.isCopy === true) this.known.delete(key);
  }

  markSynced(key: EntryKey, known: Known, { isCompared = false } = {}): void {
    // A write sends only the rows that are not known yet.
    const isMaintenanceConfirmed = isCompared || this.known.get(key)?.rows.checks.some(isMaintenance) !== true;
    this.known.set(key, known);
    this.denied.delete(key);
    const isCurrent = !this.unsynced.has(key);
    this.#local.onSynced(key, { rows: known.rows, isCurrent, isMaintenanceConfirmed, generation: this.#generation });
  }

  /** Has every entry sent in full, for when nothing shows what the node has kept. */
  forget(): void {
    this.known.clear();
    for (const key of this.#local.keys()) this.markChanged(key);
  }

  /** Marks the entries that differ from the cache. Returns whether one did without a change of the agent's. */
  compareAll(): boolean {
    const { catalog, name } = this.#cached;
    const index = catalog.registry.indexOf(registryScope.nodeHealth(name));
    if (index === this.equalAt) return false;
    const keys = new Set([...this.#local.keys(), ...this.known.keys(), ...keysOf(rowsOn(catalog.registry, name))]);
    const results = Array.from(keys, (key) => this.#compare(key));
    this.equalAt = results.every((result) => result === "equal") ? index : undefined;
    return results.includes("differs");
  }

  /** Applies what others may change. Returns the entry in the cache; undefined: the cache lacks its last write. */
  adopt(key: EntryKey): NodeRows | undefined {
    const { cache, catalog, name } = this.#cached;
    const known = this.known.get(key);
    if (cache.index < (known?.index ?? 0)) return undefined;
    const rows = rowsOfEntry(catalog.registry, name, key);
    this.#local.adopt(key, { rows, synced: known?.rows, syncedAt: known?.index ?? 0, generation: this.#generation });
    return rows;
  }

  /** The commands that take the catalog from what is known of this entry to `rows`. */
  commandsFor(key: EntryKey, rows: NodeRows): readonly Command[] {
    const node = this.#cached.name;
    const known = this.known.get(key)?.rows;
    const checkId = nodeCheckOf(key);
    const commands: readonly Command[] =
      known === undefined && isEmpty(rows)
        ? [{ kind: "registry-deregister", node, ...(checkId === undefined ? { serviceId: key } : { checkId }) }]
        : differences(node, rows, known ?? NO_ROWS).map(({ command }) => command);
    // A check that has moved to another entry is moved in the catalog by that entry's registration.
    return commands.filter(
      (one) => one.kind !== "registry-deregister" || one.checkId === undefined || !this.#local.hasCheck(one.checkId),
    );
  }

  #compare(key: EntryKey): "equal" | "differs" | "unknown" {
    const { name, cache } = this.#cached;
    const hasChanged = this.unsynced.has(key);
    const known = this.known.get(key);
    const cached = this.adopt(key);
    if (cached === undefined) return "unknown";
    const listed = { ...cached, isCopy: true };
    if (hasChanged) {
      if (known !== undefined && differences(name, known.rows, listed).length > 0) this.known.delete(key);
      return "unknown";
    }
    const rows = this.#local.rows(key);
    if (differences(name, rows, listed).length > 0) {
      this.unsynced.add(key);
      this.known.set(key, { rows: listed, index: cache.index });
      return "differs";
    }
    this.unsynced.delete(key);
    this.markSynced(key, { rows, index: cache.index }, { isCompared: true });
    if (isEmpty(rows)) this.known.delete(key);
    return "equal";
  }

  get #generation(): number {
    const { catalog, name } = this.#cached;
    return catalog.registry.checkOn(name, SERF_HEALTH)?.createIndex ?? 0;
  }
}

import { ByteReader, type LogIndex, type Steps } from "../../base/index.ts";
import { bootstrapRowFormat, policyRowFormat, tokenRowFormat } from "../acl/acl-row.ts";
import type { AclTables } from "../acl/acl-apply.ts";
import { detailRowFormat } from "../acl/acl-detail.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { kvRow, kvRowFormat } from "../kv/kv-row.ts";
import { leaseRowFormat, LeaseTable } from "../leases/lease-table.ts";
import { checkRowFormat } from "../registry/check-row.ts";
import { instanceRowFormat } from "../registry/instance-row.ts";
import { NativeTable } from "../registry/native-table.ts";
import { nodeRowFormat } from "../registry/node-row.ts";
import { SERF_HEALTH } from "../registry/node-health.ts";
import { RegistryTables } from "../registry/registry-tables.ts";
import { serviceRowFormat } from "../services/service-row.ts";
import { isOwnSetting, settingsRowFormat, type SettingsRow } from "../settings/settings-row.ts";
import { staged } from "../state/row-format.ts";
import type { Section } from "../state/section.ts";
import { StateTable, type TableFactory } from "../state/state-table.ts";
import type { RowBatch } from "./restore-command.ts";

/** The present tables, which a restore replaces. */
export interface LiveTables extends AclTables {
  readonly kv: KvTable;
  readonly leases: LeaseTable;
  readonly settings: StateTable<SettingsRow>;
  readonly registry: RegistryTables;
}

/** The tables whose rows a restore takes. In the others is what ends with it, or what it begins anew. */
export const RESTORED_SECTIONS: ReadonlySet<number> = new Set(
  [
    kvRowFormat,
    serviceRowFormat,
    policyRowFormat,
    tokenRowFormat,
    bootstrapRowFormat,
    settingsRowFormat,
    nodeRowFormat,
    instanceRowFormat,
    checkRowFormat,
    detailRowFormat,
    leaseRowFormat,
  ].map(({ section }) => section),
);

interface BackupRow {
  readonly key: Uint8Array;
  readonly reader: ByteReader;
  readonly keepsLeases: boolean;
}

interface Stamp {
  readonly index: LogIndex;
  readonly time: number;
}

/**
 * The tables of a backup that is being brought in, filled row by row beside the present ones, and exchanged with them
 * in one go. They are part of snapshots and hash while there is something in them, so that every node has the same,
 * wherever it joins in.
 */
export class StagedState {
  readonly #kv: KvTable;
  readonly #leases: LeaseTable;
  readonly #settings: StateTable<SettingsRow>;
  readonly #acl: AclTables;
  readonly #registry: RegistryTables;

  constructor(tables: TableFactory) {
    this.#kv = new StateTable(tables(), staged(kvRowFormat), (key, row) => this.#leases.attached.onChange(key, row));
    this.#leases = new LeaseTable(tables, this.#kv, staged(leaseRowFormat));
    this.#settings = new StateTable(tables(), staged(settingsRowFormat), tellNobody);
    this.#acl = {
      policies: new StateTable(tables(), staged(policyRowFormat), tellNobody),
      tokens: new StateTable(tables(), staged(tokenRowFormat), tellNobody),
      bootstrap: new StateTable(tables(), staged(bootstrapRowFormat), tellNobody),
      details: new StateTable(tables(), staged(detailRowFormat), tellNobody),
    };
    this.#registry = new RegistryTables(tables, staged);
  }

  /** By ascending number. */
  get sections(): readonly Section[] {
    const { policies, tokens, bootstrap, details } = this.#acl;
    const first = [this.#kv, policies, tokens, bootstrap, this.#settings];
    return [...first, ...this.#registry.sections, details, this.#leases.table];
  }

  /** Adds rows of the table with this number. All indexes in them become that of the stamp, and all times its time. */
  add({ kind, section, rows }: RowBatch, stamp: Stamp): void {
    const keepsLeases = kind === "restore-leased-rows";
    for (const bytes of rows) {
      const reader = new ByteReader(bytes);
      this.#add(section, { key: reader.bytes(), reader, keepsLeases }, stamp);
    }
    this.#registry.finish(stamp.index);
  }

  /** After a snapshot was installed. */
  *rebuild(): Steps {
    yield* this.#registry.rebuild();
    this.#registry.finish(0);
    const { attached } = this.#leases;
    attached.clear();
    for (const [key, row] of this.#kv.range({})) {
      attached.onChange(key, row);
      yield;
    }
  }

  /** Moves the staged rows into the live tables, and drops the old rows. */
  exchange(live: LiveTables): void {
    this.#kv.exchange(live.kv);
    this.#leases.exchange(live.leases);
    this.#settings.exchange(live.settings);
    this.#acl.policies.exchange(live.policies);
    this.#acl.tokens.exchange(live.tokens);
    this.#acl.bootstrap.exchange(live.bootstrap);
    this.#acl.details.exchange(live.details);
    this.#registry.exchange(live.registry);
    this.clear();
  }

  clear(): void {
    for (const section of this.sections) section.clear();
    this.#registry.clear();
    this.#leases.attached.clear();
  }

  #add(section: number, { key, reader, keepsLeases }: BackupRow, stamp: Stamp): void {
    const stamps = { createIndex: stamp.index, modifyIndex: stamp.index };
    const { policies, tokens, bootstrap, details } = this.#acl;
    switch (section) {
      case kvRowFormat.section: {
        const { value, flags, lease } = kvRowFormat.read(reader);
        const attached = keepsLeases && lease !== undefined ? { lease } : {};
        return this.#kv.set(key, kvRow({ value, flags, ...stamps, ...attached }));
      }
      case leaseRowFormat.section: {
        if (!keepsLeases) return undefined;
        const row = leaseRowFormat.read(reader);
        return this.#leases.table.set(key, { ...row, endsAt: stamp.time + row.ttlMs });
      }
      case serviceRowFormat.section:
        return new NativeTable(this.#registry, stamp).set(key, { ...serviceRowFormat.read(reader), ...stamps });
      case policyRowFormat.section:
        return policies.set(key, { ...policyRowFormat.read(reader), ...stamps });
      case tokenRowFormat.section:
        return tokens.set(key, { ...tokenRowFormat.read(reader), ...stamps });
      case bootstrapRowFormat.section:
        return bootstrap.set(key, { index: stamp.index });
      case detailRowFormat.section:
        return details.set(key, detailRowFormat.read(reader));
      case settingsRowFormat.section: {
        const { text } = settingsRowFormat.read(reader);
        // It is this cluster's own.
        if (!isOwnSetting(key)) this.#settings.set(key, { text, modifyIndex: stamp.index });
        return undefined;
      }
      default:
        return this.#addToRegistry(section, reader, stamp);
    }
  }

  /** Stages a row of the registry. Release 0.2.0 brings rows of all other tables, too: they are passed over. */
  #addToRegistry(section: number, reader: ByteReader, stamp: Stamp): void {
    const registry = this.#registry;
    if (section === nodeRowFormat.section) {
      const row = nodeRowFormat.read(reader);
      const isServer = row.kind === "server";
      // The servers of that cluster are none of this one: they stay as places of instances, if there are any.
      if (isServer && !registry.places.isUsed(row.name)) return;
      registry.putNode({ ...row, kind: isServer ? "derived" : row.kind }, stamp);
    } else if (section === instanceRowFormat.section) {
      const row = instanceRowFormat.read(reader);
      if (row.origin === "server") return;
      const since = row.criticalSince === undefined ? {} : { criticalSince: stamp.time };
      registry.putInstance({ ...row, ...since }, stamp);
    } else if (section === checkRowFormat.section) {
      const row = checkRowFormat.read(reader);
      if (row.id === SERF_HEALTH) return;
      registry.putCheck({ ...row, since: stamp.index, statusAt: stamp.time, outputAt: stamp.time }, stamp);
    }
  }
}

/** Staged rows have no listeners. */
function tellNobody(): void {}

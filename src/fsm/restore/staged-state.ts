import { ByteReader, utf8, type LogIndex, type Steps } from "../../base/index.ts";
import { detailKey } from "../acl/acl-detail.ts";
import type { AclTables } from "../acl/acl-tables.ts";
import type { KvTable } from "../kv/kv-apply.ts";
import { kvRow, kvRowFormat } from "../kv/kv-row.ts";
import { leaseRowFormat } from "../leases/lease-row.ts";
import { LeaseTable } from "../leases/lease-table.ts";
import { queryRowFormat } from "../prepared/query-command.ts";
import { checkRowFormat } from "../registry/check-row.ts";
import { instanceRowFormat } from "../registry/instance-row.ts";
import { NativeTable } from "../registry/native-table.ts";
import { nodeRowFormat } from "../registry/node-row.ts";
import { SERF_HEALTH } from "../registry/node-health.ts";
import { RegistryTables } from "../registry/registry-tables.ts";
import { serviceRowFormat } from "../services/service-row.ts";
import { isOwnSetting, settingsRowFormat } from "../settings/settings-row.ts";
import type { Section } from "../state/section.ts";
import type { TableFactory } from "../state/state-table.ts";
import { TableSet } from "../state/table-set.ts";
import { formatOf, replacedTable, type TableName } from "../state/tables.ts";
import type { RowBatch } from "./restore-command.ts";

/** The present tables, which a restore replaces, and their look-ups. */
export interface LiveTables {
  readonly tables: TableSet;
  readonly leases: LeaseTable;
  readonly registry: RegistryTables;
}

interface BackupRow {
  readonly key: Uint8Array;
  readonly reader: ByteReader;
  readonly keepsLeases: boolean;
  readonly keepsVersions: boolean;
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
  readonly sections: readonly Section[];
  readonly #tables: TableSet;
  readonly #kv: KvTable;
  readonly #leases: LeaseTable;
  readonly #registry: RegistryTables;

  constructor(factory: TableFactory) {
    const tables = new TableSet(factory, "staged");
    this.#tables = tables;
    this.#kv = tables.open("keys", (key, row) => this.#leases.attached.onChange(key, row));
    this.#leases = new LeaseTable(tables, this.#kv);
    this.#registry = new RegistryTables(tables);
    // The registry writes its marks anew as its rows arrive.
    this.sections = [...tables.where(({ restore }) => restore === "replace"), this.#registry.marks.table];
  }

  get keys(): KvTable {
    return this.#kv;
  }

  get leases(): LeaseTable["table"] {
    return this.#leases.table;
  }

  get registry(): RegistryTables {
    return this.#registry;
  }

  /** Stages a present token, so that it outlives the restore. */
  keepToken(present: AclTables, accessor: string, index: LogIndex): void {
    const [key, ofDetail] = [utf8(accessor), detailKey("token", accessor)];
    const [token, detail] = [present.tokens.get(key), present.details.get(ofDetail)];
    if (token !== undefined) this.#tables.get("tokens").set(key, { ...token, createIndex: index, modifyIndex: index });
    if (detail !== undefined) this.#tables.get("aclDetails").set(ofDetail, detail);
  }

  /** Adds rows of the table with this number. All indexes in them become that of the stamp, and all times its time. */
  add({ kind, section, rows }: RowBatch, stamp: Stamp, keepsVersions: boolean): void {
    const keepsLeases = kind === "restore-leased-rows";
    const table = replacedTable(section);
    for (const bytes of rows) {
      const reader = new ByteReader(bytes);
      // Release 0.2.0 brings rows of all other tables, too.
      if (table !== undefined) this.#add(table, { key: reader.bytes(), reader, keepsLeases, keepsVersions }, stamp);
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
    for (const name of this.#tables.names) this.#tables.get(name).exchange(live.tables.get(name));
    this.#leases.exchangeLookups(live.leases);
    this.#registry.exchangeLookups(live.registry);
    this.clear();
  }

  clear(): void {
    for (const section of this.sections) section.clear();
    this.#registry.clear();
    this.#leases.attached.clear();
  }

  /** A table needs a case only if its rows have other indexes than these two, times, or look-ups. */
  #add(table: TableName, { key, reader, keepsLeases, keepsVersions }: BackupRow, stamp: Stamp): void {
    const stamps = { createIndex: stamp.index, modifyIndex: stamp.index };
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the default is right for a new table
    switch (table) {
      case "keys": {
        const { value, flags, lease, version } = kvRowFormat.read(reader);
        const attached = keepsLeases && lease !== undefined ? { lease } : {};
        const counted = keepsVersions && version !== undefined ? { version } : {};
        return this.#kv.set(key, kvRow({ value, flags, ...stamps, ...attached, ...counted }));
      }
      case "leases": {
        if (!keepsLeases) return undefined;
        const row = leaseRowFormat.read(reader);
        return this.#leases.table.set(key, { ...row, endsAt: stamp.time + row.ttlMs });
      }
      case "services":
        return new NativeTable(this.#registry, stamp).set(key, { ...serviceRowFormat.read(reader), ...stamps });
      case "aclBootstrap":
        return this.#tables.get(table).set(key, { index: stamp.index });
      case "settings": {
        const { text } = settingsRowFormat.read(reader);
        // It is this cluster's own.
        if (!isOwnSetting(key)) this.#tables.get(table).set(key, { text, modifyIndex: stamp.index });
        return undefined;
      }
      case "queries": {
        const row = queryRowFormat.read(reader);
        // A query ends with its session, and no session is restored.
        return row.session === "" ? this.#tables.get(table).set(key, { ...row, ...stamps }) : undefined;
      }
      case "nodes":
      case "instances":
      case "checks":
        return this.#addToRegistry(table, reader, stamp);
      default:
        return this.#tables.get(table).set(key, { ...formatOf(table).read(reader), ...stamps });
    }
  }

  #addToRegistry(table: "nodes" | "instances" | "checks", reader: ByteReader, stamp: Stamp): void {
    const registry = this.#registry;
    if (table === "nodes") {
      const row = nodeRowFormat.read(reader);
      const isServer = row.kind === "server";
      // The servers of that cluster are none of this one: they stay as places of instances, if there are any.
      if (isServer && !registry.places.isUsed(row.name)) return;
      registry.putNode({ ...row, kind: isServer ? "derived" : row.kind }, stamp);
    } else if (table === "instances") {
      const row = instanceRowFormat.read(reader);
      if (row.origin === "server") return;
      const since = row.criticalSince === undefined ? {} : { criticalSince: stamp.time };
      registry.putInstance({ ...row, ...since }, stamp);
    } else {
      const row = checkRowFormat.read(reader);
      if (row.id === SERF_HEALTH) return;
      registry.putCheck({ ...row, since: stamp.index, statusAt: stamp.time, outputAt: stamp.time }, stamp);
    }
  }
}

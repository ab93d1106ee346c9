import { fromUtf8, unreachable, utf8, type LogIndex } from "../../base/index.ts";
import type { AclTables } from "../acl/acl-tables.ts";
import { deleteToken, writeToken } from "../acl/token-apply.ts";
import type { StateTable } from "../state/state-table.ts";
import type { TableSet } from "../state/table-set.ts";
import type { DatacenterCommand, DatacenterResult } from "./datacenter-command.ts";
import type { DatacenterRow } from "./datacenter-row.ts";

export type DatacenterQueries = Pick<Datacenters, "get" | "list" | "onChange">;

/** The linked and the invited datacenters. */
export class Datacenters {
  readonly #table: StateTable<DatacenterRow>;
  readonly #listeners = new Set<() => void>();

  constructor(tables: TableSet) {
    this.#table = tables.open("datacenters", () => this.changed());
  }

  get(name: string): DatacenterRow | undefined {
    return this.#table.get(utf8(name));
  }

  list(): readonly (readonly [name: string, row: DatacenterRow])[] {
    return Array.from(this.#table.range({}), ([key, row]) => [fromUtf8(key), row]);
  }

  /** The listener runs within an entry, so it must read later. Returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Call this when a snapshot has replaced the rows. */
  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  apply(command: DatacenterCommand, acl: AclTables, index: LogIndex): DatacenterResult {
    const isDone = this.#change(command, acl, index);
    return isDone ? { kind: "datacenter-changed", modifyIndex: index } : { kind: "datacenter-moved" };
  }

  #change(command: DatacenterCommand, acl: AclTables, index: LogIndex): boolean {
    const key = utf8(command.name);
    const row = this.#table.get(key);
    if ("seenAt" in command && command.seenAt !== (row?.modifyIndex ?? 0)) return false;
    switch (command.kind) {
      case "datacenter-invite": {
        const invitation = { secretHash: command.secretHash, expiresAt: command.expiresAt, isUsed: false };
        this.#table.set(key, { ...row, invitation, modifyIndex: index });
        return true;
      }
      case "datacenter-link": {
        const { link, token } = command;
        const refusal = writeToken(acl, index, { ...token, accessor: link.accessor, policies: [], expiresAt: 0 });
        if (refusal !== undefined) return false;
        if (row?.link !== undefined && row.link.accessor !== link.accessor) deleteToken(acl, row.link.accessor);
        const used = row?.invitation && { invitation: { ...row.invitation, isUsed: true } };
        this.#table.set(key, { ...used, link, modifyIndex: index });
        return true;
      }
      case "datacenter-follow":
        if (row?.link === undefined) return false;
        this.#table.set(key, { ...row, link: { ...row.link, addresses: command.addresses, ca: command.ca } });
        return true;
      case "datacenter-unlink":
        if (row?.link !== undefined) deleteToken(acl, row.link.accessor);
        return this.#table.delete(key);
      default:
        return unreachable(command);
    }
  }
}

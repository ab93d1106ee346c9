import { ByteReader, ByteWriter, fromUtf8, utf8 } from "../../base/index.ts";
import { detailRowFormat, parseDetailKey } from "../acl/acl-detail.ts";
import { policyRowFormat, tokenRowFormat, type AclPolicyRow, type AclTokenRow } from "../acl/acl-row.ts";
import { roleRowFormat, type AclRoleRow } from "../acl/role-row.ts";
import { settingsRowFormat } from "../settings/settings-row.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import type { OnRow } from "./state-reader.ts";

/** What the cluster that restores a backup changes in its rows. The log gets the changed rows. */
export interface Adaptation {
  /** Only policies in Consul's format are adapted. */
  policy(row: AclPolicyRow, detail: string): { readonly row: AclPolicyRow; readonly detail: string };
  tokenDetail(accessor: string, row: AclTokenRow, detail: string): string;
  role(row: AclRoleRow): AclRoleRow;
  /** The settings that keep their present text, or stay missing. */
  readonly keptSettings: readonly string[];
  presentSetting(name: string): string | undefined;
}

/** Passes on the rows of a backup as they are to be restored. Policies come last, as they depend on their details. */
export class AdaptedRows {
  readonly #adaptation: Adaptation;
  readonly #onRow: OnRow;
  readonly #policies = new Map<string, AclPolicyRow>();
  readonly #tokens = new Map<string, AclTokenRow>();

  constructor(adaptation: Adaptation, onRow: OnRow) {
    this.#adaptation = adaptation;
    this.#onRow = onRow;
  }

  add(section: number, bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const key = reader.bytes();
    if (section === policyRowFormat.section)
      return void this.#policies.set(fromUtf8(key), policyRowFormat.read(reader));
    if (section === detailRowFormat.section)
      return this.#write(detailRowFormat, key, { json: this.#detailOf(key, detailRowFormat.read(reader).json) });
    if (section === roleRowFormat.section)
      return this.#write(roleRowFormat, key, this.#adaptation.role(roleRowFormat.read(reader)));
    if (section === settingsRowFormat.section && this.#adaptation.keptSettings.includes(fromUtf8(key)))
      return undefined;
    if (section === tokenRowFormat.section) this.#tokens.set(fromUtf8(key), tokenRowFormat.read(reader));
    return this.#onRow(section, bytes);
  }

  end(): void {
    for (const [name, row] of this.#policies) this.#write(policyRowFormat, utf8(name), row);
    for (const name of this.#adaptation.keptSettings) {
      const text = this.#adaptation.presentSetting(name);
      if (text !== undefined) this.#write(settingsRowFormat, utf8(name), { text, modifyIndex: 0 });
    }
  }

  #detailOf(key: Uint8Array, detail: string): string {
    const [kind, name] = parseDetailKey(key);
    const token = kind === "token" ? this.#tokens.get(name) : undefined;
    if (token !== undefined) return this.#adaptation.tokenDetail(name, token, detail);
    const policy = kind === "policy" ? this.#policies.get(name) : undefined;
    if (policy === undefined) return detail;
    const adapted = this.#adaptation.policy(policy, detail);
    this.#policies.set(name, adapted.row);
    return adapted.detail;
  }

  #write<Row>(format: StoredRowFormat<Row>, key: Uint8Array, row: Row): void {
    const writer = new ByteWriter().bytes(key);
    format.write(writer, row);
    this.#onRow(format.section, writer.finish());
  }
}

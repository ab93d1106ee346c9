import { fromUtf8, utf8, type ByteReader } from "../../base/index.ts";
import { detailRowFormat } from "../acl/acl-detail.ts";
import { policyRowFormat, tokenRowFormat } from "../acl/acl-row.ts";
import { aclRowsOf, type AclRows } from "../acl/acl-rows.ts";
import { bindingRowFormat, linksRowFormat, methodRowFormat } from "../acl/login-row.ts";
import { roleRowFormat } from "../acl/role-row.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

/** Collects the ACL rows of a backup, so that they can be read like the present ones. */
export class BackupAcls {
  readonly #tables = {
    policies: new CollectedRows(policyRowFormat),
    tokens: new CollectedRows(tokenRowFormat),
    details: new CollectedRows(detailRowFormat),
    links: new CollectedRows(linksRowFormat),
    roles: new CollectedRows(roleRowFormat),
    methods: new CollectedRows(methodRowFormat),
    bindings: new CollectedRows(bindingRowFormat),
  };
  readonly rows: AclRows = aclRowsOf(this.#tables);

  /** Ignores the rows of other tables. */
  add(section: number, key: Uint8Array, row: ByteReader): void {
    for (const table of Object.values(this.#tables)) if (table.format.section === section) table.add(key, row);
  }
}

class CollectedRows<Row> {
  readonly format: StoredRowFormat<Row>;
  readonly #rows = new Map<string, Row>();

  constructor(format: StoredRowFormat<Row>) {
    this.format = format;
  }

  add(key: Uint8Array, row: ByteReader): void {
    this.#rows.set(fromUtf8(key), this.format.read(row));
  }

  get(key: Uint8Array): Row | undefined {
    return this.#rows.get(fromUtf8(key));
  }

  *range(): Generator<readonly [Uint8Array, Row], void> {
    for (const [name, row] of this.#rows) yield [utf8(name), row];
  }
}

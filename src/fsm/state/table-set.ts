import { assert, type Table } from "../../base/index.ts";
import { staged, type StoredRowFormat } from "./row-format.ts";
import { StateTable, type TableFactory } from "./state-table.ts";
import { formatOf, TABLE_NAMES, TABLES, type RowOf, type TableDeclaration, type TableName } from "./tables.ts";

/** Creates the declared tables of one state, each once. So no domain can have a table that the state does not know. */
export class TableSet {
  /** Creates a table for a look-up, which is not replicated. */
  readonly lookup: TableFactory;
  readonly #isStaged: boolean;
  readonly #opened: { [Name in TableName]?: StateTable<RowOf<Name>> } = {};

  /** A restore fills the `staged` tables beside the `live` ones. They have other numbers. */
  constructor(tables: TableFactory, role: "live" | "staged" = "live") {
    this.lookup = tables;
    this.#isStaged = role === "staged";
  }

  /** The tables that exist so far, in the order of their declaration. */
  get names(): readonly TableName[] {
    return TABLE_NAMES.filter((name) => name in this.#opened);
  }

  /** Creates the table. `changed` is called after each change; an undefined row means that it was deleted. */
  open<Name extends TableName>(
    name: Name,
    changed: (key: Uint8Array, row: RowOf<Name> | undefined) => void,
  ): StateTable<RowOf<Name>> {
    return this.openAs(name, (rows, format) => new StateTable(rows, format, changed));
  }

  /** The same for a subclass. */
  openAs<Name extends TableName, Opened extends StateTable<RowOf<Name>>>(
    name: Name,
    create: (rows: Table, format: StoredRowFormat<RowOf<Name>>) => Opened,
  ): Opened {
    assert(!(name in this.#opened), () => `The table ${name} must not be opened twice`);
    const table = create(this.lookup(), this.#isStaged ? staged(formatOf(name)) : formatOf(name));
    const opened: { [Each in Name]?: StateTable<RowOf<Each>> } = this.#opened;
    opened[name] = table;
    return table;
  }

  /** A table that nobody has opened is created without a listener. */
  get<Name extends TableName>(name: Name): StateTable<RowOf<Name>> {
    return this.#opened[name] ?? this.open(name, () => undefined);
  }

  /** The tables with such a declaration, in its order. */
  where(isWanted: (declaration: TableDeclaration) => boolean): readonly StateTable<RowOf<TableName>>[] {
    return TABLE_NAMES.filter((name) => isWanted(TABLES[name])).map((name) => this.get(name));
  }
}

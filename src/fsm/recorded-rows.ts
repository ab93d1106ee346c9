import { ByteReader } from "../base/index.ts";
import { formatOf, TABLE_NAMES, TABLES, type RowOf, type TableName } from "./state/tables.ts";

/** Tables whose changes a `RowFollower` hears, besides that of the keys. */
export type RecordedTable = Exclude<
  { [Name in TableName]: (typeof TABLES)[Name]["isRecorded"] extends true ? Name : never }[TableName],
  "keys"
>;
export type RecordedRow<Name extends RecordedTable> = RowOf<Name>;

type Readers = { readonly [Name in RecordedTable]: (bytes: Uint8Array) => RecordedRow<Name> };

/** Their numbers in snapshots. */
export const RECORDED_TABLES: Readonly<Record<RecordedTable, number>> = ofEach((name) => TABLES[name].format.section);

/** Readers of stored rows. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each name gets the reader of its own format
export const readRecorded: Readers = ofEach(
  (name) => (bytes: Uint8Array) => formatOf(name).read(new ByteReader(bytes)),
) as Readers;

function ofEach<Value>(valueOf: (name: TableName) => Value): Readonly<Record<RecordedTable, Value>> {
  const names = TABLE_NAMES.filter((name) => TABLES[name].isRecorded && name !== "keys");
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the filter is the condition of the type
  return Object.fromEntries(names.map((name) => [name, valueOf(name)])) as Record<RecordedTable, Value>;
}

import { format } from "../../base/index.ts";
import { hashedByField } from "../state/hashed-by-field.ts";
import type { RowFormat } from "../state/row-format.ts";

const { record, text, u53 } = format;

const once = record({
  /** Cluster time in ms at which it was applied. */
  time: u53,
  /** Tells the command from others, in hex. For a result of `once-for`, a slash and its `keptMs` follow. */
  digest: text(),
  /** Of the largest length that the format can express, because the result of a transaction contains values. */
  result: text(0xffff_ffff),
});

/** The first result of an idempotency key. */
export type OnceRow = format.ValueOf<typeof once>;

/**
 * The digest, and the key once more in the order of ages. Measured: a row with a key of 41 bytes takes 670 bytes in
 * all.
 */
const OWN_BYTES = 440;

export const onceRowFormat: RowFormat<OnceRow> = {
  ...hashedByField({ section: 10, name: "once", ...once }),
  sizeBytes: ({ result }) => result.length + OWN_BYTES,
};

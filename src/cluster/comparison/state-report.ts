import { format, memberKeyFormat, type LogIndex } from "../../base/index.ts";

const { flag, list, record, text, u32, u53, versioned } = format;

const pointFormat = record({ index: u53, hash: text(128) });

/** The hash of a server's state after the log entry with this index. */
export type StatePoint = format.ValueOf<typeof pointFormat>;

/** The request and the response of the call `state`. */
export const stateReportFormat = versioned(
  1,
  "a server's hashes",
  record({
    hashVersion: u32,
    /** The latest points, oldest first. */
    points: list(pointFormat),
    /** Whether the quorum can rely on the sender now. */
    isHealthy: flag,
    /** The servers whose state differs from the sender's, and the index at which it last did. */
    differences: list(record({ key: memberKeyFormat, index: u53 })),
  }),
);
export type StateReport = format.ValueOf<typeof stateReportFormat>;

/** The result of comparing two states at one index. */
export interface Comparison {
  readonly index: LogIndex;
  readonly isEqual: boolean;
}

/** Compares two servers at the newest index for which both have a hash. Undefined: there is none. */
export function comparePoints(own: readonly StatePoint[], other: readonly StatePoint[]): Comparison | undefined {
  const common = own.findLast(({ index }) => hashAt(other, index) !== undefined);
  return common && { index: common.index, isEqual: common.hash === hashAt(other, common.index) };
}

export function hashAt(points: readonly StatePoint[], index: LogIndex): string | undefined {
  return points.find((point) => point.index === index)?.hash;
}

/** The index of the last point, or 0 without any. */
export function newestIndex(points: readonly StatePoint[]): LogIndex {
  return points.at(-1)?.index ?? 0;
}

/** One row of `GET /cluster/usage`. Its schema describes the fields. */
export interface UsageRow {
  readonly name: string;
  readonly kind: "application" | "host";
  readonly requests_per_second: number;
  readonly sent_bytes_per_second: number;
  readonly written_bytes_per_second: number;
  readonly requests: number;
  readonly rejected: number;
  readonly added_bytes: number;
  readonly watches: number;
  readonly route: string | null;
  readonly host: string | null;
  readonly accessor_id: string | null;
}

/** The limits of a server. */
export interface Capacity {
  readonly stateBytes: number;
  readonly watches: number;
}

/** Rates that rank like the use of a whole limit. */
const HEAVY = { requests: 4000, sentBytes: 40e6, writtenBytes: 4e6 };

export function emptyRow(name: string): UsageRow {
  return {
    name,
    kind: "application",
    requests_per_second: 0,
    sent_bytes_per_second: 0,
    written_bytes_per_second: 0,
    requests: 0,
    rejected: 0,
    added_bytes: 0,
    watches: 0,
    route: null,
    host: null,
    accessor_id: null,
  };
}

/** The sum of a row's shares of each resource, so that any kind of excess ranks first. */
export function loadOf(row: UsageRow, capacity: Capacity): number {
  return (
    row.requests_per_second / HEAVY.requests +
    row.sent_bytes_per_second / HEAVY.sentBytes +
    row.written_bytes_per_second / HEAVY.writtenBytes +
    Math.max(0, row.added_bytes) / capacity.stateBytes +
    row.watches / Math.max(1, capacity.watches)
  );
}

/** Joins the rows of equal names, busiest first. `joinGrowth` combines their `added_bytes`. */
export function mergeRows(
  rows: readonly UsageRow[],
  capacity: Capacity,
  joinGrowth: (a: number, b: number) => number,
): readonly UsageRow[] {
  const merged = new Map<string, UsageRow>();
  // The first row of a name gives the route, the host and the token.
  for (const row of rows.toSorted((a, b) => b.requests_per_second - a.requests_per_second || b.requests - a.requests)) {
    const key = JSON.stringify([row.name, row.kind === "host" && row.host]);
    const first = merged.get(key);
    merged.set(key, first === undefined ? row : sumOf(first, row, joinGrowth(first.added_bytes, row.added_bytes)));
  }
  return [...merged.values()].toSorted((a, b) => loadOf(b, capacity) - loadOf(a, capacity) || b.requests - a.requests);
}

function sumOf(first: UsageRow, other: UsageRow, addedBytes: number): UsageRow {
  return {
    ...first,
    requests_per_second: first.requests_per_second + other.requests_per_second,
    sent_bytes_per_second: first.sent_bytes_per_second + other.sent_bytes_per_second,
    written_bytes_per_second: first.written_bytes_per_second + other.written_bytes_per_second,
    requests: first.requests + other.requests,
    rejected: first.rejected + other.rejected,
    added_bytes: addedBytes,
    watches: first.watches + other.watches,
  };
}

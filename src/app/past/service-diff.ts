import type { LogIndex } from "../../base/index.ts";
import { isMaintenance, readRecorded, RECORDED_TABLES, type RecordedRow } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { releaseOf } from "./change-description.ts";
import { checkKnown, historyOf } from "./point-in-time.ts";

/** A description of how a service or machine differs between two indexes. */
export interface ServiceDiff {
  readonly of: "services" | "machines";
  readonly name: string;
  readonly was: string;
  readonly now: string;
}

type Table = "instances" | "checks" | "nodes";
type Sides<Name extends Table> = readonly [before: RecordedRow<Name> | undefined, after: RecordedRow<Name> | undefined];

interface Span {
  readonly since: LogIndex;
  readonly until: LogIndex;
}

const NOTHING = new Uint8Array(0);

/** The rows of a table that changed between two indexes, before and after. */
async function sidesOf<Name extends Table>(
  context: ServerContext,
  name: Name,
  { since, until }: Span,
): Promise<readonly Sides<Name>[]> {
  const query = {
    table: RECORDED_TABLES[name],
    prefix: NOTHING,
    from: NOTHING,
    limit: ROWS_MAX,
    afterIndex: since,
    until,
  };
  const read = (row: Uint8Array | string | undefined): RecordedRow<Name> | undefined =>
    row instanceof Uint8Array ? readRecorded[name](row) : undefined;
  return (await historyOf(context).rows(query)).rows.map(({ row, last }) => [read(row), read(last.after)]);
}

/** No user would read a longer diff. */
const ROWS_MAX = 20_000;

/**
 * The services and machines that differ between two indexes. @throws ApiError if the history does not cover the range
 */
export async function diffServices(context: ServerContext, span: Span): Promise<readonly ServiceDiff[]> {
  await checkKnown(context, span.since);
  const services = new Map<string, ServiceSides>();
  const of = (name: string): ServiceSides => {
    const known = services.get(name) ?? new ServiceSides();
    services.set(name, known);
    return known;
  };
  for (const sides of await sidesOf(context, "instances", span)) {
    const row = sides[1] ?? sides[0];
    if (row !== undefined && row.origin !== "server") of(row.service).add(...sides);
  }
  for (const sides of await sidesOf(context, "checks", span)) {
    const row = sides[1] ?? sides[0];
    if (row !== undefined && row.service !== "") of(row.service).addCheck(...sides);
  }
  const { registry, stateIndex: now } = context.replica.fsm;
  /** How many instances each service has gained since the second index. */
  const later = new Map<string, number>();
  for (const [before, after] of await sidesOf(context, "instances", { since: span.until, until: now })) {
    const { service = "" } = after ?? before ?? {};
    later.set(service, (later.get(service) ?? 0) + Number(before === undefined) - Number(after === undefined));
  }
  const machines = (await sidesOf(context, "nodes", span)).flatMap(([before, after]): ServiceDiff[] => {
    const row = after ?? before;
    if (row === undefined || row.kind === "derived" || (before !== undefined && after !== undefined)) return [];
    return [{ of: "machines", name: row.name, ...(after === undefined ? GONE : NEW) }];
  });
  const described = [...services].flatMap(([name, sides]) =>
    sides.describe(name, registry.instancesOf(name).length - (later.get(name) ?? 0)),
  );
  return [...described, ...machines].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

const NEW = { was: "did not exist", now: "here" };
const GONE = { was: "here", now: "gone" };

/** The changes of one service. */
class ServiceSides {
  #added = 0;
  #removed = 0;
  readonly #releases = { was: new Set<string>(), now: new Set<string>() };
  readonly #statuses = { was: new Map<string, number>(), now: new Map<string, number>() };

  add(...[before, after]: Sides<"instances">): void {
    if (before === undefined) this.#added += 1;
    if (after === undefined) this.#removed += 1;
    const [was, now] = [releaseOf(before), releaseOf(after)];
    if (was === now) return;
    if (was !== "") this.#releases.was.add(was);
    if (now !== "") this.#releases.now.add(now);
  }

  addCheck(...[before, after]: Sides<"checks">): void {
    const [was, now] = [statusOf(before), statusOf(after)];
    if (was === now) return;
    if (was !== "") this.#statuses.was.set(was, (this.#statuses.was.get(was) ?? 0) + 1);
    if (now !== "") this.#statuses.now.set(now, (this.#statuses.now.get(now) ?? 0) + 1);
  }

  /** `count`: its number of instances at the second index. */
  describe(name: string, count: number): readonly ServiceDiff[] {
    const rows: (readonly [was: string, now: string])[] = [];
    const [was, now] = [count - this.#added + this.#removed, count];
    if (was === 0) rows.push([NEW.was, countText(now)]);
    else if (this.#added !== this.#removed) rows.push([countText(was), now === 0 ? GONE.now : countText(now)]);
    const { was: old, now: young } = this.#releases;
    if (was > 0 && old.size > 0 && young.size > 0)
      rows.push([`release ${[...old].join(", ")}`, `release ${[...young].join(", ")}`]);
    if (was > 0 && now > 0 && this.#statuses.was.size + this.#statuses.now.size > 0)
      rows.push([statusText(this.#statuses.was), statusText(this.#statuses.now)]);
    return rows.map(([one, other]) => ({ of: "services", name, was: one, now: other }));
  }
}

function statusText(counts: ReadonlyMap<string, number>): string {
  return counts.size === 0 ? "passing" : [...counts].map(([status, count]) => `${count} ${status}`).join(", ");
}

function countText(count: number): string {
  return `${count} instance${count === 1 ? "" : "s"}`;
}

/** Empty: it is passing, or does not exist. */
function statusOf(row: RecordedRow<"checks"> | undefined): string {
  if (row === undefined || row.status === "passing") return "";
  return isMaintenance(row) ? "in maintenance" : row.status;
}

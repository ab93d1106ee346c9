import {
  AmbiguousTimeline,
  UnreadableObject,
  type ArchiveErrorKind,
  type ObjectFault,
  type TimelineChoice,
} from "../archive/archive-error.ts";
import { readCatalog, type Catalog } from "../archive/catalog.ts";
import { endOf } from "../archive/choose-range.ts";
import { latestTimeline } from "../archive/lineage.ts";
import { archiveErrorOf } from "../archive/read-object.ts";
import { ArchiveReader, type Readings } from "../archive/reader.ts";
import { expiredObjects, type Deletion, type RetentionOptions } from "../archive/retention.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** Reads of the store that take much CPU time. In a server they run in a Worker. @throws Error if the store fails */
export type Inspector = (request: InspectRequest, signal?: AbortSignal) => Promise<Inspection>;

export interface InspectRequest {
  /** `ends`: only lists. `latest`: also reads all that a new cluster would. `whole`: also lists the older log. */
  readonly depth: "ends" | "latest" | "whole";
  /** What this server has read before. */
  readonly readings: Readings;
  /** With `latest`: the previous such inspection, if it had no failure. This one continues from its ends. */
  readonly proven?: Pick<Inspection, "catalog" | "latest"> | undefined;
  /** With `whole`. */
  readonly retention?: RetentionOptions | undefined;
}

export interface Inspection {
  readonly catalog: Catalog;
  /** The timeline that a new cluster would choose. */
  readonly latest?: string;
  /** Why it could not restore it. */
  readonly failure?: {
    readonly kind: ArchiveErrorKind;
    readonly problem: string;
    readonly fault?: ObjectFault;
    readonly choice?: TimelineChoice;
  };
  readonly expired?: readonly Deletion[];
  readonly readings: Readings;
}

const ATTEMPTS_MAX = 4;

export async function inspect(store: ObjectStore, request: InspectRequest, signal?: AbortSignal): Promise<Inspection> {
  const { depth, retention } = request;
  const reader = new ArchiveReader({ store, signal }, new Map(request.readings));
  const { readings } = reader;
  if (depth === "ends") return { catalog: await readCatalog(reader, { isWhole: false }), readings };
  let former: string | undefined;
  // A listing may miss a segment that arrives meanwhile, and a prune deletes what is being read. Damage stays put.
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const proven = attempt === 1 && depth === "latest" ? request.proven : undefined;
    const catalog = await readCatalog(reader, { isWhole: depth === "whole", known: proven?.catalog });
    const { message, ...proof } = await prove(reader, catalog, proven?.latest);
    if (message === undefined || message === former) {
      const mayExpire = retention !== undefined && (proof.failure?.kind ?? "ambiguous") === "ambiguous";
      return {
        catalog,
        ...proof,
        readings,
        expired: mayExpire ? await expiredObjects(reader, catalog, retention) : [],
      };
    }
    former = message;
  }
  throw new Error(`The store changes while it is read. ${former}`);
}

/** Takes the steps of a restore at bootstrap, except that it does not apply what it reads. */
async function prove(
  reader: ArchiveReader,
  catalog: Catalog,
  provenTimeline: string | undefined,
): Promise<Pick<Inspection, "latest" | "failure"> & { readonly message?: string }> {
  let chosen: Pick<Inspection, "latest"> = {};
  try {
    const timeline = latestTimeline(catalog);
    chosen = { latest: timeline.name };
    const { range } = endOf(catalog, timeline);
    const snapshot = range.snapshots.at(-1) ?? range.from;
    await reader.checkSnapshot(snapshot);
    const provenEnd = timeline.name === provenTimeline ? timeline.extendedFrom : undefined;
    await reader.checkLog(provenEnd ?? snapshot, range.to.index);
    // They do not affect this restore, but the leader would take them for damage.
    const [gap] = timeline.gaps;
    return gap === undefined ? chosen : { ...chosen, message: `It has a gap before ${gap.before.name}` };
  } catch (cause) {
    const { kind, problem, message } = archiveErrorOf(cause);
    const fault = cause instanceof UnreadableObject ? { fault: cause.fault } : {};
    const choice = cause instanceof AmbiguousTimeline ? { choice: cause.choice } : {};
    return { ...chosen, failure: { kind, problem, ...fault, ...choice }, message };
  }
}

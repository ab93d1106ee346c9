// How a leader judges the timelines in the store by its own log, and what it records of that.
import { isLostByRecovery } from "../../fsm/index.ts";
import type { Catalog } from "../archive/catalog.ts";
import { parseTimelineName } from "../archive/layout.ts";
import { claimTo, descendsFrom, isAbandoned, isClaimed, supersedersOf } from "../archive/lineage.ts";
import { widestClaims, type Claim, type TimelineRecord, type TimelineServer } from "../archive/record.ts";
import { isSameLog, type Timeline } from "../archive/timeline.ts";
import type { ShipperSource } from "./options.ts";

/**
 * Whether this cluster lacks the timeline's end, because a copy wrote it or a recovery lost it. Equal chain values mean
 * equal logs up to there. It is certain only if the server has caught up since the listing: until then, a later leader
 * may have shipped entries that it lacks.
 */
export function isForeign(timeline: Timeline, source: ShipperSource): boolean {
  const { index, chain } = timeline.end;
  if (!isSameLog(timeline, source)) return isLostByRecovery(source.fsm, timeline, timeline.end);
  if (timeline.endFault !== undefined) return false;
  return index > source.fsm.appliedIndex || (source.log.pointAt(index)?.chain ?? chain) !== chain;
}

interface OwnFacts {
  readonly servers: readonly TimelineServer[];
  readonly keyId: string;
  /** The cluster that this one was restored from. */
  readonly parent: string | undefined;
  /** The timelines that this server has found to be foreign. */
  readonly foreign: ReadonlySet<string>;
}

/** The record that the leader's timeline lacks. Undefined: it has all there is to say. */
export function missingRecord(catalog: Catalog, own: Timeline, facts: OwnFacts): TimelineRecord | undefined {
  const { record } = own;
  // A cluster that still runs has no successor. Its new record outdates the claims of one, which makes that a fork.
  const isTakenOver = isClaimed(catalog, own);
  const successors = supersedersOf(catalog, own).filter(
    (other) => other.endFault === undefined && (isTakenOver || !isSameLog(other, own)),
  );
  const foreign = catalog.timelines.filter((other) => facts.foreign.has(other.name) && !isAbandoned(catalog, other));
  const rivals = [...successors.filter((other) => !isSameLog(other, own)), ...foreign].map(({ name }) => name);
  const forks = [...new Set([...record.forks, ...rivals])].filter((name) => name !== own.name);
  const supersedes = widestClaims([...record.supersedes, ...claimsOf(catalog, own, facts)]);
  const next = { serial: record.serial, servers: facts.servers, keyId: facts.keyId, supersedes, forks };
  return record.serial > 0 && !isTakenOver && Bun.deepEquals(next, record)
    ? undefined
    : { ...next, serial: own.serialMax + 1 };
}

/**
 * Those of its earlier timelines, which expire. An ancestor cluster is claimed only once: what it writes after that
 * is a fork, and so is what a recovery has lost.
 */
function claimsOf(catalog: Catalog, own: Timeline, { parent, foreign }: OwnFacts): readonly Claim[] {
  const { timelines } = catalog;
  const isOwn = (other: Timeline): boolean =>
    isSameLog(other, own) && !foreign.has(other.name) && !isAbandoned(catalog, other);
  const inherited = [own, ...timelines.filter(isOwn)].flatMap(({ record }) => record.supersedes);
  const claimed = inherited.flatMap(({ timeline }) => parseTimelineName(timeline) ?? []);
  const cluster = { ...own, parents: parent === undefined ? [] : [parent] };
  const isLost = (other: Timeline): boolean => foreign.has(other.name) && !isAbandoned(catalog, other);
  const ancestors = timelines.filter(
    (other) => descendsFrom(catalog, cluster, other) && !isLost(other) && !claimed.some((one) => isSameLog(one, other)),
  );
  const exists = (name: string, isWanted: (other: Timeline) => boolean): boolean =>
    timelines.some((other) => other.name === name && isWanted(other));
  return [
    ...inherited.filter(({ timeline }) => exists(timeline, (other) => other !== own)),
    ...ancestors
      .flatMap(({ record }) => record.supersedes)
      .filter(({ timeline }) => exists(timeline, (other) => !isSameLog(other, own))),
    ...ancestors.map((ancestor) => claimTo(ancestor, isAbandoned(catalog, ancestor))),
  ];
}

import { asciiLower, worstOf, type NodeRow, type PlacedInstance, type QuerySelection } from "../../fsm/index.ts";
import type { QueryReader } from "./reader.ts";

type Pairs = NodeRow["meta"];

export interface Selected {
  /** The healthy instances that match, as the reader may see them. Their `status` leaves out the ignored checks. */
  readonly instances: readonly PlacedInstance[];
  readonly isFiltered: boolean;
}

/** The instances of a service. They are the same for the same `owner` and `version`. */
interface Candidates {
  readonly owner: object;
  readonly version: string;
  readonly load: () => readonly PlacedInstance[];
}

/** By owner. A selection lasts at least as long as an execution that has it. */
const SHARED = new WeakMap<object, Map<string, WeakRef<Selected>>>();
const SHARED_MAX = 256;

/** Selects once for all executions with the same candidates, selection and permissions. */
export function select({ owner, version, load }: Candidates, selection: QuerySelection, reader: QueryReader): Selected {
  const shared = reader.key === undefined ? undefined : SHARED.getOrInsertComputed(owner, () => new Map());
  const key = JSON.stringify([version, selection, reader.key]);
  const selected = shared?.get(key)?.deref() ?? matching(load(), selection, reader);
  if (shared?.size === SHARED_MAX) shared.clear();
  shared?.set(key, new WeakRef(selected));
  if (selected.isFiltered) reader.onFiltered?.();
  return selected;
}

function matching(all: readonly PlacedInstance[], selection: QuerySelection, { visible, gate }: QueryReader): Selected {
  const { ignoredChecks, isOnlyPassing, nodeMeta, serviceMeta } = selection;
  const wanted = selection.tags.map((tag) => tag.toLowerCase());
  const hasTags = (tags: readonly string[]): boolean => {
    const has = (tag: string): boolean => tags.some((own) => own.toLowerCase() === tag);
    return wanted.every((tag) => (tag.startsWith("!") ? !has(tag.slice(1)) : has(tag)));
  };
  let isFiltered = false;
  const instances = all.flatMap((placed) => {
    // All checks count, also those that the reader does not see.
    const status = worstOf(placed.checks.filter(({ id }) => !ignoredChecks.includes(id)).map((check) => check.status));
    if (status === "critical" || (isOnlyPassing && status !== "passing")) return [];
    if (!hasTags(placed.instance.tags) || !hasAll(placed.instance.meta, serviceMeta)) return [];
    const seen = visible(placed);
    isFiltered ||= seen === undefined;
    if (seen === undefined || !hasAll(seen.node.meta, nodeMeta)) return [];
    gate.service(seen.instance.service);
    return [{ ...seen, status }];
  });
  return { instances, isFiltered };
}

/** In random order, but first those on the node `near`, and then those whose node has its value of `zoneKey`. */
export function ordered(
  instances: readonly PlacedInstance[],
  random: () => number,
  near?: NodeRow,
  zoneKey?: string,
): PlacedInstance[] {
  const zone = near?.meta.filter(([name]) => name === zoneKey) ?? [];
  const distanceOf = ({ node }: PlacedInstance): 0 | 1 | 2 => {
    if (near === undefined || asciiLower(node.name) === asciiLower(near.name)) return 0;
    return zone.length > 0 && hasAll(node.meta, zone) ? 1 : 2;
  };
  const groups: [PlacedInstance[], PlacedInstance[], PlacedInstance[]] = [[], [], []];
  for (const placed of instances) {
    // Fisher-Yates, inside out.
    const group = groups[distanceOf(placed)];
    const at = Math.floor(random() * (group.length + 1));
    group.push(group[at] ?? placed);
    group[at] = placed;
  }
  return groups.flat();
}

function hasAll(meta: Pairs, wanted: Pairs): boolean {
  return wanted.every(([name, value]) => meta.some((own) => own[0] === name && own[1] === value));
}

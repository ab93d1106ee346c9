import { asciiLower, worstOf, type NodeRow, type PlacedInstance, type QuerySelection } from "../../fsm/index.ts";
import type { QueryReader } from "./reader.ts";

type Pairs = NodeRow["meta"];

/** The healthy instances that match, as the reader may see them. Their `status` leaves out the ignored checks. */
export function select(
  instances: readonly PlacedInstance[],
  selection: QuerySelection,
  { visible, gate }: QueryReader,
): PlacedInstance[] {
  const { ignoredChecks, isOnlyPassing, nodeMeta, serviceMeta } = selection;
  const wanted = selection.tags.map((tag) => tag.toLowerCase());
  const hasTags = (tags: readonly string[]): boolean => {
    const has = (tag: string): boolean => tags.some((own) => own.toLowerCase() === tag);
    return wanted.every((tag) => (tag.startsWith("!") ? !has(tag.slice(1)) : has(tag)));
  };
  return instances.flatMap((placed) => {
    // All checks count, also those that the reader does not see.
    const status = worstOf(placed.checks.filter(({ id }) => !ignoredChecks.includes(id)).map((check) => check.status));
    if (status === "critical" || (isOnlyPassing && status !== "passing")) return [];
    if (!hasTags(placed.instance.tags) || !hasAll(placed.instance.meta, serviceMeta)) return [];
    const seen = visible(placed);
    if (seen === undefined || !hasAll(seen.node.meta, nodeMeta)) return [];
    gate.service(seen.instance.service);
    return [{ ...seen, status }];
  });
}

/** In random order, but first those on the node `near`, and then those whose node has its value of `zoneKey`. */
export function ordered(
  instances: readonly PlacedInstance[],
  random: () => number,
  near?: NodeRow,
  zoneKey?: string,
): PlacedInstance[] {
  const zone = near?.meta.filter(([name]) => name === zoneKey) ?? [];
  const distanceOf = ({ node }: PlacedInstance): number => {
    if (near === undefined || asciiLower(node.name) === asciiLower(near.name)) return 0;
    return zone.length > 0 && hasAll(node.meta, zone) ? 1 : 2;
  };
  return instances
    .map((placed) => ({ placed, rank: distanceOf(placed) + random() }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ placed }) => placed);
}

function hasAll(meta: Pairs, wanted: Pairs): boolean {
  return wanted.every(([name, value]) => meta.some((own) => own[0] === name && own[1] === value));
}

import type { Service } from "../api/services.ts";

export const STATE_LABELS: Readonly<Record<string, string>> = {
  down: "Down",
  hurt: "Degraded",
  warning: "Warning",
  maintenance: "Maintenance",
  passing: "Healthy",
};

interface Words {
  readonly names: readonly string[];
  readonly tags: readonly string[];
  readonly statuses: readonly string[];
  /** The words that select an instance, as `idWord` writes them. */
  readonly ids: readonly string[];
  /** `NAME:VALUE`. The server omits instances without it. */
  readonly meta: readonly string[];
}

/**
 * Parses a filter: `tag:v2` is a tag, `status:critical` a status, `id:web-1` exactly one ID, `zone=a` metadata, and any
 * other word a substring of the name or address.
 */
export function wordsOf(filter: string): Words {
  const kinds = Map.groupBy(filter.split(/\s+/).filter(Boolean), (word) => /^(?:tag|status|id):/.exec(word)?.[0] ?? "");
  const of = (kind: string): readonly string[] => kinds.get(kind) ?? [];
  const valuesOf = (kind: string): readonly string[] => of(kind).map((word) => word.slice(kind.length).toLowerCase());
  return {
    names: valuesOf("").filter((word) => !isMeta(word)),
    tags: valuesOf("tag:"),
    statuses: valuesOf("status:"),
    ids: of("id:"),
    meta: of("")
      .filter((word) => isMeta(word) && !word.endsWith("="))
      .map((word) => word.replace("=", ":")),
  };
}

function isMeta(word: string): boolean {
  return /^[^=]+=/.test(word);
}

/** The word that selects the instance with this ID, and no other. */
export function idWord(id: string): string {
  return `id:${id.replaceAll(/[\s%]/g, encodeURIComponent)}`;
}

type Filtered = Pick<Service, "name" | "tags" | "status" | "state">;

/**
 * Whether a service matches, ignoring case. Its status is its state, or that of its worst instance. `atAddresses` has, for
 * each of the names, the services with such an address.
 */
export function serviceFilter(
  { names, tags, statuses, ids }: Words,
  atAddresses: readonly ReadonlySet<string>[] = [],
): (service: Filtered) => boolean {
  return (service) =>
    ids.length === 0 &&
    names.every(
      (name, at) => service.name.toLowerCase().includes(name) || atAddresses[at]?.has(service.name) === true,
    ) &&
    statuses.every((status) =>
      [service.status, service.state, STATE_LABELS[service.state]?.toLowerCase()].includes(status),
    ) &&
    tags.every((searchText) => service.tags.some((tag) => tag.toLowerCase() === searchText));
}

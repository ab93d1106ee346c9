import type { Service } from "../api/services.ts";

interface Words {
  readonly names: readonly string[];
  readonly tags: readonly string[];
  /** `NAME:VALUE`. The server omits instances without it. */
  readonly meta: readonly string[];
}

function isMeta(word: string): boolean {
  return !word.startsWith("tag:") && /^[^=]+=/.test(word);
}

/** Parses a filter: `tag:v2` is a tag, `zone=a` metadata, and any other word a substring of the name. */
export function wordsOf(filter: string): Words {
  const words = filter.split(/\s+/).filter(Boolean);
  return {
    names: words.filter((word) => !word.startsWith("tag:") && !isMeta(word)).map((word) => word.toLowerCase()),
    tags: words.filter((word) => word.startsWith("tag:")).map((word) => word.slice(4).toLowerCase()),
    meta: words.filter((word) => isMeta(word) && !word.endsWith("=")).map((word) => word.replace("=", ":")),
  };
}

/** Whether a service matches the names and tags, ignoring case. */
export function serviceFilter({ names, tags }: Words): (service: Pick<Service, "name" | "tags">) => boolean {
  return (service) =>
    names.every((name) => service.name.toLowerCase().includes(name)) &&
    tags.every((searchText) => service.tags.some((tag) => tag.toLowerCase() === searchText));
}

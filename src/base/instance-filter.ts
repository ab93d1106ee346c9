// The filter of service instances. `/find` and the web UI's list of a service's instances both apply it.

export interface FilteredInstance {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly machine?: string | undefined;
  readonly status: string;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
}

type Filter = (instance: FilteredInstance) => boolean;

/**
 * An instance must match all words: `tag:v2` is a tag, `status:critical` a status, `id:web-1` exactly one ID, `zone=a`
 * metadata, and any other word a part of the service's name, the ID, address, machine, status or a tag.
 */
export function instanceFilter(text: string): Filter {
  const filters = text.split(/\s+/).filter(Boolean).map(wordFilter);
  return (instance) => filters.every((matches) => matches(instance));
}

/** The word that selects the instance with this ID, and no other. */
export function idWord(id: string): string {
  return `id:${id.replaceAll(/[\s%]/g, encodeURIComponent)}`;
}

function wordFilter(word: string): Filter {
  const lower = word.toLowerCase();
  if (word.startsWith("id:")) return ({ id }) => idWord(id) === word;
  if (word.startsWith("status:")) return ({ status }) => `status:${status}` === lower;
  if (word.startsWith("tag:")) return ({ tags }) => tags.some((tag) => `tag:${tag.toLowerCase()}` === lower);
  // A word that ends with the sign is still being typed.
  if (/^[^=]+=/.test(word))
    return ({ meta }) => word.endsWith("=") || Object.entries(meta).some((field) => field.join("=") === word);
  return ({ service, id, address, port, machine, status, tags }) =>
    [service, id, `${address}:${port}`, machine, status, ...tags].join(" ").toLowerCase().includes(lower);
}

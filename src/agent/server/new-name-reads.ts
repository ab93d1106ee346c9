import type { LinkedDatacenters } from "../../app/index.ts";

/** Half of the reads that a link runs at once. */
const READS_MAX = 128;

/** Limits the reads for DNS names that have never resolved, so that a flood of junk leaves a link to the names in use. */
export class NewNameReads {
  /** By datacenter: the paths that are being read. */
  readonly #running = new Map<string, Set<string>>();

  limited(links: LinkedDatacenters | undefined): LinkedDatacenters | undefined {
    if (links === undefined) return undefined;
    const read: LinkedDatacenters["read"] = async (name, path) => {
      const paths = this.#running.getOrInsertComputed(name, () => new Set());
      if (paths.size >= READS_MAX && !paths.has(path))
        return { kind: "unsent", reason: `${READS_MAX} lookups of new names already wait for it` };
      paths.add(path);
      return links.read(name, path).finally(() => paths.delete(path));
    };
    return { list: () => links.list(), send: async (name, request) => links.send(name, request), read };
  }
}

import type { Instance } from "../api/services.ts";
import { idWord, wordsOf } from "./service-filter.ts";

type Filtered = Pick<Instance, "id" | "address" | "port" | "machine" | "status" | "tags" | "meta">;

/** Takes the words of the services' filter. A plain word is part of the ID, address, machine, status or a tag. */
export function instanceFilter(filter: string): (instance: Filtered) => boolean {
  const words = wordsOf(filter);
  return ({ id, address, port, machine, status, tags, meta }) => {
    const text = [id, `${address}:${port}`, machine, status, ...tags].join(" ").toLowerCase();
    return (
      words.names.every((word) => text.includes(word)) &&
      words.ids.every((word) => word === idWord(id)) &&
      words.statuses.every((word) => word === status) &&
      words.tags.every((word) => tags.some((tag) => tag.toLowerCase() === word)) &&
      words.meta.every((word) => Object.entries(meta).some(([name, value]) => `${name}:${value}` === word))
    );
  };
}

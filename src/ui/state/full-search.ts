import { useEffect, useState } from "preact/hooks";
import { searchAllKeys, type Found } from "../api/keys.ts";

interface FullSearch {
  /** What was found so far. */
  readonly found: Found | undefined;
  readonly error: Error | undefined;
}

const NOTHING: FullSearch = { found: undefined, error: undefined };

/** Searches all names and values, until done or until the text changes. An empty text searches nothing. */
export function useFullSearch(prefix: string, searchText: string): FullSearch {
  const name = `${prefix}\n${searchText}`;
  const [search, setSearch] = useState({ ...NOTHING, name });
  useEffect(() => {
    if (searchText === "") return undefined;
    const abort = new AbortController();
    const show = (found: Found): void => setSearch({ name, found, error: undefined });
    searchAllKeys(prefix, searchText, abort.signal, show).then(show, (cause: unknown) => {
      const error = cause instanceof Error ? cause : new Error(String(cause));
      if (!abort.signal.aborted) setSearch((last) => ({ ...last, name, error }));
    });
    return () => abort.abort();
  }, [name]);
  return search.name === name ? search : NOTHING;
}

import type * as Api from "../../client/api-types.ts";
import { requestJson, withQuery } from "./request.ts";

export type FoundInstances = Api.InstanceSearch;

/** Finds instances by a substring of their ID or address, or with `words` by a filter. */
export async function findInstances(searchText: string, signal: AbortSignal, words?: true): Promise<FoundInstances> {
  return requestJson<FoundInstances>(withQuery("/find", { text: searchText, words, readable: true }), { signal });
}

import { list, number, object, text } from "./decode.ts";
import { requestJson, withQuery } from "./request.ts";

const FOUND = object({
  instances: list(object({ service: text, id: text, address: text, status: text })),
  count: number,
});
export type FoundInstances = ReturnType<typeof FOUND>;

/** Finds instances by a substring of their ID or address. */
export async function findInstances(searchText: string, signal: AbortSignal): Promise<FoundInstances> {
  return requestJson(withQuery("/find", { text: searchText, readable: true }), FOUND, { signal });
}

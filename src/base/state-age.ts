/** Callers look for another agent if the state of theirs is this old. An election or one slow sync takes less. */
export const STALE_MS = 3500;

/** In a response that a server has fetched because it is behind: the node ID of the server that has made it. */
export const SERVED_BY_HEADER = "X-Konsul-Served-By";

/** The age of the state behind a response of the native API or of Consul's; 0: the response does not tell. */
export function stateAgeMs(headers: { get(name: string): string | null }): number {
  return Number(headers.get("x-konsul-last-contact") ?? headers.get("x-consul-lastcontact")) || 0;
}

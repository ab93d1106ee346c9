import type { MemberKey } from "../../base/index.ts";
import type { State } from "../state.ts";

/**
 * Whether the votes and acknowledgements of a pair count. They do not if its folder is an old copy, or if two processes
 * claim to be the pair. This also covers earlier votes and acknowledgements.
 */
export function isCounted(s: State, key: MemberKey): boolean {
  return !s.distrusted.has(key) && !s.duplicates.has(key);
}

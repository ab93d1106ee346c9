import { keyBytes } from "../base/index.ts";
import type { Erasure } from "../fsm/index.ts";

/** An excluded prefix is an erasure that never ends: its changes are recorded, but without their values. */
export function exclusionsOf(prefixes: readonly string[]): readonly Erasure[] {
  return prefixes.map((prefix) => ({ index: Infinity, key: keyBytes(prefix), isPrefix: true }));
}

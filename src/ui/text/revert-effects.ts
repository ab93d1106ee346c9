import type { Key } from "../api/keys.ts";

type Attributes = Pick<Key, "flags" | "ttl">;

/** What a revert changes besides the value, as sentences. Empty: nothing. `now` undefined: the key is deleted. */
export function revertEffects(then: Attributes, now: Attributes | undefined): string {
  const flagsNow = now?.flags ?? "0";
  const flags = then.flags === flagsNow ? "" : `The flags change from ${flagsNow} to ${then.flags}.`;
  return `${ttlEffect(then.ttl, now?.ttl)} ${flags}`.trim();
}

function ttlEffect(then: string | undefined, now: string | undefined): string {
  if (then === now) return "";
  if (then === undefined) return `The TTL of ${now} is removed, so the key no longer expires.`;
  if (now === undefined) return `The key gets a TTL of ${then}, after which it expires.`;
  return `The TTL changes from ${now} to ${then}.`;
}

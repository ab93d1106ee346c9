export interface Skipped {
  readonly key: string;
  readonly reason: string;
}

const NAMED_MAX = 20;
const REASONS: Readonly<Record<string, string>> = {
  locked: "a lock",
  leased: "attached to a lease",
  changed: "changed later",
  erased: "erased",
  dropped: "dropped from the history",
  excluded: "excluded from the history",
  unknown_ttl: "unknown TTL",
};

/** A sentence that names the skipped keys; empty if there are none. */
export function skippedText(skipped: readonly Skipped[]): string {
  if (skipped.length === 0) return "";
  const named = skipped.slice(0, NAMED_MAX).map(({ key, reason }) => `${key} (${REASONS[reason] ?? reason})`);
  return `Skipped: ${named.join(", ")}${skipped.length > NAMED_MAX ? ` and ${skipped.length - NAMED_MAX} more` : ""}.`;
}

import type { Skipped } from "../../bulk/run.ts";

const NAMED_MAX = 10;
const REASONS: Readonly<Record<string, string>> = {
  locked: "a lock",
  lock_record: "the last run of a job",
  only_copy: "the only copy of a moved key",
  leased: "attached to a lease",
  changed: "changed later",
  erased: "erased",
  dropped: "dropped from the history",
  excluded: "excluded from the history",
  unknown_ttl: "unknown TTL",
};

/** A sentence that names the skipped keys; empty if there are none. */
export function skippedText(skipped: readonly Skipped[], label = "Skipped"): string {
  return namedText(
    label,
    skipped.map(({ key, reason }) => `${key} (${REASONS[reason] ?? reason})`),
  );
}

/** A sentence with the first names and the count of the others; empty if there are none. */
export function namedText(label: string, names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "";
  return names.length === 0 ? "" : `${label}: ${names.slice(0, NAMED_MAX).join(", ")}${more}.`;
}

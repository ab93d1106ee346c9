import type { JSX } from "preact";

const SHAPES = new Set(["critical", "warning", "maintenance", "unknown"]);

/** The shape tells the status. A word beside the mark must say the same. A passing status has no mark. */
export function StatusIcon({ of: level }: { readonly of: string }): JSX.Element | null {
  return SHAPES.has(level) ? <i class={`status-icon ${level}`} aria-hidden="true" /> : null;
}

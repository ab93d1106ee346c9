import type { JSX } from "preact";

const SHAPES = new Set(["critical", "warning", "notice", "maintenance", "unknown"]);

/**
 * The shape shows the status, and a word nearby must say the same. `notice` is for a service that only has warnings,
 * `warning` for a degraded one. Passing has no icon.
 */
export function StatusIcon({ of: level }: { readonly of: string }): JSX.Element | null {
  return SHAPES.has(level) ? <i class={`status-icon ${level}`} aria-hidden="true" /> : null;
}

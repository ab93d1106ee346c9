import type { JSX } from "preact";
import type { Parts } from "../text/changed-words.ts";

/** A line whose changed parts are marked. */
export function Marked({ of: parts = [] }: { readonly of: Parts | undefined }): JSX.Element {
  return (
    <span class="marked">
      {parts.map((part, position) => (position % 2 === 1 && part !== "" ? <mark key={position}>{part}</mark> : part))}
    </span>
  );
}

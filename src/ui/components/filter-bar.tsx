import type { ComponentChildren, JSX } from "preact";
import { query, updateQuery } from "../router.ts";

export interface FilterBarOptions {
  readonly label: string;
  readonly placeholder: string;
  /** Buttons that set the query parameter `status`. */
  readonly options?: readonly { readonly value: string; readonly label: string }[];
  /** The number of results, for screen readers. */
  readonly summary?: string;
  readonly children?: ComponentChildren;
}

/** A search field and status filters. Both are in the URL, so that a link shows the same view. */
export function FilterBar({ label, placeholder, options = [], summary = "", children }: FilterBarOptions): JSX.Element {
  const status = query.value.get("status") ?? "";
  return (
    <form class="bar" role="search" onSubmit={(event) => event.preventDefault()}>
      <input
        type="search"
        aria-label={label}
        placeholder={placeholder}
        value={query.value.get("q") ?? ""}
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => updateQuery({ q: event.currentTarget.value })}
      />
      {options.length > 0 && (
        <div class="counts" role="group" aria-label="Status">
          {options.map(({ value, label: text }) => (
            <button
              key={value}
              type="button"
              class="fixed-width"
              data-label={text}
              aria-pressed={status === value}
              onClick={() => updateQuery({ status: value })}
            >
              {text}
            </button>
          ))}
        </div>
      )}
      {children}
      <span class="sr-only" role="status">
        {summary}
      </span>
    </form>
  );
}

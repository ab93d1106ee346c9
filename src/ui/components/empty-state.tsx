import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { RequestError } from "../api/request.ts";
import { to } from "../router.ts";

/** Stands in place of an empty list and names the next step. */
export function EmptyState({
  title,
  children,
}: {
  readonly title: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="empty-state">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

const LOADING_DELAY_MS = 300;

/** Stands in place of data that have not come: nothing at first, then the word, or the reason why they do not come. */
export function Placeholder({ error }: { readonly error: Error | undefined }): JSX.Element | null {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), LOADING_DELAY_MS);
    return () => clearTimeout(timer);
  }, []);
  if (error instanceof RequestError && error.status === 403) {
    return (
      <EmptyState title="Your token may not read this">
        <p>
          {error.message}. <a href={to("access")}>See what it may do</a>
        </p>
      </EmptyState>
    );
  }
  if (error instanceof RequestError && error.status === 410) {
    return (
      <EmptyState title="History does not go back so far">
        <p>{error.message}. A backup can show what was before.</p>
      </EmptyState>
    );
  }
  if (error !== undefined) {
    return (
      <EmptyState title="This cannot be shown now">
        <p>{error.message}. The page tries again every second.</p>
      </EmptyState>
    );
  }
  return isLate ? (
    <p class="empty-state muted" role="status">
      Loading
    </p>
  ) : null;
}

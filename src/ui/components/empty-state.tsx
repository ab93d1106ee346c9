import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isDenial, RequestError } from "../api/request.ts";
import { to } from "../router.ts";

/** Shown instead of an empty list, with the next step. */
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

/** Shown instead of missing data: nothing at first, then "Loading", or the error. */
export function Placeholder({ error }: { readonly error: Error | undefined }): JSX.Element | null {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), LOADING_DELAY_MS);
    return () => clearTimeout(timer);
  }, []);
  if (error !== undefined && isDenial(error)) {
    return (
      <EmptyState title="Permission denied">
        <p>
          {error.message}. <a href={to("access")}>View your permissions</a>
        </p>
      </EmptyState>
    );
  }
  if (error instanceof RequestError && error.status === 410) {
    return (
      <EmptyState title="This time is outside the history retention">
        <p>{error.message}. Older data may be in a backup.</p>
      </EmptyState>
    );
  }
  if (error !== undefined) {
    return (
      <EmptyState title="Failed to load">
        <p>{error.message}. Retrying.</p>
      </EmptyState>
    );
  }
  return isLate ? (
    <p class="empty-state muted" role="status">
      Loading
    </p>
  ) : null;
}

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isDenial, isRejection, RequestError } from "../api/request.ts";
import { page, query, to } from "../router.ts";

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

/** The key, prefix or service that the page is about, as "Check permissions" takes it. */
function subjectOfPage(): Readonly<Record<string, string | undefined>> {
  const resource = { key: "kv", kv: "kv", service: "service" }[page.value];
  return resource === undefined ? {} : { resource, name: query.value.get("name") ?? query.value.get("prefix") ?? "" };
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
          {error.message}. <a href={to("access", subjectOfPage())}>View your permissions</a>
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
        <p>
          {error.message}.{!isRejection(error) && " Retrying."}
        </p>
      </EmptyState>
    );
  }
  return isLate ? (
    <p class="empty-state muted" role="status">
      Loading
    </p>
  ) : null;
}

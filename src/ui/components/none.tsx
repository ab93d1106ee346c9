import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Problem } from "../api/request.ts";
import { to } from "../router.ts";

/** Stands in place of an empty list and names the next step. */
export function None({
  title,
  children,
}: {
  readonly title: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="none">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

const PATIENCE_MS = 300;

/** Stands in place of data that have not come: nothing at first, then the word, or the reason why they do not come. */
export function Waiting({ problem }: { readonly problem: Error | undefined }): JSX.Element | null {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), PATIENCE_MS);
    return () => clearTimeout(timer);
  }, []);
  if (problem instanceof Problem && problem.status === 403) {
    return (
      <None title="Your token may not read this">
        <p>
          {problem.message}. <a href={to("access")}>See what it may do</a>
        </p>
      </None>
    );
  }
  if (problem instanceof Problem && problem.status === 410) {
    return (
      <None title="History does not go back so far">
        <p>{problem.message}. A backup can show what was before.</p>
      </None>
    );
  }
  if (problem !== undefined) {
    return (
      <None title="This cannot be shown now">
        <p>{problem.message}. The page tries again every second.</p>
      </None>
    );
  }
  return isLate ? (
    <p class="none soft" role="status">
      Loading
    </p>
  ) : null;
}

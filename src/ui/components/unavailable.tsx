import type { JSX } from "preact";
import { RequestError } from "../api/request.ts";
import { EmptyState, Placeholder } from "./empty-state.tsx";

/** Like `Placeholder`, for a list that the cluster has only once an upgrade is finalized. */
export function Unavailable({ error }: { readonly error: Error | undefined }): JSX.Element {
  if (!(error instanceof RequestError && error.status === 409)) return <Placeholder error={error} />;
  return (
    <EmptyState title="Not available yet">
      <p>{error.message}.</p>
    </EmptyState>
  );
}

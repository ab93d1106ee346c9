import type { JSX } from "preact";
import type { Incident } from "../api/cluster.ts";
import { mayView, omittedOf } from "../state/permissions.ts";
import { RecentChanges } from "./recent-changes.tsx";

/** The changes of keys before a current failure. The server omits unreadable keys, so an empty list is no all-clear. */
export function ChangesBefore({
  of: { before, since, changes_truncated: isTruncated },
}: {
  readonly of: Pick<Incident, "before" | "since" | "changes_truncated">;
}): JSX.Element | null {
  if (before === undefined) return null;
  if (!mayView(["kv"])) return <p>Your token may not read keys, so key changes are not shown.</p>;
  const isPartial = omittedOf(["kv"]).length > 0;
  if (before.length === 0)
    return (
      <p>No key changes found in the 30 minutes before{isPartial && ", among the keys that your token may read"}.</p>
    );
  return (
    <>
      <RecentChanges title="Changes before the failure" changes={before} {...{ since, isTruncated }} />
      {isPartial && <p>Your token may read only some keys, so there may be other changes.</p>}
    </>
  );
}

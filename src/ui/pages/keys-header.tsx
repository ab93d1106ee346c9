import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { allowedSubprefix, isAllowed, mayDo, type Permissions } from "../api/permissions.ts";
import { ExportButton, ImportButton, type PlannedImport } from "../components/import-export.tsx";
import { lazy } from "../components/lazy.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { Breadcrumbs } from "../components/tree.tsx";
import { to } from "../router.ts";

export const ImportDialog = lazy(async () => (await import("../components/bulk-key-actions.tsx")).ImportDialog, true);
export const TtlDialog = lazy(async () => (await import("../components/ttl-dialog.tsx")).TtlDialog, true);
export const MoveDialog = lazy(async () => (await import("../components/bulk-key-actions.tsx")).MoveDialog, true);

/** The heading of a prefix, and the actions on it. */
export function KeysHeader({
  prefix,
  permissions,
}: {
  readonly prefix: string;
  /** Undefined while loading. */
  readonly permissions: Permissions | undefined;
}): JSX.Element {
  const [planned, setPlanned] = useState<PlannedImport | Error | undefined>(undefined);
  const [isMoving, setMoving] = useState(false);
  return (
    <>
      <div class="head">
        <h1 class={prefix === "" ? "" : "path"}>{prefix === "" ? "All keys" : <Breadcrumbs name={prefix} />}</h1>
        {permissions !== undefined && (
          <div class="actions">
            {isAllowed(permissions, "read") && <ExportButton prefix={prefix} />}
            {mayDo(permissions, "write") && <ImportButton onPlan={setPlanned} />}
            {mayDo(permissions, "write") && prefix !== "" && (
              <button type="button" onClick={() => setMoving(true)}>
                Move or copy…
              </button>
            )}
            {mayDo(permissions, "write") || allowedSubprefix(permissions, "write") !== undefined ? (
              <a class="button" href={to("new-key", { prefix })}>
                New key
              </a>
            ) : (
              <ReadOnly of={{ resource: "kv", name: prefix }} />
            )}
          </div>
        )}
      </div>
      {isMoving && <MoveDialog from={prefix} onClose={() => setMoving(false)} />}
      {planned !== undefined && <ImportDialog planned={planned} onClose={() => setPlanned(undefined)} />}
    </>
  );
}

import type { JSX } from "preact";
import { allowedSubprefix, isAllowed, mayDo, type Permissions } from "../api/permissions.ts";
import { ExportButton, ImportButton } from "../components/import-export.tsx";
import { lazy } from "../components/lazy.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { Breadcrumbs } from "../components/tree.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { to } from "../router.ts";

const DeleteDialog = lazy(async () => (await import("../components/delete-dialog.tsx")).DeleteDialog, true);
export const TtlDialog = lazy(async () => (await import("../components/ttl-dialog.tsx")).TtlDialog, true);
export const MoveDialog = lazy(async () => (await import("../components/move-dialog.tsx")).MoveDialog, true);

/** The heading of a prefix, and the actions on it. */
export function KeysHeader({
  prefix,
  permissions,
}: {
  readonly prefix: string;
  /** Undefined while loading. */
  readonly permissions: Permissions | undefined;
}): JSX.Element {
  const dialog = useDialog();
  const move = (): void => dialog.open((onClose) => <MoveDialog from={prefix} isPrefix onClose={onClose} />);
  const remove = (): void => dialog.open((onClose) => <DeleteDialog prefix={prefix} onClose={onClose} />);
  return (
    <>
      <div class="head">
        <h1 class={prefix === "" ? "" : "path"}>{prefix === "" ? "All keys" : <Breadcrumbs name={prefix} />}</h1>
        {permissions !== undefined && (
          <div class="actions">
            {isAllowed(permissions, "read") && <ExportButton prefix={prefix} />}
            {mayDo(permissions, "write") && <ImportButton dialog={dialog} prefix={prefix} />}
            {mayDo(permissions, "write") && prefix !== "" && (
              <button type="button" onClick={move}>
                Move or copy…
              </button>
            )}
            {mayDo(permissions, "delete") && prefix !== "" && (
              <button type="button" onClick={remove}>
                Delete prefix…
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
      {dialog.element}
    </>
  );
}

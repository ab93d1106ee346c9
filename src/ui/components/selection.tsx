import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { allowedSubprefix, mayDo } from "../api/permissions.ts";
import { usePermissions } from "../state/permissions.ts";
import { clearSelection, selectedKeys } from "../state/selected-keys.ts";
import { DeleteDialog } from "./delete-dialog.tsx";
import { ExportButton } from "./import-export.tsx";
import { useDialog } from "./use-dialog.tsx";

/** A bar at the bottom of the window while keys are selected. */
export function Selection({ prefix }: { readonly prefix: string }): JSX.Element {
  const permissions = usePermissions({ resource: "kv", name: prefix });
  // The dialog checks each key before it deletes any.
  const mayDelete = mayDo(permissions, "delete") || allowedSubprefix(permissions, "delete") !== undefined;
  const dialog = useDialog();
  const names = selectedKeys.value;
  const remove = (): void => dialog.open((onClose) => <DeleteDialog {...{ prefix, names, onClose }} />);
  return (
    <div class="selection">
      <div class="actions">
        <b role="status">{plural(names.size, "key")} selected</b>
        <ExportButton prefix={prefix} names={names} />
        {mayDelete && (
          <button type="button" onClick={remove}>
            Delete…
          </button>
        )}
        <button type="button" class="text-button" onClick={clearSelection}>
          Clear
        </button>
      </div>
      {dialog.element}
    </div>
  );
}

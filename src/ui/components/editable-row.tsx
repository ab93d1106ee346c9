import type { ComponentChildren, JSX } from "preact";
import { displayName, type Bindable } from "../text/grants.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import { PossibleBindings, UnlessInUse } from "./in-use.tsx";
import { useDialog } from "./use-dialog.tsx";
import { width } from "./virtual-list.ts";

export interface EditableRowOptions {
  /** The cells before the actions. */
  readonly children: ComponentChildren;
  /** The number of columns on a narrow screen and on others, with that of the actions. */
  readonly columns: readonly [narrow: number, other: number];
  /** For the buttons' labels, such as `role ops`. */
  readonly label: string;
  readonly moreActions?: ComponentChildren;
  /** The open form, if any. */
  readonly form: JSX.Element | false;
  readonly onEdit: () => void;
  /** The consequences of a deletion. */
  readonly warning: ComponentChildren;
  /** The policy or role of the row, which cannot be deleted while it is in use. */
  readonly bindable?: Bindable;
  /** Deletes the row's object. Undefined: it is built in. */
  readonly onDelete: (() => Promise<void>) | undefined;
}

/** A table row with Edit and Delete, whose dialogs open below it. */
export function EditableRow(options: EditableRowOptions): JSX.Element {
  const { children, columns, label, moreActions, form, onEdit, warning, bindable, onDelete } = options;
  const dialog = useDialog();
  const isOpen = dialog.isOpen || form !== false;
  const confirmation = (onClose: () => void): JSX.Element => (
    <ConfirmDialog
      confirmLabel="Delete"
      onConfirm={async () => onDelete?.().then(() => `Deleted ${label}`)}
      onClose={onClose}
    >
      {warning}
      {bindable !== undefined && <PossibleBindings of={bindable} />}
    </ConfirmDialog>
  );
  const deletion = (onClose: () => void): JSX.Element =>
    bindable === undefined ? (
      confirmation(onClose)
    ) : (
      <UnlessInUse of={bindable} onClose={onClose}>
        {confirmation(onClose)}
      </UnlessInUse>
    );
  return (
    <>
      <tr>
        {children}
        <td class="right">
          <div class="row-actions" hidden={isOpen}>
            {moreActions}
            <button type="button" class="text-button" aria-label={`Edit ${label}`} onClick={onEdit}>
              Edit…
            </button>
            <button
              type="button"
              class="text-button"
              hidden={onDelete === undefined}
              aria-label={`Delete ${label}`}
              onClick={() => dialog.open(deletion)}
            >
              Delete…
            </button>
          </div>
        </td>
      </tr>
      {isOpen && (
        <tr class="attached">
          <td colSpan={columns[width.value === "narrow" ? 0 : 1]}>{dialog.element ?? form}</td>
        </tr>
      )}
    </>
  );
}

/** The name of a policy or role, and below it the one that `konsul acl` takes, if that differs. */
export function NameCell({ name }: { readonly name: string }): JSX.Element {
  const shown = displayName(name);
  return (
    <th>
      {shown}
      {shown !== name && <span class="block muted code">{name}</span>}
    </th>
  );
}

/** The header cell above the buttons of rows. */
export function ActionsHeader({ size = "w-8" }: { readonly size?: string }): JSX.Element {
  return (
    <th class={size}>
      <span class="sr-only">Actions</span>
    </th>
  );
}

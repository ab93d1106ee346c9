import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../api/request.ts";
import { ConfirmDialog, type ConfirmDialogOptions } from "./confirm-dialog.tsx";

export type Plan = Pick<ConfirmDialogOptions, "children" | "confirmLabel" | "onConfirm">;

interface PlannedDialogOptions {
  /** Is called once, and writes nothing. */
  readonly plan: () => Promise<Plan>;
  readonly fields?: ComponentChildren;
  readonly onClose: () => void;
}

/** Asks for a confirmation once a change is planned and checked, or says why it cannot be made. */
export function PlannedDialog({ plan, fields, onClose }: PlannedDialogOptions): JSX.Element {
  const [found, setFound] = useState<Plan | string | undefined>(undefined);
  useEffect(() => void plan().then(setFound, (cause: unknown) => setFound(errorMessage(cause))), []);
  if (typeof found === "object") return <ConfirmDialog {...found} fields={fields} onClose={onClose} isLate />;
  return (
    <div class="dialog">
      {found === undefined ? <p role="status">Checking…</p> : <p role="alert">{found}. Nothing was changed.</p>}
      <div class="actions">
        {fields}
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </div>
  );
}

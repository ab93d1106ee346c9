import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { deleteKeys, exportKeys, transferKeys } from "../api/bulk-keys.ts";
import { mayDo } from "../api/permissions.ts";
import { errorMessage } from "../api/request.ts";
import { to as addressOf } from "../router.ts";
import { usePermissions } from "../state/permissions.ts";
import { clearSelection, selectedKeys } from "../state/selected-keys.ts";
import { recordAction, type Action } from "../state/undo.ts";
import { download } from "../text/download.ts";
import { plural } from "../text/numbers.tsx";
import { skippedText } from "../text/skipped.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import type { PlannedImport } from "./import-export.tsx";
import { UndoNotice } from "./undo-notice.tsx";

/** A bar at the bottom of the window while keys are selected, and after they were deleted. */
export function Selection({ prefix }: { readonly prefix: string }): JSX.Element | null {
  const mayDelete = mayDo(usePermissions({ resource: "kv", name: prefix }), "delete");
  const [isDialogOpen, setDialog] = useState(false);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const [error, setError] = useState("");
  const names = selectedKeys.value;
  if (names.size === 0) {
    return done === undefined ? null : (
      <div class="selection">
        <UndoNotice key={done.at} action={done} onClose={() => setDone(undefined)} />
      </div>
    );
  }
  const save = (): void => {
    setError("");
    exportKeys("", names).then(
      ({ file, skipped }) => {
        download(file, "keys.jsonl");
        return setError(skippedText(skipped).slice(0, -1));
      },
      (cause: unknown) => setError(errorMessage(cause)),
    );
  };
  return (
    <div class="selection">
      <div class="actions">
        <b role="status">{plural(names.size, "key")} selected</b>
        <button type="button" onClick={save}>
          Export
        </button>
        {mayDelete && (
          <button type="button" onClick={() => setDialog(true)}>
            Delete…
          </button>
        )}
        <button type="button" class="text-button" onClick={clearSelection}>
          Clear
        </button>
        {error !== "" && (
          <span class="red" role="alert">
            {error}.
          </span>
        )}
      </div>
      {isDialogOpen && (
        <ConfirmDialog
          confirmLabel="Delete"
          onConfirm={async () => {
            const undo = await deleteKeys(names);
            setDone(recordAction({ text: `Deleted ${plural(names.size, "key")}`, name: "", undo }));
            clearSelection();
          }}
          onClose={() => setDialog(false)}
        >
          Delete {plural(names.size, "key")}? You can revert this while history retains them.
        </ConfirmDialog>
      )}
    </div>
  );
}

interface ImportDialogOptions {
  readonly planned: PlannedImport | Error;
  readonly onClose: () => void;
}

export function ImportDialog({ planned, onClose }: ImportDialogOptions): JSX.Element {
  if (planned instanceof Error) {
    return (
      <div class="dialog" role="alert">
        <p>{planned.message}. Nothing was changed.</p>
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    );
  }
  const { name, isConsul, plan } = planned;
  const { added, changed, same } = plan;
  return (
    <ConfirmDialog
      confirmLabel="Import"
      onConfirm={async () =>
        recordAction({ text: `Imported ${plural(added + changed, "key")}`, name: "", undo: await plan.run() })
      }
      onClose={onClose}
    >
      {name}
      {isConsul && ", a Consul export,"} adds {plural(added, "key")} and changes {changed}. {same}{" "}
      {same === 1 ? "is" : "are"} unchanged. {skippedText(plan.skipped)}
    </ConfirmDialog>
  );
}

interface MoveDialogOptions {
  /** A key, or a prefix that ends with a slash. */
  readonly from: string;
  readonly onClose: () => void;
}

/** Moves or copies a key or a prefix. */
export function MoveDialog({ from, onClose }: MoveDialogOptions): JSX.Element {
  const [to, setTo] = useState(from);
  const [keepsOld, setKeepsOld] = useState(false);
  const isPrefix = from.endsWith("/");
  return (
    <ConfirmDialog
      confirmLabel={keepsOld ? "Copy" : "Move"}
      fields={
        <>
          <input
            class="code"
            aria-label="New name"
            value={to}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => setTo(event.currentTarget.value)}
          />
          <label class="field">
            <input type="checkbox" checked={keepsOld} onChange={(event) => setKeepsOld(event.currentTarget.checked)} />
            Keep the original
          </label>
        </>
      }
      onConfirm={async () => {
        const { undo, skipped } = await transferKeys({ from, to, keepsOld });
        const open = isPrefix ? addressOf("kv", { prefix: to }) : addressOf("key", { name: to });
        return recordAction({
          text: `${keepsOld ? "Copied" : "Moved"} to ${to}`,
          name: "",
          open,
          undo,
          note: skippedText(skipped),
        });
      }}
      onClose={onClose}
    >
      {keepsOld
        ? `The copy has the same ${isPrefix ? "keys" : "value"}.`
        : `The original ${isPrefix ? "keys are" : "key is"} deleted.`}{" "}
      TTLs restart. Locks and keys attached to a lease are skipped.
    </ConfirmDialog>
  );
}

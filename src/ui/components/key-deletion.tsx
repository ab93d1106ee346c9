import type { JSX } from "preact";
import { deleteKey, type Key } from "../api/keys.ts";
import { discardDraft } from "../state/drafts.ts";
import { recordKeyAction } from "../state/undo.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

interface DeletionOptions {
  readonly found: Key;
  readonly onClose: () => void;
}

export function KeyDeletion({
  found: { key: name, modify_index: cas, session },
  onClose,
}: DeletionOptions): JSX.Element {
  return (
    <ConfirmDialog
      confirmLabel="Delete"
      onConfirm={async () => {
        const index = await deleteKey(name, cas);
        discardDraft(name);
        return recordKeyAction("Deleted", { name, index, isDeleted: true });
      }}
      onClose={onClose}
    >
      Delete this key?{" "}
      {session === "" ? "You can restore it while history retains it." : "That ends its lock for good."}
    </ConfirmDialog>
  );
}

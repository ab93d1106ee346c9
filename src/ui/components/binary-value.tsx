import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { sizeText } from "../../base/quantity-text.ts";
import { readBytes, replaceValue, type Key } from "../api/keys.ts";
import { useAttempt } from "../state/attempt.ts";
import { recordKeyAction } from "../state/undo.ts";
import { download } from "../text/download.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import { EmptyState } from "./empty-state.tsx";
import { useDialog } from "./use-dialog.tsx";

/** Downloads or replaces a value that is not text. */
export function BinaryValue({ found, mayWrite }: { readonly found: Key; readonly mayWrite: boolean }): JSX.Element {
  const name = found.key;
  const field = useRef<HTMLInputElement>(null);
  const dialog = useDialog();
  const { error, run } = useAttempt();
  const choose = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    // Allows choosing the same file again.
    input.value = "";
    if (file === undefined) return;
    dialog.open((onClose) => (
      <ConfirmDialog
        confirmLabel="Upload"
        onConfirm={async () =>
          recordKeyAction("Uploaded", { name, index: await replaceValue(found, file), isDeleted: false })
        }
        onClose={onClose}
      >
        Replace the value with {file.name}, which has {sizeText(file.size)}?
      </ConfirmDialog>
    ));
  };
  return (
    <>
      <EmptyState title="The value is binary">
        <p>Download it to view it.</p>
        <div class="actions">
          <button
            type="button"
            onClick={() =>
              run(async () => download(await readBytes(name), name.split("/").findLast(Boolean) ?? "value"))
            }
          >
            Download
          </button>
          {mayWrite && (
            <button type="button" onClick={() => field.current?.click()}>
              Upload a new value…
            </button>
          )}
          <input
            ref={field}
            type="file"
            hidden
            aria-label="File with the new value"
            onChange={(event) => choose(event.currentTarget)}
          />
        </div>
        {error !== "" && (
          <p class="red" role="alert">
            {error}.
          </p>
        )}
      </EmptyState>
      {dialog.element}
    </>
  );
}

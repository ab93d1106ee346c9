// Only the buttons are part of the first view's bundle.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { errorMessage } from "../api/request.ts";
import { lazy } from "./lazy.tsx";
import type { Dialog } from "./use-dialog.tsx";

const ImportDialog = lazy(async () => (await import("./import-dialog.tsx")).ImportDialog, true);

interface ExportButtonOptions {
  readonly prefix: string;
  /** The selected keys. Default: all keys under the prefix. */
  readonly names?: ReadonlySet<string>;
}

export function ExportButton({ prefix, names }: ExportButtonOptions): JSX.Element {
  const [note, setNote] = useState<string | undefined>("");
  const save = (): void => {
    setNote(undefined);
    import("../state/export-keys.ts")
      .then(async ({ exportKeys }) => exportKeys(prefix, names))
      .then(setNote, (cause: unknown) => setNote(`Export failed: ${errorMessage(cause)}`));
  };
  return (
    <>
      <button type="button" disabled={note === undefined} onClick={save}>
        {note === undefined ? "Exporting…" : "Export"}
      </button>
      {(note ?? "") !== "" && <span role="status">{note}</span>}
    </>
  );
}

export function ImportButton({ dialog }: { readonly dialog: Dialog }): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const open = ({ currentTarget: input }: { readonly currentTarget: HTMLInputElement }): void => {
    const file = input.files?.[0];
    if (file !== undefined) dialog.open((onClose) => <ImportDialog file={file} onClose={onClose} />);
    // Allows choosing the same file again, after fixing it.
    input.value = "";
  };
  return (
    <>
      <button type="button" onClick={() => field.current?.click()}>
        Import…
      </button>
      <input ref={field} type="file" hidden aria-label="File to import" onChange={open} />
    </>
  );
}

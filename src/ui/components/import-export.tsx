// Only the buttons are part of the first view's bundle.
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { errorMessage } from "../api/request.ts";
import { useAttempt } from "../state/attempt.ts";
import { showResult } from "../state/result.ts";
import { lazy } from "./lazy.tsx";
import type { Dialog } from "./use-dialog.tsx";

const ImportDialog = lazy(async () => (await import("./import-dialog.tsx")).ImportDialog, true);

interface ExportButtonOptions {
  readonly prefix: string;
  /** The selected keys. Default: all keys under the prefix. */
  readonly names?: ReadonlySet<string>;
}

export function ExportButton({ prefix, names }: ExportButtonOptions): JSX.Element {
  const { isBusy, error, run, cancel } = useAttempt();
  const save = async (cancelled: AbortSignal): Promise<void> => {
    const { exportKeys } = await import("../state/export-keys.ts");
    const skipped = await exportKeys(prefix, names, cancelled).catch((cause: unknown) => {
      throw cancelled.aborted ? cause : new Error(`Export failed: ${errorMessage(cause)}`);
    });
    if (skipped !== "") showResult(`${skipped} The other keys were exported`);
  };
  return (
    <>
      <button type="button" disabled={isBusy} onClick={() => run(save, { label: "Export", mayCancel: true })}>
        {isBusy ? "Exporting…" : "Export"}
      </button>
      {isBusy && (
        <button type="button" onClick={cancel}>
          Cancel export
        </button>
      )}
      {error !== "" && <span role="status">{error}</span>}
    </>
  );
}

interface ImportButtonOptions {
  readonly dialog: Dialog;
  /** The prefix that the page shows. */
  readonly prefix?: string;
}

export function ImportButton({ dialog, prefix = "" }: ImportButtonOptions): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const open = ({ currentTarget: input }: { readonly currentTarget: HTMLInputElement }): void => {
    const file = input.files?.[0];
    if (file !== undefined) dialog.open((onClose) => <ImportDialog {...{ file, prefix, onClose }} />);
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

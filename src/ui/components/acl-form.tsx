// The frame of every form that writes an ACL object. A write applies only to the version at which the form was opened.
// After a conflict the form reads the stored version. If that equals the draft, the save is done: an earlier attempt may
// have lost its response. Otherwise the form shows the differences, and offers to overwrite exactly that version.
import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { difference } from "../../base/line-diff.ts";
import { isConflict, orReadBack } from "../api/read-back.ts";
import { RequestError } from "../api/request.ts";
import type { FormDraft } from "../state/form-drafts.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import { Hunks } from "./hunks.tsx";

export interface AclFormOptions<Draft> {
  /** Such as `policy`. */
  readonly kind: string;
  readonly form: FormDraft<Draft>;
  readonly draft: Draft;
  readonly isNew: boolean;
  readonly confirmLabel?: string;
  readonly fields: ComponentChildren;
  /** The consequences. */
  readonly children: ComponentChildren;
  /** Writes the draft, if the object is still at the version of `base`. */
  readonly write: (base: Draft) => Promise<void>;
  /** The stored object, as a draft. Undefined: it does not exist. */
  readonly read: () => Promise<Draft | undefined>;
  /** All that a write stores, in lines. Drafts with the same text have the same effect. */
  readonly textOf: (draft: Draft) => string;
  /** The draft for a new object with the same content. */
  readonly asNew: Draft;
  /** Is called after a save. Returns the result to show, if any. */
  readonly onSaved: () => string | undefined;
}

/** `stored` undefined: the object was deleted. */
interface Conflict<Draft> {
  readonly stored: Draft | undefined;
}

export function AclForm<Draft>(options: AclFormOptions<Draft>): JSX.Element {
  const { kind, form, draft, isNew, write, read, textOf, onSaved } = options;
  const [conflict, setConflict] = useState<Conflict<Draft> | undefined>(undefined);
  const hasUnknownOutcome = useRef(false);
  /** The version that the next submission overwrites. Only the button Overwrite sets it, so Enter never overwrites. */
  const overwritten = useRef<Draft | undefined>(undefined);
  const isStored = (stored: Draft | undefined): boolean => stored !== undefined && textOf(stored) === textOf(draft);
  const save = async (): Promise<string | undefined> => {
    const base = overwritten.current ?? draft;
    // A second write of a new object whose ID the server chooses would create another one.
    if (isNew && hasUnknownOutcome.current && isStored(await read())) return onSaved();
    let stored: Draft | undefined;
    try {
      await orReadBack(write(base), async () => {
        stored = await read();
        return isStored(stored);
      });
    } catch (cause) {
      if (!(cause instanceof RequestError)) throw cause;
      hasUnknownOutcome.current ||= cause.code === "unreachable" || cause.status >= 500;
      if (!isConflict(cause) || (cause.code === "not_found" && isNew)) throw cause;
      if (!isNew) setConflict({ stored });
      const doubt = hasUnknownOutcome.current ? ". Your earlier attempt may have been applied" : "";
      throw new Error(`${conflictText(kind, isNew, stored !== undefined)}${doubt}`, { cause });
    }
    return onSaved();
  };
  const overwrite = (button: HTMLButtonElement): void => {
    overwritten.current = conflict?.stored;
    button.form?.requestSubmit();
    overwritten.current = undefined;
  };
  const choices = conflict !== undefined && !isNew && (
    <Choices {...options} conflict={conflict} onOverwrite={overwrite} />
  );
  return (
    <div onKeyDownCapture={(event) => event.key === "Escape" && form.isEdited && event.stopPropagation()}>
      <ConfirmDialog
        confirmLabel={options.confirmLabel ?? `Save ${kind}`}
        fields={[options.fields, choices]}
        onConfirm={save}
        onClose={form.close}
      >
        {options.children}
      </ConfirmDialog>
    </div>
  );
}

function conflictText(kind: string, isNew: boolean, exists: boolean): string {
  if (isNew) return `Another ${kind} already has this name`;
  return `This ${kind} ${exists ? "has changed" : "was deleted"} since you opened the form`;
}

interface ChoicesOptions<Draft> extends AclFormOptions<Draft> {
  readonly conflict: Conflict<Draft>;
  readonly onOverwrite: (button: HTMLButtonElement) => void;
}

function Choices<Draft>(options: ChoicesOptions<Draft>): JSX.Element {
  const { kind, form, draft, asNew, textOf, conflict, onOverwrite } = options;
  return (
    <div class="comparison">
      {conflict.stored === undefined ? (
        <button type="button" onClick={() => form.edit(asNew)}>
          Edit as a new {kind}
        </button>
      ) : (
        <>
          <b>From the stored {kind} (−) to yours (+)</b>
          <Hunks of={difference(textOf(conflict.stored), textOf(draft))} whose="mine" />
          <button type="button" onClick={(event) => onOverwrite(event.currentTarget)}>
            Overwrite
          </button>
        </>
      )}
    </div>
  );
}

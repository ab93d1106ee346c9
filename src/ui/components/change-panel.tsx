import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import type { Key } from "../api/keys.ts";
import { timeOf } from "../state/index-times.ts";
import type { Draft } from "../state/drafts.ts";
import type { SyntaxProblem } from "../text/check-syntax.ts";
import { mergeChanges, difference, linesOf, type Hunk } from "../../base/line-diff.ts";
import { GroupedNumber, plural } from "../text/numbers.tsx";
import { at, clock } from "../text/times.tsx";
import { Hunks } from "./hunks.tsx";
import { StatusIcon } from "./status-icon.tsx";
import { ConfirmDialog } from "./confirm-dialog.tsx";

/** The result of the last attempt to save. */
export type Outcome =
  | { readonly kind: "none" | "busy" }
  | { readonly kind: "saved"; readonly ms: number; readonly index: number; readonly change?: SavedChange }
  | { readonly kind: "undone"; readonly ms: number }
  | { readonly kind: "failed"; readonly message: string };

interface SavedChange {
  readonly lines: readonly Hunk[];
  readonly undo: () => void;
}

interface Actions {
  readonly onSave: (text: string) => void;
  readonly onClose: () => void;
}

export interface ChangePanelOptions extends Actions {
  readonly draft: Draft;
  readonly mine: readonly Hunk[];
  readonly syntaxError: { readonly found: SyntaxProblem; readonly syntax: string } | undefined;
  readonly outcome: Outcome;
  readonly isNew: boolean;
}

/** The panel beside the editor. The diff is always visible, so saving needs no confirmation. */
export function ChangePanel(options: ChangePanelOptions): JSX.Element {
  const { draft, mine, syntaxError, outcome, isNew, onSave, onClose } = options;
  const lines = linesOf(mine);
  const isBusy = outcome.kind === "busy";
  const saved = outcome.kind === "saved" && lines === 0 ? outcome.change : undefined;
  return (
    <Panel>
      <div role="status">
        {outcome.kind === "saved" && lines === 0 ? (
          <>
            <h2>Saved at {clock(outcome.ms, true)}</h2>
            <p>
              Index <GroupedNumber of={outcome.index} />. Continue editing, or close.
            </p>
          </>
        ) : outcome.kind === "undone" && lines === 0 ? (
          <h2>Undone at {clock(outcome.ms, true)}</h2>
        ) : (
          <h2>{isNew ? "Not saved yet" : lines === 0 ? "No changes yet" : `Your change: ${plural(lines, "line")}`}</h2>
        )}
      </div>
      {saved !== undefined && <Hunks of={saved.lines} whose="mine" />}
      {lines === 0 && !["saved", "undone"].includes(outcome.kind) && (
        <p>{isNew ? "The value may be empty." : "The diff of your changes appears here."}</p>
      )}
      {syntaxError !== undefined && (
        <p class="with-icon">
          <StatusIcon of="warning" />
          Invalid {syntaxError.syntax}
          {syntaxError.found.line === undefined ? "" : `, line ${syntaxError.found.line}`}: {syntaxError.found.message}.
        </p>
      )}
      {lines > 0 && !isNew && <Hunks of={mine} whose="mine" />}
      {outcome.kind === "failed" && (
        <p class="red" role="alert">
          {outcome.message}.
        </p>
      )}
      <div class="actions">
        <button
          type="button"
          class="primary"
          data-save
          disabled={isBusy || (lines === 0 && !isNew)}
          onClick={() => onSave(draft.text)}
        >
          {syntaxError === undefined ? "Save" : "Save anyway"}
        </button>
        <button type="button" onClick={onClose}>
          {lines > 0 ? "Discard" : "Close"}
        </button>
        {saved !== undefined && (
          <button type="button" onClick={saved.undo}>
            Undo
          </button>
        )}
      </div>
    </Panel>
  );
}

function Panel({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <aside class="change" aria-label="Your change">
      {children}
    </aside>
  );
}

export interface ConflictOptions extends Actions {
  readonly draft: Draft;
  readonly mine: readonly Hunk[];
  /** The current key; undefined: it was deleted. */
  readonly latest: Key | undefined;
}

/**
 * Shown when the key changed during the edit, with both diffs and the choices. Overwriting needs a confirmation. Give
 * it the other change's index as its `key`, so that a confirmation never applies to a later change.
 */
export function Conflict({ draft, mine, latest, onSave, onClose }: ConflictOptions): JSX.Element {
  const [isDialogOpen, setDialog] = useState(false);
  const { base, text } = draft;
  const theirs = latest?.value ?? undefined;
  const both = theirs === undefined ? undefined : mergeChanges(base.value, text, theirs);
  const time = latest === undefined ? undefined : timeOf(latest.modify_index);
  return (
    <Panel>
      <div role="alert">
        <h2 class="with-icon">
          <StatusIcon of="warning" />
          This key {latest === undefined ? "was deleted" : "changed"} while you were editing
        </h2>
        <p>
          {latest !== undefined && (
            <>
              {time === undefined ? "At" : `${at(time).replace(/^a/, "A").replace(/^o/, "O")},`} index{" "}
              <GroupedNumber of={latest.modify_index} />.{" "}
            </>
          )}
          Your edit is still here.
        </p>
      </div>
      {theirs !== undefined && <Hunks of={difference(base.value, theirs)} whose="theirs" />}
      {latest !== undefined && theirs === undefined && <p>Its new value is binary.</p>}
      <h2>Your change</h2>
      <Hunks of={mine} whose="mine" />
      {theirs !== undefined && <p>{both === undefined ? "The changes conflict." : "The changes can be merged."}</p>}
      <div class="actions" data-choices>
        {both !== undefined && (
          <button type="button" class="primary" onClick={() => onSave(both)}>
            Merge and save
          </button>
        )}
        <button
          type="button"

          onClick={() => (latest === undefined ? onSave(text) : setDialog(true))}
        >
          {latest === undefined ? "Recreate key" : "Save only mine…"}
        </button>
        <button type="button" onClick={onClose}>
          Discard mine
        </button>
      </div>
      {isDialogOpen && (
        <ConfirmDialog
          confirmLabel="Overwrite"
          onConfirm={async () => Promise.resolve(onSave(text))}
          onClose={() => setDialog(false)}
        >
          This overwrites the other change. It remains in the key's versions.
        </ConfirmDialog>
      )}
    </Panel>
  );
}

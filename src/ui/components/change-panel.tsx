import type { ComponentChildren, JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import type { Draft } from "../state/drafts.ts";
import { checkSyntax, type SyntaxProblem } from "../text/check-syntax.ts";
import type { Syntax } from "../text/highlight.tsx";
import { linesOf, type Hunk } from "../../base/line-diff.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { clock } from "../text/times.tsx";
import { lazy } from "./lazy.tsx";
import { StatusIcon } from "./status-icon.tsx";

const Hunks = lazy(async () => (await import("./hunks.tsx")).Hunks, true);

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

export interface Actions {
  readonly onSave: (text: string) => void;
  readonly onClose: () => void;
}

export interface ChangePanelOptions extends Actions {
  readonly draft: Draft;
  readonly mine: readonly Hunk[];
  readonly syntax: Syntax;
  readonly syntaxError: SyntaxProblem | undefined;
  readonly outcome: Outcome;
  readonly isNew: boolean;
}

/** The panel beside the editor. The diff is always visible, so saving needs no confirmation. */
export function ChangePanel(options: ChangePanelOptions): JSX.Element {
  const { draft, mine, syntax, syntaxError, outcome, isNew, onSave, onClose } = options;
  const lines = linesOf(mine);
  const isDisabled = outcome.kind === "busy" || (lines === 0 && !isNew);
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
          Invalid {syntax}
          {syntaxError.line === undefined ? "" : `, line ${syntaxError.line}`}: {syntaxError.message}.
        </p>
      )}
      {lines > 0 && !isNew && <Hunks of={mine} whose="mine" />}
      {outcome.kind === "failed" && (
        <p class="red" role="alert">
          {outcome.message}.
        </p>
      )}
      <div class="actions">
        <button type="button" class="primary" disabled={isDisabled} onClick={() => onSave(draft.text)}>
          {syntaxError === undefined ? "Save" : "Save anyway"}
        </button>
        <button type="button" hidden data-save disabled={isDisabled} onClick={() => void saveIfValid(options)} />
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

/** For Ctrl S. It checks the text itself, because the error on the page appears only after typing has paused. */
async function saveIfValid({ draft: { text }, syntax, onSave }: ChangePanelOptions): Promise<void> {
  if ((await checkSyntax(text, syntax).catch(() => undefined)) === undefined) onSave(text);
}

export function Panel({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <aside class="change" aria-label="Your change">
      {children}
    </aside>
  );
}

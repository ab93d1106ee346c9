import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { mergeChanges, difference, type Hunk } from "../../base/line-diff.ts";
import type { Key } from "../api/keys.ts";
import type { Draft } from "../state/drafts.ts";
import { timeOf } from "../state/index-times.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { at } from "../text/times.tsx";
import { Panel, type Actions, type Outcome } from "./change-panel.tsx";
import { ConfirmDialog } from "./confirm-dialog.tsx";
import { Hunks } from "./hunks.tsx";
import { StatusIcon } from "./status-icon.tsx";

export interface ConflictOptions extends Actions {
  readonly draft: Draft;
  readonly mine: readonly Hunk[];
  readonly outcome: Outcome;
  /** The current key; undefined: it was deleted. */
  readonly latest: Key | undefined;
}

/**
 * Shown when the key changed during the edit, with both diffs and the choices. Overwriting needs a confirmation. Give
 * it the other change's index as its `key`, so that a confirmation never applies to a later change.
 */
export function Conflict({ draft, mine, latest, outcome, onSave, onClose }: ConflictOptions): JSX.Element {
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
      {outcome.kind === "failed" && (
        <p class="red" role="alert">
          {outcome.message}.
        </p>
      )}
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

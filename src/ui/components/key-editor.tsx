import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { revertKey, writeKey, type Key } from "../api/keys.ts";
import { RequestError, errorMessage } from "../api/request.ts";
import { removeAction, recordKeyAction, type Action } from "../state/undo.ts";
import { discardDraft, saveDraft, type Draft } from "../state/drafts.ts";
import { serverTime } from "../state/server-time.ts";
import { checkSyntax, type SyntaxProblem } from "../text/check-syntax.ts";
import { syntaxOf, type Syntax } from "../text/highlight.tsx";
import { difference } from "../../base/line-diff.ts";
import { ChangePanel, type Outcome } from "./change-panel.tsx";
import { lazy } from "./lazy.tsx";
import { TextEditor } from "./text-editor.tsx";

const Conflict = lazy(async () => (await import("./conflict.tsx")).Conflict);

export interface KeyEditorOptions {
  readonly name: string;
  readonly draft: Draft;
  /** The current key; undefined: it does not exist. */
  readonly latest: Key | undefined;
  /** Reads the key again. */
  readonly reload: () => void;
}

/** Edits the value of a key that exists, or did when the edit began. */
export function KeyEditor({ name, draft, latest, reload }: KeyEditorOptions): JSX.Element {
  const { text, base } = draft;
  const [outcome, setOutcome] = useState<Outcome>({ kind: "none" });
  const mine = useMemo(() => difference(base.value, text), [base.value, text]);
  const syntax = syntaxOf(name, base.value);
  const syntaxError = useSyntaxCheck(text, syntax);
  const isChanged = isChangedByOthers(draft, latest);
  // Another client wrote the same value, or the response to a save was lost. Neither is a conflict.
  const isSame = latest !== undefined && latest.modify_index > base.index && latest.value === text;
  useEffect(() => {
    if (!isSame) return;
    saveDraft(name, { text, base: { value: text, index: latest.modify_index, flags: latest.flags } });
    setOutcome({ kind: "saved", ms: serverTime(), index: latest.modify_index });
  }, [isSame]);

  const save = async (value: string): Promise<void> => {
    setOutcome({ kind: "busy" });
    const cas = isChanged ? (latest?.modify_index ?? 0) : Math.max(base.index, latest?.modify_index ?? 0);
    const flags = latest?.flags ?? base.flags;
    try {
      const index = await writeKey({ name, value, flags, cas });
      saveDraft(name, { text: value, base: { value, index, flags } });
      const action = recordKeyAction("Saved", { name, index, isDeleted: false });
      // After a quick second save, `latest` may not have been reloaded yet.
      const before = latest !== undefined && latest.modify_index > base.index ? latest.value : base.value;
      const undo = (): void => void undoSave(action, { value: before ?? "", index, flags });
      const isUndoable = latest !== undefined && before !== null;
      const change = isUndoable ? { change: { lines: difference(before, value), undo } } : {};
      setOutcome({ kind: "saved", ms: serverTime(), index, ...change });
    } catch (cause) {
      // The reload fetches the current key, which shows the conflict.
      const isConflict = cause instanceof RequestError && cause.code === "cas_conflict";
      setOutcome(isConflict ? { kind: "none" } : { kind: "failed", message: errorMessage(cause) });
    }
    reload();
  };
  /** `before`: the value before the change with this index. */
  const undoSave = async (action: Action, before: Draft["base"]): Promise<void> => {
    try {
      const index = await revertKey(name, { to: before.index - 1, cas: before.index });
      removeAction(action);
      saveDraft(name, { text: before.value, base: { ...before, index } });
      setOutcome({ kind: "undone", ms: serverTime() });
    } catch (cause) {
      setOutcome({ kind: "failed", message: errorMessage(cause) });
    }
    reload();
  };
  const actions = { onSave: (value: string) => void save(value), onClose: () => discardDraft(name) };
  return (
    <div class="editing">
      <TextEditor
        label={`Value of ${name}`}
        text={text}
        syntax={syntax}
        changed={new Set(mine.flatMap(({ to, now }) => now.map((_, line) => to + line + 1)))}
        errorLine={syntaxError?.line}
        onInput={(next) => saveDraft(name, { text: next, base })}
      />
      {isChanged ? (
        <Conflict key={latest?.modify_index} draft={draft} mine={mine} latest={latest} {...actions} />
      ) : (
        <ChangePanel
          draft={draft}
          mine={mine}
          {...{ syntax, syntaxError }}
          outcome={outcome}
          isNew={false}
          {...actions}
        />
      )}
    </div>
  );
}

/** Another client's change is a conflict if its value differs from both the draft and the draft's base. */
function isChangedByOthers({ text, base }: Draft, latest: Key | undefined): boolean {
  if (latest === undefined) return true;
  return latest.modify_index > base.index && latest.value !== base.value && latest.value !== text;
}

const DEBOUNCE_MS = 250;

/** The syntax error of the text, once typing has paused. */
export function useSyntaxCheck(text: string, syntax: Syntax): SyntaxProblem | undefined {
  const [syntaxError, setFault] = useState<SyntaxProblem | undefined>(undefined);
  useEffect(() => {
    let isCancelled = false;
    const check = async (): Promise<void> => {
      // If the YAML parser cannot be loaded, there is no check.
      const found = await checkSyntax(text, syntax).catch(() => undefined);
      if (!isCancelled) setFault(found);
    };
    const timer = setTimeout(() => void check(), DEBOUNCE_MS);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [text, syntax]);
  return syntaxError;
}

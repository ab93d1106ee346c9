import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { replaceValue, revertKey, writeKey, type Key } from "../api/keys.ts";
import { errorMessage } from "../api/request.ts";
import { removeAction, recordKeyAction } from "../state/undo.ts";
import { discardDraft, draftOf, drafts, saveDraft, type Draft } from "../state/drafts.ts";
import { showFailure } from "../state/result.ts";
import { serverTime } from "../state/server-time.ts";
import { checkSyntax, type SyntaxProblem } from "../text/check-syntax.ts";
import { syntaxOf, type Syntax } from "../text/highlight.tsx";
import { difference, mergeChanges } from "../../base/line-diff.ts";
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
export function KeyEditor(options: KeyEditorOptions): JSX.Element {
  const { name, draft, latest } = options;
  const { text, base } = draft;
  const { outcome, isChanged, onSave } = useSaving(options);
  const mine = useMemo(() => difference(base.value, text), [base.value, text]);
  const syntax = syntaxOf(name, base.value);
  const syntaxError = useSyntaxCheck(text, syntax);
  const panel = { draft, mine, outcome, onSave, onClose: () => discardDraft(name) };
  return (
    <div class="editing">
      <TextEditor
        label={`Value of ${name}`}
        text={text}
        stored={base.value}
        syntax={syntax}
        changed={new Set(mine.flatMap(({ to, now }) => now.map((_, line) => to + line + 1)))}
        errorLine={syntaxError?.line}
        onInput={(next) => saveDraft(name, { text: next, base })}
      />
      {isChanged ? (
        <Conflict key={latest?.modify_index} latest={latest} {...panel} />
      ) : (
        <ChangePanel {...{ syntax, syntaxError }} isNew={false} {...panel} />
      )}
    </div>
  );
}

interface Saving {
  readonly outcome: Outcome;
  /** Another client's change conflicts with the draft. */
  readonly isChanged: boolean;
  readonly onSave: (value: string) => void;
}

function useSaving({ name, draft, latest, reload }: KeyEditorOptions): Saving {
  const { text, base } = draft;
  const [outcome, setOutcome] = useState<Outcome>({ kind: "none" });
  /** `sent`: the value of the write in flight. */
  const { current } = useRef<{ sent?: string | undefined; isGone?: true }>({});
  useLayoutEffect(() => () => void (current.isGone = true), []);
  const isNewer = latest === undefined || latest.modify_index > base.index;
  const isEdited = text !== base.value;
  const isChanged =
    isNewer && isEdited && ![base.value, text, current.sent ?? text].some((one) => one === latest?.value);
  // An editor without an edit follows the key. So does one with the key's value: a save's response may have been lost.
  useEffect(() => {
    if (!isNewer || current.sent !== undefined || (isEdited && latest?.value !== text)) return;
    if (typeof latest?.value !== "string") discardDraft(name);
    else {
      saveDraft(name, draftOf(latest, latest.value));
      setOutcome(isEdited ? { kind: "saved", ms: serverTime(), index: latest.modify_index } : { kind: "none" });
    }
  }, [latest, latest?.value === text]);

  const attempt = async (value: string, write: () => Promise<Outcome>): Promise<void> => {
    if (current.sent !== undefined) return;
    current.sent = value;
    setOutcome({ kind: "busy" });
    const next = await write().catch((cause: unknown): Outcome => {
      if (current.isGone === true) showFailure(`${name}: ${errorMessage(cause)}`);
      return { kind: "failed", message: errorMessage(cause) };
    });
    current.sent = undefined;
    setOutcome(next);
    reload();
  };
  const save = async (value: string): Promise<Outcome> => {
    // After a quick second save, `latest` may not have been reloaded yet.
    const before = latest !== undefined && isNewer ? latest.value : base.value;
    const index = await (latest === undefined
      ? writeKey({ name, value, flags: base.flags, ttl: base.ttl, cas: 0 })
      : replaceValue({ ...latest, modify_index: Math.max(base.index, latest.modify_index) }, value));
    rebase(name, text, { ...base, value, index });
    const action = recordKeyAction("Saved", { name, index, isDeleted: false });
    const saved = { kind: "saved", ms: serverTime(), index } as const;
    if (latest === undefined || before === null) return saved;
    const undo = async (): Promise<Outcome> => {
      rebase(name, value, { ...base, value: before, index: await revertKey(name, { to: index - 1, cas: index }) });
      removeAction(action);
      return { kind: "undone", ms: serverTime() };
    };
    return { ...saved, change: { lines: difference(before, value), undo: () => void attempt(before, undo) } };
  };
  return { outcome, isChanged, onSave: (value) => void attempt(value, async () => save(value)) };
}

/**
 * Moves the draft onto a version that was just written, and keeps what was typed since it had the text `from`. If that
 * cannot be merged, the draft keeps its base, and so shows a conflict.
 */
function rebase(name: string, from: string, base: Draft["base"]): void {
  const typed = drafts.peek().get(name)?.text;
  if (typed === undefined) return;
  const text = typed === from ? base.value : base.value === from ? typed : mergeChanges(from, typed, base.value);
  if (text !== undefined) saveDraft(name, { text, base });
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
